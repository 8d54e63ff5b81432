#include "types/hyperloglog_counts.h"

#include "base/hashing/hash.h"
#include "types/hyperloglog.h"

namespace torc::hll {

std::optional<uint64_t> CountCache::count(std::string_view hll) {
    if (const auto stored = stored_count(hll)) return stored;
    const uint64_t hash = hash64(hll, seed_);
    Entry& entry = entries_[hash % entries_.size()];
    if (entry.hash == hash && hash != 0) return entry.count;
    ++misses_;
    const auto counted = hll::count(hll);
    if (counted) entry = {hash, *counted};
    return counted;
}

}  // namespace torc::hll
