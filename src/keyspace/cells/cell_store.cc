#include "keyspace/cells/cell_store.h"

#include <algorithm>
#include <utility>

#include "base/bytes/coding.h"
#include "base/check.h"
#include "base/hashing/hash.h"
#include "cluster/ring/cell_levels.h"
#include "cluster/wire/cell_name.h"
#include "engine/format/key_ttl.h"
#include "keyspace/cluster_state/transaction_state.h"
#include "keyspace/load_in_place.h"
#include "keyspace/page_overlay.h"
#include "repl/paged/paged_cell.h"
#include "repl/versions/byte_difference.h"
#include "types/hash/hash_value.h"
#include "types/single_server_layouts.h"

namespace torc {

CellFacts cell_facts(std::string_view key, const CellView& cell) {
    CellFacts facts;
    facts.exists = cell.exists();
    const auto hash = cell.type() == ValueType::hash ? cell.plain_value() : std::nullopt;
    const int64_t expiry_ms = hash ? first_expiry_ms(ValueType::hash, *hash, cell.expire_at_ms()) : cell.expire_at_ms();
    facts.has_expiry = facts.exists && expiry_ms != kNoExpiry;
    facts.has_ttl = facts.exists && cell.key_expire_at_ms() != kNoExpiry;
    facts.has_siblings = cell.siblings() > 1;
    if (!facts.exists)
        facts.due_ms = stamp_ms(cell.newest());
    else if (facts.has_expiry)
        facts.due_ms = expiry_ms;
    facts.entry = entry_hash(key, cell.digest());
    facts.bytes = key.size() + cell_weight(cell.bytes());
    return facts;
}

std::string eviction_mark(const Record& record) {
    char mark[12];
    store_le<uint64_t>(mark, CellView::parse(record.value())->newest());
    store_le<uint32_t>(mark + 8, record.access());
    return {mark, sizeof mark};
}

std::optional<std::string> restore_page(Store& store, SlotId slot, std::string_view page, int64_t now_ms) {
    const KeyRef at{page, hash64(page, store.hash_seed()), slot};
    const std::lock_guard guard(store.shard_lock(at.shard()));
    Record* const record = store.lookup(pages_of(0), at).record;
    if (record == nullptr) {
        const PageName name(load_le<uint64_t>(page.data()), kPageOfKey);
        return copy_of_value(store, pages_of(0), name.ref(slot, store.hash_seed()));
    }
    WriteBatch batch;
    store.begin(batch, now_ms);
    store.put(batch, pages_of(0), at, record, record->type(), std::string(record->value()), kNoExpiry);
    store.commit(batch);
    return std::nullopt;
}

namespace {

CellFacts facts_of_damaged(const KeyRef& key, size_t bytes) {
    CellFacts facts;  // most likely
    facts.exists = true;
    facts.bytes = key.bytes.size() + bytes;
    return facts;
}

}  // namespace

/// True if no counter but that of bytes tells the two apart.
static bool count_alike(const CellFacts& before, const CellFacts& after) {
    return before.exists && after.exists && before.has_ttl == after.has_ttl &&
           before.has_siblings == after.has_siblings;
}

void CellStore::account(const KeyRef& key, const CellFacts* before, const CellFacts* after) {
    cluster_.leases.note_change(key.slot);
    const bool lived = before != nullptr && before->exists, lives = after != nullptr && after->exists;
    const bool is_hidden = is_lock_table(key.bytes);
    if (is_hidden) cluster_.transactions->shards.note_change(key.shard(), (lives ? 1 : 0) - (lived ? 1 : 0));
    ShardCells& cells = cluster_.cells[key.shard()];
    const auto add = [](std::atomic<int64_t>& count, int64_t change) {
        if (change != 0)
            count.store(count.load(std::memory_order_relaxed) + change, std::memory_order_relaxed);
    };
    if (before != nullptr && after != nullptr && count_alike(*before, *after) &&
        cluster_.placement.is_plain()) {
        add(cells.bytes, static_cast<int64_t>(after->bytes) - static_cast<int64_t>(before->bytes));
        if (before->has_expiry || after->has_expiry) note_due(key, before, after);
        return cluster_.forest.update(key.slot, key.bytes, before->entry, after->entry);
    }
    const auto one = [](const CellFacts* facts, bool of) { return facts != nullptr && of ? 1 : 0; };
    const int keys = one(after, lives) - one(before, lived);
    const int with_expiry =
        one(after, after != nullptr && after->has_ttl) - one(before, before != nullptr && before->has_ttl);
    if ((keys != 0 || with_expiry != 0) && !is_hidden) {
        cells.by_db.add(split_cell_name(key.bytes).db, keys, with_expiry);
        add(cells.slot_keys[key.slot % kSlotsPerShard], keys);
        if (lived && !lives) cluster_.transactions->deletions.note(key, before->entry);
    }
    add(cells.keys, keys);
    add(cells.tombstones, one(after, !lives) - one(before, !lived));
    add(cells.with_expiry, with_expiry);
    add(cells.with_siblings, one(after, after != nullptr && after->has_siblings) -
                                 one(before, before != nullptr && before->has_siblings));
    const int64_t bytes = static_cast<int64_t>(after != nullptr ? after->bytes : 0) -
                          static_cast<int64_t>(before != nullptr ? before->bytes : 0);
    add(cells.bytes, bytes);
    const auto dead_bytes = [](const CellFacts* facts) {
        return facts != nullptr && !facts->exists ? static_cast<int64_t>(facts->bytes) : 0;
    };
    add(cells.tombstone_bytes, dead_bytes(after) - dead_bytes(before));
    note_due(key, before, after);
    const Copies copies = cluster_.placement.copies(key.bytes);
    cluster_.forest_of(copies).update(key.slot, key.bytes, before != nullptr ? before->entry : 0,
                                      after != nullptr ? after->entry : 0);
    if (copies == kAllOwners) return;
    KeyPlacement::Kind::Amount& amount = cluster_.placement.kind(copies)->amounts[key.shard()];
    add(amount.cells, (after != nullptr ? 1 : 0) - (before != nullptr ? 1 : 0));
    add(amount.bytes, bytes);
}

void CellStore::note_due(const KeyRef& key, const CellFacts* before, const CellFacts* after) {
    const bool was_tombstone = before != nullptr && !before->exists;
    const bool is_tombstone = after != nullptr && !after->exists;
    const bool did_expire = before != nullptr && before->has_expiry;
    const bool expires = after != nullptr && after->has_expiry;
    if (!was_tombstone && !is_tombstone && !did_expire && !expires) return;
    ShardDues& dues = cluster_.dues[key.shard()];
    if (is_tombstone)
        dues.tombstones.note(key, after->due_ms);
    else if (was_tombstone)
        dues.tombstones.drop(DueIndex::ref_of(key));
    if (expires)
        dues.expiries.note(key, after->due_ms);
    else if (did_expire)
        dues.expiries.drop(DueIndex::ref_of(key));
    count_due_bytes(dues);
}

void CellStore::note_due_again(const KeyRef& key, std::string_view cell) {
    const auto view = CellView::parse(cell);
    if (!view) return;
    const CellFacts facts = cell_facts(key.bytes, *view);
    note_due(key, nullptr, &facts);
}

void CellStore::drop_dues_of_table(ShardId shard) {
    const auto is_in_table = [this](const DueIndex::Ref& ref) {
        bool has_entry = false;
        store_.match_hash(
            0, ref.slot, ref.hash, [&](Record*, LogAddress) { has_entry = true; }, Among::outside_table);
        return !has_entry;
    };
    ShardDues& dues = cluster_.dues[shard];
    dues.tombstones.drop_if(shard, is_in_table);
    dues.expiries.drop_if(shard, is_in_table);
    count_due_bytes(dues);
}

void CellStore::count_due_bytes(ShardDues& dues) {
    const auto bytes = static_cast<int64_t>(dues.tombstones.bytes() + dues.expiries.bytes());
    if (bytes != dues.counted_bytes) store_.count_bytes(bytes - std::exchange(dues.counted_bytes, bytes));
}

void CellStore::unload_tombstones(ShardId shard) {
    ShardDues& dues = cluster_.dues[shard];
    std::erase_if(dues.fresh, [&](const DueIndex::Ref& ref) {
        Record* tombstone = nullptr;
        const auto find = [&](Record* record, LogAddress) {
            if (record != nullptr && !CellView::of_valid(record->value()).exists() &&
                ref.is_of({record->key(), hash64(record->key(), store_.hash_seed()), ref.slot}))
                tombstone = record;
        };
        store_.match_hash(0, ref.slot, ref.hash, find, Among::index);
        return tombstone == nullptr || store_.unload(0, ref.slot, tombstone);
    });
    if (dues.fresh.empty()) dues.fresh.shrink_to_fit();
    dues.fresh_count.store(static_cast<uint32_t>(dues.fresh.size()), std::memory_order_relaxed);
}

std::string CellStore::store_pages(WriteBatch& batch, const KeyRef& key, std::string_view whole) {
    const int64_t now_ms = stamp_ms(cluster_.stamps.last());
    PageOverlay overlay(store_, batch, now_ms);
    std::string head;
    PageSet& pages = overlay.open(0, key.slot, new_collection());
    if (!move_to_pages(head, key.bytes, whole, pages)) return {};
    overlay.store();
    return head;
}

Record* CellStore::force_into_pages(WriteBatch& batch, const KeyRef& key, Record* whole) {
    const std::string head = store_pages(batch, key, whole->value());
    return head.empty() ? whole : write(batch, key, whole, head, CellView::of_valid(head));
}

void CellStore::note_merge(const KeyRef& key, const Record* old, const CellView* next) {
    std::atomic<uint64_t>& merges = cluster_.cells[key.shard()].merges;
    merges.store(merges.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
    if (!cluster_.changed_keys.wanted() || is_lock_table(key.bytes)) return;
    Stamp newest = next != nullptr ? next->newest() : 0;
    if (old != nullptr) {
        const CellView before = CellView::of_valid(old->value());
        if (next != nullptr && before.newest() == newest && before.digest() == next->digest()) return;
        newest = std::max(newest, before.newest());
    }
    cluster_.changed_keys.note_merge(key, stamp_ms(newest));
}

/// Returns true if the log should get only splices_. A string is usually replaced as a whole, and a very small
/// cell costs less to log than to compare.
bool CellStore::find_small_change(const Record& old, const CellView& cell) {
    constexpr size_t kMaxComparedBytes = 64 << 10;
    const std::string_view bytes = cell.bytes();
    if (cell.type() == ValueType::string || bytes.size() < cluster_.least_patched / 2 || bytes.size() > kMaxComparedBytes)
        return false;
    return store_.log_enabled() && !old.pending() && !is_paged_cell(bytes) && !is_paged_cell(old.value()) &&
           bytes.data() != old.value().data() && find_splices(splices_, old.value(), bytes, bytes.size() / 2);
}

Record* CellStore::write(WriteBatch& batch, const KeyRef& key, Record* old, std::string_view cell,
                         const CellView& view, const CellView* of_old) {
    if (view.type() != ValueType::string && wants_pages(view, cluster_.least_paged)) {
        const uint64_t most = cluster_.most_written_bytes();
        // A second write doesn't wait for it: each would cost the whole.
        if (page_later && cell.size() > most && (old == nullptr || old->value_size() <= most))
            page_later(key.bytes);
        else if (const std::string head = store_pages(batch, key, cell); !head.empty())
            return write(batch, key, old, head, CellView::of_valid(head));
    }
    CellFacts before;
    if (old != nullptr)
        before = of_old != nullptr ? cell_facts(key.bytes, *of_old)
                                   : cell_facts(key.bytes, CellView::of_valid(old->value()));
    const CellFacts after = cell_facts(key.bytes, view);
    account(key, old != nullptr ? &before : nullptr, &after);
    if (CellObserver* const told = observer(); __builtin_expect(told != nullptr, 0))
        told->on_change(key, old != nullptr ? old->value() : std::string_view(), cell);
    if (!after.exists && store_.log_enabled()) {
        ShardDues& dues = cluster_.dues[key.shard()];
        const DueIndex::Ref ref = DueIndex::ref_of(key);
        if (dues.fresh.empty() || dues.fresh.back() != ref) dues.fresh.push_back(ref);
        dues.fresh_count.store(static_cast<uint32_t>(dues.fresh.size()), std::memory_order_relaxed);
    }
    if (old != nullptr && find_small_change(*old, view)) return store_.put_spliced_cell(batch, key, old, cell, splices_);
    return store_.put(batch, 0, key, old, ValueType::cell, cell, kNoExpiry);
}

void CellStore::forget(WriteBatch& batch, const KeyRef& key, Record* record) {
    const CellFacts before = cell_facts(key.bytes, CellView::of_valid(record->value()));
    account(key, &before, nullptr);
    if (CellObserver* const told = observer(); told != nullptr && before.exists)
        told->on_change(key, record->value(), {});
    store_.erase(batch, 0, key, record, Store::Removal::deleted);
}

bool CellStore::is_only_copy(const RingTable& ring, const KeyRef& key) const {
    const auto is_other = [&](NodeId owner) { return owner != cluster_.self; };
    return std::ranges::none_of(ring.owners(key.shard()), is_other) ||
           (!is_linearizable_cell(ring, key.bytes) && cluster_.placement.copies(key.bytes) == 1);
}

void CellStore::erase(WriteBatch& batch, const KeyRef& key, Record* record) {
    note_merge(key, record, nullptr);
    forget(batch, key, record);
}

bool CellStore::lose(WriteBatch& batch, const KeyRef& key, LogAddress address, const StoredRecord& damaged) {
    if (!store_.erase_cold(batch, 0, key, address, damaged, Store::Removal::deleted)) return false;
    const CellFacts before = facts_of_damaged(key, damaged.value_length);
    if (!damaged.is_in_lost_block) account(key, &before, nullptr);  // the counts leave such keys out
    if (CellObserver* const told = observer()) told->on_change(key, {}, {});
    cluster_.forest_of(cluster_.placement.copies(key.bytes)).spoil(key.slot, key.bytes);
    cluster_.leases.unverify(ShardSet().set(key.shard()));  // the copy that replaces it may be older
    return true;
}

Record* CellStore::adopt(WriteBatch& batch, const KeyRef& key, Record* old, const Record* plain,
                         int64_t now_ms) {
    std::string cell;
    const WriteStamp stamp{cluster_.actor, cluster_.stamps.next(now_ms)};
    // A hash all of whose fields expire has a record that goes with the last of them.
    const auto end = plain->type() == ValueType::hash ? hash_end(plain->value()) : std::nullopt;
    const int64_t expire_at_ms = end ? end->key_expire_at_ms : plain->expire_at_ms();
    if (is_sibling_type(plain->type()))
        write_value(cell, {}, stamp, plain->value(), expire_at_ms, plain->type());
    else if (const auto converted = in_cluster_layout(plain->type(), plain->value()))
        write_record(cell, {}, stamp, plain->type(), *converted, expire_at_ms);
    else
        write_record(cell, {}, stamp, plain->type(), plain->value(), expire_at_ms);
    if (wants_pages(CellView::of_valid(cell), cluster_.least_paged)) cell = store_pages(batch, key, cell);
    count_loaded(key, cell);
    return store_.put(batch, 0, key, old, ValueType::cell, cell, kNoExpiry);
}

void CellStore::count_loaded(const KeyRef& key, std::string_view cell) {
    const CellFacts facts = cell_facts(key.bytes, CellView::of_valid(cell));
    account(key, nullptr, &facts);
}

void CellStore::count_damaged(const KeyRef& key, size_t bytes) {
    const CellFacts facts = facts_of_damaged(key, bytes);
    account(key, nullptr, &facts);
    // Otherwise a state transfer would find this copy equal to one that lacks the key.
    if (is_linearizable_cell(*cluster_.topology()->ring, key.bytes))
        cluster_.forest.spoil(key.slot, key.bytes);
}

}  // namespace torc
