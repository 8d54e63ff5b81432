#include "engine/check/directory_repair.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <tuple>

#include "base/crash_point.h"
#include "base/hashing/hash.h"
#include "base/io/copy_queue.h"
#include "engine/check/table_repair.h"
#include "engine/format/hint_file.h"
#include "engine/format/loss_mark.h"
#include "engine/format/page_delta.h"
#include "engine/format/record_codec.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scanner.h"

namespace torc {

namespace {

using format::HintEntry;
using format::RecordKind;

constexpr size_t kWriteBytes = 1 << 20;
constexpr size_t kShownKeyBytes = 64;

/// Writes one replacement segment.
class ReplacementWriter {
  public:
    ReplacementWriter(Disk& disk, const std::string& directory, const Manifest& manifest, uint64_t id)
        : disk_(disk),
          path_(path_in(directory, segment_file_name(id))),
          directory_id_(manifest.directory_id) {
        summary_.id = id;
        summary_.origin = format::SegmentOrigin::compaction;
        buffer_ = encode_segment_header(id, directory_id_, summary_.origin, 0);
    }

    Result<void> append(std::string_view record, Lsn lsn) {
        buffer_.append(record);
        ++records_;
        summary_.lowest_lsn = summary_.lowest_lsn == 0 ? lsn : std::min(summary_.lowest_lsn, lsn);
        summary_.highest_lsn = std::max(summary_.highest_lsn, lsn);
        return buffer_.size() < kWriteBytes ? Result<void>{} : flush();
    }

    Result<void> append_tombstone(SpaceId db, SlotId slot, std::string_view key, Lsn lsn) {
        return append_new({.kind = RecordKind::tombstone, .db = db, .slot = slot, .key = key}, lsn);
    }

    Result<void> append_delta(const RecordView& delta) {
        return append_new(
            {.kind = RecordKind::delta, .db = delta.db, .slot = delta.slot, .key = delta.key, .value = delta.value},
            delta.lsn);
    }

    /// Nothing when there was no record to keep.
    Result<std::vector<ManifestSegment>> finish() {
        if (records_ == 0) return std::vector<ManifestSegment>{};
        if (auto flushed = flush(); !flushed) return fail(flushed.error());
        if (auto synced = file_->sync(); !synced) return fail(synced.error());
        return std::vector{summary_};
    }

  private:
    Result<void> append_new(const RecordFields& fields, Lsn lsn) {
        std::string record;
        encode_record(record, fields);
        stamp_record(record.data(), record_pre_hash(record.data()), directory_id_, lsn);
        return append(record, lsn);
    }

    Result<void> flush() {
        if (!file_) {
            auto file = create_anew(disk_, path_);  // there may be one of a repair that died
            if (!file) return fail(file.error());
            file_ = std::move(*file);
        }
        const std::string_view piece = buffer_;
        if (auto written = file_->write_at(summary_.bytes, {&piece, 1}); !written) return written;
        summary_.bytes += buffer_.size();
        buffer_.clear();
        return {};
    }

    Disk& disk_;
    std::string path_;
    uint64_t directory_id_;
    std::unique_ptr<File> file_;
    std::string buffer_;
    ManifestSegment summary_;
    uint64_t records_ = 0;
};

std::string shown(std::string_view key) {
    std::string text;
    for (const char c : key.substr(0, kShownKeyBytes)) {
        if (c >= ' ' && c <= '~' && c != '"' && c != '\\')
            text += c;
        else
            text += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
    }
    return key.size() > kShownKeyBytes ? text + "..." : text;
}

class Repair {
  public:
    Repair(Disk& disk, const std::string& directory, const DirectoryFiles& files, const CheckReport& check)
        : disk_(disk), directory_(directory), files_(files), check_(check), manifest_(files.manifest) {}

    Result<DirectoryRepairReport> run(uint64_t random) {
        for (const auto& segment : files_.segments) {
            if (segment.foreign)
                return fail(ErrorKind::refused,
                            segment.problem + "; move that file out of the directory first");
        }
        auto open_end = settle_open_end(disk_, files_);
        if (!open_end) return fail(open_end.error());
        open_end_ = std::move(*open_end);
        if (!files_.manifest_problem.empty()) {
            if (manifest_.tables.empty()) manifest_.hash_seed = hash64("hash seed", random);
            if (manifest_.directory_id == 0) manifest_.directory_id = hash64("directory", random);
            if (auto listed = list_all(); !listed) return fail(listed.error());
        }
        for (const uint64_t id : check_.damaged_segments) {
            if (auto done = rewrite(segment(id)); !done) return fail(done.error());
        }
        if (auto done = bury_unreadable(); !done) return fail(done.error());
        if (auto done = rewrite_tables(); !done) return fail(done.error());
        TORC_CRASH_POINT("repair.after_rewrite");
        // Without the manifest nobody can tell whether a segment is missing.
        if (!check_.damaged_segments.empty() || tables_lost_entries_ || !files_.manifest_problem.empty()) {
            report_.may_have_lost_more = true;
            if (auto marked = mark_loss(disk_, directory_, lost_after_); !marked) return fail(marked.error());
        }
        if (auto done = exchange(); !done) return fail(done.error());
        return std::move(report_);
    }

  private:
    const DirectorySegment& segment(uint64_t id) const {
        return *std::ranges::find_if(files_.segments, [&](const auto& s) { return s.id == id; });
    }

    bool damaged(uint64_t id) const {
        return std::ranges::find(check_.damaged_segments, id) != check_.damaged_segments.end();
    }

    /// The manifest is lost: every readable segment is part of the directory.
    Result<void> list_all() {
        manifest_.version = kNewestManifest;  // who knows what's in them
        manifest_.segments.clear();
        for (const auto& segment : files_.segments) {
            CheckReport ignored;
            auto checked = check_segment(disk_, files_, open_end_, segment, ignored);
            if (!checked) return fail(checked.error());
            manifest_.highest_lsn = std::max(manifest_.highest_lsn, checked->scan.highest_lsn);
            if (damaged(segment.id) || checked->scan.highest_lsn == 0) continue;
            manifest_.segments.push_back({segment.id, checked->scan.end, checked->scan.lowest_lsn,
                                          checked->scan.highest_lsn, segment.origin});
        }
        manifest_.sealed_lsn = manifest_.highest_lsn;
        for (const ManifestTable& table : manifest_.tables)
            manifest_.highest_lsn = std::max(manifest_.highest_lsn, table.watermark);
        manifest_.log_tail_id = manifest_.next_segment_id;
        return {};
    }

    Result<void> rewrite(const DirectorySegment& segment) {
        aside_.push_back(segment.path);
        if (disk_.exists(segment.hint_path)) aside_.push_back(segment.hint_path);
        const auto listed = std::ranges::find(manifest_.segments, segment.id, &ManifestSegment::id);
        if (listed != manifest_.segments.end()) {
            if (!segment.there) lost_after_ = std::min(lost_after_, std::max<Lsn>(listed->lowest_lsn, 1) - 1);
            manifest_.segments.erase(listed);
        }
        if (!segment.there) {
            aside_.erase(std::ranges::find(aside_, segment.path));
            report_.lines.push_back(segment.path + ": missing, with all its records");
            return {};
        }
        CheckReport ignored;
        auto checked = check_segment(disk_, files_, open_end_, segment, ignored);
        if (!checked) return fail(checked.error());
        if (const auto lsn = lsn_before_gaps(checked->scan, segment.origin);
            lsn && (!checked->hints_there || checked->hints_damaged))
            lost_after_ = std::min(lost_after_, *lsn);
        const auto file = disk_.open(segment.path, false);
        if (!file) return fail(file.error());
        ReplacementWriter writer(disk_, directory_, manifest_, manifest_.next_segment_id++);
        std::string bytes;
        for (const HintEntry& entry : checked->scan.entries) {
            if (is_delta_hint(entry)) continue;
            bytes.resize(uint64_t{entry.size} * format::kAlignment);
            const auto read = (*file)->read_at(entry.byte_offset(), bytes);
            if (!read) return fail(read.error());
            bytes.resize(*read);
            const auto record = parse_record(bytes, files_.manifest.directory_id);
            if (!record) return fail(ErrorKind::io, segment.path + ": repeated reads return different data");
            Result<void> written;
            if (record->value_damaged && has_key(record->kind)) {
                written = writer.append_tombstone(record->db, record->slot, record->key, record->lsn);
                note_lost(record->db, record->key, record->lsn);
            } else if (!record->value_damaged) {
                written = writer.append(bytes, record->lsn);
                ++report_.kept_records;
            }
            if (!written) return written;
        }
        if (auto copied = copy_deltas(**file, segment, checked->scan.end, writer); !copied) return copied;
        for (const HintEntry& lost : checked->lost) {
            if (!has_key(static_cast<RecordKind>(lost.kind)) && !is_delta_hint(lost)) continue;
            HintEntry& newest = unreadable_[{lost.slot, lost.hash, lost.hash2, lost.space()}];
            if (newest.lsn < lost.lsn) newest = lost;
        }
        return list(writer, segment.path);
    }

    /// In their order, and all of them: the scan lists only the last delta of each page.
    Result<void> copy_deltas(const File& file, const DirectorySegment& segment, uint64_t end,
                             ReplacementWriter& writer) {
        if (end <= kSegmentHeaderBytes) return {};
        SegmentScanner scanner(file, files_.manifest.directory_id, kSegmentHeaderBytes, end,
                               segment.origin == format::SegmentOrigin::log, segment.base_lsn);
        for (;;) {
            const auto step = scanner.next();
            if (!step) return fail(step.error());
            if (step->kind == SegmentScanner::Kind::end) return {};
            const RecordView& record = step->record;
            if (step->kind != SegmentScanner::Kind::record || record.kind != RecordKind::delta) continue;
            if (!record.value_damaged) {
                if (auto written = writer.append_delta(record); !written) return written;
                ++report_.kept_records;
                continue;
            }
            for (const std::string& name : names_in_delta(record.db, record.key)) {
                auto written = writer.append_tombstone(record.db, record.slot, name, record.lsn);
                if (!written) return written;
                note_lost(record.db, name, record.lsn);
            }
        }
    }

    static bool has_key(RecordKind kind) { return kind == RecordKind::put || kind == RecordKind::tombstone; }

    void note_lost(SpaceId db, std::string_view key, Lsn lsn) {
        ++report_.lost_records;
        report_.lines.push_back(
            fmt::format("lost: key \"{}\" of database {} as of LSN {}", shown(key), db, lsn));
    }

    Result<void> list(ReplacementWriter& writer, const std::string& what) {
        auto listed = writer.finish();
        if (!listed) return fail(listed.error());
        for (const auto& one : *listed) {
            manifest_.segments.push_back(one);
            manifest_.highest_lsn = std::max(manifest_.highest_lsn, one.highest_lsn);
            report_.lines.push_back(fmt::format("{}: its intact records are now in {}", what,
                                                path_in(directory_, segment_file_name(one.id))));
        }
        return {};
    }

    /// Tombstones for keys of which only the hash is left, where an older record could reappear.
    Result<void> bury_unreadable() {
        if (unreadable_.empty()) return {};
        const size_t lost = unreadable_.size();
        ReplacementWriter writer(disk_, directory_, manifest_, manifest_.next_segment_id++);
        for (const auto& segment : files_.segments) {
            if (!segment.there || unreadable_.empty()) continue;
            CheckReport ignored;
            auto checked = check_segment(disk_, files_, open_end_, segment, ignored);
            if (!checked) return fail(checked.error());
            const auto file = disk_.open(segment.path, false);
            if (!file) return fail(file.error());
            for (const HintEntry& entry : checked->scan.entries) {
                const auto it = unreadable_.find({entry.slot, entry.hash, entry.hash2, entry.space()});
                if (it == unreadable_.end() || is_delta_hint(entry)) continue;
                std::string bytes(uint64_t{entry.size} * format::kAlignment, '\0');
                const auto read = (*file)->read_at(entry.byte_offset(), bytes);
                if (!read) return fail(read.error());
                const auto record = parse_record(bytes, files_.manifest.directory_id);
                if (!record)
                    return fail(ErrorKind::io, segment.path + ": repeated reads return different data");
                const Lsn lsn = it->second.lsn;
                if (auto done = writer.append_tombstone(record->db, record->slot, record->key, lsn); !done)
                    return done;
                note_lost(record->db, record->key, lsn);
                unreadable_.erase(it);
            }
        }
        if (auto done = bury_in_tables(writer); !done) return done;
        if (!unreadable_.empty()) {
            report_.lost_records += unreadable_.size();
            report_.lines.push_back(fmt::format(
                "lost: {} of {} unreadable records whose keys are unknown; no older version of them exists",
                unreadable_.size(), lost));
        }
        return list(writer, "keys that only the hint files still listed");
    }

    Result<void> bury_in_tables(ReplacementWriter& writer) {
        for (auto it = unreadable_.begin(); it != unreadable_.end();) {
            const HintEntry& lost = it->second;
            const auto key = older_key_in_table(disk_, files_, lost);
            if (!key) return fail(key.error());
            if (!*key) {
                ++it;
                continue;
            }
            if (auto done = writer.append_tombstone(lost.space(), lost.slot, **key, lost.lsn); !done) return done;
            note_lost(lost.space(), **key, lost.lsn);
            it = unreadable_.erase(it);
        }
        return {};
    }

    Result<void> rewrite_tables() {
        for (const DirectoryTable& table : files_.tables) {
            if (std::ranges::find(check_.damaged_tables, table.listed.id) == check_.damaged_tables.end()) continue;
            if (disk_.exists(table.path)) aside_.push_back(table.path);
            if (!table.has_shard) {
                report_.lines.push_back(table.path + ": unreadable; its keys are lost if it was complete");
                continue;
            }
            const auto repaired = repair_table(disk_, files_, table, manifest_.next_segment_id++);
            if (!repaired) return fail(repaired.error());
            *std::ranges::find(manifest_.tables, table.listed.id, &ManifestTable::id) = repaired->listed;
            for (const auto& [space, key] : repaired->lost_keys) note_lost(space, key, table.listed.watermark);
            report_.lines.insert(report_.lines.end(), repaired->lines.begin(), repaired->lines.end());
            report_.kept_records += repaired->kept_entries;
            report_.lost_records += repaired->unnamed_losses;
            tables_lost_entries_ = tables_lost_entries_ || repaired->has_lost_entries;
        }
        return {};
    }

    Result<void> exchange() {
        for (const uint64_t id : check_.damaged_hints) {
            if (!damaged(id)) aside_.push_back(segment(id).hint_path);
        }
        if (!files_.manifest_problem.empty()) {
            const std::string manifest = path_in(directory_, kManifestName);
            if (disk_.exists(manifest)) aside_.push_back(manifest);
            // Their hashes were made with a seed that is lost.
            for (const auto& segment : files_.segments) {
                if (!damaged(segment.id) && disk_.exists(segment.hint_path))
                    aside_.push_back(segment.hint_path);
            }
        } else if (aside_.empty() && check_.damaged_segments.empty() && check_.damaged_tables.empty()) {
            return {};
        }
        if (auto kept = keep_originals(); !kept) return kept;
        if (auto synced = disk_.sync_directory(directory_); !synced) return synced;
        std::ranges::sort(manifest_.segments, {}, &ManifestSegment::id);
        if (auto stored = store_manifest(disk_, directory_, manifest_); !stored) return stored;
        TORC_CRASH_POINT("repair.after_manifest");
        for (const auto& path : aside_) {
            if (path.ends_with(kManifestName)) continue;  // replaced just now
            if (auto removed = disk_.remove(path); !removed) return removed;
        }
        return disk_.sync_directory(directory_);
    }

    Result<void> keep_originals() {
        unsigned n = 1;
        while (disk_.exists(fmt::format("{}/damaged-{}", directory_, n))) ++n;
        report_.set_aside = fmt::format("{}/damaged-{}", directory_, n);
        if (auto made = disk_.make_directory(report_.set_aside); !made) return made;
        for (const auto& path : aside_) {
            const std::string name = path.substr(path.rfind('/') + 1);
            if (auto linked = link_or_copy(disk_, path, path_in(report_.set_aside, name)); !linked)
                return linked;
        }
        return disk_.sync_directory(report_.set_aside);
    }

    Disk& disk_;
    const std::string& directory_;
    const DirectoryFiles& files_;
    const CheckReport& check_;
    std::vector<TailSegment> open_end_;
    Manifest manifest_;
    DirectoryRepairReport report_;
    std::vector<std::string> aside_;
    bool tables_lost_entries_ = false;
    Lsn lost_after_ = kUnplacedLoss;  // of the records that no hint file lists
    /// Newest unreadable record of each key, by slot, both hashes and database.
    std::map<std::tuple<SlotId, uint64_t, uint64_t, SpaceId>, HintEntry> unreadable_;
};

}  // namespace

Result<DirectoryRepairReport> repair_directory(Disk& disk, const std::string& directory, const DirectoryFiles& files,
                                      const CheckReport& check, uint64_t random) {
    return Repair(disk, directory, files, check).run(random);
}

}  // namespace torc
