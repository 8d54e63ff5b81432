#include "engine/format/segment_scan.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/bytes/coding.h"
#include "engine/format/hint_file.h"
#include "engine/format/page_delta.h"
#include "engine/format/page_positions.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scanner.h"

namespace torc {
namespace {

using format::RecordKind;

/// Follows the frames of a segment: single records and batches.
struct FrameCursor {
    uint64_t start = 0;
    uint64_t end = 0;  // of the batch; 0: none is open
    Lsn lsn_before = 0;
    Lsn last_lsn = 0;

    void enter(uint64_t offset) {
        if (offset < end) return;
        start = offset;
        end = 0;
        lsn_before = last_lsn;
    }
};

/// Lists the last delta of each page. The log may later be cut at the start of a frame with a flaw, and the last
/// delta before that frame must then still be listed. So a frame's deltas count only when the frame has ended, and
/// those from before a flaw are listed apart from later ones.
class DeltaHints {
  public:
    DeltaHints(std::vector<format::HintEntry>& entries, uint64_t hash_seed)
        : entries_(entries), hash_seed_(hash_seed) {}

    void add(const RecordView& record, uint64_t offset) {
        const auto position = static_cast<uint32_t>(deltas_.size());
        deltas_.push_back({record.lsn, offset, record.padded_size});
        DeltaPages pages(record.key);
        while (const auto name = pages.next())
            of_frame_.emplace_back(PageId(record.db, record.slot, *name), position);
    }
    void end_frame() {
        for (const auto& [page, position] : of_frame_) last_of_page_[page] = position;
        of_frame_.clear();
    }
    /// Lists the last deltas of the frames that have ended: at a flaw, and at the end of the segment.
    void list() {
        if (last_of_page_.empty()) return;
        last_of_page_.for_each([this](const PageId& page, uint32_t position) {
            const Delta& delta = deltas_[position];
            const PageName name = page.name();
            RecordView record;
            record.kind = RecordKind::delta;
            record.lsn = delta.lsn;
            record.db = page.db();
            record.slot = page.slot();
            record.key = name.bytes();
            record.padded_size = delta.size;
            entries_.push_back(hint_entry_for(record, delta.offset, hash_seed_));
        });
        last_of_page_.clear();
    }

  private:
    struct Delta {
        Lsn lsn;
        uint64_t offset, size;  // bytes
    };

    std::vector<format::HintEntry>& entries_;
    uint64_t hash_seed_;
    std::vector<Delta> deltas_;  // one per record
    // Both have positions in deltas_.
    std::vector<std::pair<PageId, uint32_t>> of_frame_;
    PagePositions last_of_page_;
};

constexpr size_t kSample = 1024;

/// As many as there will be if the rest is like what was read up to `offset`: growing by doubling would touch
/// three times the memory.
void reserve_entries(SegmentScan& scan, uint64_t offset) {
    const double per_entry = static_cast<double>(offset) / static_cast<double>(scan.entries.size());
    scan.entries.reserve(static_cast<size_t>(static_cast<double>(scan.end) / per_entry * 1.02));
}

}  // namespace

Result<SegmentScan> scan_segment(const File& file, uint64_t directory_id, uint64_t hash_seed, uint64_t bytes,
                                 format::SegmentOrigin origin, Lsn base_lsn) {
    SegmentScan scan;
    scan.end = bytes;
    FrameCursor frame;
    frame.last_lsn = base_lsn;
    SegmentScanner scanner(file, directory_id, kSegmentHeaderBytes, bytes,
                           origin == format::SegmentOrigin::log, base_lsn);
    DeltaHints deltas(scan.entries, hash_seed);
    const auto flaw = [&](SegmentFlaw::Kind kind, uint64_t offset, uint64_t size) {
        deltas.list();
        scan.flaws.push_back({kind, offset, size, frame.start, frame.lsn_before, false});
    };
    bool last_was_flawed = false;
    for (;;) {
        const auto step = scanner.next();
        if (!step) return fail(step.error());
        if (step->kind == SegmentScanner::Kind::end) break;
        frame.enter(step->offset);
        if (frame.start == step->offset) deltas.end_frame();
        last_was_flawed = true;
        if (step->kind == SegmentScanner::Kind::gap) {
            flaw(SegmentFlaw::Kind::gap, step->offset, step->size);
            // Where the range swallowed the end of a batch, its frame ends with it.
            if (step->offset + step->size > frame.end) frame.end = 0;
            continue;
        }
        const RecordView& record = step->record;
        ++scan.records;
        if (record.kind == RecordKind::batch) {
            frame.end = step->offset + step->size + record.batch_bytes;
            last_was_flawed = false;
            continue;
        }
        frame.last_lsn = std::max(frame.last_lsn, record.lsn);
        scan.lowest_lsn = scan.lowest_lsn == 0 ? record.lsn : std::min(scan.lowest_lsn, record.lsn);
        scan.highest_lsn = std::max(scan.highest_lsn, record.lsn);
        if (record.kind == RecordKind::delta && holds_pages(record.db)) {
            deltas.add(record, step->offset);
        } else if (has_hint_entry(record.kind)) {
            if (scan.entries.size() == kSample) reserve_entries(scan, step->offset);
            scan.entries.push_back(hint_entry_for(record, step->offset, hash_seed));
        }
        if (record.cut)
            flaw(SegmentFlaw::Kind::cut, step->offset, step->size);
        else if (record.value_damaged)
            flaw(SegmentFlaw::Kind::damaged, step->offset, step->size);
        else
            last_was_flawed = false;
        if (record.kind == RecordKind::sync_mark && !record.value_damaged)
            scan.synced_lsn = std::max(scan.synced_lsn, load_le<uint64_t>(record.value.data()));
    }
    if (last_was_flawed) scan.flaws.back().at_end = true;
    if (frame.end > bytes && (scan.flaws.empty() || scan.flaws.back().kind != SegmentFlaw::Kind::cut)) {
        flaw(SegmentFlaw::Kind::cut, bytes, 0);  // a batch that ends between two of its records
        scan.flaws.back().at_end = true;
    }
    deltas.end_frame();
    deltas.list();
    return scan;
}

void cut_scan(SegmentScan& scan, uint64_t offset) {
    std::erase_if(scan.entries,
                  [&](const auto& entry) { return entry.byte_offset() >= offset; });
    std::erase_if(scan.flaws, [&](const auto& flaw) { return flaw.offset + flaw.size > offset; });
    scan.end = std::min(scan.end, offset);
    // The first record may be a delta without an entry.
    if (std::ranges::none_of(scan.entries, is_delta_hint)) scan.lowest_lsn = 0;
    scan.highest_lsn = 0;
    for (const format::HintEntry& entry : scan.entries) {
        scan.lowest_lsn = scan.lowest_lsn == 0 ? entry.lsn : std::min(scan.lowest_lsn, entry.lsn);
        scan.highest_lsn = std::max(scan.highest_lsn, entry.lsn);
    }
}

std::optional<Lsn> lsn_before_gaps(const SegmentScan& scan, format::SegmentOrigin origin) {
    const auto gap = std::ranges::find(scan.flaws, SegmentFlaw::Kind::gap, &SegmentFlaw::kind);
    if (gap == scan.flaws.end()) return std::nullopt;
    return origin == format::SegmentOrigin::log ? gap->lsn_before : 0;  // compaction doesn't sort by LSN
}

uint64_t flawed_bytes(const SegmentScan& scan) {
    uint64_t sum = 0;
    for (const SegmentFlaw& flaw : scan.flaws)
        if (flaw.offset >= kSegmentHeaderBytes) sum += flaw.size;
    return sum;
}

std::string describe(const SegmentFlaw& flaw, const std::string& path) {
    switch (flaw.kind) {
        case SegmentFlaw::Kind::gap:
            return fmt::format("{}: {} bytes at offset {} are unreadable (records after LSN {})", path,
                               flaw.size, flaw.offset, flaw.lsn_before);
        case SegmentFlaw::Kind::damaged:
            return fmt::format("{}: the record at offset {} has a damaged value", path, flaw.offset);
        case SegmentFlaw::Kind::cut:
            return fmt::format("{}: the file ends inside the record or batch at offset {}", path,
                               flaw.frame_offset);
    }
    return path;
}

}  // namespace torc
