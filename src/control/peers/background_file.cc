#include "control/peers/background_file.h"

#include "base/io/log.h"
#include "cluster/paxos/cluster_file.h"

namespace torc {

Result<std::string> BackgroundFile::load() const {
    return load_cluster_file(disk_, directory_, name_);
}

void BackgroundFile::set(std::string bytes) {
    const std::lock_guard guard(mutex_);
    bytes_ = std::move(bytes);
    ++version_;
}

void BackgroundFile::poll(WorkerHost& host, int64_t now_ms, std::function<void()> on_synced) {
    if (is_synced() || is_writing_ || (has_failed_ && now_ms - began_ms_ < kRetryMs)) return;
    is_writing_ = true;
    began_ms_ = now_ms;
    host.run_blocking([this, &host, on_synced = std::move(on_synced)] {
        const auto flushed = flush();
        if (!flushed && !has_failed_) log_warning("{}", flushed.error().message);
        has_failed_ = !flushed;
        is_writing_ = false;
        if (flushed && on_synced) host.post(on_synced);
    });
}

Result<void> BackgroundFile::flush() {
    const std::lock_guard writing(write_mutex_);
    std::unique_lock lock(mutex_);
    if (is_synced()) return {};
    const std::string bytes = bytes_;
    const uint64_t version = version_;
    lock.unlock();
    auto stored = store_cluster_file(disk_, directory_, name_, bytes);
    if (stored) synced_version_ = version;
    return stored;
}

}  // namespace torc
