// What a restart does: settles the unsealed end of the log, gathers the hints of all segments, and merges
// them into the newest record of every key. A sealed segment without usable hints is scanned, and its hints
// are written again.
//
// Works on the segments that are in the table; one thread, once.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "engine/format/hint_merge.h"
#include "engine/format/manifest.h"
#include "engine/log/log_tail.h"
#include "engine/log/segment_set.h"
#include "engine/log/segment_table.h"

namespace torc {

class Recovery {
  public:
    using OnExpected = std::function<void(SlotId, SpaceId, uint64_t)>;
    using OnKey = std::function<void(const RecoveredKey&)>;
    using OnProgress = std::function<void(double)>;

    Recovery(Disk& disk, std::string directory, const Manifest& manifest, SegmentTable& table)
        : disk_(disk), directory_(std::move(directory)), manifest_(manifest), table_(table) {}

    /// `tail`: the unsealed log segments, by id. On return they are cut, and those without a record
    /// are gone from table and disk.
    Result<RecoveryReport> run(const std::vector<uint64_t>& tail, const OnExpected& expected,
                               const OnKey& on_key, const OnProgress& progress);

  private:
    struct Source {
        SegmentTicket ticket;
        uint64_t file_bytes = 0;  // what there is of the segment; less than its hints say if it was cut
        bool has_needed_deltas = false;
    };

    Result<void> load_tail(const std::vector<uint64_t>& ids);
    void mark_gaps_of_tail();
    void note_loss(Lsn lost_after);
    Result<void> apply_tail();
    Result<void> gather_sealed(const OnProgress& progress);
    Result<HintInput> hints_of(const TableSegment& segment);
    Result<HintInput> rescan(const TableSegment& segment, const std::string& why);
    bool is_in_table(const format::HintEntry& entry) const;
    void pass_on_deletion(const format::HintEntry& entry, const OnKey& on_key) const;
    void count_entry(const format::HintEntry& entry);
    void report_expected(const OnExpected& expected) const;
    void emit(const format::HintEntry& entry, size_t input, const OnKey& on_key);
    void plan_redo(std::span<const MergedHint> chain, const OnKey& on_key);
    std::string path_of(uint64_t id) const;

    Disk& disk_;
    std::string directory_;
    const Manifest& manifest_;
    SegmentTable& table_;
    RecoveryReport report_;
    std::vector<TailSegment> tail_;
    std::vector<HintInput> inputs_;
    std::vector<Source> sources_;                  // of each input
    std::vector<format::HintEntry> keyless_;       // flush and swap records
    std::vector<std::vector<uint32_t>> per_slot_;  // by database: entries per slot
    std::vector<Lsn> flushed_;                     // by database: barrier
    std::vector<Lsn> watermarks_;                  // by shard; 0: it has no table
    uint64_t entries_ = 0;
};

}  // namespace torc
