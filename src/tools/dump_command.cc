#include <fmt/format.h>

#include <algorithm>

#include "base/bytes/coding.h"
#include "engine/check/directory_files.h"
#include "engine/check/directory_tables.h"
#include "engine/format/page_delta.h"
#include "engine/format/record_codec.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scanner.h"
#include "tools/command.h"

namespace torc {

namespace {

constexpr size_t kShownBytes = 64;

std::string quoted(std::string_view bytes, bool full) {
    std::string text = "\"";
    for (const char c : full ? bytes : bytes.substr(0, kShownBytes)) {
        if (c == '"' || c == '\\') {
            text += '\\';
            text += c;
        } else if (c >= ' ' && c <= '~') {
            text += c;
        } else {
            text += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
        }
    }
    text += '"';
    if (!full && bytes.size() > kShownBytes) text += fmt::format("... {} bytes", bytes.size());
    return text;
}

std::string describe(const RecordView& record, bool full) {
    using format::RecordKind;
    switch (record.kind) {
        case RecordKind::put: {
            std::string text = fmt::format("put db={} type={}", record.db, static_cast<int>(record.type));
            if (record.expire_at_ms != kNoExpiry) text += fmt::format(" expires={}", record.expire_at_ms);
            text += " key=" + quoted(record.key, full);
            return text + (record.value_damaged ? " VALUE DAMAGED" : " value=" + quoted(record.value, full));
        }
        case RecordKind::tombstone:
            return fmt::format("tombstone db={} key={}", record.db, quoted(record.key, full));
        case RecordKind::flush:
            return fmt::format("flush db={}", record.db);
        case RecordKind::swap:
            if (record.value.size() != 2) return "swap DAMAGED";
            return fmt::format("swap {} {}", static_cast<unsigned char>(record.value[0]),
                               static_cast<unsigned char>(record.value[1]));
        case RecordKind::batch:
            return fmt::format("batch records={}", record.batch_count);
        case RecordKind::sync_mark:
            if (record.value.size() != 8) return "sync_mark DAMAGED";
            return fmt::format("sync_mark lsn={}", load_le<uint64_t>(record.value.data()));
        case RecordKind::delta: {
            std::string text = fmt::format("delta db={}", record.db);
            for (const std::string_view name : names_in_delta(record.db, record.key))
                text += " key=" + quoted(name, full);
            return text + (record.value_damaged ? " VALUE DAMAGED" : " value=" + quoted(record.value, full));
        }
    }
    return fmt::format("kind={}", static_cast<int>(record.kind));
}

Result<bool> dump_segment(const DirectoryFiles& files, const DirectorySegment& segment, bool full) {
    const bool log = segment.origin == format::SegmentOrigin::log;
    fmt::print("# {} {} {} bytes={} base_lsn={}\n", segment.path, segment.listed ? "sealed" : "open",
               log ? "log" : "compacted", segment.bytes, segment.base_lsn);
    if (!segment.problem.empty()) fmt::print("# DAMAGE {}\n", segment.problem);
    if (!segment.there) return false;
    const auto file = posix_disk().open(segment.path, false);
    if (!file) return fail(file.error());
    SegmentScanner scanner(**file, files.manifest.directory_id, kSegmentHeaderBytes, segment.bytes, log,
                           segment.base_lsn);
    bool good = segment.problem.empty();
    for (;;) {
        const auto step = scanner.next();
        if (!step) return fail(step.error());
        if (step->kind == SegmentScanner::Kind::end) return good;
        if (step->kind == SegmentScanner::Kind::gap) {
            fmt::print("{:016x}:{} {} bytes UNREADABLE\n", segment.id, step->offset, step->size);
            good = false;
            continue;
        }
        good = good && !step->record.value_damaged;
        fmt::print("{:016x}:{} lsn={} {}\n", segment.id, step->offset, step->record.lsn,
                   describe(step->record, full));
    }
}

Result<bool> dump_table(const DirectoryFiles& files, const DirectoryTable& table, bool full) {
    fmt::print("# {} table shard={} bytes={} watermark={}\n", table.path, table.listed.shard, table.listed.bytes,
               table.listed.watermark);
    if (!table.problem.empty()) {
        fmt::print("# DAMAGE {}\n", table.problem);
        return false;
    }
    bool good = true;
    const auto damage = read_table_records(posix_disk(), files, table, [&](const RecordView& record) {
        good = good && !record.value_damaged;
        fmt::print("{:016x}:table lsn={} {}\n", table.listed.id, record.lsn, describe(record, full));
    });
    if (!damage) return fail(damage.error());
    for (const TableRange& range : *damage)
        fmt::print("{:016x}:table {} UNREADABLE\n", table.listed.id, describe_table_range(range));
    return good && damage->empty();
}

}  // namespace

int run_dump(const std::vector<std::string>& arguments) {
    const auto parsed = parse_directory_arguments(arguments, "--full");
    if (!parsed) return report_failure("dump", parsed.error());
    const auto lock = lock_at_rest(parsed->directory);
    if (!lock) return report_failure("dump", lock.error());
    const auto files = read_directory(posix_disk(), parsed->directory);
    if (!files) return report_failure("dump", files.error());
    if (!files->manifest_problem.empty()) fmt::print("# DAMAGE {}\n", files->manifest_problem);
    fmt::print("# directory {:016x}, databases {}\n", files->manifest.directory_id,
               fmt::join(files->manifest.databases, " "));
    bool good = files->manifest_problem.empty();
    for (const auto& table : files->tables) {
        const auto done = dump_table(*files, table, parsed->has_flag);
        if (!done) return report_failure("dump", done.error());
        good = good && *done;
    }
    for (const auto& segment : files->segments) {
        const auto done = dump_segment(*files, segment, parsed->has_flag);
        if (!done) return report_failure("dump", done.error());
        good = good && *done;
    }
    return good ? 0 : kExitDamaged;
}

}  // namespace torc
