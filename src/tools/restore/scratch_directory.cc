#include "tools/restore/scratch_directory.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <utility>

#include "base/io/forwarding_disk.h"

namespace torc {
namespace {

constexpr std::string_view kScratchPattern = "torc-restore-XXXXXX";
constexpr std::string_view kScratchPrefix = "torc-restore-";
/// Made once the folder is locked. It tells our folders from others of such a name.
constexpr std::string_view kScratchMark = "/SCRATCH";

void remove_abandoned(const std::string& parent) {
    Disk& disk = posix_disk();
    for (const std::string& name : disk.list(parent).value_or(std::vector<std::string>())) {
        if (!name.starts_with(kScratchPrefix) || name.size() != kScratchPattern.size()) continue;
        const std::string path = fmt::format("{}/{}", parent, name);
        struct stat status{};
        if (::lstat(path.c_str(), &status) != 0 || !S_ISDIR(status.st_mode) || status.st_uid != ::geteuid())
            continue;
        if (!disk.exists(path + std::string(kScratchMark))) continue;
        std::error_code ignored;
        if (const auto lock = disk.lock_directory(path)) std::filesystem::remove_all(path, ignored);
    }
}

class UnsyncedFile final : public ForwardingFile {
  public:
    using ForwardingFile::ForwardingFile;
    Result<void> sync() override { return {}; }
};

class UnsyncedDisk final : public ForwardingDisk {
  public:
    using ForwardingDisk::ForwardingDisk;
    Result<std::unique_ptr<File>> create(const std::string& path) override {
        auto file = disk_.create(path);
        if (!file) return file;
        return std::make_unique<UnsyncedFile>(std::move(*file));
    }
    Result<void> sync_directory(const std::string&) override { return {}; }
};

}  // namespace

Result<std::unique_ptr<ScratchDirectory>> ScratchDirectory::make(const std::string& parent) {
    remove_abandoned(parent);
    std::string path = fmt::format("{}/{}", parent, kScratchPattern);
    if (::mkdtemp(path.data()) == nullptr)
        return fail(ErrorKind::io,
                    fmt::format("cannot make a folder in {}: {}; choose another with --scratch", parent,
                                std::strerror(errno)));
    std::unique_ptr<ScratchDirectory> scratch(new ScratchDirectory(path));
    auto lock = posix_disk().lock_directory(path);
    if (!lock) return fail(lock.error());
    scratch->lock_ = std::move(*lock);
    if (const auto mark = posix_disk().create(path + std::string(kScratchMark)); !mark)
        return fail(mark.error());
    return scratch;
}

ScratchDirectory::~ScratchDirectory() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
}

Disk& scratch_disk() {
    static UnsyncedDisk disk(posix_disk());
    return disk;
}

}  // namespace torc
