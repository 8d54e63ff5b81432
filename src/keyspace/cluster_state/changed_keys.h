// Finds the merges that caching clients must hear of (tracking_peers.h).
//
// The node that runs a write reports it, which invalidates whatever was read before. But a copy that the
// write hasn't reached yet may hand out the old value again. So a merge is reported too if this node has
// served the key since the write was made. Keys share their read times by hash, which can only add reports.
// Each shard has a read time too, so the reads that a coordinator serves add none for other nodes' keys.
//
// Thread-safe. The reads and merges of one key are ordered by its shard's lock.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "base/types.h"

namespace torc {

class ChangedKeys {
  public:
    /// Covers the lead of a write's stamp over the time (invariant 14), and the skew between nodes.
    static constexpr int64_t kMarginMs = 1500;

    struct Report {
        std::string key;
        std::optional<int64_t> read_ns;  // monotonic: the old value wasn't served after this time
        int64_t merged_ns = 0;           // monotonic
    };

    /// Without a clock, reports have no read time. Call it before any other thread uses the object.
    void use_clock(const Clock& clock) { clock_ = &clock; }
    /// Keeps `flag` set in `flags` while wanted(). Call it before any other thread uses the object.
    void mirror_in(std::atomic<unsigned>& flags, unsigned flag) {
        flags_ = &flags;
        flag_ = flag;
    }
    void want(bool wanted);
    /// True while some client of the cluster uses client-side caching.
    bool wanted() const { return wanted_.load(std::memory_order_relaxed); }
    /// All merges are reported while `has_older_peer`, because such a node relies on that.
    void on_tick(int64_t now_ms, bool has_older_peer);

    /// `cell` is the name that a key is stored under. Times are those of the cluster.
    void note_read(const KeyRef& cell, int64_t now_ms);
    /// `written_ms` is the time of the newest write in the old or the new copy.
    void note_merge(const KeyRef& cell, int64_t written_ms);
    std::vector<Report> take();
    /// Returns true if a key was read since the last call.
    bool take_has_read() { return has_read_.exchange(false); }

  private:
    static constexpr size_t kReadTimes = 16'384;
    struct ReadTime {
        std::atomic<int64_t> cluster_ms{0}, monotonic_ns{0};  // 0: never
    };

    const Clock* clock_ = nullptr;
    std::atomic<unsigned>* flags_ = nullptr;
    unsigned flag_ = 0;
    std::atomic<bool> wanted_{false}, reports_all_{false}, has_read_{false};
    std::atomic<int64_t> now_ms_{0};
    std::array<ReadTime, kReadTimes> by_hash_;
    std::array<ReadTime, kShards> by_shard_;
    std::mutex mutex_;
    std::vector<Report> reports_;
};

}  // namespace torc
