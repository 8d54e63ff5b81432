#include "keyspace/cells/cell_loader.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bitset>

#include "base/hashing/hash.h"
#include "cluster/ring/cell_levels.h"
#include "engine/all_shards_locked.h"
#include "engine/key_cursor.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cells/shard_tally.h"
#include "keyspace/keyspace.h"
#include "repl/paged/history_ledger.h"
#include "repl/paged/paged_cell.h"
#include "types/elements.h"
#include "types/hash/hash_value.h"
#include "types/large_string.h"
#include "types/table/type_table.h"

namespace torc {
namespace {

/// Of a collection's weight: it's taken apart in memory, and passes through one record.
constexpr uint64_t kMostAdoptedBytes = 256 << 20;

struct Plain {
    DbId db = 0;  // physical
    std::string key;
    LogAddress address;  // cold; else it's resident
    bool cold = false;
};

/// A value in pages.
struct Large {
    DbId db = 0;  // physical
    std::string key;
    ValueType type = ValueType::list;
    std::string record;
};

/// Flushed now and then, so that the log's buffer holds.
void make_room(Store& store) {
    if (store.log_enabled() && !store.log().has_room()) store.log().flush();
}

/// The directory may have been written with more databases than are configured now.
Result<void> check_database_count(const Store& store, unsigned databases) {
    std::bitset<kPagesOf> is_reachable;
    for (unsigned db = 0; db < databases; ++db) is_reachable.set(store.physical_db(db));
    for (SpaceId db = 0; db < kPagesOf; ++db)
        if (!is_reachable[db] && (db == 0 || store.db_size(db) != 0))
            return fail(ErrorKind::refused, fmt::format("This directory uses more than {} databases: raise "
                                                        "`databases` before cluster-enabled yes",
                                                        databases));
    return {};
}

Result<void> unknown_type(std::string_view key) {
    return fail(ErrorKind::refused,
                fmt::format("Key '{}' has a type of a later release: start that release, or "
                            "delete the key with cluster-enabled no",
                            key));
}

class Loader {
  public:
    Loader(Store& store, ClusterCore& cluster, int64_t now_ms)
        : store_(store), cluster_(cluster), cells_(store, cluster), now_ms_(now_ms) {
        for (unsigned db = 0; db < cluster.databases; ++db)
            logical_[store.physical_db(db)] = static_cast<DbId>(db);
    }

    /// A record that stands for a key, as it's met; its shard is locked.
    void found(const RecordView& record, LogAddress address) {
        if (holds_pages(record.db) || !trouble) return;
        const auto db = static_cast<DbId>(record.db);
        const KeyRef key{record.key, hash64(record.key, store_.hash_seed()), record.slot};
        CellLoad& load = shards[key.shard()];
        if (record.value_damaged && record.type != ValueType::cell && !keeps_name(db, record.key)) {
            trouble = damaged_database(db);
        } else if (record.value_damaged) {
            ++load.damaged;
            if (record.type == ValueType::cell) cells_.count_damaged(key, record.value_length);
        } else if (record.type == ValueType::cell) {
            count(key, record.value);
        } else if (!has_type_row(record.type)) {
            trouble = unknown_type(record.key);
        } else {
            if (page_owner(record.type, record.value))
                large_.push_back({db, std::string(record.key), record.type, std::string(record.value)});
            plain_.push_back({db, std::string(record.key), address, true});
        }
    }

    /// Counts the keys of the shard's table that the log doesn't replace: by its summary, or else one by one.
    void count_table(ShardId shard) {
        if (store_.table_generation(shard) == 0) return;
        ShardTally tally(cluster_.placement);
        bool is_exact = tally.read_summary(store_.table_summary(shard).value_or(""));
        const auto settled = store_.settle_shard(shard, [&](const RecordView& replaced) {
            if (holds_pages(replaced.db)) return;
            const auto cell = is_exact ? CellView::parse(replaced.value) : std::nullopt;
            is_exact = cell.has_value();
            if (cell) tally.remove(replaced.slot, replaced.key, *cell);
        });
        if (!settled && settled.error().kind != ErrorKind::corrupt && trouble) trouble = settled;
        if (!settled || !is_exact) return read_table(shard);
        tally.add_to(cluster_, shard);
        shards[shard].cells += static_cast<uint64_t>(tally.cells());
        cluster_.stamps.observe(tally.newest(), now_ms_);
    }

    /// What a node without a cluster has written. Only when all of it can be taken: half of it would fit neither.
    void adopt_found() {
        for (const Large& large : std::exchange(large_, {}))
            if (trouble) trouble = check_convertible(large);
        // A cell's name may be the key of a plain record in physical database 0, which must have moved away
        // by then. That key is at least as long as the cell's own.
        std::ranges::stable_sort(plain_, {}, [](const Plain& plain) {
            return std::pair(plain.db, SIZE_MAX - (has_cell_name_header(plain.key) ? plain.key.size() : 0));
        });
        for (const Plain& plain : plain_) {
            if (!trouble) return;
            ShardLock& lock = store_.shard_lock(make_key_ref(plain.key, store_.hash_seed()).shard());
            lock.lock();
            trouble = adopt(plain);
            lock.unlock();
        }
        plain_.clear();
    }

    /// Records that couldn't be read where they lie: then each of the shard's keys is asked for by itself.
    void complete(ShardId shard) {
        CellLoad& load = shards[shard];
        if (!trouble || load.cells + load.adopted + load.damaged == store_.shard_size(0, shard)) return;
        load = {.adopted = load.adopted};
        forget_counts(shard);
        std::vector<Plain> plain;
        for (unsigned slot = shard * kSlotsPerShard; slot < (shard + 1u) * kSlotsPerShard; ++slot) {
            ShardLock& lock = store_.shard_lock(shard);
            lock.lock();
            plain.clear();
            const auto id = static_cast<SlotId>(slot);
            if (trouble) trouble = KeyCursor(store_).walk_slot(id, [&](const WalkedKey& key) { ask(id, key, plain); });
            for (size_t i = 0; i < plain.size() && trouble; ++i) trouble = adopt(plain[i]);
            lock.unlock();
        }
        // The trees lack the damaged blocks' keys, and mustn't look equal to those of a copy that never had
        // them.
        if (store_.is_table_damaged(shard)) spoil_all_leaves(cluster_, shard);
    }

    /// All cells are in physical database 0, whatever SWAPDB had made of it.
    void end_other_databases() {
        for (SpaceId db = 1; db < kPagesOf && trouble; ++db)
            if (store_.db_size(db) != 0) trouble = damaged_database(static_cast<DbId>(db));
        if (!trouble || logical_[0] == 0) return;
        const AllShardsLocked locked(store_);
        WriteBatch batch;
        store_.begin(batch, now_ms_);
        store_.swap_dbs(batch, 0, logical_[0]);
        store_.commit(batch);
    }

    std::vector<CellLoad> shards{kShards};
    Result<void> trouble;  // the first

  private:
    void read_table(ShardId shard) {
        const std::lock_guard guard(store_.shard_lock(shard));
        for (SpaceId db = 0; db < kPagesOf; ++db) {
            if (store_.shard_size(static_cast<DbId>(db), shard) == 0) continue;
            KeyCursor cursor(store_, static_cast<DbId>(db));
            cursor.note_table(shard * kSlotsPerShard, (shard + 1u) * kSlotsPerShard);
            const auto read = cursor.read_noted([this](const WalkedKey& key) {
                if (key.has_name()) found(key, key.address);
            });
            if (trouble) trouble = read;
        }
    }

    /// True if a plain record's cell takes the record's place.
    bool keeps_name(DbId db, std::string_view key) const {
        return db == 0 && is_own_cell_name(logical_[db], key);
    }

    Result<void> damaged_database(DbId db) const {
        return fail(ErrorKind::corrupt,
                    fmt::format("Database {} has damaged keys, which can't be converted for a cluster: run "
                                "`torc check --repair` on this directory",
                                logical_[db]));
    }

    void count(const KeyRef& key, std::string_view cell) {
        const auto view = CellView::parse(cell);
        if (!view) {
            ++shards[key.shard()].damaged;
            return;
        }
        ++shards[key.shard()].cells;
        cells_.count_loaded(key, cell);
        cluster_.stamps.observe(view->newest(), now_ms_);
    }

    void ask(SlotId slot, const WalkedKey& key, std::vector<Plain>& plain) {
        if (!key.is_sound()) {
            ++shards[shard_of(slot)].damaged;
            // Otherwise a state transfer from this node would take the record's key for absent.
            if (key.state == WalkedKey::State::lost_record && has_linearizable_cells(*cluster_.topology()->ring))
                spoil_slot(cluster_, slot);
            if (key.has_name() && key.type == ValueType::cell)
                cells_.count_damaged(make_key_ref(key.key, store_.hash_seed()), key.value_length);
        } else if (key.type == ValueType::cell) {
            count(make_key_ref(key.key, store_.hash_seed()), key.value);
        } else {
            plain.push_back({0, std::string(key.key), key.address, key.record == nullptr});
        }
    }

    /// Fails if a page can't be read, or if a collection is too large.
    Result<void> check_convertible(const Large& large) {
        const KeyRef key = make_key_ref(large.key, store_.hash_seed());
        const std::lock_guard guard(store_.shard_lock(key.shard()));
        const uint64_t collection = page_owner(large.type, large.record)->collection;
        const PagePlace home = store_.home_of_pages({large.db, key.slot}, collection);
        const auto home_lock = lock_if_other(home.slot, key);
        WriteBatch batch;
        PageOverlay overlay(store_, batch, now_ms_);
        overlay.cold.read_in_place = true;
        PageSet& pages = overlay.open(home.db, home.slot, collection);
        uint64_t weight = 0;
        try {
            if (large.type == kLargeString || is_module_type(large.type)) {
                const LargeString text(pages, large.record);
                text.visit(0, text.size(), [](std::string_view /*part*/) { return true; });
                return {};
            }
            const Elements elements(large.type, large.record, &pages);
            for (const Element& element : elements.all())
                weight += element.name.size() + element.value.size() + kElementWeight;
        } catch (const PageIsDamaged&) {
            return fail(ErrorKind::refused,
                        fmt::format("A page of key '{}' is damaged: start with cluster-enabled no, and "
                                    "delete or replace the key",
                                    large.key));
        }
        if (weight <= kMostAdoptedBytes) return {};
        return fail(ErrorKind::refused,
                    fmt::format("Key '{}' holds a collection that is too large to convert for a cluster ({} "
                                "MB at most): start with cluster-enabled no, and delete it or split it up",
                                large.key, kMostAdoptedBytes >> 20));
    }

    /// All or none: a plain value that stayed would be taken for a cell.
    Result<void> adopt(const Plain& plain) {
        const KeyRef key = make_key_ref(plain.key, store_.hash_seed());
        if (plain.cold) {
            auto stored = store_.read(plain.address);
            if (!stored) return fail(stored.error());
            if (store_.install(plain.db, key, plain.address, *stored)) store_.unpin(plain.db, key);
        }
        const Lookup found = store_.lookup(plain.db, key);
        if (found.state != Lookup::State::resident)
            return fail(ErrorKind::corrupt, "key '" + plain.key + "' isn't where the index says");
        if (!has_type_row(found.record->type())) return unknown_type(plain.key);
        WriteBatch batch;
        store_.begin(batch, now_ms_);
        if (const auto owner = page_owner(found.record->type(), found.record->value())) {
            try {
                leave_pages(batch, plain.db, key, found.record, *owner);
            } catch (const PageIsDamaged&) {
                return fail(ErrorKind::corrupt, "A page of key '" + plain.key + "' can't be read");
            }
            store_.commit(batch);
            return adopt({plain.db, plain.key, plain.address, false});
        }
        if (keeps_name(plain.db, plain.key)) {
            cells_.adopt(batch, key, found.record, found.record, now_ms_);
        } else {
            const CellName name(logical_[plain.db], plain.key);
            cells_.adopt(batch, make_key_ref(name.view(), store_.hash_seed()), nullptr, found.record,
                         now_ms_);
            store_.erase(batch, plain.db, key, found.record, Store::Removal::deleted);
        }
        store_.commit(batch);
        make_room(store_);
        ++shards[key.shard()].adopted;
        return {};
    }

    /// Locks the pages of a locked key. No command runs yet, so waiting can't deadlock.
    std::unique_lock<ShardLock> lock_if_other(SlotId home, const KeyRef& key) {
        if (shard_of(home) == key.shard()) return {};
        return std::unique_lock(store_.shard_lock(shard_of(home)));
    }

    /// A cell is made of the whole value.
    void leave_pages(WriteBatch& batch, DbId db, const KeyRef& key, Record* record, const PageOwner& owner) {
        PageOverlay overlay(store_, batch, now_ms_);
        overlay.cold.read_in_place = true;
        const PagePlace home = store_.home_of_pages({db, key.slot}, owner.collection);
        const auto home_lock = lock_if_other(home.slot, key);
        PageSet& pages = overlay.open(home.db, home.slot, owner.collection);
        const ValueType type = record->type() == kLargeString ? ValueType::string : record->type();
        if (is_sibling_type(type)) {
            const LargeString text(pages, record->value());
            store_.put(batch, db, key, record, type, text.copy(0, text.size()), record->expire_at_ms());
            return;
        }
        std::string whole = record_of_elements(type, Elements(type, record->value(), &pages).all(), true);
        if (const auto end = type == ValueType::hash ? hash_end(record->value()) : std::nullopt)
            whole = with_key_expiry(whole, end->key_expire_at_ms);
        store_.put(batch, db, key, record, type, whole, record->expire_at_ms());
    }

    void forget_counts(ShardId shard) {
        clear_tally(cluster_, shard);
        cluster_.dues[shard].tombstones.clear();
        cluster_.dues[shard].expiries.clear();
    }

    Store& store_;
    ClusterCore& cluster_;
    CellStore cells_;
    const int64_t now_ms_;
    std::array<DbId, kPagesOf> logical_{};  // by physical database
    std::vector<Plain> plain_;
    std::vector<Large> large_;
};

}  // namespace

Result<CellLoad> load_cells(Store& store, ClusterCore& cluster, int64_t now_ms) {
    if (auto reachable = check_database_count(store, cluster.databases); !reachable)
        return fail(reachable.error());
    Loader loader(store, cluster, now_ms);
    for (unsigned shard = 0; shard < kShards; ++shard) loader.count_table(static_cast<ShardId>(shard));
    store.visit_stored([&](const RecordView& record, LogAddress address) { loader.found(record, address); });
    loader.adopt_found();
    for (unsigned shard = 0; shard < kShards; ++shard) loader.complete(static_cast<ShardId>(shard));
    loader.end_other_databases();
    if (!loader.trouble) return fail(loader.trouble.error());
    CellLoad load;
    for (const CellLoad& of_shard : loader.shards) {
        load.cells += of_shard.cells;
        load.adopted += of_shard.adopted;
        load.damaged += of_shard.damaged;
    }
    return load;
}

}  // namespace torc
