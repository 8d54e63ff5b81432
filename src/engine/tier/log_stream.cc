#include "engine/tier/log_stream.h"

#include <algorithm>
#include <mutex>
#include <tuple>

#include "base/hashing/hash.h"
#include "engine/index/hash_index.h"

namespace torc {
namespace {

constexpr uint64_t kMaxChunkEntries = 2048;
constexpr uint64_t kChunkBytes = 1 << 20;  // aimed at; beyond twice that, only heads are kept

/// Items are large, so this sorts their places and moves each item once.
std::vector<LogStream::Item> in_table_order(std::vector<LogStream::Item> items) {
    struct Rank {
        TablePoint point;
        LogStream::Item* item;
    };
    std::vector<Rank> ranks;
    ranks.reserve(items.size());
    for (LogStream::Item& item : items) ranks.push_back({item.entry().point(), &item});
    std::ranges::sort(ranks, [](const Rank& a, const Rank& b) {
        return a.point != b.point ? a.point < b.point : a.item->stored.key < b.item->stored.key;
    });
    std::vector<LogStream::Item> sorted;
    sorted.reserve(items.size());
    for (const Rank& rank : ranks) sorted.push_back(std::move(*rank.item));
    return sorted;
}

}  // namespace

TableEntry LogStream::Item::entry() const {
    return {stored.db,           {stored.key, hash, stored.slot},
            stored.type,         stored.value,
            stored.expire_at_ms, stored.value_damaged};
}

LogStream::LogStream(SegmentSet& segments, MergedIndex& index, const ShardTier& tier, ShardId shard,
                     Lsn watermark, bool skips_unreadable)
    : segments_(segments),
      index_(index),
      tier_(tier),
      shard_(shard),
      end_slot_((shard + 1U) * kSlotsPerShard),
      watermark_(watermark),
      skips_unreadable_(skips_unreadable),
      spaces_(index.spaces()),
      listed_{.slot = spaces_.empty() ? end_slot_ : shard * kSlotsPerShard} {}

LogStream::Place LogStream::list_chunk(std::vector<Item>& items) {
    std::vector<LogAddress> addresses;
    Place at = listed_;
    std::unique_lock guard(index_.shard_lock(shard_));
    for (uint64_t buckets = 0;
         at.slot < end_slot_ && addresses.size() < chunk_entries_ && buckets < chunk_entries_; ++buckets) {
        at.position = index_.list_bucket(spaces_[at.space], static_cast<SlotId>(at.slot), at.position,
                                         failed_, addresses);
        if (at.position < HashIndex::kEndPosition) continue;
        at = at.space + 1 < spaces_.size() ? Place{at.slot, at.space + 1} : Place{at.slot + 1};
    }
    std::vector<std::pair<LogAddress, LogAddress>> origins;
    origins.reserve(addresses.size());
    for (const LogAddress address : addresses) origins.emplace_back(address, tier_.origin_of(address));
    guard.unlock();
    std::ranges::sort(origins, {}, [](const auto& pair) { return pair.first.units; });
    items.reserve(origins.size());
    for (const auto& [address, origin] : origins)
        items.push_back({.stored = {}, .address = address, .origin = origin});
    return at;
}

bool LogStream::note_failure(LogAddress address) {
    const auto at = std::ranges::lower_bound(failed_, address.units, {}, &LogAddress::units);
    if (at != failed_.end() && *at == address) return false;
    failed_.insert(at, address);
    return true;
}

void LogStream::keep_head(Item& item) {
    StoredRecord& stored = item.stored;
    std::string head;
    // More than fits inside the string, so that the bytes are on the heap and the view survives a move.
    head.reserve(head.capacity() + 1 + stored.key.size());
    head.append(stored.key).swap(stored.bytes);
    stored.key = stored.bytes;
    stored.value = {};
    item.is_whole = false;
}

Result<bool> LogStream::read_chunk(std::vector<Item>& items) {
    bool is_read_ahead = false, is_sound = true;
    uint64_t bytes = 0;
    for (size_t i = 0; i < items.size(); ++i) {
        Item& item = items[i];
        auto stored = segments_.read_cached(item.address, size_hint_);
        if (!stored && stored.error().kind == ErrorKind::busy) {
            for (size_t later = i; !is_read_ahead && later < items.size(); ++later)
                segments_.will_read(items[later].address);
            is_read_ahead = true;
            stored = segments_.read(item.address, size_hint_);
        }
        if (!stored && stored.error().kind != ErrorKind::corrupt) return fail(stored.error());
        // Compaction may have moved the record, or RAM may have a sound copy. Listing it again settles both.
        if ((!stored || stored->value_damaged) && note_failure(item.address))
            is_sound = false;
        else if (!stored && !skips_unreadable_)
            return fail(stored.error());
        if (!stored) continue;
        item.stored = std::move(*stored);
        item.hash = hash64(item.stored.key, segments_.hash_seed());
        size_hint_ =
            std::clamp(std::max(item.stored.padded_size + 64, size_hint_ - size_hint_ / 16), 128U, 8192U);
        bytes += item.stored.bytes.size();
        if (bytes > 2 * kChunkBytes) keep_head(item);
    }
    if (bytes != 0)
        chunk_entries_ = std::clamp<uint64_t>(kChunkBytes * items.size() / bytes, 1, kMaxChunkEntries);
    return is_sound;
}

Result<void> LogStream::refill() {
    items_.clear();
    next_ = 0;
    std::vector<Item> items;
    const Place end = list_chunk(items);
    const auto is_sound = read_chunk(items);
    if (!is_sound) return fail(is_sound.error());
    if (!*is_sound) return {};
    std::erase_if(items, [&](const Item& item) {
        const StoredRecord& stored = item.stored;
        if (stored.kind != format::RecordKind::put || stored.lsn > watermark_) return true;
        // Buckets may have been joined since the last chunk, or this one is listed for the second time.
        const TablePoint point = item.entry().point();
        return !is_kept_in_tables(stored.db, stored.type) ||
               (has_taken_ &&
                std::tie(point, stored.key) <= std::tuple(last_point_, std::string_view(last_key_)));
    });
    items_ = in_table_order(std::move(items));
    chunk_start_ = std::exchange(listed_, end);
    return {};
}

Result<const LogStream::Item*> LogStream::take() {
    if (next_ != 0) std::string().swap(items_[next_ - 1].stored.bytes);
    Item& item = items_[next_];
    if (!item.is_whole) {
        auto stored = segments_.read(item.address, item.stored.padded_size);
        if (!stored && (stored.error().kind != ErrorKind::corrupt || !note_failure(item.address)))
            return fail(stored.error());
        if (!stored) {
            items_.clear();
            next_ = 0;
            listed_ = chunk_start_;
            return nullptr;
        }
        item.stored = std::move(*stored);
    }
    has_taken_ = true;
    last_point_ = item.entry().point();
    last_key_ = item.stored.key;
    ++next_;
    return &item;
}

}  // namespace torc
