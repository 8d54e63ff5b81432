#include "keyspace/walks/key_listing.h"

#include "repl/cell/cell.h"

namespace torc {

std::optional<NamedKey> NamedKey::of(const WalkedKey& key) {
    if (key.type != ValueType::cell)
        return NamedKey{key.key, key.expire_at_ms, key.type, key.state, key.slot};
    const auto cell = CellView::parse(key.value);
    if (!cell) return NamedKey{.name = key.key, .state = WalkedKey::State::damaged};
    if (!cell->exists()) return std::nullopt;
    return NamedKey{key.key, cell->expire_at_ms(), cell->type()};
}

void NameList::add(const WalkedKey& key) {
    if (key.state == WalkedKey::State::lost_record) return lost_records_.push_back(key.address);
    if (key.has_name() && filter && !filter(key.key)) return;
    const auto listed = NamedKey::of(key);
    if (!listed) return;
    names_.push_back({listed->expire_at_ms, static_cast<uint32_t>(key.key.size()), listed->type,
                      listed->state, listed->slot});
    text_ += key.key;
}

void NameList::visit(const std::function<void(const NamedKey&)>& visit) const {
    size_t at = 0;
    for (const Name& name : names_) {
        visit({std::string_view(text_).substr(at, name.length), name.expire_at_ms, name.type, name.state,
               name.slot});
        at += name.length;
    }
}

void KeyListing::add_slots(unsigned first, unsigned end) {
    cursor_.note_slots(first, end, [this](const WalkedKey& key) { names.add(key); });
}

Result<void> KeyListing::read() {
    return cursor_.read_noted([this](const WalkedKey& key) { names.add(key); });
}

}  // namespace torc
