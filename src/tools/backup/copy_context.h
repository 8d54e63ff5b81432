// The surroundings of a copy from running servers to a local directory.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/io/disk.h"
#include "base/time.h"
#include "client/cluster_connection.h"

namespace torc {

struct CopyContext {
    Disk& disk;
    const Clock& clock;
    std::string directory;
    /// Not empty. The first that answers names the cluster's other nodes, which get its TLS settings.
    std::vector<ServerAddress> seeds;
    Login login = {};
    /// 0: unlimited. A limited copy also takes its files out of the page cache.
    uint64_t bytes_per_second = 0;
    const std::atomic<bool>* stop = &kNeverStops;  // once true, the copy fails with ErrorKind::refused
    std::function<void(uint64_t done_bytes, uint64_t total_bytes)> on_progress = [](uint64_t, uint64_t) {};
    /// Gets a sentence about a node that is down, a gap in a log, or a damaged file.
    std::function<void(const std::string&)> on_warning = [](const std::string&) {};

    bool is_stopped() const { return stop->load(); }
};

}  // namespace torc
