// Decides which commands of a connection may be in flight together on a cluster.
//
// Commands that take the same *path* run in order, so they never wait for each other here. Across paths, the
// only way to keep the order is to wait for the earlier replies. node/routing/pipeline_step.h says which
// commands are worth that round trip, and node/routing/hold_queue.h lets others go on meanwhile.
//
// Thread rule: the connection's thread.
#pragma once

#include <cstdint>
#include <optional>

namespace torc {

struct CommandPath {
    enum class To : uint8_t {
        coordinator,  // `id` is its node
        group,        // `id` is a consensus group
        own_groups,   // on a sharded ring, all groups that this node leads
    };
    To to = To::coordinator;
    uint64_t id = 0;
    friend bool operator==(const CommandPath&, const CommandPath&) = default;
};

/// The node that sends the messages of a command (node/message_flush.h).
enum class Publisher : uint8_t { none, own_node, coordinator };

/// One command of a pipeline.
struct PipelineStep {
    std::optional<CommandPath> path = std::nullopt;  // nothing: it has none, or several
    bool follows_earlier = false;                    // it must not overtake
    bool precedes_later = false;                     // it must not be overtaken
    /// Commands of one kind don't wait for each other, so that a bulk load stays parallel. 0: it has no kind.
    uint64_t kind = 0;
    uint64_t key_hash = 0;  // of its only key, or 0
};

class PipelineOrder {
  public:
    /// For a command that finds no other in flight.
    void begin(const PipelineStep& step) { in_flight_ = step; }

    /// False if the commands in flight must be answered first.
    bool admits(const PipelineStep& step) const {
        return has_same_path(step) || has_same_kind(step) ||
               (!step.follows_earlier && !in_flight_.precedes_later);
    }
    void add(const PipelineStep& step) {
        // An EXPIRE or LTRIM after each push belongs to the load.
        const bool has_same_key = step.key_hash != 0 && step.key_hash == in_flight_.key_hash;
        if (!has_same_path(step)) in_flight_.path.reset();
        if (!has_same_kind(step) && !has_same_key) in_flight_.kind = 0;
        in_flight_.precedes_later |= step.precedes_later;
        in_flight_.key_hash = step.key_hash;
    }

  private:
    bool has_same_path(const PipelineStep& step) const { return step.path && step.path == in_flight_.path; }
    bool has_same_kind(const PipelineStep& step) const {
        return step.kind != 0 && step.kind == in_flight_.kind;
    }

    PipelineStep in_flight_;  // the path and the kind that they all share, and the key of the last
};

}  // namespace torc
