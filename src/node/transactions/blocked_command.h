// A command that blocks on keys of several shards, on its executor. It holds no locks while it waits: it
// stands in the queue of each key at that key's coordinator (remote_waits.h), and runs again when it is
// pinged.
//
// Thread rule: the worker's thread.
#pragma once

#include "keyspace/workspace/workspace.h"
#include "node/transactions/executor_parts.h"

namespace torc {

class BlockedCommand {
  public:
    /// `block` is the result of the command's first run, which fixes its deadline.
    BlockedCommand(ExecutorParts& parts, const ClientCore& client, const CommandSpec& spec, Args args,
                   Block block);
    /// Leaves the queues, and passes on the wake-ups that it hasn't used.
    ~BlockedCommand();
    BlockedCommand(const BlockedCommand&) = delete;
    BlockedCommand& operator=(const BlockedCommand&) = delete;

    /// For its further runs: XREAD's `$` is an id by now.
    Args args() const { return args_; }

    /// Marks the client as blocked. If the ring changes and the command is routed again, it has args() then.
    void report(ClientCore& client) const;
    /// Makes the awaited keys that have got another type look absent, so that the command goes on waiting.
    void hide_other_types(Workspace& workspace, DbId db) const;

    /// Enters the keys' queues. `done` learns whether it has, which it doesn't for a key that isn't as
    /// expected.
    void enqueue(std::vector<StepKey> keys, bool is_linearizable, std::function<void(bool)> done);
    /// True if it has been in all queues since enqueue(), as far as this node knows.
    bool is_enqueued() const;
    /// The wall-clock time at which the command must run again even without a call; 0: never.
    void run_again_at(int64_t at_ms) { again_ms_ = at_ms; }
    /// By the wall clock; 0: none.
    int64_t deadline_ms() const { return deadline_ms_; }
    bool has_timed_out() const { return deadline_ms_ != 0 && parts_.worker.now_ms >= deadline_ms_; }

  private:
    ExecutorParts& parts_;
    const CommandSpec& spec_;
    const SharedStepPort port_;
    const AttemptId id_;
    const std::shared_ptr<std::atomic<bool>> is_called_ = std::make_shared<std::atomic<bool>>();
    std::shared_ptr<void> registration_;
    std::vector<std::string> words_;
    std::vector<std::string_view> args_;
    std::string description_;
    std::vector<ShardStep> steps_;  // of the last enqueue()
    const int64_t deadline_ms_;
    int64_t again_ms_ = 0;
    int64_t renew_at_ms_ = 0;  // monotonic
    uint64_t topology_version_ = 0;
};

}  // namespace torc
