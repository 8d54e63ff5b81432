#include "commands/hash/hash_access.h"

#include <string>

#include "base/config/config.h"
#include "commands/collection_limit.h"
#include "commands/errors.h"
#include "commands/large_values.h"
#include "commands/node_view.h"

namespace torc {
namespace {

/// Comes before the change itself, so that `hexpired` precedes the command's own event.
void note_dropped_fields(Call& call, std::string_view key, const HashValue& hash) {
    call.keys.add_event(key, "hexpired");
    for (const std::string& name : hash.dropped()) call.keys.note_dropped_field(name);
}

/// Does the work of store_hash(), and calls put(record) unless it deletes the key or fails.
template <class Put>
bool store_with(Call& call, std::string_view key, HashValue& hash, const Put& put) {
    if (hash.empty()) {
        if (!hash.dropped().empty()) note_dropped_fields(call, key, hash);
        call.keys.erase(key);
        return true;
    }
    std::string_view bytes = hash.bytes();
    if (!collection_fits(call, bytes.size())) return false;
    if (PageSet* const pages = hash.wants_pages() ? pages_of_value(call.keys, key, {}) : nullptr) {
        hash.move_to_pages(*pages);
        bytes = hash.bytes();
    }
    if (!hash.dropped().empty()) note_dropped_fields(call, key, hash);
    put(bytes);
    return true;
}

}  // namespace

std::optional<FoundHash> find_hash(Call& call, std::string_view key, unsigned traces) {
    const auto value = call.keys.look(key, traces);
    if (!value) return std::make_optional<FoundHash>(Value{}, call.expiry_now_ms, nullptr);
    if (value->type != ValueType::hash) return call.refuse(errors::kWrongType);
    return std::make_optional<FoundHash>(*value, call.expiry_now_ms,
                                         named_pages(call.keys, key, value->bytes));
}

bool prefetch_field(const Lookahead& ahead) {
    if (ahead.type == ValueType::hash)
        HashValue::prefetch(ahead.record, ahead.pages, ahead.element.emplace(ahead.args[2]));
    return false;
}

bool put_field(Call& call, HashValue& hash, std::string_view name, std::string_view value,
               int64_t expire_at_ms) {
    const bool is_new = hash.put(name, value, expire_at_ms);
    if (hash.outgrown()) return is_new;
    const auto& limits = call.node.config().live;
    const auto max_fields =
        static_cast<uint64_t>(limits.hash_listpack_entries.load(std::memory_order_relaxed));
    const auto max_bytes =
        static_cast<uint64_t>(limits.hash_listpack_value_bytes.load(std::memory_order_relaxed));
    if (hash.size() > max_fields || name.size() > max_bytes || value.size() > max_bytes) hash.outgrow();
    return is_new;
}

bool store_hash(Call& call, std::string_view key, HashValue& hash, int64_t expire_at_ms,
                std::optional<std::string_view> incremented) {
    return store_with(call, key, hash, [&](std::string_view bytes) {
        if (incremented)
            call.keys.put_incremented(key, ValueType::hash, bytes, expire_at_ms, *incremented);
        else
            call.keys.put(key, ValueType::hash, bytes, expire_at_ms);
    });
}

void store_hash_after_reply(Call& call, std::string_view key, FoundHash& found, FieldChange change,
                            size_t mark) {
    const size_t end = call.reply.position();
    const auto put = [&](std::string_view bytes) {
        if (change == FieldChange::expiry)
            call.keys.put_field_expiries(key, bytes, found.expire_at_ms);
        else
            call.keys.put(key, ValueType::hash, bytes, found.expire_at_ms);
    };
    if (store_with(call, key, found.fields, put)) return;
    const std::string error(call.reply.buffer().view().substr(end));
    call.reply.rewind(mark);
    call.reply.raw(error);
}

}  // namespace torc
