#include "tools/restore/shard_weights.h"

#include <algorithm>
#include <utility>

#include "engine/format/hint_file.h"

namespace torc {
namespace {

constexpr uint64_t kIndexedRecordBytes = 24;  // its entry in the index, and in the walk's list of addresses
constexpr uint64_t kExpiryReferenceBytes = 24, kSupersededKeyBytes = 24;
constexpr uint64_t kTableBytesPerFilterByte = 16;
constexpr uint64_t kReplayedPageBytes = 8 << 10;
/// A node keeps its dirty pages below eight segments, which have 64 MB by default.
constexpr uint64_t kMaxReplayedBytes = uint64_t{8} * (64 << 20);

}  // namespace

void ShardWeights::count(std::span<const format::HintEntry> entries) {
    uint64_t changed_hash = 0;
    for (const format::HintEntry& entry : entries) {
        if (entry.slot >= kSlots) continue;
        // A hint file lists all deltas of a key, side by side.
        if (is_delta_hint(entry) && std::exchange(changed_hash, entry.hash) == entry.hash) continue;
        Counts& counts = shards_[shard_of(entry.slot)];
        ++(is_delta_hint(entry) ? counts.deltas : counts.records);
        if (entry.expire_at_ms != kNoExpiry || (entry.flags & format::kHintSomeFieldExpires) != 0)
            ++counts.expiring;
    }
}

void ShardWeights::add(const ShardWeights& other) {
    for (size_t shard = 0; shard < shards_.size(); ++shard) {
        shards_[shard].records += other.shards_[shard].records;
        shards_[shard].expiring += other.shards_[shard].expiring;
        shards_[shard].deltas += other.shards_[shard].deltas;
    }
}

void ShardWeights::add_bytes_to(ShardBytes& bytes, const Manifest& manifest) const {
    uint64_t deltas = 1;
    for (const Counts& counts : shards_) deltas += counts.deltas;
    const uint64_t bytes_per_delta = std::min(kReplayedPageBytes, kMaxReplayedBytes / deltas + 1);
    for (size_t shard = 0; shard < shards_.size(); ++shard) {
        const Counts& counts = shards_[shard];
        bytes[shard] += counts.records * kIndexedRecordBytes + counts.expiring * kExpiryReferenceBytes +
                        counts.deltas * bytes_per_delta;
    }
    for (const ManifestTable& table : manifest.tables)
        bytes[table.shard] +=
            table.bytes / kTableBytesPerFilterByte + shards_[table.shard].records * kSupersededKeyBytes;
}

std::vector<ShardRange> split_shards(const ShardBytes& bytes, uint64_t limit_bytes) {
    std::vector<ShardRange> ranges(1);
    uint64_t sum = 0;
    for (unsigned shard = 0; shard < kShards; ++shard) {
        if (sum != 0 && bytes[shard] != 0 && sum + bytes[shard] > limit_bytes) {
            ranges.back().end = shard;
            ranges.push_back({shard, kShards});
            sum = 0;
        }
        sum += bytes[shard];
    }
    return ranges;
}

}  // namespace torc
