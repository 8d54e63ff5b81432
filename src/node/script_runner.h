// Scripts on this node: their sources, and an interpreter for each thread.
#pragma once

#include <atomic>
#include <mutex>
#include <unordered_map>

#include "commands/scripts.h"

namespace torc {

struct NodeCore;
struct WorkerCore;

class ScriptRunner final : public Scripts {
  public:
    explicit ScriptRunner(NodeCore& node) : node_(node) {}

    void run(Call& call, const Request& request) override;
    void load(Call& call, std::string_view source) override;
    bool exists(std::string_view name) const override;
    std::optional<std::string> source(std::string_view name) const override;
    void forget_all() override;
    std::optional<Running> running() const override;
    Kill kill(Kind kind) override;

    // ---- for INFO
    size_t count() const;
    size_t source_bytes() const;
    size_t memory_bytes() const { return memory_bytes_.load(std::memory_order_relaxed); }

    /// Of an EVAL that runs on another node: its client may go on with EVALSHA.
    void remember(WorkerCore& worker, std::string_view source);

  private:
    /// The reason, as a whole error, when the script can't be had.
    std::optional<std::string> prepare(WorkerCore& worker, const std::string& name,
                                       std::optional<std::string_view> source);
    void keep(const std::string& name, std::string_view source, uint32_t flags);
    uint32_t flags_of(const std::string& name) const;

    NodeCore& node_;
    mutable std::mutex mutex_;
    std::unordered_map<std::string, std::string> sources_;
    std::unordered_map<std::string, uint32_t> flags_;  // of those that have any
    std::atomic<bool> any_flags_{false};
    std::atomic<uint64_t> generation_{0};  // after each forget_all()
    std::atomic<size_t> memory_bytes_{0};  // of all interpreters
};

/// `script-memory-limit`
size_t script_memory_limit(const NodeCore& node);

}  // namespace torc
