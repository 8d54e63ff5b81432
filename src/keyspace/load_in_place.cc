#include "keyspace/load_in_place.h"

#include "engine/segment_set.h"

namespace torc {

void load_in_place(Store& store, SpaceId space, const KeyRef& key) {
    std::vector<LogAddress> not_these;  // other keys' records with the same hash bits
    for (Lookup found = store.lookup(space, key); found.state == Lookup::State::cold;
         found = store.lookup_except(space, key, not_these)) {
        const Result<StoredRecord> stored = store.segments().read(found.address, 0);
        if (!stored) return;
        if (store.install(space, key, found.address, *stored)) return store.unpin(space, key);
        not_these.push_back(found.address);
    }
}

}  // namespace torc
