// Decides when a cluster gains or loses a node. It is a state machine: it takes the cluster's status and the
// time, and returns one action. Only one step runs at a time. It is recorded in the cluster, so any
// autoscaler can finish it.
//
//   grow    record -> start a machine -> it joins and gets data -> erase the record
//   shrink  record -> drain a node -> await a backup -> stop its machine -> forget it -> erase the record
//
// A ring with one coordinator takes a new node as a spare, which gets data only once the ring is sharded.
// Sharding is one command that is safe to repeat, so it needs no record of its own.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace torc {

struct ScalingRules {
    /// The cluster grows when its fullest node exceeds one of these thresholds. 0 disables a threshold.
    double load = 0;    // commands per second and node
    double memory = 0;  // a fraction of the node's limit, such as 0.8
    double disk = 0;
    /// The cluster shrinks if, with one node fewer, its mean would stay below this fraction of all thresholds
    /// and its fullest node below the thresholds themselves. A value below 1 prevents oscillation.
    double calm = 0.6;
    /// Whether a ring with one coordinator may be sharded. With `automatic`, the nodes' directives decide.
    enum class Shard : uint8_t { automatic, yes, no } shard = Shard::automatic;
    unsigned min_nodes = 3, max_nodes = 3;
    int64_t grow_after_ms = 120'000;  // the condition must hold for this long
    int64_t shrink_after_ms = 1'800'000;
    int64_t appear_within_ms = 600'000;  // the time for a machine to join, or a command to end
    int64_t retry_after_ms = 300'000;    // after a failure
    /// A drained node waits this long for a backup, if the cluster has had one within that time.
    int64_t backup_within_ms = 26 * 3'600'000;
};

struct ScalingNode {
    std::string id, address;  // HOST:PORT, or the hostname that it announces
    enum class Role : uint8_t { member, joining, leaving, outside } role = Role::member;
    bool alive = true;
    bool in_sync = true;
    bool stays = false;  // the node is never drained
    uint64_t hints = 0;  // keys that it keeps for others
    double load = 0, memory = 0, disk = 0;
    bool is_spare = false;
    bool wants_one_coordinator = false;  // by its directives
    bool has_redis_replica = false;
    bool allows_transactions = true;  // it knows that all members run a release that has them
    bool retains_log = false, backup_runs = false;
    int64_t last_backup_ms = 0;  // when the last complete backup of this node ended
};

/// The record of the current step, which is stored in the cluster.
struct ScalingNote {
    bool grows = false;
    std::string node;      // the node that leaves
    unsigned members = 0;  // the cluster's size when the step began
    int64_t since_ms = 0;  // wall clock

    std::string text() const;
    static std::optional<ScalingNote> parse(const std::string& text);
};

/// The slot that has the largest share of something.
struct SlotShare {
    double share = 0;  // of the whole cluster's, from 0 to 1; 0 if unknown
    /// Sentences that name the slot's co-location rules and the remedy, or "" if it has none.
    std::string rule_advice = {};
};

struct ScalingStatus {
    std::vector<ScalingNode> nodes;
    unsigned replicas = 3;
    bool has_one_coordinator = false;
    bool is_provisional = false;  // with several nodes, that doesn't count as one coordinator
    bool has_grown = false;       // the ring had one coordinator, and may return to one when it shrinks
    SlotShare largest_slot;       // by keys
    SlotShare busiest_slot;       // by the commands' time
    bool moving = false;          // a ring change is in progress
    std::optional<ScalingNote> note;
};

unsigned members_of(const ScalingStatus& status);
/// Returns true if the advice depends on the slots' shares, which are costly to measure.
bool needs_slot_shares(const ScalingStatus& status, const ScalingRules& rules);

struct Advice {
    enum class Act : uint8_t {
        wait,
        start_machine,  // record the step first
        shard,          // give the spares their share of the keys
        drain,          // drain `node`; record the step first
        end_machine,    // `node` has left
        forget,         // all other nodes forget `node`
        finish,         // erase the record
    } act = Act::wait;
    std::string node;
    std::string why;  // the reason, for the log
};

class Autoscaler {
  public:
    explicit Autoscaler(ScalingRules rules) : rules_(rules) {}

    /// Call this every few seconds. `status` is empty if it is unknown or another autoscaler is in charge.
    /// `command_runs` says that the last start or stop command hasn't ended.
    Advice look(const std::optional<ScalingStatus>& status, bool command_runs, int64_t now_ms);
    /// The user's command ended with an error, or was ended since it took too long, or the ring refused to
    /// shard.
    void command_failed(int64_t now_ms) { not_before_ms_ = now_ms + rules_.retry_after_ms; }

  private:
    Advice go_on(const ScalingStatus& status, const ScalingNote& note, bool command_runs, int64_t now_ms);
    Advice finish_growing(const ScalingStatus& status, int64_t now_ms) const;
    Advice go_on_shrinking(const ScalingStatus& status, const ScalingNote& note, bool command_runs,
                           int64_t now_ms);
    Advice begin(const ScalingStatus& status, int64_t now_ms);
    bool lacks_backup(const ScalingStatus& status, const ScalingNode& node, int64_t drained_ms);
    bool may_wait_for_backup(const ScalingStatus& status, int64_t drained_ms, int64_t now_ms);
    void forget_history() { busy_since_ms_ = calm_since_ms_ = -1; }

    ScalingRules rules_;
    int64_t busy_since_ms_ = -1, calm_since_ms_ = -1;
    int64_t not_before_ms_ = 0;
    bool had_spares_ = false;
    struct BackupWait {
        int64_t drained_ms = -1;  // identifies the step
        int64_t last_backup_ms = 0;
        int missing_backups = 0;
        std::optional<int64_t> busy_since_ms = {};
    } backup_wait_;
};

}  // namespace torc
