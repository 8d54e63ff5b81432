#include "node/local/core/watched_disk.h"

#include <algorithm>

namespace torc {
namespace {

constexpr int64_t kReadProbeIntervalNs = 500'000'000;
/// A bad sector that nothing has needed for this long no longer counts.
constexpr int64_t kFailedReadLifetimeNs = 60'000'000'000;
constexpr size_t kDiskBlockBytes = 4096;
constexpr size_t kManyFailedBlocks = 4;
/// Peers wait 2 s longer for a busy node, and their clients must be served within 3 s.
constexpr int64_t kDiskCallNs = 700'000'000;
/// A large call gets the time of a disk that moves 1 MB a second.
constexpr int64_t kDiskCallNsPerByte = 1000;
/// The kernel may throttle a compaction's write for seconds.
constexpr int64_t kBackgroundDiskCallNs = 10'000'000'000;
constexpr int64_t kMaxDiskTickGapNs = 100'000'000;

thread_local int64_t allowed_disk_call_ns = kDiskCallNs;

}  // namespace

class WatchedDisk::WatchedFile final : public ForwardingFile {
  public:
    WatchedFile(WatchedDisk& disk, std::unique_ptr<File> file)
        : ForwardingFile(std::move(file)), disk_(disk) {}

    Result<size_t> read_at(uint64_t offset, std::span<char> into) const override {
        const TimedCall call(disk_, into.size());
        auto read = file_->read_at(offset, into);
        if (!read) disk_.note({file_, offset, into.size(), disk_.clock_.monotonic_ns()});
        return read;
    }
    Result<void> write_at(uint64_t offset, std::span<const std::string_view> pieces) override {
        size_t bytes = 0;
        for (const std::string_view piece : pieces) bytes += piece.size();
        const TimedCall call(disk_, bytes);
        return file_->write_at(offset, pieces);
    }
    Result<void> allocate(uint64_t size) override {
        const TimedCall call(disk_, size);
        return file_->allocate(size);
    }

  private:
    WatchedDisk& disk_;
};

Result<std::unique_ptr<File>> WatchedDisk::watch(Result<std::unique_ptr<File>> file) {
    if (!file) return file;
    return std::make_unique<WatchedFile>(*this, std::move(*file));
}

WatchedDisk::TimedCall::TimedCall(WatchedDisk& disk, size_t bytes) : disk_(disk) {
    const std::lock_guard guard(disk_.mutex_);
    deadline_ns_ =
        disk_.running_ns() + allowed_disk_call_ns + static_cast<int64_t>(bytes) * kDiskCallNsPerByte;
    disk_.deadlines_ns_.push_back(deadline_ns_);
}

WatchedDisk::TimedCall::~TimedCall() {
    const std::lock_guard guard(disk_.mutex_);
    disk_.deadlines_ns_.erase(std::ranges::find(disk_.deadlines_ns_, deadline_ns_));
}

WatchedDisk::BackgroundWork::BackgroundWork() {
    allowed_disk_call_ns = kBackgroundDiskCallNs;
}

WatchedDisk::BackgroundWork::~BackgroundWork() {
    allowed_disk_call_ns = kDiskCallNs;
}

int64_t WatchedDisk::running_ns() const {
    return std::min(clock_.monotonic_ns(), tick_due_ns_) - paused_ns_;
}

void WatchedDisk::on_tick() {
    const std::lock_guard guard(mutex_);
    const int64_t now_ns = clock_.monotonic_ns();
    if (now_ns > tick_due_ns_) paused_ns_ += now_ns - tick_due_ns_;
    tick_due_ns_ = now_ns + kMaxDiskTickGapNs;
}

bool WatchedDisk::has_overdue_call(int64_t further_ms) {
    const std::lock_guard guard(mutex_);
    return !deadlines_ns_.empty() && std::ranges::min(deadlines_ns_) + further_ms * 1'000'000 < running_ns();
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
