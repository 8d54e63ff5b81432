#include "base/io/copy_queue.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace torc {

Result<void> CopyQueue::link_or_queue(const std::string& from, const std::string& to) {
    auto linked = disk_.hard_link(from, to);
    if (linked || linked.error().kind != ErrorKind::refused) return linked;
    if (sources_.contains(to) || disk_.exists(to)) return fail(ErrorKind::exists, to + ": already exists");
    auto file = disk_.open(from, false);
    if (!file) return fail(file.error());
    const auto size = (*file)->size();
    if (!size) return fail(size.error());
    sources_[to] = {std::move(*file), *size};
    bytes_ += *size;
    return {};
}

Result<void> CopyQueue::check_room(const std::string& directory) const {
    if (empty()) return {};
    const uint64_t needed = bytes_ + bytes_ / 8;
    const uint64_t free = disk_.free_bytes(directory).value_or(UINT64_MAX);
    if (free >= needed) return {};
    return fail(ErrorKind::no_space,
                fmt::format("{} takes no hard links to the data, and copies need {} MB, but {} MB are free",
                            directory, (needed >> 20) + 1, free >> 20));
}

Result<std::shared_ptr<File>> CopyQueue::open(const std::string& path) const {
    if (const auto queued = sources_.find(path); queued != sources_.end()) return queued->second.file;
    return disk_.open(path, false);
}

Result<void> CopyQueue::step() {
    if (empty()) return {};
    auto copied = copy_part();
    if (!copied) clear();
    return copied;
}

Result<void> CopyQueue::copy_part() {
    constexpr uint64_t kBytesPerStep = 1 << 20;
    if (target_.empty()) {
        target_ = sources_.begin()->first;
        copied_bytes_ = 0;
        if (disk_.exists(target_ + ".tmp")) (void)disk_.remove(target_ + ".tmp");
        auto created = disk_.create(target_ + ".tmp");
        if (!created) return fail(created.error());
        draft_ = std::move(*created);
    }
    const Source& source = sources_.at(target_);
    std::string part(std::min(kBytesPerStep, source.bytes - copied_bytes_), '\0');
    const auto read = source.file->read_at(copied_bytes_, part);
    if (!read) return fail(read.error());
    if (*read < part.size()) return fail(ErrorKind::corrupt, target_ + ": its original has become shorter");
    const std::string_view piece = part;
    if (auto written = draft_->write_at(copied_bytes_, {&piece, 1}); !written) return written;
    draft_->will_not_read(copied_bytes_, part.size());
    copied_bytes_ += part.size();
    if (copied_bytes_ < source.bytes) return {};

    if (auto synced = draft_->sync(); !synced) return synced;
    draft_ = nullptr;
    if (auto renamed = disk_.rename(target_ + ".tmp", target_); !renamed) return renamed;
    bytes_ -= source.bytes;
    sources_.erase(std::exchange(target_, {}));
    return {};
}

Result<void> CopyQueue::finish() {
    while (!empty())
        if (auto copied = step(); !copied) return copied;
    return {};
}

void CopyQueue::clear() {
    draft_ = nullptr;
    if (!target_.empty()) (void)disk_.remove(std::exchange(target_, {}) + ".tmp");
    sources_.clear();
    bytes_ = 0;
}

Result<void> link_or_copy(Disk& disk, const std::string& from, const std::string& to) {
    CopyQueue queue(disk);
    if (auto queued = queue.link_or_queue(from, to); !queued) return queued;
    return queue.finish();
}

}  // namespace torc
