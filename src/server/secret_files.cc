#include "server/secret_files.h"

#include <fmt/format.h>

#include <filesystem>

#include "base/config/config.h"
#include "base/config/config_file.h"
#include "base/io/disk.h"
#include "cluster/member_keys.h"
#include "commands/acl/user_table.h"
#include "node/local/core/shared_users.h"

namespace torc {
namespace {

bool is_world_readable(const std::filesystem::path& path) {
    std::error_code error;
    const auto status = std::filesystem::status(path, error);
    return std::filesystem::is_regular_file(status) &&
           (status.permissions() & std::filesystem::perms::others_read) != std::filesystem::perms::none;
}

/// Leaves a link's target alone: it is somebody else's file. A failure shows in is_world_readable().
void restrict_to_owner(const std::filesystem::path& path) {
    using std::filesystem::perms;
    std::error_code ignored;
    if (!is_world_readable(path) || std::filesystem::is_symlink(path, ignored)) return;
    std::filesystem::permissions(path, perms::group_all | perms::others_all,
                                 std::filesystem::perm_options::remove, ignored);
}

}  // namespace

std::vector<std::string> protect_secret_files(const Config& config) {
    const std::filesystem::path directory = config.text("dir"), acl_file = users_file(config);
    std::vector<std::filesystem::path> files = {directory / kUsersFileName, directory / kKeysFileName,
                                                directory / fmt::format("{}.tmp", kUsersFileName)};
    for (const auto& file : files) restrict_to_owner(file);

    if (!acl_file.empty()) {
        std::error_code ignored;
        if (std::filesystem::equivalent(acl_file.parent_path(), directory, ignored))
            restrict_to_owner(acl_file);
        files.push_back(acl_file);
    }
    if (is_world_readable(config.file_path())) {
        const auto text = read_file(posix_disk(), config.file_path());
        if (text && config_has_secrets(*text)) files.emplace_back(config.file_path());
    }

    std::vector<std::string> warnings;
    for (const auto& file : files)
        if (is_world_readable(file))
            warnings.push_back(fmt::format(
                "{} holds secrets, and every user of this machine can read it. Restrict it: chmod o-rwx",
                file.string()));
    return warnings;
}

}  // namespace torc
