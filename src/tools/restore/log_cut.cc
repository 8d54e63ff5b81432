#include "tools/restore/log_cut.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <future>
#include <optional>
#include <vector>

#include "base/io/copy_queue.h"
#include "base/memory/machine_limits.h"
#include "engine/format/hint_file.h"
#include "engine/format/home_record.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scan.h"
#include "engine/format/segment_scanner.h"
#include "tools/restore/scratch_directory.h"

namespace torc {
namespace {

struct FileToLink {
    const MomentFile* file = nullptr;
    std::optional<ManifestSegment> listed = {};  // none for a table
    bool goes_beyond_cut = false;
};

struct HintedSegment {
    ManifestSegment listed;  // without LSNs if it has no record
    ShardWeights weights;
    std::set<std::pair<ShardId, ShardId>> homes;
};

/// The offset of the first frame beyond the cut. A batch record has the LSN of its frame's last record.
Result<uint64_t> offset_of_cut(const File& file, uint64_t bytes, uint64_t directory_id, Lsn cut) {
    SegmentScanner scanner(file, directory_id, kSegmentHeaderBytes, bytes, true);
    for (;;) {
        const auto step = scanner.next();
        if (!step) return fail(step.error());
        if (step->kind == SegmentScanner::Kind::end) return bytes;
        if (step->kind == SegmentScanner::Kind::record && step->record.lsn > cut) return step->offset;
    }
}

Result<void> find_homes(const File& file, const SegmentScan& scan, uint64_t directory_id,
                        HintedSegment& into) {
    std::string bytes;
    for (const format::HintEntry& entry : scan.entries) {
        if (!holds_pages(entry.space()) || static_cast<ValueType>(entry.type) != kHomeType) continue;
        bytes.resize(entry.size * format::kAlignment);
        if (const auto read = file.read_at(entry.byte_offset(), bytes); !read) return fail(read.error());
        const auto record = parse_record(bytes, directory_id);
        if (record && is_valid_home(record->value))
            into.homes.emplace(shard_of(entry.slot), shard_of(decode_home(record->value, 0).slot));
    }
    return {};
}

/// Writes the hint file for the segment's records up to the cut.
Result<HintedSegment> write_hints(const FileToLink& source, const ManifestSegment& whole, Lsn cut,
                                  const Manifest& base, const std::string& directory) {
    const auto file = posix_disk().open(source.file->path, false);
    if (!file) return fail(file.error());
    const auto bytes = source.goes_beyond_cut ? offset_of_cut(**file, whole.bytes, base.directory_id, cut)
                                              : Result<uint64_t>(whole.bytes);
    if (!bytes) return fail(bytes.error());
    auto scan = scan_segment(**file, base.directory_id, base.hash_seed, *bytes, whole.origin, 0);
    if (!scan) return fail(scan.error());
    if (!scan->flaws.empty() && !source.file->has_damage)
        return fail(ErrorKind::corrupt, describe(scan->flaws.front(), source.file->path));
    HintedSegment hinted{{whole.id, *bytes, scan->lowest_lsn, scan->highest_lsn, whole.origin}, {}, {}};
    if (const auto found = find_homes(**file, *scan, base.directory_id, hinted); !found)
        return fail(found.error());
    sort_hints(scan->entries);
    hinted.weights.count(scan->entries);
    const HintSummary summary{whole.id, scan->entries.size(), scan->lowest_lsn, scan->highest_lsn, *bytes};
    const auto written = write_hint_file(scratch_disk(), path_in(directory, hint_file_name(whole.id)),
                                         summary, base.directory_id, scan->entries);
    if (!written) return fail(written.error());
    return hinted;
}

/// A segment is scanned right after it is verified, while the page cache still has it.
Result<HintedSegment> verify_and_link(const FileToLink& source, Lsn cut, const Manifest& base,
                                      const std::string& directory) {
    const MomentFile& file = *source.file;
    if (file.unverified_checksum)
        if (const auto intact = verify_file(posix_disk(), file.path, file.bytes, *file.unverified_checksum);
            !intact)
            return fail(intact.error());
    auto hinted =
        source.listed ? write_hints(source, *source.listed, cut, base, directory) : Result<HintedSegment>();
    if (!hinted || (source.listed && hinted->listed.highest_lsn == 0)) return hinted;
    if (const auto linked = link_into(directory, file.name, file.path); !linked) return fail(linked.error());
    return hinted;
}

/// The base's files, and the log's up to the cut.
Result<std::vector<FileToLink>> files_up_to(const MomentFiles& files, Lsn cut) {
    std::vector<FileToLink> wanted;
    wanted.reserve(files.base_files.size() + files.log.size());
    for (const MomentFile& file : files.base_files)
        if (!segment_id_of(file.name)) wanted.push_back({&file});
    for (const ManifestSegment& listed : files.base.manifest.segments) {
        const std::string name = segment_file_name(listed.id);
        const auto file = std::ranges::find(files.base_files, name, &MomentFile::name);
        if (file == files.base_files.end())
            return fail(ErrorKind::corrupt, name + " is missing from the base");
        wanted.push_back({&*file, listed});
    }
    for (const auto& [file, segment] : files.log) {
        if (segment.lowest_lsn > cut) break;
        wanted.push_back({&file, ManifestSegment{segment.id, segment.bytes}, segment.highest_lsn > cut});
    }
    return wanted;
}

/// A thread holds the hint entries of its segment, which take about as many bytes as the segment at most.
size_t scan_threads(const std::vector<FileToLink>& files, uint64_t memory_bytes) {
    constexpr uint64_t kMaxThreads = 8;
    uint64_t largest = 1;
    for (const FileToLink& file : files) largest = std::max(largest, file.listed ? file.listed->bytes : 0);
    return std::clamp<uint64_t>(memory_bytes / largest, 1, std::min(kMaxThreads, 2 * usable_processors()));
}

Result<void> add_files(const std::vector<FileToLink>& files, Lsn cut, const Manifest& base, size_t threads,
                       CutLog& log, const std::function<void(double)>& progress) {
    std::deque<std::future<Result<HintedSegment>>> running;
    for (size_t done = 0; done < files.size(); ++done) {
        while (running.size() < threads && done + running.size() < files.size())
            running.push_back(std::async(std::launch::async, verify_and_link, files[done + running.size()],
                                         cut, std::cref(base), log.directory));
        progress(static_cast<double>(done) / static_cast<double>(files.size()));
        Result<HintedSegment> hinted = running.front().get();
        running.pop_front();
        if (!hinted) return fail(hinted.error());
        if (hinted->listed.highest_lsn == 0) continue;
        log.manifest.segments.push_back(hinted->listed);
        log.weights.add(hinted->weights);
        log.homes.merge(hinted->homes);
    }
    return {};
}

/// Compaction and merges have dropped what later changes replaced, so a base can't be taken back.
Lsn earliest_cut(const Manifest& base) {
    Lsn earliest = std::max(base.sealed_lsn, base.highest_lsn);
    for (const ManifestTable& table : base.tables) earliest = std::max(earliest, table.watermark);
    return earliest;
}

}  // namespace

Result<void> link_into(const std::string& directory, const std::string& name, const std::string& target) {
    std::error_code error;
    const auto resolved = std::filesystem::canonical(target, error);
    if (error) return fail(ErrorKind::corrupt, fmt::format("{}: {}", target, error.message()));
    std::filesystem::create_symlink(resolved, path_in(directory, name), error);
    if (!error) return {};
    if (error == std::errc::operation_not_permitted || error == std::errc::operation_not_supported ||
        error == std::errc::function_not_supported)
        return link_or_copy(scratch_disk(), resolved, path_in(directory, name));
    return fail(ErrorKind::io, fmt::format("{}: {}", path_in(directory, name), error.message()));
}

Result<CutLog> cut_log(const MomentFiles& files, Lsn cut, const std::string& directory, uint64_t memory_bytes,
                       const std::function<void(double)>& progress) {
    if (cut < earliest_cut(files.base.manifest))
        return fail(ErrorKind::refused,
                    fmt::format("the log can't be cut at LSN {}: its base has changes up to {}", cut,
                                earliest_cut(files.base.manifest)));
    if (auto made = posix_disk().make_directory(directory); !made) return fail(made.error());
    const auto wanted = files_up_to(files, cut);
    if (!wanted) return fail(wanted.error());
    CutLog log{directory, files.base.manifest, {}, {}};
    Manifest& manifest = log.manifest;
    manifest.segments.clear();
    const auto added =
        add_files(*wanted, cut, files.base.manifest, scan_threads(*wanted, memory_bytes), log, progress);
    if (!added) return fail(added.error());

    for (const ManifestSegment& listed : manifest.segments) {
        manifest.highest_lsn = std::max(manifest.highest_lsn, listed.highest_lsn);
        manifest.next_segment_id = std::max(manifest.next_segment_id, listed.id + 1);
    }
    manifest.sealed_lsn = manifest.highest_lsn;
    std::ranges::sort(manifest.segments, {}, &ManifestSegment::id);
    manifest.log_tail_id = manifest.next_segment_id;
    if (auto stored = store_manifest(scratch_disk(), directory, manifest); !stored)
        return fail(stored.error());
    return log;
}

}  // namespace torc
