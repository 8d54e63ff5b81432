#include "node/leaderless/transfer/cell_copy.h"

#include <algorithm>
#include <array>
#include <map>
#include <mutex>
#include <utility>

#include "base/config/config.h"
#include "base/hashing/hash.h"
#include "base/scratch.h"
#include "keyspace/cells/merge_guard.h"
#include "keyspace/page_snapshots.h"
#include "node/leaderless/transfer/reconciler.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"
#include "node/peers/peer_layer.h"
#include "repl/paged/paged_cell.h"

namespace torc {
namespace {

/// What is kept of what was read, on all threads: a part of maxmemory within these bounds.
constexpr int64_t kPartOfMemory = 16;
constexpr int64_t kLeastBytes = 1 << 20;
constexpr int64_t kMaxCopyBytes = 16 << 20;

}  // namespace

CellCopy::CellCopy(WorkerCore& worker, PeerLayer& peers, Reconciler& reconciler)
    : worker_(worker),
      peers_(peers),
      reconciler_(reconciler),
      cells_(*worker_store(worker), peers.cluster),
      records_(peers.steps.reader(), cells_.store()),
      listings_(peers.steps.reader(), cells_.store(), peers.cluster),
      recent_listings_(peers.steps.reader(), cells_.store(), peers.cluster, Among::outside_table) {}

Store* CellCopy::worker_store(WorkerCore& worker) {
    return worker.node.store.get();
}

const MerkleForest& CellCopy::forest() const {
    return worker_.node.cluster->forest;
}

ShardSize CellCopy::size(ShardId shard) const {
    const int64_t bytes = peers_.cluster.cells[shard].bytes.load(std::memory_order_relaxed);
    return {static_cast<uint64_t>(std::max<int64_t>(bytes, 0)),
            peers_.local.store().table_generation(shard) != 0};
}

bool CellCopy::has_time() {
    return peers_.steps.has_time();
}

void CellCopy::begin_comparison(SlotId slot) {
    listings_.outdate(slot);
    recent_listings_.outdate(slot);
}

bool CellCopy::is_listing(ShardId shard) const {
    return listings_.is_reading(shard) || recent_listings_.is_reading(shard);
}

size_t CellCopy::max_item_bytes() const {
    constexpr size_t kOneFrameItemBytes = size_t{63} << 20;
    return peers_.links.versions().lacks(peer_, bus_since::kPieces) ? kOneFrameItemBytes
                                                                    : ExchangeCopy::max_item_bytes();
}

void CellCopy::age_cold(int64_t now_ms) {
    const int64_t maxmemory = worker_.node.config.live.maxmemory_bytes.load();
    const int64_t bytes =
        maxmemory == 0 ? kMaxCopyBytes : std::clamp(maxmemory / kPartOfMemory, kLeastBytes, kMaxCopyBytes);
    const auto each = static_cast<size_t>(bytes) / worker_.count / 2;
    records_.set_bound(each);
    listings_.set_bound(each / 2);
    recent_listings_.set_bound(each / 2);
    records_.age(now_ms);
    listings_.age(now_ms);
    recent_listings_.age(now_ms);
    release_if_large(out_);
    if (worker_.index != 0) return;
    cells_.cluster().deltas.trim(worker_.now_ms, static_cast<size_t>(bytes));
    // A fetch asks nothing while its last answer is on the way.
    if (cells_.cluster().extensions.had_long_transfer(now_ms - PageSnapshots::kIdleMs)) return;
    cells_.cluster().snapshots->expire(cells_.store(), worker_.now_ms);
}

bool CellCopy::correct_leaves(SlotId slot) {
    // A large slot that differs has just been listed. Listing the others would take much memory.
    const SlotListing* const listing = listings_.find(slot, SlotListings::Sizes::small);
    if (listing == nullptr) return false;
    const std::unique_lock lock(cells_.store().shard_lock(shard_of(slot)), std::try_to_lock);
    if (!lock || !listings_.is_current(slot)) return false;
    ClusterCore& cluster = cells_.cluster();
    std::map<Copies, std::array<uint64_t, kLeavesPerSlot>> leaves;
    leaves[kAllOwners];
    for (const auto& kind : cluster.placement.kinds()) leaves[kind->copies];
    for (const auto& [hash, listed] : listing->keys())
        leaves[cluster.placement.copies(listed.key)][leaf_of_key(listed.key)] ^=
            entry_hash(listed.key, listed.digest);
    for (const auto& [copies, hashes] : leaves)
        for (unsigned leaf = 0; leaf < kLeavesPerSlot; ++leaf)
            cluster.forest_of(copies).correct(slot, leaf, hashes[leaf]);
    return true;
}

bool CellCopy::list(const KeyRange& range, std::vector<KeyDigest>& out) {
    const SlotListing* const listing = listings_of(range).find(range.slot);
    if (listing == nullptr) return false;
    out.clear();
    for (const SlotListing::Entry& entry : listing->keys(range.lowest_hash())) {
        if (entry.hash > range.highest_hash()) break;
        out.push_back(entry.key);
    }
    return true;
}

void CellCopy::fetch(std::span<const std::string_view> keys) {
    Store& store = cells_.store();
    for (const std::string_view name : keys) {
        const KeyRef key = make_key_ref(name, store.hash_seed());
        const std::unique_lock lock(store.shard_lock(key.shard()), std::try_to_lock);
        if (!lock) continue;
        const std::string_view cell = find(0, key, ColdRecords::Need::perhaps).value;
        if (is_paged_cell(cell) && cell_weight(cell) <= cells_.cluster().most_light_weight())
            (void)find_pages(key, cell, ColdRecords::Need::perhaps);
    }
    records_.read_on();
    listings_.read_on();
    recent_listings_.read_on();
}

Record* CellCopy::due_record(const DueIndex::Ref& ref, bool& later) {
    Store& store = cells_.store();
    Record* due = nullptr;
    std::vector<LogAddress> cold;
    const auto is_due = [&](std::string_view key) {
        return ref.is_of({key, hash64(key, store.hash_seed()), ref.slot});
    };
    const auto collect = [&](Record* record, LogAddress address) {
        if (record == nullptr)
            cold.push_back(address);
        else if (is_due(record->key()))
            due = record;
    };
    const auto load = [&](const StoredRecord& stored, LogAddress address) {
        const KeyRef key = make_key_ref(stored.key, store.hash_seed());
        if (stored.value_damaged || !ref.is_of(key) || !store.install(0, key, address, stored)) return;
        store.unpin(0, key);
        due = store.lookup(0, key).record;
        records_.drop(address);
    };
    store.match_hash(0, ref.slot, ref.hash, collect, Among::index);
    for (size_t i = 0; i < cold.size() && due == nullptr; ++i) {
        const StoredRecord* const stored = records_.find(cold[i], ColdRecords::Need::perhaps);
        later |= stored == nullptr;
        if (stored != nullptr) load(*stored, cold[i]);
    }
    if (due != nullptr || later) return due;
    // TableDues brings a table's keys into memory when they are due. So it is rare that this has to wait.
    const KeyCursor cursor(store, 0, KeyCursor::LogReads::deferred);
    later = !cursor.walk_hash(ref.slot, ref.hash, [&](const WalkedKey& key) {
        if (due == nullptr && key.is_sound() && is_due(key.key)) due = cursor.load(key);
    });
    return due;
}

size_t CellCopy::visit_due(DueBatch& batch, DueIndex& index, size_t limit,
                           const std::function<void(std::string_view key, std::string_view cell)>& visit) {
    records_.take_read();
    std::vector<DueIndex::Ref>& refs = batch.refs;
    batch.awaits_tick = true;
    const std::unique_lock lock(cells_.store().shard_lock(batch.shard), std::try_to_lock);
    if (!lock) return 0;
    limit = std::min(limit, refs.size());
    const auto is_done = [&](const DueIndex::Ref& ref) {
        bool later = false;
        const Record* const record = due_record(ref, later);
        if (record != nullptr)
            visit(record->key(), record->value());
        else if (!later)
            index.drop(ref);  // its key has gone without a word
        return record != nullptr || !later;
    };
    const auto done = std::remove_if(refs.end() - static_cast<ptrdiff_t>(limit), refs.end(), is_done);
    batch.awaits_tick = done == refs.end();
    refs.erase(done, refs.end());
    return limit;
}

void CellCopy::unload_tombstones(ShardId shard, bool keeps_them) {
    const std::unique_lock lock(cells_.store().shard_lock(shard), std::try_to_lock);
    if (!lock) return;
    if (keeps_them) cells_.cluster().dues[shard].fresh.clear();
    cells_.unload_tombstones(shard);
}

CellCopy::Found CellCopy::find(SpaceId space, const KeyRef& key, ColdRecords::Need need) {
    std::vector<LogAddress> not_these;
    for (;;) {
        const Lookup found = cells_.store().lookup_except(space, key, not_these);
        if (found.state == Lookup::State::absent) return {};
        if (found.state == Lookup::State::resident) return {Read::found, found.record->value()};
        const StoredRecord* const stored = records_.find(space, key, found.address, need);
        if (stored == nullptr) return {Read::later};
        if (stored->key == key.bytes && stored->value_damaged)
            return {Read::absent, {}, found.address, stored};
        if (stored->key == key.bytes) return {Read::found, stored->value, found.address};
        not_these.push_back(found.address);
    }
}

std::optional<std::vector<CellCopy::Found>> CellCopy::find_pages(const KeyRef& key, std::string_view head,
                                                                 ColdRecords::Need need) {
    const PageOwner owner = *page_owner(ValueType::cell, head);
    std::vector<Found> pages;
    for (PageNumber number = 0; number < owner.bound; ++number) {
        const PageName name(owner.collection, number);
        pages.push_back(find(pages_of(0), name.ref(key.slot, cells_.store().hash_seed()), need));
    }
    if (std::ranges::find(pages, Read::later, &Found::read) != pages.end()) return std::nullopt;
    return pages;
}

ExchangeCopy::Read CellCopy::make_whole(const KeyRef& key, std::string_view head, std::string& whole) {
    const auto found = find_pages(key, head, ColdRecords::Need::now);
    if (!found) return Read::later;
    PageViews pages;
    for (const Found& page : *found) pages.push_back(page.read == Read::found ? std::optional(page.value) : std::nullopt);
    whole = whole_cell(head, pages).value_or("");
    for (const Found& page : *found)
        if (page.address) records_.drop(page.address);
    if (whole.empty()) peers_.runner.check_pages(key.bytes);
    return whole.empty() ? Read::absent : Read::found;
}

ExchangeCopy::Read CellCopy::read(std::string_view name, std::string& cell) {
    cell.clear();
    records_.take_read();
    const KeyRef key = make_key_ref(name, cells_.store().hash_seed());
    const std::unique_lock lock(cells_.store().shard_lock(key.shard()), std::try_to_lock);
    if (!lock) return Read::later;
    Found found = find(0, key, ColdRecords::Need::now);
    std::string whole;
    if (is_paged_cell(found.value) && cell_weight(found.value) <= cells_.cluster().most_light_weight()) {
        found.read = make_whole(key, found.value, whole);
        found.value = whole;
    }
    if (found.read != Read::found) return found.read;
    append_replicated(cell, found.value);
    if (found.address) records_.drop(found.address);
    return Read::found;
}

std::optional<Merged> CellCopy::join(const KeyRef& key, std::string_view local, const CellView& incoming, size_t& dropped) {
    // The ring has moved on: what was fetched would be handed off again before the sender asks anew, for ever.
    const Copies copies = cells_.cluster().placement.copies(key.bytes);
    if (is_paged_cell(incoming.bytes()) && peers_.plans.plan(key.shard(), copies).self < 0) return Merged::unchanged;
    const bool is_heavy = is_paged_cell(local) && cell_weight(local) > cells_.cluster().most_light_weight();
    if (is_heavy || is_paged_cell(incoming.bytes())) {
        const auto order = local.empty() ? std::nullopt : merge_by_contexts(out_, local, incoming);
        if (order != Merged::unchanged) reconciler_.want(peer_, key.bytes);
        return has_all_of(local, incoming.bytes()) ? std::optional(Merged::unchanged) : std::nullopt;
    }
    std::string whole;
    if (is_paged_cell(local)) {
        if (const auto merged = merge_by_contexts(out_, local, incoming)) return merged;
        if (make_whole(key, local, whole) != Read::found) return std::nullopt;
        local = whole;
    }
    return merge_cells(out_, local, incoming.bytes(), worker_.run.siblings.most(key.bytes), &dropped);
}

bool CellCopy::merge(std::string_view name, std::string_view cell) {
    const auto incoming = CellView::parse(cell);
    if (!incoming || !StampClock::acceptable(incoming->newest(), worker_.now_ms)) return true;
    if (!is_paged_cell(cell) && !incoming->is_sound()) return true;
    records_.take_read();
    Store& store = cells_.store();
    const bool must_borrow = commands_wait_ && worker_.node.log_refuses_data();
    if (!must_borrow && !worker_.node.log_takes_more()) return false;
    if (worker_.is_above_maxmemory()) (void)worker_.make_room();  // the timer alone doesn't keep up with a join
    const KeyRef key = make_key_ref(name, store.hash_seed());
    const std::unique_lock lock(store.shard_lock(key.shard()), std::try_to_lock);
    if (!lock) return false;
    if (MergeGuard(peers_.cluster, peers_.plans.topology()).refuses(name)) return true;
    std::vector<LogAddress> not_these;
    Record* old = nullptr;
    const StoredRecord* damaged = nullptr;
    LogAddress damaged_at;
    for (;;) {
        const Lookup found = store.lookup_except(0, key, not_these);
        if (found.state == Lookup::State::absent) break;
        if (found.state == Lookup::State::resident) {
            old = found.record;
            break;
        }
        const StoredRecord* const stored = records_.find(0, key, found.address, ColdRecords::Need::now);
        if (stored == nullptr) return false;
        if (stored->key == name && !stored->value_damaged) {
            (void)store.install(0, key, found.address, *stored);
            store.unpin(0, key);
            records_.drop(found.address);
            continue;
        }
        if (stored->key == name) {
            damaged = stored;
            damaged_at = found.address;
        }
        not_these.push_back(found.address);
    }
    size_t dropped = 0;
    const std::string_view local = old == nullptr ? std::string_view() : old->value();
    if (damaged != nullptr && is_paged_cell(cell)) peers_.runner.check_pages(name);
    if (const auto merged = join(key, local, *incoming, dropped); !merged || merged == Merged::unchanged)
        return merged.has_value();
    if (must_borrow && !peers_.local.borrow_space(name.size() + out_.size())) return false;
    ClusterCore& cluster = cells_.cluster();
    cluster.stamps.observe(incoming->newest(), worker_.now_ms + StampClock::kObserveAheadMs);
    if (dropped != 0) ClusterCounters::add(cluster.counters.siblings_dropped, dropped);
    store.begin(worker_.batch, worker_.now_ms);
    // Another replica's copy takes the place of what can't be read any more.
    if (damaged != nullptr) (void)cells_.lose(worker_.batch, key, damaged_at, *damaged);
    cells_.replace(worker_.batch, key, old, out_, CellView::of_valid(out_));
    store.commit(worker_.batch);
    worker_.node.watches.touch_cell(key.shard(), name);
    const CellView merged = CellView::of_valid(out_);
    if (!merged.exists() || merged.type() != ValueType::string) peers_.local.wake_blocked_on(name);
    return true;
}

bool CellCopy::forget_damaged(std::string_view name) {
    if (!worker_.node.log_takes_more()) return false;
    records_.take_read();
    Store& store = cells_.store();
    const KeyRef key = make_key_ref(name, store.hash_seed());
    const std::unique_lock lock(store.shard_lock(key.shard()), std::try_to_lock);
    if (!lock) return false;
    const Found found = find(0, key, ColdRecords::Need::now);
    if (found.damaged == nullptr) return false;
    store.begin(worker_.batch, worker_.now_ms);
    const bool is_lost = cells_.lose(worker_.batch, key, found.address, *found.damaged);
    store.commit(worker_.batch);
    records_.drop(found.address);
    return is_lost;
}

}  // namespace torc
