#include "restore/file_restore.h"

#include <fmt/format.h>

#include <filesystem>
#include <utility>

#include "export/field_expiry.h"
#include "rdb/dump_payload.h"
#include "rdb/rdb_writer.h"

namespace torc {
namespace {

Result<RestoreReport> write_past_keys(PastKeys& keys, const FileRestore& restore, RdbWriter::Sink sink,
                                      const PastKeys::Progress& progress) {
    using Fields = FileRestore::FieldExpiry;
    RestoreReport report;
    RdbWriter out(std::move(sink));
    out.begin(restore.now_ms, restore.field_expiry == Fields::keep);
    if (restore.filter.takes_all()) {
        for (const std::string& source : restore.functions) out.add_function(source);
        report.libraries_written.count = restore.functions.size();
    }
    const auto add = [&](unsigned db, std::string_view key, const PastValue& value) -> Result<void> {
        if (!report.admits(db, key, value)) return {};
        std::string payload = value.is_string ? dump_string(value.bytes, true) : value.bytes;
        if (restore.field_expiry == Fields::refuse && has_field_expiry(payload))
            return fail(
                ErrorKind::refused,
                fmt::format("the hash {:?} has fields that expire, which needs redis-server 7.4 or later: "
                            "--field-expiry drop writes such fields without their expiry, "
                            "--field-expiry keep with it",
                            key));
        if (restore.field_expiry == Fields::drop) payload = without_field_expiry(std::move(payload));
        out.add_key(db, key, payload, value.expire_at_ms);
        report.written.add(db, key);
        return out.failed() ? out.end() : Result<void>();
    };
    if (auto walked = keys.walk(restore.filter, add, progress); !walked) return fail(walked.error());
    if (auto ended = out.end(); !ended) return fail(ended.error());
    return report;
}

Result<RestoreReport> write_and_rename(PastKeys& keys, const FileRestore& restore, const std::string& draft,
                                       const PastKeys::Progress& progress) {
    const auto file = posix_disk().create(draft);
    if (!file) return fail(file.error());
    const auto append = [&file, at = uint64_t{0}](std::string_view piece) mutable {
        return (*file)->write_at(std::exchange(at, at + piece.size()), {&piece, 1});
    };
    auto report = write_past_keys(keys, restore, append, progress);
    if (!report) return report;
    if (auto synced = (*file)->sync(); !synced) return fail(synced.error());
    if (auto renamed = posix_disk().rename(draft, restore.path); !renamed) return fail(renamed.error());
    const std::string parent = std::filesystem::path(restore.path).parent_path();
    if (auto synced = posix_disk().sync_directory(parent.empty() ? "." : parent); !synced)
        return fail(synced.error());
    return report;
}

}  // namespace

Result<RestoreReport> restore_into_file(PastKeys& keys, const FileRestore& restore,
                                        const PastKeys::Progress& progress) {
    if (restore.is_dry_run)
        return write_past_keys(keys, restore, [](std::string_view) { return Result<void>(); }, progress);
    const std::string draft = restore.path + ".part";
    if (posix_disk().exists(draft)) (void)posix_disk().remove(draft);
    auto report = write_and_rename(keys, restore, draft, progress);
    if (!report && posix_disk().exists(draft)) (void)posix_disk().remove(draft);
    return report;
}

}  // namespace torc
