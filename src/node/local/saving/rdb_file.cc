#include "node/local/saving/rdb_file.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/bytes/coding.h"
#include "base/config/config.h"
#include "base/io/log.h"
#include "rdb/rdb_dialect.h"
#include "rdb/rdb_draft.h"

namespace torc {
namespace {

std::string rdb_stamp_path(const Config& config) {
    return config.text("dir") + "/rdb-written";
}

/// Size and checksum, as a line of text. corrupt: the file has bytes, but not those of an RDB file.
Result<std::string> rdb_stamp(Disk& disk, const std::string& path) {
    const auto file = disk.open(path, false);
    if (!file) return fail(file.error());
    const auto size = (*file)->size();
    if (!size) return fail(size.error());
    char head[8] = {}, checksum[8] = {};
    if (auto read = (*file)->read_at(0, head); !read) return fail(read.error());
    if (*size != 0 && !begins_as_rdb({head, sizeof head}))
        return fail(ErrorKind::corrupt,
                    fmt::format("{} is not an RDB file: choose another dbfilename", path));
    if (auto read = (*file)->read_at(*size - std::min<uint64_t>(*size, sizeof checksum), checksum); !read)
        return fail(read.error());
    return fmt::format("{} {:016x}\n", *size, load_le<uint64_t>(checksum));
}

}  // namespace

std::string rdb_path(const Config& config) {
    return config.text("dir") + "/" + config.text("dbfilename");
}

bool saves_write_rdb(Disk& disk, const Config& config) {
    const std::string choice = config.text("rdb-on-save");
    if (choice == "no" || config.live.cluster_enabled.load() || config.text("dbfilename").empty())
        return false;
    // The stamp counts because a script may move the file away instead of copying it.
    return choice == "yes" || config.was_given("dbfilename") || disk.exists(rdb_path(config)) ||
           disk.exists(rdb_stamp_path(config));
}

bool has_rdb(Disk& disk, const Config& config) {
    const std::string path = rdb_path(config);
    return !config.text("dbfilename").contains('/') && disk.exists(path) && rdb_stamp(disk, path);
}

bool is_own_rdb(Disk& disk, const Config& config) {
    if (!disk.exists(rdb_stamp_path(config))) return false;
    const auto noted = read_file(disk, rdb_stamp_path(config));
    const auto found = rdb_stamp(disk, rdb_path(config));
    return noted && found && *noted == *found;
}

Result<void> install_rdb(Disk& disk, const Config& config, RdbDraft& draft) {
    if (config.text("dbfilename").contains('/'))
        return fail(ErrorKind::refused, "dbfilename must be a file name, not a path");
    const std::string path = rdb_path(config);
    if (disk.exists(path) && !is_own_rdb(disk, config)) {
        if (const auto found = rdb_stamp(disk, path); !found && found.error().kind == ErrorKind::corrupt)
            return fail(ErrorKind::refused, found.error().message);
        if (auto renamed = rename_to_stale(disk, config, path, "a current file replaces it"); !renamed)
            return renamed;
    }
    const auto stamp = rdb_stamp(disk, draft.path());
    if (!stamp) return fail(stamp.error());
    if (auto committed = draft.commit(path); !committed) return committed;
    return replace_file(disk, rdb_stamp_path(config), *stamp);
}

Result<void> retire_rdb(Disk& disk, const Config& config) {
    if (!has_rdb(disk, config)) return {};
    return rename_to_stale(disk, config, rdb_path(config),
                           config.live.cluster_enabled.load()
                               ? "a cluster node writes no RDB file; `torc export` does"
                               : "with `rdb-on-save no` saves don't refresh it");
}

Result<void> rename_to_stale(Disk& disk, const Config& config, const std::string& path,
                             std::string_view why) {
    std::string stale = path + ".stale";
    for (unsigned number = 2; disk.exists(stale); ++number) stale = fmt::format("{}.stale.{}", path, number);
    if (auto renamed = disk.rename(path, stale); !renamed) return renamed;
    log_warning("{} is outdated and has been renamed to {}: {}", path, stale, why);
    return disk.sync_directory(config.text("dir"));
}

}  // namespace torc
