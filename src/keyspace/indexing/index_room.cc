#include "keyspace/indexing/index_room.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

namespace torc {
namespace {
namespace index_room_cc {

// Of the limit. In a cache eviction shrinks the indexes, so only its builds have a bound, the whole limit.
constexpr int64_t kFullPercent = 80, kStopPercent = 90;
/// A lower maxmemory serves only to refuse writes, and costs no index.
constexpr int64_t kMinLimitBytes = 8 << 20;
constexpr int64_t kNoLimitBytes = int64_t{1} << 56;

}  // namespace index_room_cc
}  // namespace

IndexRoom::IndexRoom(MemoryLimit limit, const Store& store, const IndexSet& set)
    : store_(store),
      set_(set),
      evicts_(limit.evicts),
      limit_bytes_(limit.bytes == 0 ? index_room_cc::kNoLimitBytes
                                    : std::clamp(limit.bytes, index_room_cc::kMinLimitBytes,
                                                 index_room_cc::kNoLimitBytes)),
      used_bytes_(static_cast<int64_t>(store.used_bytes())) {
    constexpr uint64_t kEmptyIndexKeys = 16;  // that the memory of an empty index is spread over
    for (const auto& kept : set.indexes()) {
        const SearchIndex::Figures figures = kept->figures();
        index_bytes_ += static_cast<int64_t>(figures.bytes);
        spare_bytes_ += static_cast<int64_t>(figures.spare_bytes);
        if (set.is_successor(*kept)) successor_bytes_ += static_cast<int64_t>(figures.used_bytes());
        bytes_per_key_ =
            std::max(bytes_per_key_,
                     static_cast<int64_t>(figures.used_bytes() / (figures.documents + kEmptyIndexKeys)));
        is_building_ |= kept->is_being_built();
    }
    used_bytes_ -= spare_bytes_;  // as for eviction
}

int64_t IndexRoom::left_of_share() const {
    return limit_bytes_ / 100 * (evicts_ ? 100 : index_room_cc::kStopPercent) - index_bytes_;
}

/// It sums over all shards, so only rare decisions ask for it.
int64_t IndexRoom::room_for_build() const {
    const uint64_t movable = evicts_ || store_.log_enabled() ? store_.stats().record_bytes : 0;
    return std::min(left_of_share(), limit_bytes_ - used_bytes_ + static_cast<int64_t>(movable));
}

/// Buffers can't move to disk either. They come and go, so they count here, but stop no index.
int64_t IndexRoom::left_until_full() const {
    const int64_t shared =
        std::max(limit_bytes_ - static_cast<int64_t>(store_.other_bytes()), limit_bytes_ / 2);
    return shared / 100 * index_room_cc::kFullPercent - (index_bytes_ - spare_bytes_ - successor_bytes_);
}

bool IndexRoom::is_full() const {
    return !evicts_ && left_until_full() < 0;
}

/// A cache evicts too much if its indexes grow in leaps, since they free their part of a key only later.
int64_t IndexRoom::max_backlog_keys() const {
    constexpr int64_t kMinKeys = 8;
    const int64_t spare = evicts_ ? limit_bytes_ / 64 : std::max<int64_t>(left_until_full(), 0) / 2;
    // A few documents say little about the size of the next ones, so the backlog only grows with the indexes.
    uint64_t trusted_keys = 256;
    for (const auto& kept : set_.indexes())
        trusted_keys = std::max<uint64_t>(trusted_keys, kept->figures().documents);
    if (limit_bytes_ == index_room_cc::kNoLimitBytes) trusted_keys = INT64_MAX;
    return std::clamp((spare + limit_bytes_ / 64) / bytes_per_key_, kMinKeys,
                      static_cast<int64_t>(trusted_keys));
}

uint64_t IndexRoom::max_document_bytes() const {
    return static_cast<uint64_t>(std::max(left_of_share(), limit_bytes_ / 16));
}

std::shared_ptr<KeptIndex> IndexRoom::index_to_stop(bool has_eviction_failed) const {
    // In a cache a build runs ahead of the evictions for it, until it pauses.
    const bool exceeds_share =
        evicts_ ? is_building_ && left_of_share() < -limit_bytes_ / 4 : left_of_share() < 0;
    if (!exceeds_share && !(has_eviction_failed && needs_eviction())) return nullptr;
    return std::ranges::max(set_.indexes(), {}, [this](const std::shared_ptr<KeptIndex>& kept) {
        return std::tuple(set_.is_successor(*kept), kept->is_being_built(), kept->figures().bytes);
    });
}

KeptIndex::Stop IndexRoom::stop_of(const KeptIndex& index, uint64_t wanted_bytes, uint64_t live_keys) const {
    constexpr double kMaxShare = 0.99;  // clients take 1 for a whole index
    auto own_bytes = static_cast<int64_t>(index.figures().used_bytes());
    // The size of a whole index is known, so it needn't wait for the eighth that may_fit_now() adds.
    if (index.is_built() && wanted_bytes == 0) own_bytes = own_bytes / 9 * 8;
    return {
        .error = fmt::format(
            "OOM the index is stopped, because it doesn't fit into the memory limit of {} MB. It is built "
            "again when the limit rises, or when other indexes or many keys are gone",
            limit_bytes_ >> 20),
        .indexed_share = std::min(index.indexed_share(), kMaxShare),
        .room_bytes = own_bytes + std::max(room_for_build(), static_cast<int64_t>(wanted_bytes)),
        .keys = live_keys};
}

/// Each attempt that fails raises the bar for the next, so there are few.
bool IndexRoom::may_fit_now(const KeptIndex::Stop& stop, uint64_t live_keys) const {
    return 4 * live_keys < 3 * stop.keys ||
           room_for_build() > stop.room_bytes + std::max(stop.room_bytes / 8, limit_bytes_ / 64);
}

bool IndexRoom::should_shrink(const KeptIndex& index) const {
    constexpr uint64_t kMinBytes = 1 << 20;
    constexpr uint64_t kBytesPerListedKey = 8;  // a build lists all keys of the database
    const std::shared_ptr<CountedIndex> contents = index.contents();
    const uint64_t wasted = index.is_built() && contents != nullptr ? contents->wasted_bytes() : 0;
    return wasted >= kMinBytes && wasted >= keys() * kBytesPerListedKey && !is_building_ &&
           room_for_build() > static_cast<int64_t>(contents->figures().used_bytes() / 4 * 5);
}

}  // namespace torc
