// One run of a script or function: the commands that it runs for its client, and its end.
//
// A script occupies its thread. After busy-reply-threshold it serves the thread's other clients in between,
// so that they can stop it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "commands/args.h"
#include "commands/scripts.h"
#include "node/local/core/running_script.h"
#include "script/script_host.h"

namespace torc {

class ReplyWriter;
struct Call;
struct ClientCore;
struct CommandSpec;
struct GateInput;
struct NodeCore;

class ScriptRun final : public ScriptHost, public KillableScript {
  public:
    ScriptRun(NodeCore& node, ClientCore& client, const Terms& terms);

    /// Runs `body` as `client`, whose call this is, and replies what `body` does; or refuses to.
    static void run(ClientCore& client, Call& call, const Terms& terms,
                    const std::function<void(ScriptHost&, ReplyWriter&)>& body);

    void run_command(std::span<const std::string_view> words, int protocol, Buffer& reply) override;
    std::optional<bool> may_run(std::span<const std::string_view> words) override;
    const char* look_around() override;
    void log(int level, std::string_view text) override;
    std::optional<uint64_t> random_seed() override;

    // ---- any thread, while it's known to run
    const Terms& terms() const override { return terms_; }
    int64_t duration_ms() const override;
    bool has_written() const override { return fate_.load(std::memory_order_relaxed) == Fate::written; }
    bool kill() override { return settle(Fate::killed); }

  private:
    /// A kill from another thread races with the first write. Only one of them may happen.
    enum class Fate : uint8_t { open, written, killed };
    /// False when the other fate came first.
    bool settle(Fate fate) {
        Fate found = Fate::open;
        return fate_.compare_exchange_strong(found, fate, std::memory_order_relaxed) || found == fate;
    }
    bool is_killed() const { return fate_.load(std::memory_order_relaxed) == Fate::killed; }

    /// Returns an error reply if the script's flags forbid running it now.
    std::string refusal() const;
    /// Returns an error reply if the script may not run this command.
    std::string refusal_of(const CommandSpec& spec, Args words);
    std::string refusal_by_disks(const GateInput& in);
    bool changes_nothing() const;
    /// On a cluster the other replicas have been asked for the keys that the script names, and for no others.
    std::string refusal_on_cluster(const CommandSpec& spec, Args words);
    bool uses_undeclared_keys(const CommandSpec& spec, Args words) const;
    std::string_view refusal_for_level(const CommandSpec& spec, Args words) const;
    /// The error for a command on keys that another node coordinates. It starts the switch, if it may.
    std::string refuse_other_slots(std::string_view why);
    /// True if a transaction has locked a key of the command. Its shards must be locked.
    bool meets_locked_key(const CommandSpec& spec, Args words) const;
    bool has_guessed_enough() const;
    void take_keys(const CommandSpec& spec, Args words);
    /// Calls take_keys(). Returns false if an optimistic script can't run the command.
    bool try_take_keys(const CommandSpec& spec, Args words);
    bool is_optimistic() const;
    /// Makes an optimistic script an ordinary one, if the script lock is free.
    bool try_lock_scripts();
    /// Does that, or returns false and ends this run, so that the script runs again under that lock.
    bool lock_scripts_or_retry();
    void begin_taking_long();
    void leave();

    NodeCore& node_;
    ClientCore& client_;
    const Terms terms_;
    const int64_t began_ns_;
    const bool lacks_replicas_;  // as of the start, so that min-replicas-to-write stops no script halfway
    int64_t busy_threshold_ms_ = -1;  // -1: not looked up
    uint64_t bytes_past_disk_limit_ = 0;
    bool runs_again_ = false;  // this run is taken back (script_retry.h)
    std::atomic<Fate> fate_{Fate::open};
};

/// Implements redis.log.
void log_of_script(int level, std::string_view text);

}  // namespace torc
