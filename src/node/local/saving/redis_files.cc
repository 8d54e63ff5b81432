#include "node/local/saving/redis_files.h"

#include <fmt/format.h>

#include "base/config/config.h"
#include "node/local/saving/rdb_file.h"
#include "rdb/rdb_dialect.h"

namespace torc {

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

std::string redis_data(Disk& disk, const Config& config) {
    const std::vector<std::string> found = redis_files(disk, config);
    if (found.empty()) return {};
    const bool has_snapshot = found.front() == config.text("dir") + "/" + config.text("dbfilename");
    // With `appendonly yes`, Redis prefers append-only files to the snapshot.
    if (has_snapshot && (found.size() == 1 || !config.live.appendonly.load())) return found[0];
    return found[has_snapshot ? 1 : 0];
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
