#include "commands/hash/hash_replication.h"

#include <algorithm>

#include "commands/large_values.h"
#include "types/hash/hash_value.h"

namespace torc {
namespace {

void send_field(ReplicaFeed& feed, const HashField& field, FieldChange change) {
    const std::string_view key = feed.args()[1];
    const bool expires = field.expire_at_ms != kNoExpiry;
    // The primary may renew a field that this server's snapshot for its own replicas has left out as expired.
    const bool may_be_missing = feed.ran().expiry_now_ms == 0;
    if (change == FieldChange::value || may_be_missing)
        feed.send({"HSET", key, field.name, field.value});
    else if (!expires)  // a replica that lags may ignore HPERSIST once the old time has passed
        feed.send_field_expiry({"HSET", key, field.name, field.value});
    if (expires)
        feed.send_field_expiry(
            {"HPEXPIREAT", key, std::to_string(field.expire_at_ms), "FIELDS", "1", field.name});
}

}  // namespace

void send_fields(ReplicaFeed& feed, FieldPlaces places, FieldChange change) {
    const CommandThatRan& ran = feed.ran();
    const std::string_view key = ran.args[1];
    const auto value = ran.keys.peek(key);
    if (!value) return feed.send({"DEL", key});
    HashValue hash(value->bytes, ran.expiry_now_ms, named_pages(ran.keys, key, value->bytes));
    std::vector<std::string_view> names;
    const size_t end = std::min(places.end, ran.args.size());
    for (size_t at = places.first; at < end; at += places.step) names.push_back(ran.args[at]);
    names.insert(names.end(), feed.dropped_fields().begin(), feed.dropped_fields().end());
    std::vector<std::string_view> removal = {"HDEL", key};
    for (const std::string_view name : names) {
        if (const auto field = hash.find(name))
            send_field(feed, *field, change);
        else
            removal.push_back(name);
    }
    // Removals go last: a hash that was empty in between would lose its own expiry.
    if (removal.size() > 2) feed.send_words(removal);
}

void send_verbatim_or_fields(ReplicaFeed& feed, FieldPlaces places) {
    const auto value = feed.ran().keys.peek(feed.args()[1]);
    if (value && !has_expiring_fields(value->bytes) && feed.dropped_fields().empty())
        replicate_verbatim(feed);
    else
        send_fields(feed, places);
}

}  // namespace torc
