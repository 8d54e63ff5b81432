#include "rdb/rdb_draft.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <utility>

#include "base/io/owned_fd.h"

namespace torc {
namespace {

/// A failure leaves the file private. Only root may give a file away, and some file systems have no modes.
void copy_file_access(const struct stat& from, const std::string& path) {
    const OwnedFd file{::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC)};
    if (file.get() < 0) return;
    const bool has_same_group = ::fchown(file.get(), from.st_uid, from.st_gid) == 0 ||
                                ::fchown(file.get(), static_cast<uid_t>(-1), from.st_gid) == 0;
    (void)::fchmod(file.get(), from.st_mode & (has_same_group ? 0777 : 0707));
}

}  // namespace

RdbDraft::RdbDraft(Disk& disk, std::string path) : disk_(disk), path_(std::move(path)) {}

RdbDraft::~RdbDraft() {
    if (std::exchange(file_, nullptr) != nullptr && !is_unlinked_) (void)disk_.remove(path_);
}

Result<void> RdbDraft::begin(const std::string& replaced, Readers readers) {
    if (disk_.exists(path_))
        if (auto removed = disk_.remove(path_); !removed) return removed;
    struct stat old{};
    const bool replaces =
        disk_.exists(replaced) && ::stat(replaced.c_str(), &old) == 0 && S_ISREG(old.st_mode);
    auto created = replaces || readers == Readers::owner ? disk_.create_private(path_) : disk_.create(path_);
    if (!created) return fail(created.error());
    file_ = std::move(*created);
    bytes_ = synced_bytes_ = 0;
    if (replaces) copy_file_access(old, path_);
    return {};
}

Result<void> RdbDraft::begin_unnamed() {
    auto created = disk_.create_private(path_);
    if (!created) return fail(created.error());
    file_ = std::move(*created);
    auto removed = disk_.remove(path_);
    is_unlinked_ = removed.has_value();
    return removed;
}

Result<void> RdbDraft::append(std::string_view bytes) {
    auto written = file_->write_at(bytes_, {&bytes, 1});
    if (written) bytes_ += bytes.size();
    return written;
}

RdbWriter::Sink RdbDraft::sink() {
    return [this](std::string_view bytes) { return append(bytes); };
}

Result<void> RdbDraft::sync() {
    const uint64_t written = bytes();
    if (written == synced_bytes_) return {};
    auto synced = file_->sync();
    if (synced) synced_bytes_ = written;
    return synced;
}

Result<void> RdbDraft::commit(const std::string& final_path) {
    if (auto synced = sync(); !synced) return synced;
    if (auto renamed = disk_.rename(path_, final_path); !renamed) return renamed;
    file_ = nullptr;
    const std::string parent = std::filesystem::path(final_path).parent_path();
    return disk_.sync_directory(parent.empty() ? "." : parent);
}

}  // namespace torc
