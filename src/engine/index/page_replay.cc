#include "engine/index/page_replay.h"

#include <algorithm>
#include <cstring>
#include <numeric>
#include <span>

#include "base/hashing/hash.h"
#include "base/prefetch.h"
#include "engine/format/page_delta.h"
#include "engine/format/page_positions.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scanner.h"
#include "engine/log/segment_set.h"

namespace torc {
namespace {

constexpr uint64_t kImageGapWorthReading = 8
                                           << 10;  // bytes between two images: read along rather than skipped
constexpr uint64_t kImageBytesAtOnce = 256 << 10;
constexpr size_t kMaxPrefetchedOfPage = 2048;  // bytes

/// False when the range lies outside the page.
bool apply_delta_range(ReplayedPage& page, const DeltaReader::Range& range) {
    const std::string_view old = page.record->value();
    if (range.offset > old.size() || range.removed > old.size() - range.offset) return false;
    const size_t size = old.size() - range.removed + range.added.size();
    if (size > UINT32_MAX) return false;
    if (!page.record->splice_in_place(range.offset, range.removed, range.added.size())) {
        Record* const moved =
            Record::create(page.record->key(), page.record->type(), {nullptr, size}, kNoExpiry);
        const std::string_view tail = old.substr(range.offset + range.removed);
        std::memcpy(moved->mutable_value(), old.data(), range.offset);
        std::memcpy(moved->mutable_value() + size - tail.size(), tail.data(), tail.size());
        page.record.reset(moved);
    }
    std::memcpy(page.record->mutable_value() + range.offset, range.added.data(), range.added.size());
    return true;
}

class PageReplay {
  public:
    PageReplay(SegmentSet& segments, const RedoPlan& plan)
        : segments_(segments), plan_(plan), pages_(plan.pages.size()) {}

    Result<std::vector<ReplayedPage>> run() {
        if (auto read = read_images(); !read) return fail(read.error());
        std::vector<SegmentInfo> segments = segments_.list();
        std::erase_if(segments, [&](const SegmentInfo& info) {
            return !std::ranges::binary_search(plan_.segments, info.id);
        });
        // Not by id: a segment that `torc check --repair` has rewritten has a new one.
        std::ranges::sort(segments, {}, &SegmentInfo::lowest_lsn);
        for (const SegmentInfo& segment : segments)
            if (auto applied = apply_segment(segment); !applied) return fail(applied.error());
        for (size_t i = 0; i < pages_.size(); ++i)
            if (pages_[i].lsn != plan_.pages[i].last_delta_lsn) pages_[i].record.reset();
        return std::move(pages_);
    }

  private:
    /// A checkpoint writes images side by side, so few reads get many.
    Result<void> read_images() {
        std::vector<uint32_t> order(pages_.size());
        std::iota(order.begin(), order.end(), 0);
        std::erase_if(order, [&](uint32_t i) { return plan_.pages[i].image_segment == 0; });
        std::ranges::sort(order, {}, [&](uint32_t i) {
            return std::pair(plan_.pages[i].image_segment, plan_.pages[i].image_offset);
        });
        for (size_t first = 0, past = 0; first < order.size(); first = past) {
            const RedoPage& begin = plan_.pages[order[first]];
            uint64_t end = begin.image_offset + begin.image_bytes;
            for (past = first + 1; past < order.size(); ++past) {
                const RedoPage& next = plan_.pages[order[past]];
                if (next.image_segment != begin.image_segment ||
                    next.image_offset > end + kImageGapWorthReading ||
                    end - begin.image_offset >= kImageBytesAtOnce)
                    break;
                end = next.image_offset + next.image_bytes;
            }
            if (auto read = read_neighbours(std::span(order).subspan(first, past - first), end); !read)
                return read;
        }
        return {};
    }

    Result<void> read_neighbours(std::span<const uint32_t> neighbours, uint64_t end) {
        const RedoPage& first = plan_.pages[neighbours.front()];
        const auto file = segments_.segment(first.image_segment);
        if (!file) return {};  // it's missing
        bytes_.resize(end - first.image_offset);
        const auto count = (*file)->read_at(first.image_offset, bytes_);
        if (!count) return fail(count.error());
        const std::string_view bytes(bytes_.data(), *count);
        for (const uint32_t i : neighbours) {
            const RedoPage& wanted = plan_.pages[i];
            const size_t at = std::min<uint64_t>(wanted.image_offset - first.image_offset, bytes.size());
            const auto image = parse_record(bytes.substr(at), segments_.directory_id());
            if (!image || image->value_damaged || image->lsn != wanted.image_lsn ||
                (holds_pages(wanted.db) && image->key.size() != PageName::kBytes))
                continue;
            pages_[i].record.reset(Record::create(image->key, image->type, image->value, kNoExpiry));
            pages_[i].lsn = image->lsn;
            if (holds_pages(wanted.db))
                by_name_[PageId(wanted.db, wanted.slot, image->key)] = i;
            else
                by_key_[{wanted.db, std::string(image->key)}] = &pages_[i];
        }
        return {};
    }

    Result<void> apply_segment(const SegmentInfo& segment) {
        const auto file = segments_.segment(segment.id);
        if (!file) return {};  // it's missing
        SegmentScanner scanner(**file, segments_.directory_id(), kSegmentHeaderBytes, segment.bytes, false);
        for (;;) {
            const auto step = scanner.next();
            if (!step) return fail(step.error());
            if (step->kind == SegmentScanner::Kind::end) return {};
            if (step->kind == SegmentScanner::Kind::record && step->record.kind == format::RecordKind::delta)
                apply_record(step->record);
        }
    }

    /// A damaged value is empty here, which the reader takes for malformed.
    void apply_record(const RecordView& record) {
        if (!find_targets(record)) return;
        DeltaReader reader(record.value);
        for (ReplayedPage* const page : targets_) {
            const auto link = reader.next_page();
            if (page == nullptr || page->record == nullptr || record.lsn <= page->lsn) continue;
            page->lsn = record.lsn;
            if (!link || !apply_page_delta(*page, *link, reader)) page->record.reset();
        }
    }

    /// Returns false if the record changes none of the plan's pages. Each pass starts the loads that the next
    /// one waits for.
    bool find_targets(const RecordView& record) {
        ids_.clear();
        positions_.clear();
        targets_.clear();
        if (!holds_pages(record.db)) {
            const auto found = by_key_.find({record.db, std::string(record.key)});
            if (found != by_key_.end()) targets_.push_back(found->second);
            return !targets_.empty();
        }
        DeltaPages names(record.key);
        while (const auto name = names.next()) ids_.emplace_back(record.db, record.slot, *name);
        for (const PageId& id : ids_) __builtin_prefetch(positions_.emplace_back(&by_name_.find(id)));
        for (const uint32_t* const at : positions_)
            __builtin_prefetch(targets_.emplace_back(*at == PagePositions::kNone ? nullptr : &pages_[*at]));
        const auto is_changed = [&](const ReplayedPage* page) {
            return page != nullptr && page->record != nullptr && page->lsn < record.lsn;
        };
        for (const ReplayedPage* const page : targets_)
            if (is_changed(page)) __builtin_prefetch(page->record.get());
        for (const ReplayedPage* const page : targets_)
            if (is_changed(page)) prefetch_rest(page->record->value(), kMaxPrefetchedOfPage);
        return std::ranges::any_of(targets_, is_changed);
    }

    SegmentSet& segments_;
    const RedoPlan& plan_;
    std::vector<ReplayedPage> pages_;
    PagePositions by_name_;  // the pages whose image was read
    boost::unordered_flat_map<std::pair<SpaceId, std::string>, ReplayedPage*> by_key_;  // and the keys
    // These three have an element for each page of the current record.
    std::vector<PageId> ids_;
    std::vector<const uint32_t*> positions_;
    std::vector<ReplayedPage*> targets_;  // null: not in the plan
    std::string bytes_;
};

}  // namespace

bool apply_page_delta(ReplayedPage& page, DeltaLink link, DeltaReader& reader) {
    if (link.is_first == page.has_delta || (page.has_delta && link.value != page.link + 1)) return false;
    while (const auto range = reader.next_range())
        if (!apply_delta_range(page, *range)) return false;
    page.link = link.value;
    page.has_delta = true;
    return !reader.is_malformed() && (!link.is_first || link.value == checksum32(page.record->value()));
}

Result<std::vector<ReplayedPage>> replay_pages(SegmentSet& segments, const RedoPlan& plan) {
    return PageReplay(segments, plan).run();
}

}  // namespace torc
