#include "node/local/core/watched_disk.h"

#include <algorithm>

namespace torc {
namespace {

constexpr int64_t kReadProbeIntervalNs = 500'000'000;
/// A bad sector that nothing has needed for this long no longer counts.
constexpr int64_t kFailedReadLifetimeNs = 60'000'000'000;
constexpr size_t kDiskBlockBytes = 4096;
constexpr size_t kManyFailedBlocks = 4;

}  // namespace

class WatchedDisk::WatchedFile final : public File {
  public:
    WatchedFile(WatchedDisk& disk, std::unique_ptr<File> file) : disk_(disk), file_(std::move(file)) {}

    Result<size_t> read_at(uint64_t offset, std::span<char> into) const override {
        auto read = file_->read_at(offset, into);
        if (!read) disk_.note({file_, offset, into.size(), disk_.clock_.monotonic_ns()});
        return read;
    }
    Result<void> write_at(uint64_t offset, std::span<const std::string_view> pieces) override {
        return file_->write_at(offset, pieces);
    }
    bool try_read_at(uint64_t offset, std::span<char> into) const override {
        return file_->try_read_at(offset, into);
    }
    void will_read(uint64_t offset, uint64_t bytes) const override { file_->will_read(offset, bytes); }
    void will_not_read(uint64_t offset, uint64_t bytes) const override {
        file_->will_not_read(offset, bytes);
    }
    Result<void> sync() override { return file_->sync(); }
    Result<void> truncate(uint64_t size) override { return file_->truncate(size); }
    Result<void> allocate(uint64_t size) override { return file_->allocate(size); }
    Result<uint64_t> size() const override { return file_->size(); }

  private:
    WatchedDisk& disk_;
    const std::shared_ptr<File> file_;
};

Result<std::unique_ptr<File>> WatchedDisk::watch(Result<std::unique_ptr<File>> file) {
    if (!file) return file;
    return std::make_unique<WatchedFile>(*this, std::move(*file));
}

void WatchedDisk::note(FailedRead read) {
    const std::lock_guard guard(mutex_);
    if (failed_blocks_.size() < kManyFailedBlocks)
        failed_blocks_.emplace(read.file, read.offset / kDiskBlockBytes);
    last_ = std::move(read);
    if (reads_ == Reads::work) reads_ = Reads::one_failed;
}

bool WatchedDisk::FailedRead::fails_again() const {
    std::string buffer(16 * kDiskBlockBytes, '\0');
    for (size_t done = 0; done < bytes; done += buffer.size())
        if (!file->read_at(offset + done, {buffer.data(), std::min(buffer.size(), bytes - done)}))
            return true;
    return false;
}

bool WatchedDisk::begin_probe() {
    const std::lock_guard guard(mutex_);
    if (reads_ == Reads::work || clock_.monotonic_ns() < next_probe_ns_) return false;
    next_probe_ns_ = INT64_MAX;
    return true;
}

void WatchedDisk::probe() {
    std::unique_lock lock(mutex_);
    const FailedRead read = last_;
    lock.unlock();
    const bool fails = clock_.monotonic_ns() - read.at_ns < kFailedReadLifetimeNs && read.fails_again();
    lock.lock();
    if (fails) {
        reads_ = failed_blocks_.size() < kManyFailedBlocks ? Reads::some_fail : Reads::many_fail;
        next_probe_ns_ = clock_.monotonic_ns() + kReadProbeIntervalNs;
        return;
    }
    reads_ = Reads::work;
    last_ = {};
    failed_blocks_.clear();
    next_probe_ns_ = 0;
}

}  // namespace torc
