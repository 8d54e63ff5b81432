// torc verify: checks a running cluster for linearizability while the user causes failures.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "base/random/secure_random.h"
#include "resp/reply_tree.h"
#include "tools/command.h"
#include "tools/quantity_arguments.h"
#include "tools/server_options.h"
#include "tools/stop_signal.h"
#include "tools/verify_run.h"

namespace torc {
namespace {

constexpr size_t kMaxVerifiedNodes = 64;

struct VerifyOptions {
    VerifyPlan plan;
    bool json = false;
};

/// A part of a second counts as a whole one.
void add_seconds_option(CommandLine& line, const std::string& name, int64_t max_seconds, unsigned& into) {
    line.option(name, [name, max_seconds, &into](const std::string& value) -> Result<void> {
        const auto ms = duration_argument(name, value, 1000, max_seconds * 1000);
        if (!ms) return fail(ms.error());
        into = static_cast<unsigned>((*ms + 999) / 1000);
        return {};
    });
}

Result<VerifyOptions> parse_verify_options(const std::vector<std::string>& arguments) {
    VerifyOptions options;
    VerifyPlan& plan = options.plan;
    plan.prefix = "torc-verify:";
    ServerOptions server;
    CommandLine line = torc_command_line();
    add_seconds_option(line, "--seconds", 10'000'000, plan.seconds);
    line.option("--clients", [&plan](const std::string& value) {
        return set_argument(plan.clients_per_node, count_argument("--clients", value, 1, 64));
    });
    add_seconds_option(line, "--timeout", 3600, plan.timeout_seconds);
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
        plan.is_sharded = (*ring)["coordinators"].text != "one";
        plan.hash_tags = plan.is_sharded && (*ring)["transactions"].text != "yes";
        warns = is_leaderless(*ring, plan.prefix);
    }
    if (warns)
        fmt::print(stderr,
                   "torc verify: these keys are leaderless, so expect violations. Use --prefix to test "
                   "linearizable ones\n");
    return {};
}

// ---- the report (docs/reference/torc-tool.md)

std::string_view verdict_name(verify::Verdict verdict) {
    if (verdict == verify::Verdict::linearizable) return "linearizable";
    return verdict == verify::Verdict::violation ? "not linearizable" : "undecided";
}

std::string json_string(std::string_view text) {
    std::string quoted = "\"";
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        const bool is_plain = byte >= ' ' && byte < 0x7f && c != '"' && c != '\\';
        quoted += is_plain ? std::string(1, c) : fmt::format("\\u{:04x}", byte);
    }
    return quoted + '"';
}

std::vector<std::string> verify_explanations(const VerifyPlan& plan, const VerifyFindings& findings) {
    std::vector<std::string> lines = findings.tally.explanations;
    if (findings.tally.acknowledged_writes == 0) lines.emplace_back("No write was acknowledged.");
    if (findings.left_behind != 0)
        lines.push_back(
            fmt::format("{} sets of keys could not be read and deleted at the end. Their names begin with {}",
                        findings.left_behind, plan.prefix));
    return lines;
}

std::string verify_report_text(const VerifyPlan& plan, const VerifyFindings& findings) {
    const verify::VerifyTally& tally = findings.tally;
    std::string text;
    for (const std::string& explanation : verify_explanations(plan, findings)) text += explanation + "\n\n";
    text += fmt::format("started     {:%F %T}.{:03}, ran for {:.1f} s\n",
                        fmt::localtime(static_cast<time_t>(findings.started_unix_ms / 1000)),
                        findings.started_unix_ms % 1000, static_cast<double>(findings.duration_us) / 1e6);
    text += fmt::format("operations  {}: {} acknowledged, {} refused, {} with an unknown outcome\n",
                        tally.operations(), tally.acknowledged, tally.refused, tally.unknown);
    std::vector<std::string> errors;
    errors.reserve(tally.errors.size());
    for (const auto& [kind, count] : tally.errors) errors.push_back(fmt::format("{} {}", kind, count));
    text += errors.empty() ? "errors      none\n" : fmt::format("errors      {}\n", fmt::join(errors, ", "));
    for (size_t i = 0; i < plan.nodes.size(); ++i) {
        const VerifiedNode& node = findings.nodes[i];
        text += fmt::format(
            "node {:<6} {}: {} operations, {} errors, {} failed connections, longest pause {} ms\n", i,
            plan.nodes[i].host_and_port, node.operations, node.errors, node.failed_connections,
            node.longest_pause_us / 1000);
    }
    text += fmt::format("histories   {}: {} violations, {} undecided\n", tally.histories, tally.violations,
                        tally.undecided);
    return text + fmt::format("verdict     {}\n", verdict_name(findings.verdict()));
}

std::string verify_report_json(const VerifyPlan& plan, const VerifyFindings& findings) {
    const verify::VerifyTally& tally = findings.tally;
    std::vector<std::string> errors, nodes, explanations = verify_explanations(plan, findings);
    errors.reserve(tally.errors.size());
    for (const auto& [kind, count] : tally.errors)
        errors.push_back(fmt::format("{}: {}", json_string(kind), count));
    for (size_t i = 0; i < plan.nodes.size(); ++i) {
        const VerifiedNode& node = findings.nodes[i];
        nodes.push_back(fmt::format(
            R"({{"address": {}, "operations": {}, "errors": {}, "failed_connections": {}, "longest_pause_ms": {}}})",
            json_string(plan.nodes[i].host_and_port), node.operations, node.errors, node.failed_connections,
            node.longest_pause_us / 1000));
    }
    for (std::string& explanation : explanations) explanation = json_string(explanation);
    const std::pair<std::string_view, std::string> fields[] = {
        {"verdict", json_string(verdict_name(findings.verdict()))},
        {"prefix", json_string(plan.prefix)},
        {"hash_tags", plan.hash_tags ? "true" : "false"},
        {"started_unix_ms", std::to_string(findings.started_unix_ms)},
        {"duration_ms", std::to_string(findings.duration_us / 1000)},
        {"operations", std::to_string(tally.operations())},
        {"acknowledged", std::to_string(tally.acknowledged)},
        {"refused", std::to_string(tally.refused)},
        {"unknown", std::to_string(tally.unknown)},
        {"errors", fmt::format("{{{}}}", fmt::join(errors, ", "))},
        {"nodes", fmt::format("[{}]", fmt::join(nodes, ", "))},
        {"histories", std::to_string(tally.histories)},
        {"violations", std::to_string(tally.violations)},
        {"undecided", std::to_string(tally.undecided)},
        {"left_behind", std::to_string(findings.left_behind)},
        {"explanations", fmt::format("[{}]", fmt::join(explanations, ", "))}};
    std::string text;
    for (const auto& [name, value] : fields)
        text += fmt::format("{}\n  \"{}\": {}", text.empty() ? '{' : ',', name, value);
    return text + "\n}\n";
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
