#include "tools/index_size.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/hashing/hash.h"
#include "engine/index/hash_index.h"
#include "engine/index/reclaimer.h"

namespace torc {

double index_bytes(double records) {
    constexpr double kSlots = 16384;
    constexpr unsigned kTried = 32;
    // Fuller tables take as much per record.
    constexpr double kFullest = 4096;
    const double in_slot = std::min(records / kSlots, kFullest);
    if (in_slot <= 0) return 0;
    Reclaimer reclaimer;
    HashIndex::Context context{reclaimer, 0};
    std::vector<HashIndex> tables(kTried);
    std::vector<Record*> made;
    const auto count = static_cast<uint64_t>(in_slot * kTried);
    for (uint64_t i = 0; i < count; ++i) {
        char name[sizeof i];
        store_le(name, i);
        const std::string_view key(name, sizeof name);
        const uint64_t hash = hash64(key, 0);
        made.push_back(Record::create(key, ValueType::string, "", kNoExpiry));
        tables[hash >> 59].insert(hash, IndexEntry::resident(made.back()), context);
    }
    const auto bytes = static_cast<double>(context.bytes_delta);
    for (HashIndex& table : tables) table.clear(context);
    for (Record* record : made) Record::destroy(record);
    return count == 0 ? 0 : bytes / static_cast<double>(count) * records;
}

}  // namespace torc
