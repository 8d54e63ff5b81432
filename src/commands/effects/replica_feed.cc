#include "commands/effects/replica_feed.h"

#include <algorithm>

#include "commands/large_values.h"
#include "resp/number.h"

namespace torc {

void ReplicaFeed::send_with_rest(std::initializer_list<std::string_view> first, size_t from) {
    const Args rest = args().subspan(std::min(from, args().size()));
    std::vector<std::string_view> words(first);
    words.insert(words.end(), rest.begin(), rest.end());
    send_words(words);
}

void ReplicaFeed::send_for_each_key(std::string_view command) {
    for (const KeyChange* const change : changes()) send({command, change->key});
}

std::vector<std::string_view> ReplicaFeed::reply_strings() const {
    std::vector<std::string_view> strings;
    for (std::string_view reply = ran_.reply; !reply.empty();) {
        const size_t line = reply.find("\r\n");
        if (line == std::string_view::npos) break;
        const auto length = reply[0] == '$' ? parse_integer(reply.substr(1, line - 1)) : std::nullopt;
        reply.remove_prefix(line + 2);
        if (!length || *length < 0) continue;
        strings.push_back(reply.substr(0, static_cast<size_t>(*length)));
        reply.remove_prefix(std::min(reply.size(), static_cast<size_t>(*length) + 2));
    }
    return strings;
}

void replicate_values(ReplicaFeed& feed) {
    feed.send_values();
}

void replicate_verbatim(ReplicaFeed& feed) {
    feed.send_with_rest({feed.ran().spec.name}, 1);
}

void replicate_expiry(ReplicaFeed& feed) {
    for (const KeyChange* const change : feed.changes()) {
        const auto value = look_without_bytes(feed.ran().keys, change->key, Keyspace::kNoTrace);
        if (!value)
            feed.send({"DEL", change->key});
        else if (value->expire_at_ms == kNoExpiry)
            feed.send({"PERSIST", change->key});
        else
            feed.send({"PEXPIREAT", change->key, std::to_string(value->expire_at_ms)});
    }
}

}  // namespace torc
