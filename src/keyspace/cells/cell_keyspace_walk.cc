// CellKeyspace's calls on whole databases: counting, walking and flushing.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "bus/bus_message.h"
#include "cluster/ring/cell_levels.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cells/flush_change.h"
#include "keyspace/cluster_state/shard_plan.h"
#include "keyspace/key_refused.h"

namespace torc {
namespace {

constexpr int kRandomDraws = 16;

}  // namespace

unsigned CellKeyspace::databases() const {
    const ClusterCore& cluster = run_.cells->cluster();
    return cluster.databases_enabled.load(std::memory_order_relaxed) ? cluster.databases : 1;
}

ClusterDatabase& CellKeyspace::other_database(DbId db) {
    return others_.try_emplace(db, *this, db).first->second;
}

uint64_t CellKeyspace::keys_in(ShardId shard) const {
    return static_cast<uint64_t>(
        std::max<int64_t>(run_.cells->cluster().cells[shard].by_db.keys(walked_), 0));
}

uint64_t CellKeyspace::size() const {
    uint64_t sum = 0;
    for (ShardId shard = 0; shard < kShards; ++shard)
        if (const uint64_t keys = keys_in(shard); keys != 0 && mine(shard)) sum += keys;
    return sum;
}

uint64_t CellKeyspace::expires() const {
    int64_t sum = 0;
    for (unsigned shard = 0; shard < kShards; ++shard)
        if (mine(static_cast<ShardId>(shard)))
            sum += run_.cells->cluster().cells[shard].by_db.with_expiry(walked_);
    return static_cast<uint64_t>(sum);
}

bool CellKeyspace::mine(ShardId shard) const {
    const ClusterCore& cluster = run_.cells->cluster();
    // A command must not see a part of the keys because its term ends while it runs.
    if (run_.is_linearizable && run_.topology->ring->state().has_one_group) return true;
    // A transaction or script runs on one node, which answers for all keys.
    if (run_.pages.cold.read_in_place && run_.topology->ring->decides_as_one())
        return run_.topology->ring->owned(cluster.self).test(shard);
    return shown_owner(*run_.topology, cluster, shard) == cluster.self;
}

std::optional<ColdName> CellKeyspace::name_of(Record* record, LogAddress address) {
    std::optional<ColdName> name;
    std::string_view bytes;
    if (record != nullptr) {
        name = ColdName{std::string(record->key()), ValueType::string, kNoExpiry, true, {}};
        bytes = record->value();
    } else if (run_.read_in_place || address.is_in_table()) {
        Result<StoredRecord> stored = run_.store.read(address);
        if (!stored) return std::nullopt;
        name = ColdName{std::string(stored->key), ValueType::string, kNoExpiry, true,
                        std::string(stored->value)};
        bytes = name->cell;
    } else {
        name = StoreKeyspace::name_of(record, address);
        if (!name) return std::nullopt;
        bytes = name->cell;
    }
    const DatabaseKey owner = split_cell_name(name->key);
    if (owner.db != walked_) return std::nullopt;
    name->key.erase(0, name->key.size() - owner.key.size());
    const auto view = CellView::parse(bytes);
    if (!view || !view->exists() || hidden(*view)) return std::nullopt;
    name->type = view->type();
    return name;
}

unsigned CellKeyspace::next_to_walk(unsigned slot, bool passes_others) const {
    while (slot < kSlots) {
        const ShardId shard = shard_of(static_cast<SlotId>(slot));
        if (mine(shard) ? keys_in(shard) != 0 : !passes_others) return slot;
        slot = (shard + 1u) * kSlotsPerShard;
    }
    return kSlots;
}

uint64_t CellKeyspace::scan(uint64_t cursor, const Visit& visit) {
    if (lists_at_once()) {
        list(visit);
        return 0;
    }
    if (cursor >= kSlots) return 0;
    const bool all = run_.locks.holds_all();
    // KEYS visits what this node answers for; SCAN goes on until another node has to.
    const bool passes_others = all || run_.own_shards_only;
    const unsigned slot = next_to_walk(static_cast<unsigned>(cursor), passes_others);
    // Where it begins it was sent to, even if others come first there.
    const bool sent_here = !std::exchange(scanning_, true) && slot == cursor;
    if (slot == kSlots) return 0;
    const ShardId shard = shard_of(static_cast<SlotId>(slot));
    if (!passes_others && !sent_here && !mine(shard)) return slot;
    if (!all && !run_.locks.try_take_one(shard)) {
        run_.lock_missed = true;
        return 0;
    }
    visit_slot(static_cast<SlotId>(slot), visit);
    if (run_.task != nullptr) return 0;
    const unsigned next = next_to_walk(slot + 1, passes_others);
    return next == kSlots ? 0 : next;
}

std::optional<std::string_view> CellKeyspace::random_key() {
    const uint64_t total = size();
    if (total == 0) return std::nullopt;
    uint64_t n = run_.random % total;
    unsigned first = 0;
    for (; first < kShards; ++first) {
        if (!mine(static_cast<ShardId>(first))) continue;
        const auto here = keys_in(static_cast<ShardId>(first));
        if (n < here) break;
        n -= here;
    }
    for (unsigned step = 0; step < kShards; ++step) {
        const auto shard = static_cast<ShardId>((first + step) % kShards);
        if (!lists(shard)) continue;
        if (!run_.locks.holds_all() && !run_.locks.try_take_one(shard)) {
            run_.lock_missed = true;
            return std::nullopt;
        }
        for (uint64_t draw = 0; draw < kRandomDraws; ++draw) {
            const Lookup entry =
                run_.store.random_entry(0, shard, run_.random + draw * 0x9e3779b97f4a7c15ULL);
            if (entry.state == Lookup::State::absent) break;
            if (const auto name = name_of(entry.record, entry.address)) return random_name_ = name->key;
            if (unfinished()) return std::nullopt;
        }
        if (const auto found = search_random_key(shard); found || unfinished()) return found;
    }
    return std::nullopt;
}

std::optional<std::string_view> CellKeyspace::search_random_key(ShardId shard) {
    uint64_t met = 0;
    for (unsigned step = 0; step < kSlotsPerShard && met == 0 && !unfinished(); ++step) {
        const auto slot =
            static_cast<SlotId>(shard * kSlotsPerShard + (run_.random / kShards + step) % kSlotsPerShard);
        visit_slot(slot, [&](std::string_view key, ValueType) {
            if (run_.random / kSlots % ++met == 0) random_name_ = key;
        });
    }
    return met == 0 ? std::nullopt : std::optional<std::string_view>(random_name_);
}

void CellKeyspace::flush(bool) {
    if (!all_have_own_level()) throw KeyRefused{kKeyOfOtherLevel};
    for (unsigned shard = 0; shard < kShards; ++shard)
        if (lists(static_cast<ShardId>(shard))) flush_shard(static_cast<ShardId>(shard), walked_);
}

void CellKeyspace::flush_shard(ShardId shard, std::optional<DbId> db) {
    if (!run_.locks.holds_all() && !run_.locks.try_take_one(shard)) {
        run_.lock_missed = true;
        return;
    }
    if (db && run_.cells->cluster().cells[shard].by_db.keys(*db) == 0) return;
    const size_t earlier_changes = run_.changes.size();
    for (const std::string& name : load_flushed(shard, db))
        if (!expire(name)) (void)erase(name);
    if (run_.is_linearizable && all_have_own_level() && run_.changes.size() != earlier_changes) {
        run_.changes.resize(earlier_changes);
        append_flush(run_.changes, shard, db);
    }
}

/// Brings the keys that a flush deletes into memory, and returns their names.
std::vector<std::string> CellKeyspace::load_flushed(ShardId shard, std::optional<DbId> db) {
    const auto is_flushed = [&](std::string_view name) {
        if (db && split_cell_name(name).db != *db) return false;
        if (is_switching_cell(*run_.topology->ring, name)) throw KeyRefused{kKeyIsSwitching};
        return has_own_level(name);
    };
    std::vector<LogAddress> cold;
    std::vector<std::string> names;
    for (unsigned slot = shard * kSlotsPerShard; slot < (shard + 1u) * kSlotsPerShard; ++slot)
        run_.store.walk_slot(0, static_cast<SlotId>(slot), [&](Record* record, LogAddress address) {
            if (record == nullptr)
                cold.push_back(address);
            else if (is_flushed(record->key()))
                names.emplace_back(record->key());
        });
    for (const LogAddress address : cold) {
        Result<StoredRecord> stored = run_.store.read(address);
        if (!stored && stored.error().kind != ErrorKind::corrupt && run_.is_linearizable)
            throw KeyRefused{"ERR reading a key from disk failed, so the flush is incomplete"};
        if (!stored || !is_flushed(stored->key)) continue;
        const KeyRef key = make_key_ref(stored->key, run_.store.hash_seed());
        if (stored->value_damaged) {
            if (run_.is_linearizable && run_.cells->lose(run_.batch, key, address, *stored))
                append_change(run_.changes, key.bytes, {});
        } else if (run_.store.install(0, key, address, *stored)) {
            run_.store.unpin(0, key);
            names.emplace_back(stored->key);
        }
    }
    return names;
}

void CellKeyspace::swap(unsigned, unsigned) {
    TORC_CHECK(!"the router refuses SWAPDB on a cluster");
}

}  // namespace torc
