#include "tools/restore/offline_key.h"

#include "base/check.h"
#include "commands/call.h"
#include "commands/large_values.h"
#include "keyspace/workspace/key_changes.h"
#include "tools/restore/offline_node.h"

namespace torc {
namespace {

const RingTable& ring_without_members() {
    static const RingTable ring{RingState{}};
    return ring;
}

}  // namespace

OfflineKey::OfflineKey(std::string_view key, const PastValue& value, int64_t now_ms)
    : key_(key),
      workspace_(fetched_, {.ring = ring_without_members(), .is_linearizable = false, .now_ms = now_ms},
                 news_),
      is_damaged_(value.state == PastValue::State::damaged) {
    const StepKey absent{std::string(CellName(0, key).view()), true};
    TORC_CHECK(fetched_.add({.keys = {absent}}, {.cells = {FetchedCell{}}}));
    client_.in_multi = true;  // so no command blocks
    if (value.state != PastValue::State::present) return;
    const std::string at_ms = value.expire_at_ms == kNoExpiry ? "0" : std::to_string(value.expire_at_ms);
    const std::string_view restore[] = {"restore", key, at_ms, value.bytes, "absttl"};
    value.is_string ? keys().put(key, ValueType::string, value.bytes, value.expire_at_ms) : run(restore);
}

void OfflineKey::run(Args words, bool is_shipped) {
    static OfflineNode node;
    const CommandSpec* const spec = row_of_change(words);
    is_damaged_ |= spec == nullptr;
    if (is_damaged_) return;
    Buffer output;
    ReplyWriter reply(output);
    Call call{*spec, words, keys(), client_, node, reply, workspace_.terms().now_ms};
    call.max_string_bytes = call.max_collection_bytes = call.max_entry_bytes = UINT32_MAX;
    workspace_.begin_command(*spec);
    spec->run(call);
    workspace_.end_command(false);
    is_damaged_ = !is_shipped && output.view().starts_with('-');
}

PastValue OfflineKey::value(const ValueTerms& terms) {
    if (is_damaged_) return {PastValue::State::damaged};
    const std::optional<Value> found = keys().peek(key_);
    if (!found) return {};
    PageSet* const pages =
        found->type == ValueType::string ? nullptr : named_pages(keys(), key_, found->bytes);
    return past_value_of({0, 0, found->type, found->bytes, found->expire_at_ms}, pages, terms);
}

}  // namespace torc
