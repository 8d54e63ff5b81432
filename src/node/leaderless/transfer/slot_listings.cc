#include "node/leaderless/transfer/slot_listings.h"

#include <utility>

#include "engine/table/table.h"
#include "keyspace/keyspace.h"
#include "repl/cell/cell.h"

namespace torc {
namespace {

/// The estimated memory of one key, including its share of the hash table.
constexpr size_t kKeyBytes = sizeof(SlotListings::Keys::value_type) + 64;
/// A listing may be evicted after the first of these idle times, and is dropped after the second. Callers
/// retry at each tick.
constexpr int64_t kLeftMs = 500;
constexpr int64_t kListingKeptMs = 2000;

SlotListings::ColdKey cold_key_of(const WalkedKey& key) {
    const auto cell = CellView::parse(key.value);
    return {std::string(key.key), cell ? cell->digest() : 0, !key.is_sound(), key.value_length,
            static_cast<uint32_t>(key.padded_size)};
}

}  // namespace

SlotListings::~SlotListings() {
    store_.count_bytes(-static_cast<int64_t>(bytes_));
}

void SlotListings::resize(Listing& listing, size_t bytes) {
    const int64_t change = static_cast<int64_t>(bytes) - static_cast<int64_t>(listing.bytes);
    listing.bytes = bytes;
    bytes_ += static_cast<size_t>(change);
    store_.count_bytes(change);
}

bool SlotListings::drop_oldest(int64_t idle_ms) {
    if (use_order_.empty()) return false;
    const auto oldest = listings_.find(use_order_.front());
    if (now_ms_ - oldest->second.used_ms < idle_ms) return false;
    resize(oldest->second, 0);
    incomplete_.erase(oldest->first);
    listings_.erase(oldest);
    use_order_.pop_front();
    return true;
}

bool SlotListings::make_room(size_t bytes) {
    while (!listings_.empty() && bytes_ + bytes > bound_)
        if (!drop_oldest(kLeftMs)) return false;
    return true;
}

const SlotListings::Listing* SlotListings::find(SlotId slot, std::span<const LogAddress> cold) {
    static const Listing kNothing;
    const ShardId shard = shard_of(slot);
    const Table* const table = store_.table_reader(shard).get();  // the lock keeps it
    const TableRun* const run = table == nullptr ? nullptr : table->run(slot, 0);
    const uint64_t generation = run == nullptr ? 0 : store_.table_generation(shard);
    const size_t table_keys = run == nullptr ? 0 : run->entries;
    if (cold.empty() && generation == 0) return &kNothing;
    auto at = listings_.find(slot);
    if (at == listings_.end()) {
        if (!make_room((cold.size() + table_keys) * kKeyBytes)) return nullptr;
        at = listings_.try_emplace(slot).first;
        at->second.in_use_order = use_order_.insert(use_order_.end(), slot);
    }
    Listing& listing = at->second;
    listing.used_ms = now_ms_;
    use_order_.splice(use_order_.end(), use_order_, listing.in_use_order);
    listing.wanted.clear();
    for (const LogAddress address : cold)
        if (!listing.keys.contains(address.units)) listing.wanted.push_back(address.units);
    if (listing.in_table.generation != generation) {
        listing.in_table = {};
        const bool is_wanted = listing.wanted_table && listing.wanted_table->keys.generation == generation;
        if (generation != 0 && !is_wanted) {
            KeyCursor cursor(store_);
            cursor.note_table(slot, slot + 1u);
            listing.wanted_table = TableRead{slot, std::move(cursor), {generation, {}}};
        }
    }
    resize(listing, (listing.keys.size() + listing.wanted.size() + table_keys) * kKeyBytes);
    if (listing.wanted.empty() && listing.in_table.generation == generation) {
        listing.reads = 0;
        return &listing;
    }
    incomplete_.insert(slot);
    return nullptr;
}

bool SlotListings::lags(SlotId slot) const {
    constexpr unsigned kMaxReads = 3;
    const auto listing = listings_.find(slot);
    return listing != listings_.end() && listing->second.reads >= kMaxReads;
}

bool SlotListings::visit_cold(SlotId slot, std::optional<unsigned> leaf, const Visit& visit) {
    std::vector<LogAddress> cold;
    KeyCursor(store_).walk_index(slot, [&](const WalkedKey& key) {
        if (key.record == nullptr) cold.push_back(key.address);
    });
    const Listing* const listing = find(slot, cold);
    if (listing == nullptr) return false;
    for (unsigned each = 0; each < kLeavesPerSlot; ++each)
        if (leaf.value_or(each) == each)
            for (const ColdKey& key : listing->in_table.by_leaf[each])
                visit_if_current(slot, key, listing->keys, visit);
    for (const LogAddress address : cold)
        if (const ColdKey& key = listing->keys.at(address.units); !leaf || leaf_of_key(key.key) == *leaf)
            visit(key, address);
    return true;
}

/// `logged` has all cold entries of the slot's index.
void SlotListings::visit_if_current(SlotId slot, const ColdKey& key, const Keys& logged, const Visit& visit) {
    const KeyRef ref = make_key_ref(key.key, slot, store_.hash_seed());
    for (std::vector<LogAddress> of_others;;) {
        const Lookup found = store_.lookup_except(0, ref, of_others);
        if (found.state != Lookup::State::cold) return;
        if (found.address.is_in_table()) return visit(key, found.address);
        if (logged.at(found.address.units).key == key.key) return;
        of_others.push_back(found.address);
    }
}

void SlotListings::read_table(TableRead& read) {
    const auto result = read.cursor.read_noted([&](const WalkedKey& key) {
        if (key.has_name()) read.keys.by_leaf[leaf_of_key(key.key)].push_back(cold_key_of(key));
    });
    if (!result) read.keys = {};
}

void SlotListings::take_read() {
    if (reading_->busy.load(std::memory_order_acquire)) return;
    for (auto& [address, key] : reading_->keys) {
        const auto listing = listings_.find(reading_->addresses[address]);
        if (listing != listings_.end()) listing->second.keys.insert_or_assign(address, std::move(key));
    }
    for (TableRead& read : std::exchange(reading_->tables, {})) {
        const auto listing = listings_.find(read.slot);
        if (listing == listings_.end()) continue;
        std::optional<TableRead>& wanted = listing->second.wanted_table;
        if (wanted && wanted->keys.generation == read.keys.generation) wanted.reset();
        listing->second.in_table = std::move(read.keys);
    }
    reading_->keys = {};
    reading_->addresses.clear();
}

void SlotListings::read_on() {
    if (reading_->busy.load(std::memory_order_acquire)) return;
    take_read();
    for (const SlotId slot : std::exchange(incomplete_, {})) {
        Listing& listing = listings_.at(slot);
        ++listing.reads;
        for (const uint64_t address : std::exchange(listing.wanted, {}))
            if (!listing.keys.contains(address)) reading_->addresses.emplace(address, slot);
        if (auto wanted = std::exchange(listing.wanted_table, std::nullopt))
            reading_->tables.push_back(std::move(*wanted));
    }
    if (reading_->addresses.empty() && reading_->tables.empty()) return;
    reading_->busy.store(true, std::memory_order_relaxed);
    host_.run_blocking([reading = reading_, &store = store_] {
        const KeyCursor cursor(store);
        const auto keep = [&](const WalkedKey& key) { reading->keys[key.address.units] = cold_key_of(key); };
        // After a failed read the listing stays incomplete, and find() asks for the record again.
        for (const auto& [address, slot] : reading->addresses) (void)cursor.read_record({address}, keep);
        for (TableRead& read : reading->tables) read_table(read);
        reading->busy.store(false, std::memory_order_release);
    });
}

void SlotListings::age(int64_t now_ms) {
    now_ms_ = now_ms;
    read_on();
    while (drop_oldest(kListingKeptMs)) {
    }
}

}  // namespace torc
