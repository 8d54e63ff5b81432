#include "base/io/file_owner.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>

#include "base/io/owned_fd.h"

namespace torc {
namespace {

/// Null while files keep their creator as their owner.
void (*warn_of_ownership)(const std::string&) = nullptr;

/// Returns the status of the file whose user and group new files get, or nothing if they stay root's.
std::optional<struct stat> owner_of_folder(int folder) {
    struct stat status{};
    if (::fstat(folder, &status) != 0 || (status.st_mode & S_ISVTX) != 0) return std::nullopt;
    if (status.st_uid == 0 && ::fstatat(folder, "LOCK", &status, AT_SYMLINK_NOFOLLOW) != 0)
        return std::nullopt;
    return status.st_uid == 0 ? std::nullopt : std::optional(status);
}

}  // namespace

void give_new_files_to_folder_owners(void (*warn)(const std::string& warning)) {
    if (::geteuid() == 0) warn_of_ownership = warn;
}

void give_to_folder_owner(const std::string& path) {
    if (warn_of_ownership == nullptr) return;
    const std::filesystem::path whole = std::filesystem::path(".") / path;
    const OwnedFd folder{::open(whole.parent_path().c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)};
    const auto owner = owner_of_folder(folder.get());
    if (!owner) return;
    // The folder's owner can put a link in the file's place, and must not get the file that it leads to.
    const OwnedFd file{::openat(folder.get(), whole.filename().c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC)};
    struct stat status{};
    if (::fstat(file.get(), &status) != 0 || status.st_uid != 0) return;
    if (!S_ISDIR(status.st_mode) && !(S_ISREG(status.st_mode) && status.st_nlink == 1)) return;
    if (::fchownat(file.get(), "", owner->st_uid, owner->st_gid, AT_EMPTY_PATH) == 0) return;
    static std::atomic<bool> has_warned{false};
    if (has_warned.exchange(true)) return;
    warn_of_ownership(fmt::format("cannot give {} to user {}: {}. Run `chown -R` on its folder afterwards",
                                  path, owner->st_uid, std::strerror(errno)));
}

}  // namespace torc
