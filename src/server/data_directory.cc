#include "server/data_directory.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <set>

#include "base/config/config.h"
#include "base/io/memory_overlay.h"
#include "node/local/saving/state_files.h"

namespace torc {
namespace {

Result<void> create_data_directory(const std::string& path) {
    const std::filesystem::path above = std::filesystem::path(path + "/").parent_path().parent_path();
    if (std::error_code ignored; !above.empty() && !std::filesystem::exists(above, ignored))
        return fail(ErrorKind::not_found,
                    fmt::format("`dir` is {}, but there's no directory {}: correct the path, or create it",
                                path, above.string()));
    return posix_disk().make_directory(path);
}

std::set<std::string> state_files_in(const std::string& directory) {
    std::set<std::string> paths;
    for (const std::string_view name : kStateFileNames) paths.insert(fmt::format("{}/{}", directory, name));
    return paths;
}

}  // namespace

Result<DataDirectory> DataDirectory::prepare(const Config& config) {
    const std::string path = config.text("dir");
    DataDirectory directory;
    std::error_code error;
    const std::filesystem::file_status found = std::filesystem::status(path, error);
    if (found.type() == std::filesystem::file_type::not_found) {
        if (auto made = create_data_directory(path); !made) return fail(made.error());
        directory.warning_ = fmt::format(
            "Created the missing directory {}, so the store is empty. If you expected data, stop and check "
            "`dir`",
            path);
        return directory;
    }
    if (!error && !std::filesystem::is_directory(found))
        return fail(ErrorKind::invalid, fmt::format("`dir` is {}, which is not a directory", path));
    if (!error && ::access(path.c_str(), W_OK | X_OK) == 0) return directory;

    const std::string why = error ? error.message() : std::strerror(errno);
    const bool may_do_without =
        !config.live.cluster_enabled.load() && ::access(path.c_str(), R_OK | X_OK) == 0;
    if (!may_do_without || config.live.appendonly.load() || !config.text("save").empty())
        return fail(
            ErrorKind::refused,
            fmt::format(
                "`dir` is {}: {}. This server runs as user id {}, which needs write permission "
                "there{}",
                path, why, ::geteuid(),
                may_do_without ? ". To run without persistence, set appendonly no and save \"\"" : ""));
    directory.overlay_ = std::make_unique<MemoryOverlay>(posix_disk(), state_files_in(path));
    directory.warning_ = fmt::format("`dir` is {}: {}. Until a restart, the server saves nothing", path, why);
    return directory;
}

}  // namespace torc
