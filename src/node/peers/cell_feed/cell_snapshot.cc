#include "node/peers/cell_feed/cell_snapshot.h"

#include <fmt/format.h>

#include "cluster/wire/cell_name.h"
#include "cluster/wire/slots.h"
#include "engine/key_cursor.h"
#include "export/field_expiry_keys.h"
#include "repl/paged/paged_cell.h"

namespace torc {

Result<bool> CellSnapshot::step() {
    const ShardId walked = shard();
    for (Found& key : read_bucket()) {
        if (status_) write(key);
        if (key.pages) key.pages->release();
    }
    if (!status_)
        return fail(
            status_.error().kind,
            fmt::format("a key in slots {}-{} can't be read from this node's disk: {}",
                        walked * kSlotsPerShard, (walked + 1) * kSlotsPerShard - 1, status_.error().message));
    if (shard() != walked) seen_ = {};
    return cursor_ != 0;
}

std::vector<CellSnapshot::Found> CellSnapshot::read_bucket() {
    const KeyCursor keys(store_);
    const auto lock = keys.lock_bucket(cursor_);
    std::vector<Found> found;
    const auto next = keys.walk_bucket(cursor_, [&](const WalkedKey& key) {
        key.is_sound() ? collect(key.key, key.value, found) : note_damage(key.key);
    });
    if (next)
        cursor_ = *next;
    else
        status_ = fail(next.error());
    return found;
}

void CellSnapshot::note_damage(std::string_view name) {
    status_ = fail(ErrorKind::corrupt, "it is damaged");
    if (!name.empty()) damaged_key_ = name;
}

void CellSnapshot::collect(std::string_view name, std::string_view cell, std::vector<Found>& found) {
    if (!CellView::of_valid(cell).exists() || !seen_.emplace(name).second) return;
    Found& key = found.emplace_back(Found{std::string(name), std::string(cell), std::nullopt});
    if (!is_paged_cell(cell)) return;
    const SlotId slot = key_slot(name);
    journal_.forget_base(shard_of(slot), key.name);
    key.pages.emplace(store_, pages_, StoredKey{0, slot, ValueType::cell, cell}, PagePlace{0, slot});
}

void CellSnapshot::write(const Found& key) {
    if (is_lock_table(key.name)) return;
    const CellView cell = CellView::of_valid(key.cell);
    auto dumped = dump_cell(cell, key.pages, terms_.compress);
    if (!dumped) {
        if (key.pages) status_ = key.pages->read_status();
        if (status_) note_damage(key.name);
        return;
    }
    const DatabaseKey shown = terms_.databases.key_of(key.name);
    if (terms_.field_expiry != nullptr)
        terms_.field_expiry->add_key(shown.db, shown.key, dumped->payload, cell.key_expire_at_ms());
    else
        out_.add_key(shown.db, shown.key, dumped->payload, cell.key_expire_at_ms());
}

}  // namespace torc
