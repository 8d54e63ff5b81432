// A cluster file (cluster/paxos/cluster_file.h) that is written on the disk pool, so that a hanging disk
// doesn't stop the control thread. Only the latest contents count. A failed write is logged and repeated.
//
// Thread rule: the control thread. The object must outlive the tasks that it gives to the host. Times are
// monotonic.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "base/io/disk.h"
#include "bus/worker_host.h"

namespace torc {

class BackgroundFile {
  public:
    static constexpr int64_t kRetryMs = 250;

    BackgroundFile(Disk& disk, std::string directory, std::string_view name)
        : disk_(disk), directory_(std::move(directory)), name_(name) {}

    Result<std::string> load() const;
    void set(std::string bytes);
    /// Begins a write if one is due. If it succeeds, `on_synced` is posted to the host.
    void poll(WorkerHost& host, int64_t now_ms, std::function<void()> on_synced = nullptr);
    /// Blocks until the latest contents are durable.
    Result<void> flush();

    bool is_synced() const { return synced_version_ == version_; }
    /// Returns how long the running write has taken, or 0.
    int64_t writing_for_ms(int64_t now_ms) const { return is_writing_ ? now_ms - began_ms_ : 0; }

  private:
    Disk& disk_;
    const std::string directory_, name_;
    std::mutex write_mutex_;  // held during a write
    std::mutex mutex_;        // keeps bytes_ and version_ together
    std::string bytes_;
    std::atomic<uint64_t> version_{0}, synced_version_{0};
    std::atomic<bool> is_writing_{false}, has_failed_{false};
    int64_t began_ms_ = 0;
};

}  // namespace torc
