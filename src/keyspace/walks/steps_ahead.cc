#include "keyspace/walks/steps_ahead.h"

#include <mutex>
#include <utility>

namespace torc {
namespace {

constexpr size_t kStepsPerKeyAhead = 4;  // bounds the work where most steps are empty

StepsAhead::Step read_bucket_ahead(Store& store, DbId db, uint64_t cursor) {
    std::unique_lock lock(store.shard_lock(Store::scan_shard(cursor)));
    if (store.scan_would_block(db, cursor)) {
        lock.unlock();
        store.read_ahead_of_scan(db, cursor);
        lock.lock();
    }
    StepsAhead::Step step;
    step.next = store.scan_bucket(db, cursor, [&](Record* record, LogAddress address) {
        if (record != nullptr)
            step.names.add(record->key(), record->type(), record->expire_at_ms(), record->value());
        else if (const auto stored = store.read(address))
            step.names.add(stored->key, stored->type, stored->expire_at_ms, stored->value);
    });
    return step;
}

StepsAhead::Step read_slot_ahead(Store& store, DbId db, SlotId slot) {
    std::unique_lock lock(store.shard_lock(shard_of(slot)));
    KeyListing listing(store);
    listing.add_slots(db, slot, slot + 1u);
    lock.unlock();
    listing.read();
    return {std::move(listing.names), (slot + 1u) % kSlots};
}

}  // namespace

const StepsAhead::Step* StepsAhead::find(const Place& place) const {
    const auto found = steps_.find(place);
    return found == steps_.end() ? nullptr : &found->second;
}

void StepsAhead::read(Store& store, Place first) {
    Place place = first;
    size_t keys = 0;
    for (size_t steps = 0; keys < keys_per_read_ && steps < kStepsPerKeyAhead * keys_per_read_; ++steps) {
        Step& step = steps_[place];
        step = place.unit == Unit::bucket
                   ? read_bucket_ahead(store, place.db, place.cursor)
                   : read_slot_ahead(store, place.db, static_cast<SlotId>(place.cursor));
        keys += step.names.size();
        if (step.next == 0) break;
        place.cursor = step.next;
    }
    keys_per_read_ *= 2;
}

}  // namespace torc
