// torc autoscale: watches a cluster, and starts and ends machines by the user's commands.
// tools/scaling/autoscaler decides.
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "tools/autoscale_config.h"
#include "tools/command.h"
#include "tools/scaled_cluster.h"
#include "tools/scaling/autoscaler.h"
#include "tools/server_options.h"

namespace torc {
namespace {

/// Runs the user's command that starts or stops a machine, one at a time and in the background. No shell
/// parses its words, and data from the cluster reach it only as environment variables.
class MachineCommand {
  public:
    using Environment = std::vector<std::pair<std::string, std::string>>;
    enum class State : uint8_t { idle, runs, failed };

    MachineCommand() = default;
    /// A running command is left running.
    ~MachineCommand() = default;
    MachineCommand(const MachineCommand&) = delete;
    MachineCommand& operator=(const MachineCommand&) = delete;

    /// No command may be running.
    Result<void> start(const std::vector<std::string>& words, const Environment& environment, int64_t now_ms);
    /// Returns `failed` once if the command exited with an error, or exceeded `timeout_ms` and was killed
    /// with its children.
    State look(int64_t timeout_ms, int64_t now_ms);

  private:
    pid_t process_ = -1;
    int64_t since_ms_ = 0;
};

Result<void> MachineCommand::start(const std::vector<std::string>& words, const Environment& environment,
                                   int64_t now_ms) {
    std::vector<std::string> copies = words;
    std::vector<char*> arguments;
    arguments.reserve(copies.size() + 1);
    for (std::string& word : copies) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    process_ = ::fork();
    if (process_ < 0) return fail(ErrorKind::io, fmt::format("fork: {}", std::strerror(errno)));
    since_ms_ = now_ms;
    if (process_ > 0) return {};
    ::setpgid(0, 0);  // so that it can be ended with its children
    for (const auto& [name, value] : environment) ::setenv(name.c_str(), value.c_str(), 1);
    ::execvp(arguments[0], arguments.data());
    const std::string why = fmt::format("{}: {}\n", words[0], std::strerror(errno));
    (void)!::write(STDERR_FILENO, why.data(), why.size());
    ::_exit(127);
}

MachineCommand::State MachineCommand::look(int64_t timeout_ms, int64_t now_ms) {
    if (process_ < 0) return State::idle;
    int status = 0;
    pid_t ended = ::waitpid(process_, &status, WNOHANG);
    if (ended == 0 && now_ms - since_ms_ < timeout_ms) return State::runs;
    if (ended == 0) {
        ::kill(-process_, SIGKILL);
        ended = ::waitpid(process_, &status, 0);
    }
    process_ = -1;
    return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? State::idle : State::failed;
}

class Autoscale {
  public:
    Autoscale(const AutoscaleConfig& config, ServerOptions options, bool is_dry_run)
        : config_(config),
          is_dry_run_(is_dry_run),
          cluster_(config.nodes, config.user, std::move(options)),
          scaler_(config.rules) {}

    void run_round() {
        const int64_t now_ms = system_clock().wall_ms();
        const auto command = command_.look(config_.rules.appear_within_ms, now_ms);
        if (command == MachineCommand::State::failed) {
            tell("the command failed, or took too long");
            scaler_.command_failed(now_ms);
        }
        const std::optional<ScalingStatus> status = learn();
        Advice advice =
            scaler_.look(status, command == MachineCommand::State::runs, system_clock().wall_ms());
        if (!problem_.empty()) advice.why = problem_;
        if (advice.act == Advice::Act::wait) return tell(advice.why);
        tell(fmt::format("{}: {}", name_of(advice), advice.why));
        if (is_dry_run_) return;
        if (const auto done = carry_out(advice, *status, now_ms); !done) tell(done.error().message);
    }

  private:
    /// The lease outlasts a round in which nodes time out.
    int64_t lead_ms() const { return 30'000 + 6 * config_.interval_ms; }

    std::optional<ScalingStatus> learn() {
        problem_.clear();
        if (!is_dry_run_) {
            const auto leads = cluster_.hold_lead(lead_ms());
            if (!leads) return problem_ = leads.error().message, std::nullopt;
            if (!*leads) return problem_ = "another autoscaler is in charge", std::nullopt;
        }
        auto status = cluster_.status();
        if (!status) return problem_ = status.error().message, std::nullopt;
        if (needs_slot_shares(*status, config_.rules))
            if (const auto measured = cluster_.measure_slots(*status); !measured)
                return problem_ = measured.error().message, std::nullopt;
        return *status;
    }

    static std::string name_of(const Advice& advice) {
        switch (advice.act) {
            case Advice::Act::start_machine:
                return "start a machine";
            case Advice::Act::shard:
                return "shard the ring over its spares";
            case Advice::Act::drain:
                return "drain " + advice.node;
            case Advice::Act::end_machine:
                return "stop the machine of " + advice.node;
            case Advice::Act::forget:
                return "forget " + advice.node;
            case Advice::Act::finish:
                return "done";
            case Advice::Act::wait:
                break;
        }
        return "";
    }

    Result<void> carry_out(const Advice& advice, const ScalingStatus& status, int64_t now_ms) {
        switch (advice.act) {
            case Advice::Act::start_machine:
            case Advice::Act::drain:
                return begin(advice, status, now_ms);
            case Advice::Act::shard:
                return shard(now_ms);
            case Advice::Act::end_machine:
                return run(config_.stop_command, "stop", advice.node, status, now_ms);
            case Advice::Act::forget:
                return cluster_.forget(advice.node, status);
            case Advice::Act::finish:
                return cluster_.erase_note();
            case Advice::Act::wait:
                break;
        }
        return {};
    }

    Result<void> shard(int64_t now_ms) {
        auto sharded = cluster_.shard();
        if (!sharded && sharded.error().kind == ErrorKind::refused) scaler_.command_failed(now_ms);
        return sharded;
    }

    /// A step is recorded before it begins, so that another autoscaler can finish it. The record also keeps
    /// other steps out. The cluster is checked again after that, because this process may have been paused.
    Result<void> begin(const Advice& advice, const ScalingStatus& status, int64_t now_ms) {
        const bool grows = advice.act == Advice::Act::start_machine;
        if (!status.note) {
            const unsigned members = members_of(status);
            const auto noted = cluster_.note({grows, advice.node, members, now_ms});
            if (!noted) return fail(noted.error());
            if (!*noted) return fail(ErrorKind::busy, "another autoscaler has started a change");
            const auto fresh = cluster_.status();
            if (!fresh || fresh->moving || members_of(*fresh) != members) {
                (void)cluster_.erase_note();
                return fail(ErrorKind::busy, "the cluster has changed in the meantime");
            }
        }
        return grows ? run(config_.start_command, "start", "", status, now_ms) : cluster_.drain(advice.node);
    }

    Result<void> run(const std::vector<std::string>& words, const std::string& action, const std::string& id,
                     const ScalingStatus& status, int64_t now_ms) {
        std::string address;
        for (const ScalingNode& node : status.nodes)
            if (node.id == id) address = node.address;
        auto started = command_.start(words,
                                      {{"TORC_ACTION", action},
                                       {"TORC_NODE_ID", id},
                                       {"TORC_NODE_ADDRESS", address},
                                       {"TORC_SEEDS", cluster_.seeds()}},
                                      now_ms);
        if (!started) scaler_.command_failed(now_ms);
        return started;
    }

    /// Prints a message unless it repeats the last one. Control characters in nodes' names are replaced.
    void tell(std::string what) {
        for (char& letter : what)
            if (static_cast<unsigned char>(letter) < ' ' || letter == '\x7f') letter = '?';
        if (what == told_) return;
        told_ = what;
        const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
        fmt::print("{:%Y-%m-%d %H:%M:%S} {}\n", now, what);
        (void)std::fflush(stdout);
    }

    const AutoscaleConfig& config_;
    const bool is_dry_run_;
    ScaledCluster cluster_;
    Autoscaler scaler_;
    MachineCommand command_;
    std::string problem_, told_;
};

}  // namespace

int run_autoscale(const std::vector<std::string>& arguments) {
    bool is_dry_run = false;
    ServerOptions options;
    CommandLine line = torc_command_line();
    line.flag("--dry-run", is_dry_run);
    options.add_to(line);
    const auto operand = parse_operand(line, arguments);
    if (!operand) return report_failure("autoscale", operand.error());
    if (operand->empty())
        return report_failure("autoscale",
                              {ErrorKind::invalid, "missing configuration file; see torc --help"});
    if (const auto used = options.check_use(); !used) return report_failure("autoscale", used.error());
    const auto config = read_autoscale_config(*operand);
    if (!config) return report_failure("autoscale", config.error());
    // A container's first process gets only the signals that it handles. Exiting loses nothing, since the
    // current step is recorded in the cluster.
    for (const int signal : {SIGTERM, SIGINT}) std::signal(signal, [](int) { ::_exit(0); });
    Autoscale autoscale(*config, options, is_dry_run);
    while (true) {
        autoscale.run_round();
        std::this_thread::sleep_for(std::chrono::milliseconds(config->interval_ms));
    }
}

}  // namespace torc
