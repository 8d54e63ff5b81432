#include "commands/hash/field_removal.h"

#include "commands/families.h"
#include "commands/hash/hash_access.h"
#include "commands/hash/hash_replication.h"
#include "commands/large_values.h"

namespace torc {
namespace {
namespace field_removal_cc {

/// Keeps one step well under a millisecond.
constexpr HashValue::DropLimit kStep{.fields = 128, .bytes = 256 << 10};

void remove_fields(Call& call) {
    const std::string_view key = call.args[1];
    const auto value = call.keys.peek(key);
    if (!value || value->type != ValueType::hash) return call.reply.integer(0);
    HashValue hash(value->bytes, call.expiry_now_ms, named_pages(call.keys, key, value->bytes));
    const bool has_more = hash.remove_expired(kStep);
    if (hash.dropped().empty() || store_hash(call, key, hash, value->expire_at_ms))
        call.reply.integer(has_more);
}

/// The command names no fields, so only the removed ones are sent.
void replicate_removal(ReplicaFeed& feed) {
    send_fields(feed, {.first = feed.args().size(), .step = 1});
}

}  // namespace field_removal_cc
}  // namespace

// store_hash() adds the event `hexpired`.
constexpr CommandSpec kRemoveFieldsCommand =
    on_write({"removefields", 2, kWrite | kInternal | kSkipMonitor | kSkipSlowlog, 0, kDeletes,
              field_removal_cc::remove_fields},
             {'h', kNoEvent}, field_removal_cc::replicate_removal);

}  // namespace torc
