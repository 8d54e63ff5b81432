// Decides when a cluster gets another node and when it gives one back. A value: facts and time go in, one
// thing to do comes out. No more than one step is under way, and what is under way is noted in the cluster
// itself, so whoever decides next, after a restart or on another machine, goes on from there.
//
//   grow    note it -> start a machine -> it joins, data move -> the note goes
//   shrink  note it -> drain a node -> it leaves -> end its machine -> forget the node -> the note goes
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace torc {

struct ScalingRules {
    /// Beyond one of these, in the mean of all nodes, the cluster grows. 0: not asked.
    double load = 0;    // commands a second of a node
    double memory = 0;  // parts of what the node may use: 0.8
    double disk = 0;
    /// It shrinks when with a node fewer all would still be below this part of them. Lower than 1, or it
    /// would go up and down.
    double calm = 0.6;
    unsigned least_nodes = 3, most_nodes = 3;
    int64_t grow_after_ms = 120'000;  // for so long without a break
    int64_t shrink_after_ms = 1'800'000;
    int64_t appear_within_ms = 600'000;  // a started machine in the ring; a command's end
    int64_t retry_after_ms = 300'000;    // after a failure
    /// A drained node waits this long for a backup, if the cluster has had one within that time.
    int64_t backup_within_ms = 26 * 3'600'000;
};

struct ScalingNode {
    std::string id, address;  // HOST:PORT, or the hostname that it announces
    enum class Role : uint8_t { member, joining, leaving, outside } role = Role::member;
    bool alive = true;
    bool settled = true;
    bool stays = false;  // never drained, however little there is to do
    uint64_t hints = 0;  // keys that it keeps for others
    double load = 0, memory = 0, disk = 0;
    bool retains_log = false, backup_runs = false;
    int64_t last_backup_ms = 0;  // when the last complete backup of this node ended
};

/// A step under way, as it stands in the cluster.
struct ScalingNote {
    bool grows = false;
    std::string node;      // who leaves
    unsigned members = 0;  // when it began
    int64_t since_ms = 0;  // wall clock

    std::string text() const;
    static std::optional<ScalingNote> parse(const std::string& text);
};

struct ClusterFacts {
    std::vector<ScalingNode> nodes;
    unsigned replicas = 3;
    bool moving = false;  // the ring
    std::optional<ScalingNote> note;
};

struct Advice {
    enum class Act : uint8_t {
        wait,
        start_machine,  // note it first
        drain,          // `node`; note it first
        end_machine,    // `node` has left
        forget,         // `node`, by all others
        finish,         // the note goes
    } act = Act::wait;
    std::string node;
    std::string why;  // for people; changes when something does
};

class Autoscaler {
  public:
    explicit Autoscaler(ScalingRules rules) : rules_(rules) {}

    /// Every few seconds. No facts: they couldn't be had, or somebody else decides. `command_runs`: the last
    /// machine's command hasn't ended yet.
    Advice look(const std::optional<ClusterFacts>& facts, bool command_runs, int64_t now_ms);
    /// The user's command ended with an error, or was ended since it took too long.
    void command_failed(int64_t now_ms) { not_before_ms_ = now_ms + rules_.retry_after_ms; }

  private:
    Advice go_on(const ClusterFacts& facts, const ScalingNote& note, bool command_runs, int64_t now_ms);
    Advice go_on_shrinking(const ClusterFacts& facts, const ScalingNote& note, bool command_runs,
                           int64_t now_ms);
    Advice begin(const ClusterFacts& facts, int64_t now_ms);
    bool lacks_backup(const ClusterFacts& facts, const ScalingNode& node, int64_t drained_ms);
    bool may_wait_for_backup(const ClusterFacts& facts, int64_t drained_ms, int64_t now_ms);
    void forget_history() { busy_since_ms_ = calm_since_ms_ = -1; }

    ScalingRules rules_;
    int64_t busy_since_ms_ = -1, calm_since_ms_ = -1;
    int64_t not_before_ms_ = 0;
    struct BackupWait {
        int64_t drained_ms = -1;  // identifies the step
        int64_t last_backup_ms = 0;
        int missing_backups = 0;
        std::optional<int64_t> busy_since_ms = {};
    } backup_wait_;
};

}  // namespace torc
