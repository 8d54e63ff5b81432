#include "node/transfer/slot_listings.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/log/segment_set.h"
#include "engine/table/table.h"
#include "keyspace/keyspace.h"
#include "repl/cell/cell.h"

namespace torc {
namespace {

/// Of one key, with the table's share. Longer keys are few, and seldom much longer.
constexpr size_t kKeyBytes = sizeof(SlotListings::Keys::value_type) + 64;
/// Who was told "later" comes back with the next tick. What isn't asked for for so long may make room, and
/// for so long goes.
constexpr int64_t kLeftMs = 500;
constexpr int64_t kListingKeptMs = 2000;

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

bool SlotListings::make_room(size_t bytes) {
    while (!listings_.empty() && bytes_ + bytes > bound_) {
        const auto oldest = std::ranges::min_element(
            listings_, {}, [](const auto& listing) { return listing.second.used_ms; });
        if (now_ms_ - oldest->second.used_ms < kLeftMs) return false;
        resize(oldest->second, 0);
        listings_.erase(oldest);
    }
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
    }
    Listing& listing = at->second;
    listing.used_ms = now_ms_;
    listing.wanted.clear();
    for (const LogAddress address : cold)
        if (!listing.keys.contains(address.units)) listing.wanted.push_back(address.units);
    if (listing.in_table.generation != generation) {
        listing.in_table = {};
        const bool is_wanted = listing.wanted_table && listing.wanted_table->keys.generation == generation;
        if (generation != 0 && !is_wanted)
            listing.wanted_table = {slot, store_.table_slice(0, shard), {generation, {}}};
    }
    resize(listing, (listing.keys.size() + listing.wanted.size() + table_keys) * kKeyBytes);
    return listing.wanted.empty() && listing.in_table.generation == generation ? &listing : nullptr;
}

bool SlotListings::visit_cold(SlotId slot, std::optional<unsigned> leaf, const Visit& visit) {
    std::vector<LogAddress> cold;
    const auto add = [&](Record* record, LogAddress address) {
        if (record == nullptr) cold.push_back(address);
    };
    store_.walk_slot(0, slot, add, Among::index);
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
    const auto result = read.slice.read(read.slot, read.slot + 1u, [&](const RecordView& record, LogAddress) {
        const auto cell = CellView::parse(record.value);
        read.keys.by_leaf[leaf_of_key(record.key)].push_back({std::string(record.key),
                                                              cell ? cell->digest() : 0, record.value_damaged,
                                                              record.value_length, 0});
    });
    if (!result && result.error().kind != ErrorKind::corrupt) read.keys = {};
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
    for (auto& [slot, listing] : listings_) {
        for (const uint64_t address : std::exchange(listing.wanted, {}))
            if (!listing.keys.contains(address)) reading_->addresses.emplace(address, slot);
        if (auto wanted = std::exchange(listing.wanted_table, std::nullopt))
            reading_->tables.push_back(std::move(*wanted));
    }
    if (reading_->addresses.empty() && reading_->tables.empty()) return;
    reading_->busy.store(true, std::memory_order_relaxed);
    host_.run_blocking([reading = reading_, &store = store_] {
        for (const auto& [address, slot] : reading->addresses) {
            const auto stored = store.segments().read(LogAddress{address}, 0);
            // What the disk refuses at the moment is asked for again; what is damaged won't get better.
            if (!stored && stored.error().kind != ErrorKind::corrupt) continue;
            ColdKey& key = reading->keys[address];
            if (stored) {
                key = {std::string(stored->key), 0, stored->value_damaged, stored->value_length,
                       stored->padded_size};
                const auto cell = CellView::parse(stored->value);
                if (!key.damaged && cell) key.digest = cell->digest();
            } else {
                key.damaged = true;
            }
        }
        for (TableRead& read : reading->tables) read_table(read);
        reading->busy.store(false, std::memory_order_release);
    });
}

void SlotListings::age(int64_t now_ms) {
    now_ms_ = now_ms;
    read_on();
    for (auto at = listings_.begin(); at != listings_.end();) {
        const bool left = now_ms - at->second.used_ms >= kListingKeptMs;
        if (left) resize(at->second, 0);
        at = left ? listings_.erase(at) : std::next(at);
    }
}

}  // namespace torc
