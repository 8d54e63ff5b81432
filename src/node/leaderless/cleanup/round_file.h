// The file `cluster-reaping`: which round of early reaping this directory has reached, and how far its log
// was synced then (keyspace/cluster_state/reaping_rounds.h; docs/internals/disk-formats.md). A member whose
// directory turns out to be behind replaces itself under `early-reaping auto` (self_replacement.h).
// Otherwise it stops here, and doesn't start on it again under its id (former_self.h).
//
// Thread rule: open() by who loads the data, then step() on the thread for maintenance. Both block.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/io/repeated_warning.h"
#include "base/result.h"
#include "keyspace/cluster_state/reaping_rounds.h"
#include "node/leaderless/cleanup/self_replacement.h"

namespace torc {

class Config;
class Disk;
struct NodeCore;

inline constexpr std::string_view kRoundFileName = "cluster-reaping";

/// Turns `early-reaping` off by default if the node's identity comes from a release without `auto`. Call it
/// before the identity is opened.
Result<void> choose_reaping_default(Disk& disk, Config& config);

class RoundFile {
  public:
    explicit RoundFile(NodeCore& node);

    /// When the cells are loaded, and before the node talks to others. Refuses a directory that has to stop.
    /// `has_gaps`: recovery has missed records. That counts as behind, and so does engine/format/loss_mark.h.
    Result<void> open(bool has_gaps = false);
    /// Saves the state of the rounds if it has changed. The next call retries after a failure.
    void step();

  private:
    Result<std::optional<RoundNotes>> load();
    Result<void> save();
    bool is_behind();
    std::string remedy() const;

    NodeCore& node_;
    ReapingRounds& rounds_;
    const std::string directory_;
    RepeatedWarning trouble_;
    SelfReplacement self_replacement_;
    bool is_replaced_ = false;  // kReplacedMarkName is there
    bool is_outdated_ = true;   // the file's LSN needs an update
};

}  // namespace torc
