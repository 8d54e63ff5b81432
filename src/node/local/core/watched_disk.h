// The disk of the store. It notes each read that fails, whichever part of the node has made it. A probe
// repeats the last of them, to tell a passing error from a lasting one and to find out when the disk works
// again. It also times reads and writes, so that another thread can see one that doesn't return.
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

#include "base/io/forwarding_disk.h"
#include "base/time.h"

namespace torc {

class WatchedDisk final : public ForwardingDisk {
  public:
    enum class Reads : uint8_t {
        work,
        one_failed,  // no probe has repeated it yet
        some_fail,   // as on a bad sector
        many_fail,
    };

    /// Times a read or write of so many bytes, for as long as it lives.
    class TimedCall {
      public:
        TimedCall(WatchedDisk& disk, size_t bytes);
        ~TimedCall();
        TimedCall(const TimedCall&) = delete;
        TimedCall& operator=(const TimedCall&) = delete;

      private:
        WatchedDisk& disk_;
        int64_t deadline_ns_ = 0;
    };
    /// While it lives, this thread's calls get more time, because no client waits for them.
    class BackgroundWork {
      public:
        BackgroundWork();
        ~BackgroundWork();
        BackgroundWork(const BackgroundWork&) = delete;
        BackgroundWork& operator=(const BackgroundWork&) = delete;
    };

    /// Both must outlive this.
    WatchedDisk(Disk& disk, const Clock& clock) : ForwardingDisk(disk), clock_(clock) {}

    Reads reads() const { return reads_.load(); }
    /// True if a running call has passed its deadline by more than so many milliseconds.
    bool has_overdue_call(int64_t further_ms = 0);
    /// Optional. A gap of over 100 ms between two ticks is a pause of the process, and counts against no
    /// call.
    void on_tick();
    /// True if a probe is due. The caller must then call probe(), which blocks.
    bool begin_probe();
    void probe();

    Result<std::unique_ptr<File>> create(const std::string& path) override {
        const TimedCall call(*this, 0);
        return watch(disk_.create(path));
    }
    Result<std::unique_ptr<File>> create_private(const std::string& path) override {
        const TimedCall call(*this, 0);
        return watch(disk_.create_private(path));
    }
    Result<std::unique_ptr<File>> open(const std::string& path, bool writable) override {
        const TimedCall call(*this, 0);
        return watch(disk_.open(path, writable));
    }

  private:
    class WatchedFile;
    struct FailedRead {
        std::shared_ptr<const File> file;
        uint64_t offset = 0;
        size_t bytes = 0;
        int64_t at_ns = 0;

        bool fails_again() const;
    };

    Result<std::unique_ptr<File>> watch(Result<std::unique_ptr<File>> file);
    void note(FailedRead read);
    int64_t running_ns() const;  // the time without pauses; needs mutex_

    const Clock& clock_;
    std::atomic<Reads> reads_{Reads::work};
    std::mutex mutex_;                   // guards the rest
    std::vector<int64_t> deadlines_ns_;  // of the running calls
    int64_t tick_due_ns_ = INT64_MAX;
    int64_t paused_ns_ = 0;
    FailedRead last_;
    std::set<std::pair<std::shared_ptr<const File>, uint64_t>> failed_blocks_;
    int64_t next_probe_ns_ = 0;  // INT64_MAX while one is running
};

}  // namespace torc
