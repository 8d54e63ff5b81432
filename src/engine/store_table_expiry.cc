// Expiry of keys in tables. Each table lists its own due times, so the expiry wheels don't hold them.
#include <algorithm>

#include "engine/format/key_ttl.h"
#include "engine/store_impl.h"

namespace torc {
namespace {

constexpr int64_t kTableExpiryDelayMs = 1000;  // so that a pass finds a second's worth
constexpr int64_t kTableDueAgainMs = 5000;
constexpr size_t kDuePerTable = 256;  // before it is the next table's turn
constexpr size_t kDuePerPass = 1 << 14;

}  // namespace

bool Store::Impl::table_expiries_wait(int64_t now_ms) const {
    if (!tables.is_active() || table_hook != nullptr) return false;
    const int64_t until_ms = table_expiry_paused_until_ms.load(std::memory_order_relaxed);
    // A longer pause means that the clock was set back.
    if (until_ms > now_ms && until_ms <= now_ms + 2 * kTableExpiryDelayMs) return false;
    for (unsigned shard = 0; shard < kShards; ++shard)
        if (tables.next_due_ms(static_cast<ShardId>(shard)) <= now_ms - kTableExpiryDelayMs) return true;
    return false;
}

unsigned Store::Impl::expire_in_tables(Store& store, int64_t now_ms, const OnExpired& on_expired) {
    if (!tables.is_active() || table_hook != nullptr) return 0;
    unsigned removed = 0;
    size_t handled = 0;
    WriteBatch batch;
    // The pass goes round until no table has more, since one table may hold most of the keys.
    for (unsigned idle = 0; idle < kShards && handled < kDuePerPass;) {
        ++idle;
        const auto shard =
            static_cast<ShardId>(table_expiry_shard.fetch_add(1, std::memory_order_relaxed) % kShards);
        if (tables.next_due_ms(shard) > now_ms) continue;
        while (logging() && !log->has_room() && log->state() == Log::State::ok) log->flush();
        const auto table = tables.table(shard);
        std::vector<TableDue> dues;
        if ((logging() && !log->has_room()) || !table->take_due(now_ms, kDuePerTable, dues))
            table_expiry_paused_until_ms.store(now_ms + kTableExpiryDelayMs, std::memory_order_relaxed);
        for (const TableDue& due : dues)
            removed += expire_in_table(store, batch, *table, due, now_ms, on_expired);
        handled += dues.size();
        if (dues.size() >= kDuePerTable) idle = 0;
        tables.update_next_due(shard);
    }
    return removed;
}

/// Returns how many keys it removed.
unsigned Store::Impl::expire_in_table(Store& store, WriteBatch& batch, const ShardTable& table,
                                      const TableDue& due, int64_t now_ms, const OnExpired& on_expired) {
    const auto db = static_cast<DbId>(due.space);
    const ShardTier& tier = tables.tier(shard_of(due.slot));
    ShardLock& lock = shards[shard_of(due.slot)].lock;
    const auto counts = [&] {
        return tier.table.get() == &table && tier.shows(db);
    };  // a new table has its own list
    if (const std::lock_guard guard(lock); !counts()) return 0;
    unsigned removed = 0;
    bool is_due_again = false;
    const TablePoint point{due.slot, due.space, table_position(due.hash)};
    const auto read = table.read({point, point}, [&](const TableEntry& entry, LogAddress address) {
        const int64_t due_ms = first_expiry_ms(entry.type, entry.value, entry.expire_at_ms);
        const std::lock_guard guard(lock);
        if (!counts() || tier.is_superseded(db, entry.key) || due_ms == kNoExpiry || due_ms > now_ms) return;
        if (entry.expire_at_ms == kNoExpiry || entry.expire_at_ms > now_ms) {
            is_due_again = true;  // in case the caller fails to remove the fields
            return on_expired(db, {entry.key.bytes, entry.type, entry.value, due_ms, true});
        }
        store.begin(batch, now_ms);
        if (Record* const copy = resident(db, entry.key))
            store.erase(batch, db, entry.key, copy, Removal::expired);
        else
            store.erase_cold(batch, db, entry.key, address, table.stored(entry), Removal::expired);
        on_expired(db, {entry.key.bytes, entry.type, entry.value, entry.expire_at_ms});
        store.commit(batch);
        ++removed;
    });
    if (is_due_again || !read) table.repeat_due({now_ms + kTableDueAgainMs, due.hash, due.slot, due.space});
    return removed;
}

}  // namespace torc
