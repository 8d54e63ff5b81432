#include "engine/check/page_check.h"

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <unordered_map>

#include "engine/check/directory_tables.h"
#include "engine/format/pages.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scanner.h"

namespace torc {
namespace {

using format::RecordKind;

class PageCounter {
  public:
    /// The first pass notes the pages, and the keys that have ever owned pages.
    void note(const RecordView& record) {
        if (record.kind == RecordKind::flush) {
            Lsn& flushed = flushed_[record.db % flushed_.size()];
            flushed = std::max(flushed, record.lsn);
        } else if (!is_of_key(record)) {
            return;
        } else if (holds_pages(record.db)) {
            keep_newest(pages_[name_of(record)], record);
        } else if (record.kind == RecordKind::put && page_owner(record.type, record.value)) {
            keep_newest(owners_[name_of(record)], record);
        }
    }
    /// The second pass finds the newest records of those keys.
    void note_owner(const RecordView& record) {
        if (!is_of_key(record) || holds_pages(record.db)) return;
        const auto owner = owners_.find(name_of(record));
        if (owner != owners_.end()) keep_newest(owner->second, record);
    }
    bool has_pages() const { return !pages_.empty(); }

    PageCount count() const {
        // By collection, which may be in any database; true: condemned.
        std::unordered_map<uint64_t, bool> named;
        for (const auto& [name, newest] : owners_)
            if (is_live(name, newest) && newest.collection != 0) named.emplace(newest.collection, false);
        for (const auto& [name, newest] : pages_)
            if (is_live(name, newest) && newest.number == PageName::kCondemned)
                named[newest.collection] = true;
        PageCount sum;
        for (const auto& [name, newest] : pages_) {
            if (!is_live(name, newest) || newest.number >= PageName::kHome ||
                newest.collection == kPositionCollection)
                continue;
            ++sum.pages;
            const auto found = named.find(newest.collection);
            if (found == named.end())
                ++sum.orphans;
            else
                sum.condemned += found->second ? 1 : 0;
        }
        return sum;
    }

  private:
    struct Newest {
        Lsn lsn = 0;
        uint64_t collection = 0;  // 0: names none
        PageNumber number = 0;
        bool there = false;
    };

    static bool is_of_key(const RecordView& record) {
        return record.kind == RecordKind::put || record.kind == RecordKind::tombstone;
    }
    static std::string name_of(const RecordView& record) {
        return std::string(1, static_cast<char>(record.db)).append(record.key);
    }
    static void keep_newest(Newest& newest, const RecordView& record) {
        if (record.lsn < newest.lsn) return;
        newest = {record.lsn, 0, 0, record.kind == RecordKind::put};
        if (holds_pages(record.db) && record.key.size() == PageName::kBytes) {
            newest.collection = load_le<uint64_t>(record.key.data());
            newest.number = load_le<PageNumber>(record.key.data() + 8);
        } else if (const auto owner = page_owner(record.type, record.value); owner && newest.there) {
            newest.collection = owner->collection;
        }
    }
    bool is_live(const std::string& name, const Newest& newest) const {
        return newest.there && newest.lsn > flushed_[static_cast<uint8_t>(name[0])];
    }

    std::array<Lsn, 256> flushed_{};
    std::unordered_map<std::string, Newest> pages_, owners_;  // by database and key
};

Result<void> read_all(Disk& disk, const DirectoryFiles& files, const std::vector<uint64_t>& ends,
                      const std::function<void(const RecordView&)>& visit) {
    std::vector<Lsn> watermarks(kShards);
    for (const DirectoryTable& table : files.tables) watermarks[table.listed.shard] = table.listed.watermark;
    const auto is_merged = [&](const RecordView& record) {
        return record.kind == RecordKind::put && is_kept_in_tables(record.db, record.type) &&
               record.lsn <= watermarks[shard_of(record.slot) % kShards];
    };
    for (size_t i = 0; i < files.segments.size(); ++i) {
        if (!files.segments[i].there || ends[i] <= kSegmentHeaderBytes) continue;
        const auto file = disk.open(files.segments[i].path, false);
        if (!file) return fail(file.error());
        SegmentScanner scanner(**file, files.manifest.directory_id, kSegmentHeaderBytes, ends[i], false);
        for (;;) {
            const auto step = scanner.next();
            if (!step) return fail(step.error());
            if (step->kind == SegmentScanner::Kind::end) break;
            if (step->kind == SegmentScanner::Kind::record && !is_merged(step->record)) visit(step->record);
        }
    }
    return {};
}

}  // namespace

Result<PageCount> count_pages(Disk& disk, const DirectoryFiles& files, const std::vector<uint64_t>& ends) {
    PageCounter counter;
    const auto note = [&](const RecordView& record) { counter.note(record); };
    for (const DirectoryTable& table : files.tables) {
        if (auto read = read_table_records(disk, files, table, note); !read) return fail(read.error());
    }
    auto read = read_all(disk, files, ends, note);
    if (read && counter.has_pages())
        read = read_all(disk, files, ends, [&](const RecordView& record) { counter.note_owner(record); });
    if (!read) return fail(read.error());
    return counter.count();
}

}  // namespace torc
