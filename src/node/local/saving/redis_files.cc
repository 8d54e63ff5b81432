#include "node/local/saving/redis_files.h"

#include <fmt/format.h>

#include "base/config/config.h"
#include "base/io/log.h"
#include "engine/format/manifest.h"
#include "node/local/saving/rdb_file.h"
#include "rdb/rdb_dialect.h"

namespace torc {
namespace {

/// Earlier releases wrote an empty mark, and served clients in spite of it once Redis' files were gone.
constexpr std::string_view kImportMarkText = "The import of Redis' files has not finished.\n";

Result<RedisImportNeed> mark_import(Disk& disk, const std::string& mark) {
    if (auto marked = replace_file(disk, mark, kImportMarkText); !marked) return fail(marked.error());
    return RedisImportNeed::due;
}

/// Decides for a directory whose mark says that an earlier start did not finish its import.
Result<RedisImportNeed> resume_import(Disk& disk, const Config& config, const std::string& mark) {
    const auto text = read_file(disk, mark);
    if (!text) return fail(text.error());
    const bool on_cluster = config.live.cluster_enabled.load();
    if (text->empty() && (on_cluster || foreign_redis_files(disk, config).empty())) {
        log_warning("An earlier import of Redis' files did not finish, so keys may be missing");
        if (auto removed = disk.remove(mark); !removed) return fail(removed.error());
        if (auto synced = disk.sync_directory(config.text("dir")); !synced) return fail(synced.error());
        return RedisImportNeed::none;
    }
    if (!on_cluster) return text->empty() ? mark_import(disk, mark) : RedisImportNeed::due;
    return fail(ErrorKind::refused,
                fmt::format("The import of Redis' files has not finished. Start once without cluster-enabled "
                            "to finish it, or remove {} to keep the keys that have been loaded",
                            mark));
}

}  // namespace

std::vector<std::string> redis_files(Disk& disk, const Config& config) {
    std::vector<std::string> found;
    // Before 7.0 the append-only file lay in the directory itself.
    for (const char* directive : {"dbfilename", "appenddirname", "appendfilename"}) {
        const std::string name = config.text(directive);
        if (const std::string path = config.text("dir") + "/" + name; !name.empty() && disk.exists(path))
            found.push_back(path);
    }
    return found;
}

std::vector<std::string> foreign_redis_files(Disk& disk, const Config& config) {
    std::vector<std::string> found = redis_files(disk, config);
    if (is_own_rdb(disk, config)) std::erase(found, rdb_path(config));
    return found;
}

/// Recognizes the files by their contents, since the directives may name any file.
std::vector<std::string> redis_append_only_files(Disk& disk, const Config& config) {
    const std::string name = config.text("appendfilename"), directory_name = config.text("appenddirname");
    const std::string file = config.text("dir") + "/" + name,
                      directory = config.text("dir") + "/" + directory_name;
    std::vector<std::string> found;
    const bool is_subdirectory =
        directory_name.find_first_not_of('.') != std::string::npos && !directory_name.contains('/');
    if (is_subdirectory && disk.exists(directory + "/" + name + ".manifest")) found.push_back(directory);
    char head[8] = {};
    const auto opened = disk.open(file, false);
    if (opened && !name.contains('/') && file != rdb_path(config) && (*opened)->read_at(0, head) &&
        (head[0] == '*' || begins_as_rdb({head, sizeof head})))
        found.push_back(file);
    return found;
}

Result<RedisImportNeed> prepare_import(Disk& disk, const Config& config) {
    const std::string directory = config.text("dir"), mark = fmt::format("{}/{}", directory, kImportMarkName);
    const auto has_only_redis_data = [&] {
        return !disk.exists(fmt::format("{}/{}", directory, kManifestName)) &&
               !redis_files(disk, config).empty();
    };
    if (!disk.exists(mark) && !has_only_redis_data()) return RedisImportNeed::none;
    const auto lock = disk.lock_directory(directory);  // another server may be importing here
    if (!lock) return fail(lock.error());
    if (disk.exists(mark)) return resume_import(disk, config, mark);
    if (!has_only_redis_data()) return RedisImportNeed::none;
    if (config.live.cluster_enabled.load()) return RedisImportNeed::left_to_operator;
    return mark_import(disk, mark);
}

std::string about_redis_files(const std::vector<std::string>& paths, bool on_cluster) {
    if (paths.empty()) return {};
    return fmt::format(
        "Found data of redis-server: {}. It is not loaded, since {}. `torc import PATH --to HOST:PORT` "
        "imports it into a running server, and overwrites the keys of the same names. If Torc has imported "
        "these files before, you can remove them. The next save renames a snapshot to NAME.stale",
        fmt::join(paths, ", "),
        on_cluster ? "a cluster node doesn't import it automatically"
                   : "this directory already holds Torc data");
}

}  // namespace torc
