#include "keyspace/walks/key_listing.h"

#include <algorithm>
#include <utility>

#include "repl/cell/cell.h"

namespace torc {

void NameList::add(std::string_view name, ValueType type, int64_t expire_at_ms, std::string_view value) {
    if (filter && !filter(name)) return;
    if (type == ValueType::cell) {
        const auto cell = CellView::parse(value);
        if (!cell || !cell->exists()) return;
        type = cell->type();
        expire_at_ms = cell->expire_at_ms();
    }
    names_.push_back({expire_at_ms, static_cast<uint32_t>(name.size()), type});
    text_ += name;
}

void NameList::visit(int64_t now_ms, const Keyspace::Visit& visit) const {
    size_t at = 0;
    for (const Name& name : names_) {
        if (name.expire_at_ms == kNoExpiry || name.expire_at_ms > now_ms)
            visit(std::string_view(text_).substr(at, name.length), name.type);
        at += name.length;
    }
}

void KeyListing::add_slots(DbId physical, unsigned first, unsigned end) {
    const auto add = [this](Record* record, LogAddress address) {
        if (record == nullptr) return cold_.push_back(address);
        names.add(record->key(), record->type(), record->expire_at_ms(), record->value());
    };
    for (unsigned slot = first; slot < end; ++slot)
        store_.walk_slot(physical, static_cast<SlotId>(slot), add, Among::outside_table);
    TableSlice slice = store_.table_slice(physical, shard_of(static_cast<SlotId>(first)));
    if (!slice.empty()) in_tables_.push_back({std::move(slice), first, end});
}

void KeyListing::read() {
    std::ranges::sort(cold_, {}, &LogAddress::units);
    log_.read(cold_, [this](size_t, const RecordHead* head) {
        if (head != nullptr) names.add(head->key, head->type, head->expire_at_ms, head->value);
    });
    cold_ = {};
    for (const TableSlots& slots : std::exchange(in_tables_, {}))
        (void)slots.slice.read(slots.first, slots.end, [this](const RecordView& record, LogAddress) {
            names.add(record.key, record.type, record.expire_at_ms, record.value);
        });
}

}  // namespace torc
