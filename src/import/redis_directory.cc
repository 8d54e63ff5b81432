#include "import/redis_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "base/io/disk.h"
#include "import/append_only_manifest.h"

namespace torc {
namespace {

/// Returns an empty string if `dir` has no such entry. A dangling symbolic link counts as one, since its
/// volume may not be mounted yet.
std::string entry_of(const std::string& dir, const std::string& name) {
    const std::string path = dir + "/" + name;
    return !name.empty() && posix_disk().exists(path) ? path : "";
}

/// Returns the files that the manifest in `folder` lists.
Result<std::vector<std::string>> listed_files(const std::string& folder, const std::string& manifest_name) {
    if (const std::string manifest = entry_of(folder, manifest_name); !manifest.empty())
        return files_in_manifest(manifest);
    auto names = append_only_names_in(folder);
    if (!names || names->empty()) return names;
    if (std::ranges::binary_search(*names, manifest_name))  // the folder can be listed, but not entered
        return files_in_manifest(folder + "/" + manifest_name);
    return fail(ErrorKind::not_found,
                fmt::format("{} has no {}, but it has {}. Restore the manifest, set `appendfilename` to the "
                            "name that Redis used, or move the folder away",
                            folder, manifest_name, fmt::join(*names, ", ")));
}

Result<std::vector<std::string>> append_only_files_of(const RedisDirectory& directory) {
    const std::string folder = entry_of(directory.dir, directory.appenddirname);
    Result<std::vector<std::string>> files;
    if (!folder.empty()) files = listed_files(folder, directory.appendfilename + ".manifest");
    // Before 7.0 there was one file, in `dir` itself. Redis 7 first lists it in a manifest and then moves it.
    const std::string single = entry_of(directory.dir, directory.appendfilename);
    if (!files || single.empty()) return files;
    const std::string moved = folder + "/" + directory.appendfilename;
    const bool is_half_moved = *files == std::vector{moved} && !posix_disk().exists(moved);
    return files->empty() || is_half_moved ? std::vector{single} : files;
}

/// Returns the first of the files that was changed after the snapshot, or an empty string.
std::string written_after(const std::string& snapshot, const std::vector<std::string>& files) {
    std::error_code error;
    const auto saved = std::filesystem::last_write_time(snapshot, error);
    if (error) return {};  // loading it reports the error
    for (const std::string& file : files)
        if (const auto changed = std::filesystem::last_write_time(file, error); !error && changed > saved)
            return file;
    return {};
}

}  // namespace

Result<ChosenFiles> choose_redis_files(const RedisDirectory& directory) {
    const std::string snapshot = entry_of(directory.dir, directory.dbfilename);
    const auto logs = append_only_files_of(directory);
    const bool has_logs = !logs || !logs->empty();
    if (!snapshot.empty() && !has_logs) return ChosenFiles{{snapshot}, true};
    if (snapshot.empty() || directory.appendonly == true) {
        if (!logs) return fail(logs.error());
        return ChosenFiles{*logs};
    }
    // Redis may have had `appendonly yes` from its command line or from CONFIG SET.
    if (!directory.appendonly) {
        const std::string newer = logs ? written_after(snapshot, *logs) : "";
        if (!logs || !newer.empty())
            return fail(
                ErrorKind::refused,
                fmt::format("`appendonly` is not set, and {} may be outdated: {}. Set `appendonly yes` "
                            "to load the append-only files, or `appendonly no` to load the snapshot",
                            snapshot, logs ? newer + " is newer" : logs.error().message));
    }
    return ChosenFiles{{snapshot},
                       true,
                       fmt::format("The append-only files in {} are not loaded: as in Redis, {} takes their "
                                   "place unless `appendonly yes` is set",
                                   directory.dir, snapshot)};
}

}  // namespace torc
