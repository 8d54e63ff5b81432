// The node's two point-in-time snapshots (export/snapshot.h): one for followers, one for dump.rdb. They run
// independently, so a save never turns a follower away. Any thread.
#pragma once

#include <atomic>
#include <mutex>

#include "export/snapshot.h"
#include "keyspace/page_snapshots.h"

namespace torc {

class Clock;
class Config;
class NodeView;

class Snapshots final : public PastValues {
  public:
    /// `listeners`: the keyspace reads there whether it has to keep the values that commands overwrite.
    Snapshots(Store& store, const Config& config, const Clock& clock, NodeView& node,
              std::atomic<unsigned>& listeners);

    /// Each PageOverlay that changes values of a single server must report to it.
    PageSnapshots pages;
    Snapshot for_followers, for_save;

    /// Writes the file's head, functions and search indexes to `out`, and begins `snapshot`, one of the two
    /// above. All shards are locked: this is the moment that the file shows.
    void begin(Snapshot& snapshot, RdbWriter& out, FieldExpiryKeys* field_expiry = nullptr);
    /// Once for each begin(), after the snapshot's last step.
    void note_end();

    void keep(DbId physical, const KeyRef& key) override;
    void spoil() override;

  private:
    const Config& config_;
    const Clock& clock_;
    NodeView& node_;
    std::atomic<unsigned>& listeners_;
    std::mutex mutex_;
    unsigned running_ = 0;
};

}  // namespace torc
