#include "commands/set/set_access.h"

#include "base/config/config.h"
#include "commands/collection_limit.h"
#include "commands/errors.h"
#include "commands/large_values.h"
#include "commands/node_view.h"

namespace torc {

std::optional<FoundSet> find_set(Call& call, std::string_view key, unsigned traces) {
    const auto value = call.keys.look(key, traces);
    if (!value) return FoundSet{};
    if (value->type != ValueType::set) return call.refuse(errors::kWrongType);
    return std::make_optional<FoundSet>(*value, named_pages(call.keys, key, value->bytes));
}

bool prefetch_member(const Lookahead& ahead) {
    if (ahead.type == ValueType::set)
        SetValue::prefetch(ahead.record, ahead.pages, ahead.element.emplace(ahead.args[2]));
    return false;
}

SetLimits set_limits(Call& call) {
    const auto& live = call.node.config().live;
    const auto limit = [](const auto& setting) {
        return static_cast<uint64_t>(setting.load(std::memory_order_relaxed));
    };
    return {limit(live.set_intset_entries), limit(live.set_listpack_entries),
            limit(live.set_listpack_value_bytes)};
}

bool store_set(Call& call, std::string_view key, SetValue& set, int64_t expire_at_ms) {
    if (set.empty()) {
        call.keys.erase(key);
        return true;
    }
    if (!collection_fits(call, set.bytes().size())) return false;
    if (set.wants_pages())
        if (PageSet* const pages = pages_of_value(call.keys, key, {})) set.move_to_pages(*pages);
    const std::string_view bytes = set.bytes();
    call.keys.put(key, ValueType::set, bytes, expire_at_ms);
    return true;
}

}  // namespace torc
