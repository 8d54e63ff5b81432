// torc verify: checks a running cluster for linearizability while the user causes failures.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "base/random/secure_random.h"
#include "base/text/ascii.h"
#include "resp/reply_tree.h"
#include "tools/command.h"
#include "tools/server_options.h"
#include "tools/stop_signal.h"
#include "tools/verify_report.h"

namespace torc {
namespace {

constexpr size_t kMaxVerifiedNodes = 64;

struct VerifyOptions {
    VerifyPlan plan;
    bool json = false;
};

void add_count_option(CommandLine& line, const std::string& name, unsigned max, unsigned& into) {
    line.option(name, [name, max, &into](const std::string& value) -> Result<void> {
        into = parse_digits<unsigned>(value).value_or(0);
        if (into >= 1 && into <= max) return {};
        return fail(ErrorKind::invalid, fmt::format("{} takes a number from 1 to {}", name, max));
    });
}

Result<VerifyOptions> parse_verify_options(const std::vector<std::string>& arguments) {
    VerifyOptions options;
    VerifyPlan& plan = options.plan;
    plan.prefix = "torc-verify:";
    ServerOptions server;
    CommandLine line = torc_command_line();
    add_count_option(line, "--seconds", 10'000'000, plan.seconds);
    add_count_option(line, "--clients", 64, plan.clients_per_node);
    add_count_option(line, "--timeout", 3600, plan.timeout_seconds);
    line.option("--prefix", plan.prefix);
    line.option("--user", plan.user);
    line.flag("--json", options.json);
    server.add_to(line);
    const auto operands = line.parse(arguments, kMaxVerifiedNodes);
    if (!operands) return fail(operands.error());
    if (operands->empty()) return usage_error("missing HOST:PORT of a node");
    if (plan.prefix.contains("{}"))
        return fail(ErrorKind::invalid, "--prefix must not contain {}, which disables hash tags");
    if (auto used = server.check_use(); !used) return fail(used.error());
    for (const std::string& operand : *operands) {
        auto address = server.address(operand);
        if (!address) return fail(address.error());
        plan.nodes.push_back(std::move(*address));
    }
    plan.prefix += fmt::format("{:012x}:", secure_random_seed() >> 16);
    return options;
}

/// Makes sure that a node lets the user run a script that writes under the prefix. Returns its TORC.RING.
Result<ReplyTree> probe_node(const VerifyPlan& plan, const ServerAddress& address) {
    auto pipe = connect_as(plan.user, address, std::chrono::seconds(plan.timeout_seconds));
    if (!pipe) return fail(pipe.error());
    const std::string key = plan.prefix + "probe";
    const auto replies =
        pipe->ask_all({{"EVAL", "return redis.call('DEL', KEYS[1])", "1", key}, {"TORC.RING"}});
    const ReplyTree written = replies ? reply_tree(replies->front()) : ReplyTree();
    if (replies && written.kind != '-') return reply_tree(replies->back());
    return fail(ErrorKind::refused, fmt::format("{}: can't write {}: {}", address.host_and_port, key,
                                                replies ? written.text : replies.error().message));
}

bool is_leaderless(const ReplyTree& ring, const std::string& key) {
    const auto covers = [&](const ReplyTree& prefix) { return key.starts_with(prefix.text); };
    return ring.kind == '*' && std::ranges::none_of(ring["linearizable"].items, covers);
}

/// Keys of one transaction lie in different slots only if that can't make the cluster switch its
/// coordinators.
Result<void> probe_nodes(VerifyPlan& plan) {
    bool warns = false;
    for (const ServerAddress& address : plan.nodes) {
        const auto ring = probe_node(plan, address);
        if (!ring) return fail(ring.error());
        plan.hash_tags = (*ring)["coordinators"].text != "one";
        warns = is_leaderless(*ring, plan.prefix);
    }
    if (warns)
        fmt::print(stderr,
                   "torc verify: these keys are leaderless, so expect violations. Use --prefix to test "
                   "linearizable ones\n");
    return {};
}

}  // namespace

int run_verify(const std::vector<std::string>& arguments) {
    auto options = parse_verify_options(arguments);
    const auto ready = options ? probe_nodes(options->plan) : Result<void>(fail(options.error()));
    if (!ready) return report_failure("verify", ready.error());
    const VerifyPlan& plan = options->plan;
    stop_at_signals();
    fmt::print(stderr, "torc verify: running for {} s on the keys {}*; cause failures now\n", plan.seconds,
               plan.prefix);
    const VerifyFindings findings = run_verify_plan(plan);
    fmt::print("{}", options->json ? verify_report_json(plan, findings) : verify_report_text(plan, findings));
    if (findings.verdict() == verify::Verdict::linearizable) return 0;
    return findings.verdict() == verify::Verdict::violation ? kExitDamaged : kExitFailed;
}

}  // namespace torc
