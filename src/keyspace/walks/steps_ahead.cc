#include "keyspace/walks/steps_ahead.h"

#include <mutex>
#include <utility>

namespace torc {
namespace {

constexpr size_t kStepsPerKeyAhead = 4;  // bounds the work where most steps are empty

Result<StepsAhead::Step> read_bucket_ahead(Store& store, DbId db, uint64_t cursor) {
    std::unique_lock lock(store.shard_lock(Store::scan_shard(cursor)));
    if (store.scan_would_block(db, cursor)) {
        lock.unlock();
        store.read_ahead_of_scan(db, cursor);
        lock.lock();
    }
    StepsAhead::Step step;
    const auto next =
        KeyCursor(store, db).walk_bucket(cursor, [&](const WalkedKey& key) { step.names.add(key); });
    if (!next) return fail(next.error());
    step.next = *next;
    return step;
}

Result<StepsAhead::Step> read_slot_ahead(Store& store, DbId db, SlotId slot) {
    std::unique_lock lock(store.shard_lock(shard_of(slot)));
    KeyListing listing(store, db);
    listing.add_slots(slot, slot + 1u);
    lock.unlock();
    if (const auto read = listing.read(); !read) return fail(read.error());
    return StepsAhead::Step{std::move(listing.names), (slot + 1u) % kSlots};
}

}  // namespace

const StepsAhead::Step* StepsAhead::find(const Place& place) const {
    const auto found = steps_.find(place);
    return found == steps_.end() ? nullptr : &found->second;
}

Result<void> StepsAhead::read(Store& store, Place first) {
    Place place = first;
    size_t keys = 0;
    for (size_t steps = 0; keys < keys_per_read_ && steps < kStepsPerKeyAhead * keys_per_read_; ++steps) {
        auto taken = place.unit == Unit::bucket
                         ? read_bucket_ahead(store, place.db, place.cursor)
                         : read_slot_ahead(store, place.db, static_cast<SlotId>(place.cursor));
        if (!taken) return fail(taken.error());
        const Step& step = steps_[place] = std::move(*taken);
        keys += step.names.size();
        if (step.next == 0) break;
        place.cursor = step.next;
    }
    keys_per_read_ *= 2;
    return {};
}

}  // namespace torc
