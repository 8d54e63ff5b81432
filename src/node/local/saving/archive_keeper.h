// Keeps the node's archive as `log-retention` and running backups ask, and switches the log on and off.
//
// A node without a log *borrows* one while a backup holds a lease: it writes all its data once, and logs the
// changes until the last lease ends.
//
// Thread rule: the maintenance thread, except where a call says otherwise. All calls may block on the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "base/result.h"
#include "engine/archive/archive.h"
#include "engine/archive/misdated_times.h"
#include "engine/archive/retention.h"

namespace torc {

struct NodeCore;
struct RingState;

/// The node's id, or for a single server the id of its directory.
uint64_t archive_owner(const NodeCore& node);
/// The clock that the node's LSNs follow.
int64_t log_clock_ms(const NodeCore& node);

class ArchiveKeeper {
  public:
    explicit ArchiveKeeper(NodeCore& node) : node_(node) {}

    /// Once, after the store has loaded. `has_gaps`: recovery has missed records.
    void start(bool has_gaps, std::string functions);

    /// Call it after sealing and before compaction. Returns true if it has removed the archive, with its
    /// pinned part, to make room on the disk.
    bool step(std::optional<Lsn> pinned_from, bool is_disk_short);
    /// Archives all changes so far.
    Result<void> seal(bool with_base);
    void note_functions(ChainNote note);
    std::string encoded_history();
    bool has_chains();

    /// Opens a file in an archive_folder(). Any thread that may block.
    Result<std::shared_ptr<File>> open_file(const std::string& path);
    /// Applies `appendonly` and `save`. Any thread that holds no shard lock.
    Result<void> switch_log(bool on);
    bool has_borrowed_log() const { return is_log_borrowed_.load(); }  // any thread, as the next two
    uint64_t own_bytes() const { return own_bytes_.load(); }
    /// The oldest time that can be restored; 0 if there is none.
    int64_t oldest_ms() const { return oldest_ms_.load(); }

  private:
    struct Parts {
        Parts(NodeCore& node, NodeHistory identity);
        Archive archive;
        Retention retention;
        MisdatingWatch misdating;
    };

    RetentionTerms configured_terms() const;
    void continue_copying();
    void note_ring();
    void note_misdated_times(const RingState* ring);
    void return_log(bool is_wanted);
    void publish(uint64_t own_bytes);

    NodeCore& node_;
    std::mutex mutex_;  // around all use of the archive, so that no base is taken while the log is switched
    std::unique_ptr<Parts> parts_;
    std::pair<uint64_t, uint64_t> noted_ring_;  // its cluster and epoch
    int64_t looked_at_ns_ = 0;
    std::atomic<bool> is_log_borrowed_{false};
    std::atomic<uint64_t> own_bytes_{0};
    std::atomic<int64_t> oldest_ms_{0};
};

}  // namespace torc
