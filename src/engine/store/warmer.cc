#include "engine/store/warmer.h"

#include <algorithm>
#include <span>
#include <utility>

#include "engine/format/segment_file.h"
#include "engine/log/segment_set.h"

namespace torc {
namespace {

// Warming stops short of maxmemory, so that it doesn't push out what clients just fetched.
constexpr uint64_t kFullPercent = 90;

// Of visit_stored(): records whose index entries are fetched into the cache side by side, and their bytes.
constexpr size_t kRecordsAhead = 64;
constexpr size_t kBytesAhead = 1 << 20;

bool is_whole_put(const SegmentScanner::Step& step) {
    return step.kind == SegmentScanner::Kind::record && step.record.kind == format::RecordKind::put &&
           !step.record.cut;
}

/// Records of one segment, copied out of the scanner's window, which moves on.
class RecordsAhead {
  public:
    struct One {
        RecordView view;
        uint64_t offset = 0;
        KeyRef key;
    };

    void add(const SegmentScanner::Step& step, uint64_t hash_seed) {
        One& one = records_.emplace_back();
        one.view = step.record;
        one.offset = step.offset;
        one.key = {{}, hash64(step.record.key, hash_seed), static_cast<SlotId>(step.record.slot % kSlots)};
        bytes_.append(step.record.key).append(step.record.value);
    }
    bool full() const { return records_.size() >= kRecordsAhead || bytes_.size() >= kBytesAhead; }
    /// Valid until the next add().
    std::span<One> records() {
        size_t at = 0;
        const auto piece = [&](std::string_view& text) {
            text = std::string_view(bytes_).substr(at, text.size());
            at += text.size();
        };
        for (One& one : records_) {
            piece(one.view.key);
            piece(one.view.value);
            one.key.bytes = one.view.key;
        }
        return records_;
    }
    void clear() {
        records_.clear();
        bytes_.clear();
    }

  private:
    std::vector<One> records_;
    std::string bytes_;
};

}  // namespace

bool Warmer::warm_step(unsigned budget, WorthMemory is_worth) {
    auto& set = *index_.segments;
    if (!keys_at_start_) {
        keys_at_start_ = records_.stats().keys;
        segments_ = set.list();
        std::ranges::sort(segments_, {}, &SegmentInfo::highest_lsn);
    }
    const uint64_t maxmemory = index_.maxmemory.load(std::memory_order_relaxed);
    // A cache fills up. Otherwise each run could add keys without evicting any, and the cache would grow on
    // disk.
    const bool is_cache = index_.policy.load(std::memory_order_relaxed) != MaxmemoryPolicy::noeviction;
    while (budget > 0) {
        if (maxmemory != 0 && records_.used_bytes() >= maxmemory / 100 * (is_cache ? 100 : kFullPercent)) {
            // Keys that clients have added meanwhile took the room of older ones, and count as evictions.
            const uint64_t keys = records_.stats().keys;
            if (is_cache)
                eviction_.note_displaced_keys(keys - std::min(keys, std::exchange(*keys_at_start_, keys)));
            scanner_.reset();  // its buffer would take 2 MB of maxmemory for good
            file_.reset();
            return false;
        }
        if (scanner_ == nullptr) {
            if (segments_.empty()) return false;
            const SegmentInfo& segment = segments_.back();
            auto file = set.segment(segment.id);
            // Compaction may have removed it: what was live in it was moved, and is fetched when asked for.
            if (!file) {
                segments_.pop_back();
                continue;
            }
            file_ = std::move(*file);
            scanner_ = std::make_unique<SegmentScanner>(*file_, set.directory_id(), kSegmentHeaderBytes,
                                                        segment.bytes, false);
        }
        auto step = scanner_->next();
        if (!step || step->kind == SegmentScanner::Kind::end) {
            scanner_.reset();
            file_.reset();
            segments_.pop_back();
            continue;
        }
        const RecordView& view = step->record;
        if (!is_whole_put(*step) || view.value_damaged) continue;
        if (is_worth != nullptr && !is_worth(view.type, view.value)) continue;
        // By the place: compaction may drop the segment at any moment, and then no entry has this address.
        const LogAddress address = LogAddress::of(segments_.back().place, step->offset);
        const KeyRef key{view.key, hash64(view.key, index_.hash_seed),
                         static_cast<SlotId>(view.slot % kSlots)};
        const std::lock_guard guard(records_.shard_lock(key.shard()));
        if (records_.load_cold(view.db, key, address, view.type, view.value, view.expire_at_ms) != nullptr)
            --budget;
    }
    return true;
}

/// The log's image of a dirty key lacks the later changes. The shard is locked.
RecordView Warmer::with_deltas(RecordView image, const KeyRef& key) const {
    if (index_.shards[key.shard()].dirty.size() == 0) return image;
    if (const Record* const record = index_.resident(image.db, key)) {
        image.value = record->value();
        image.value_length = static_cast<uint32_t>(record->value_size());
    }
    return image;
}

void Warmer::visit_stored(const VisitStored& visit) {
    auto& set = *index_.segments;
    std::vector<SegmentInfo> segments = set.list();
    std::ranges::sort(segments, std::greater(), &SegmentInfo::highest_lsn);
    RecordsAhead ahead;
    for (const SegmentInfo& segment : segments) {
        const auto file = set.segment(segment.id);
        if (!file) continue;
        const auto show = [&] {
            const auto records = ahead.records();
            for (const RecordsAhead::One& one : records) records_.prefetch_table(one.view.db, one.key);
            for (const RecordsAhead::One& one : records) records_.prefetch_bucket(one.view.db, one.key);
            for (const RecordsAhead::One& one : records) {
                const LogAddress address = LogAddress::of(segment.place, one.offset);
                ShardLock& lock = records_.shard_lock(one.key.shard());
                lock.lock();
                if (records_.refers_to(one.view.db, one.key.slot, one.key.hash, address))
                    visit(with_deltas(one.view, one.key), address);
                lock.unlock();
            }
            ahead.clear();
        };
        SegmentScanner scanner(**file, set.directory_id(), kSegmentHeaderBytes, segment.bytes, false);
        for (auto step = scanner.next(); step && step->kind != SegmentScanner::Kind::end;
             step = scanner.next()) {
            if (is_whole_put(*step) && !holds_pages(step->record.db)) ahead.add(*step, index_.hash_seed);
            if (ahead.full()) show();
        }
        show();
    }
}

}  // namespace torc
