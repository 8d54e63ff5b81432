#include "restore/log_cut.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <future>
#include <vector>

#include "engine/format/hint_file.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scan.h"
#include "engine/format/segment_scanner.h"

namespace torc {
namespace {

Result<void> link_into(const std::string& directory, const MomentFile& file) {
    std::error_code error;
    const auto target = std::filesystem::canonical(file.path, error);
    if (error) return fail(ErrorKind::corrupt, fmt::format("{}: {}", file.path, error.message()));
    std::filesystem::create_symlink(target, path_in(directory, file.name), error);
    if (!error) return {};
    return fail(ErrorKind::io, fmt::format("{}: {}", path_in(directory, file.name), error.message()));
}

/// The offset of the first frame beyond the cut. A batch record has the LSN of its frame's last record.
Result<uint64_t> offset_of_cut(const MomentSegment& logged, uint64_t directory_id, Lsn cut) {
    const ChainSegment& segment = logged.segment;
    if (segment.highest_lsn <= cut) return segment.bytes;
    const auto file = posix_disk().open(logged.file.path, false);
    if (!file) return fail(file.error());
    SegmentScanner scanner(**file, directory_id, kSegmentHeaderBytes, segment.bytes, true);
    for (;;) {
        const auto step = scanner.next();
        if (!step) return fail(step.error());
        if (step->kind == SegmentScanner::Kind::end) return segment.bytes;
        if (step->kind == SegmentScanner::Kind::record && step->record.lsn > cut) return step->offset;
    }
}

/// Verifies the first `listed.bytes` of the file and writes their hint file. Returns `listed` with their
/// LSNs.
Result<ManifestSegment> write_hints(const MomentFile& source, ManifestSegment listed,
                                    const Manifest& manifest, const std::string& directory) {
    const auto file = posix_disk().open(source.path, false);
    if (!file) return fail(file.error());
    auto scan =
        scan_segment(**file, manifest.directory_id, manifest.hash_seed, listed.bytes, listed.origin, 0);
    if (!scan) return fail(scan.error());
    if (!scan->flaws.empty() && !source.has_damage)
        return fail(ErrorKind::corrupt, describe(scan->flaws.front(), source.path));
    listed.lowest_lsn = scan->lowest_lsn;
    listed.highest_lsn = scan->highest_lsn;
    sort_hints(scan->entries);
    const HintSummary summary{listed.id, scan->entries.size(), listed.lowest_lsn, listed.highest_lsn,
                              listed.bytes};
    const auto written = write_hint_file(posix_disk(), path_in(directory, hint_file_name(listed.id)), summary,
                                         manifest.directory_id, scan->entries);
    if (!written) return fail(written.error());
    return listed;
}

struct SegmentToHint {
    const MomentFile* file = nullptr;
    ManifestSegment listed;
};

/// The base's segments, and the log's up to the cut.
Result<std::vector<SegmentToHint>> segments_up_to(const MomentFiles& files, Lsn cut) {
    const Manifest& base = files.base.manifest;
    std::vector<SegmentToHint> segments;
    segments.reserve(base.segments.size() + files.log.size());
    for (const ManifestSegment& listed : base.segments) {
        const std::string name = segment_file_name(listed.id);
        const auto file = std::ranges::find(files.base_files, name, &MomentFile::name);
        if (file == files.base_files.end())
            return fail(ErrorKind::corrupt, name + " is missing from the base");
        segments.push_back({&*file, listed});
    }
    for (const MomentSegment& logged : files.log) {
        if (logged.segment.lowest_lsn > cut) break;
        const auto bytes = offset_of_cut(logged, base.directory_id, cut);
        if (!bytes) return fail(bytes.error());
        segments.push_back({&logged.file, {logged.segment.id, *bytes}});
    }
    return segments;
}

/// Links the segments, writes their hint files on several threads, and returns those that have records.
Result<std::vector<ManifestSegment>> add_segments(const std::vector<SegmentToHint>& segments,
                                                  const Manifest& base, const std::string& directory,
                                                  const std::function<void(double)>& progress) {
    constexpr size_t kThreads = 4;
    std::vector<ManifestSegment> added;
    added.reserve(segments.size());
    std::deque<std::future<Result<ManifestSegment>>> running;
    for (size_t done = 0; done < segments.size(); ++done) {
        while (running.size() < kThreads && done + running.size() < segments.size()) {
            const SegmentToHint* const next = &segments[done + running.size()];
            running.push_back(std::async(std::launch::async, [next, &base, &directory] {
                return write_hints(*next->file, next->listed, base, directory);
            }));
        }
        progress(static_cast<double>(done) / static_cast<double>(segments.size()));
        const Result<ManifestSegment> listed = running.front().get();
        running.pop_front();
        if (!listed) return fail(listed.error());
        if (listed->highest_lsn == 0) continue;
        if (auto linked = link_into(directory, *segments[done].file); !linked) return fail(linked.error());
        added.push_back(*listed);
    }
    return added;
}

/// Compaction and merges have dropped what later changes replaced, so a base can't be taken back.
Lsn earliest_cut(const Manifest& base) {
    Lsn earliest = std::max(base.sealed_lsn, base.highest_lsn);
    for (const ManifestTable& table : base.tables) earliest = std::max(earliest, table.watermark);
    return earliest;
}

}  // namespace

Result<Lsn> cut_log(const MomentFiles& files, Lsn cut, const std::string& directory,
                    const std::function<void(double)>& progress) {
    if (cut < earliest_cut(files.base.manifest))
        return fail(ErrorKind::refused,
                    fmt::format("the log can't be cut at LSN {}: its base has changes up to {}", cut,
                                earliest_cut(files.base.manifest)));
    if (auto made = posix_disk().make_directory(directory); !made) return fail(made.error());
    for (const MomentFile& file : files.base_files) {
        if (segment_id_of(file.name)) continue;
        if (auto linked = link_into(directory, file); !linked) return fail(linked.error());
    }
    const auto segments = segments_up_to(files, cut);
    if (!segments) return fail(segments.error());
    auto added = add_segments(*segments, files.base.manifest, directory, progress);
    if (!added) return fail(added.error());

    Manifest manifest = files.base.manifest;
    manifest.segments = std::move(*added);
    for (const ManifestSegment& listed : manifest.segments) {
        manifest.highest_lsn = std::max(manifest.highest_lsn, listed.highest_lsn);
        manifest.next_segment_id = std::max(manifest.next_segment_id, listed.id + 1);
    }
    manifest.sealed_lsn = manifest.highest_lsn;
    std::ranges::sort(manifest.segments, {}, &ManifestSegment::id);
    manifest.log_tail_id = manifest.next_segment_id;
    if (auto stored = store_manifest(posix_disk(), directory, manifest); !stored) return fail(stored.error());
    return manifest.highest_lsn;
}

}  // namespace torc
