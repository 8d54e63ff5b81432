#include "base/config/settings_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "base/io/disk.h"
#include "base/io/owned_fd.h"

namespace torc {
namespace {

constexpr mode_t kUsualMode = 0644, kOwnerMode = 0600;

}  // namespace

Result<void> replace_settings_file(const std::string& path, std::string_view bytes, bool has_secrets) {
    Disk& disk = posix_disk();
    const std::string draft = path + ".torc-tmp";
    const auto give_up = [&](const Error& error) {
        ::unlink(draft.c_str());
        return fail(error);
    };
    const auto failed = [&](std::string_view step) {
        return give_up({ErrorKind::io, fmt::format("{}: {}: {}", draft, step, std::strerror(errno))});
    };
    struct stat old{};
    const bool is_there = ::stat(path.c_str(), &old) == 0;
    ::unlink(draft.c_str());
    // Nobody else may read it meanwhile: there may be passwords in it.
    const OwnedFd made{::open(draft.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)};
    if (made.get() < 0) return failed("open");
    auto file = disk.open(draft, true);
    if (!file) return give_up(file.error());
    if (const auto written = (*file)->write_at(0, {&bytes, 1}); !written) return give_up(written.error());
    if (const auto synced = (*file)->sync(); !synced) return give_up(synced.error());
    // Only root may give a file away, and some file systems have neither owners nor modes.
    const auto is_refused = [] { return errno == EPERM || errno == EOPNOTSUPP || errno == ENOSYS; };
    if (is_there && ::fchown(made.get(), old.st_uid, old.st_gid) != 0 && !is_refused())
        return failed("chown");
    const mode_t kept_mode = old.st_mode & (has_secrets ? 07770 : 07777);
    const mode_t new_mode = has_secrets ? kOwnerMode : kUsualMode;
    if (::fchmod(made.get(), is_there ? kept_mode : new_mode) != 0 && !is_refused()) return failed("chmod");
    if (const auto renamed = disk.rename(draft, path); !renamed) return give_up(renamed.error());
    return disk.sync_directory(std::filesystem::absolute(path).parent_path());
}

}  // namespace torc
