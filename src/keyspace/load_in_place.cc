#include "keyspace/load_in_place.h"

#include "engine/log/segment_set.h"

namespace torc {

bool load_in_place(Store& store, SpaceId physical, const KeyRef& key, KeptBlocks* kept) {
    std::vector<LogAddress> not_these;  // other keys' records with the same hash bits
    for (Lookup found = store.lookup(physical, key); found.state == Lookup::State::cold;
         found = store.lookup_except(physical, key, not_these)) {
        const Result<StoredRecord> stored = store.read(physical, key, found.address, true, kept);
        if (!stored) return false;
        if (store.install(physical, key, found.address, *stored)) {
            store.unpin(physical, key);
            return true;
        }
        if (stored->key == key.bytes) return false;
        not_these.push_back(found.address);
    }
    return true;
}

Lookup look_up_cached(Store& store, SpaceId physical, const KeyRef& key) {
    const Lookup found = store.lookup(physical, key);
    if (found.state != Lookup::State::cold) return found;
    const Result<StoredRecord> stored = store.read(physical, key, found.address, false);
    if (stored && stored->is_absent) return {};
    if (!stored || stored->value_damaged || stored->key != key.bytes ||
        !store.install(physical, key, found.address, *stored))
        return found;
    const Lookup loaded = store.lookup(physical, key);
    loaded.record->set_pinned(false);
    return loaded;
}

bool is_stored(Store& store, SpaceId physical, const KeyRef& key) {
    for (std::vector<LogAddress> not_these;;) {
        const Lookup found = store.lookup_except(physical, key, not_these);
        if (found.state != Lookup::State::cold) return found.state == Lookup::State::resident;
        const Result<StoredRecord> stored = store.read(physical, key, found.address);
        if (!stored || stored->key == key.bytes) return true;
        not_these.push_back(found.address);
    }
}

std::optional<std::string> copy_of_value(Store& store, SpaceId space, const KeyRef& key, KeptBlocks* kept) {
    std::vector<LogAddress> not_these;
    Lookup found = store.lookup(space, key);
    for (; found.state == Lookup::State::cold; found = store.lookup_except(space, key, not_these)) {
        const Result<StoredRecord> stored = store.read(space, key, found.address, true, kept);
        if (stored && stored->key == key.bytes && !stored->value_damaged) return std::string(stored->value);
        not_these.push_back(found.address);
    }
    if (found.record == nullptr) return std::nullopt;
    return std::string(found.record->value());
}

}  // namespace torc
