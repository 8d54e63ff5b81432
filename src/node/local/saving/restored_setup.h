// Gives a server that was started on a BGSAVE folder the setup of that backup (export/backup_setup.h).
//
// - The configuration wins. Of the users and settings, only those that it doesn't have are taken.
// - A single server stores no users, and no node stores settings. So they stay in `restored-setup`, with the
//   changes that commands make to them, until the configuration has them.
// - A ring with linearizable keys admits only empty nodes. So the prefixes wait until the other backups have
//   joined, unless this one has all keys and founds the cluster.
// - A node that returns to the backup's own cluster leaves that cluster's users and prefixes alone.
//
// Thread rule: the maintenance thread, except where a call says otherwise. The calls may block on the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "export/backup_setup.h"

namespace torc {

struct NodeCore;

/// Writes the node's present setup into a BGSAVE folder.
Result<void> save_setup_in(const std::string& folder, const NodeCore& node);

class RestoredSetup {
  public:
    explicit RestoredSetup(NodeCore& node) : node_(node) {}

    /// Before the store is opened: warns if the directory is a BGSAVE folder that has no setup.
    void warn_of_earlier_backup() const;
    /// After the configured users and the ring are read, and before any client connects.
    Result<void> open();
    void step();
    /// Stores what commands have changed. Also for a shutdown, once no other thread runs.
    void store_changes();

    /// The number of the backup's linearizable prefixes that the ring still lacks. Any thread.
    uint64_t waiting_prefixes() const { return waiting_prefixes_.load(); }

  private:
    Result<void> take_over_backup();
    bool lacks_user(const std::string& name, const std::string& rules) const;
    void take_users_until_joined();
    void take_users();
    void take_settings();
    void prepare_levels();
    void tend_cluster(int64_t now_ns);
    void switch_next_prefix(const RingState& ring, int64_t now_ns);

    NodeCore& node_;
    SetupFile left_, stored_;  // what is still to be done or kept, and what the file has
    bool founds_cluster_ = false;
    size_t awaited_members_ = 0;
    int64_t next_step_ns_ = 0, next_switch_ns_ = 0;
    std::optional<int64_t> member_since_ns_;
    std::optional<uint64_t> switch_;  // the number of a request in the LevelChangeQueue
    std::atomic<uint64_t> waiting_prefixes_{0};
};

}  // namespace torc
