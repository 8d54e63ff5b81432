// torc doctor: says whether a server or cluster would survive the loss of a node, and what is wrong with it.
//
// It connects only to the given address, and asks the other members through that node. So it works through a
// tunnel or a load balancer, and sends the password to no address that a server has named.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <set>

#include "health/diagnosis.h"
#include "tools/command.h"
#include "tools/quantity_arguments.h"
#include "tools/server_options.h"

namespace torc {
namespace {

struct DoctorOptions {
    ServerAddress address;
    std::string user;
    std::chrono::milliseconds timeout{3000};
    std::set<HealthCheck> ignored;
    bool is_strict = false, json = false;
};

Result<DoctorOptions> parse_doctor_options(const std::vector<std::string>& arguments) {
    DoctorOptions options;
    ServerOptions server;
    CommandLine line = torc_command_line();
    line.option("--user", options.user);
    line.flag("--strict", options.is_strict);
    line.flag("--json", options.json);
    line.option("--timeout", [&](const std::string& value) -> Result<void> {
        return set_argument(options.timeout, duration_argument("--timeout", value, 1, 3'600'000));
    });
    line.option("--ignore", [&](const std::string& value) -> Result<void> {
        const auto* const name = std::ranges::find(kHealthCheckNames, value);
        if (name == kHealthCheckNames.end())
            return usage_error(fmt::format("--ignore takes one of {}", fmt::join(kHealthCheckNames, ", ")));
        options.ignored.insert(static_cast<HealthCheck>(name - kHealthCheckNames.begin()));
        return {};
    });
    server.add_to(line);
    const auto operands = line.parse(arguments, 1);
    if (!operands) return fail(operands.error());
    if (auto used = server.check_use(); !used) return fail(used.error());
    const auto address =
        server.address(operands->empty() ? options.address.host_and_port : operands->front());
    if (!address) return fail(address.error());
    options.address = *address;
    return options;
}

Result<Survey> begin_survey(const DoctorOptions& options) {
    auto pipe = connect_as(options.user, options.address, options.timeout);
    if (!pipe) return fail(pipe.error());
    const auto questions = Survey::first_questions();
    std::vector<CommandPipe::Words> commands;
    commands.reserve(questions.size());
    for (const auto& words : questions) commands.emplace_back(words.begin(), words.end());
    const auto replies = pipe->ask_all(commands);
    auto survey = replies ? Survey::begin(*replies) : Result<Survey>(fail(replies.error()));
    if (!survey) return fail(ErrorKind::io, options.address.host_and_port + ": " + survey.error().message);
    return survey;
}

/// Only a timeout is the member's fault. Other failures are those of the node in between.
Result<void> survey_member(const DoctorOptions& options, SurveyedNode& node) {
    auto pipe = connect_as(options.user, options.address, options.timeout);
    if (!pipe) return fail(pipe.error());
    const std::vector<std::string> question = node.question();
    const auto reply = pipe->ask(CommandPipe::Words(question.begin(), question.end()));
    if (reply) node.take_answer(*reply);
    if (reply || pipe->socket().has_timed_out()) return {};
    return fail(ErrorKind::io, options.address.host_and_port + ": " + reply.error().message);
}

/// Each member gets a connection, so that a frozen one holds up no other's reply.
Result<void> survey_members(const DoctorOptions& options, Survey& survey) {
    constexpr size_t kAtOnce = 32;
    for (size_t first = 0; first < survey.to_ask.size(); first += kAtOnce) {
        std::vector<std::future<Result<void>>> asked(std::min(kAtOnce, survey.to_ask.size() - first));
        for (size_t i = 0; i < asked.size(); ++i)
            asked[i] = std::async(std::launch::async, survey_member, std::cref(options),
                                  std::ref(survey.nodes[survey.to_ask[first + i]]));
        for (auto& one : asked)
            if (auto done = one.get(); !done) return done;
    }
    return {};
}

Result<int> examine(const DoctorOptions& options) {
    auto survey = begin_survey(options);
    if (!survey) return fail(survey.error());
    if (auto done = survey_members(options, *survey); !done) return fail(done.error());
    Diagnosis diagnosis = diagnose(*survey);
    std::erase_if(diagnosis.findings,
                  [&](const HealthFinding& one) { return options.ignored.contains(one.check); });
    fmt::print("{}", options.json ? diagnosis.as_json() + "\n" : diagnosis.as_text());
    const auto counts = [&](const HealthFinding& one) {
        return options.is_strict || one.severity == Severity::critical;
    };
    if (std::ranges::any_of(diagnosis.findings, counts)) return kExitDamaged;
    return diagnosis.survival == Survival::unknown ? kExitFailed : 0;
}

}  // namespace

int run_doctor(const std::vector<std::string>& arguments) {
    const auto options = parse_doctor_options(arguments);
    return options ? exit_code_of("doctor", examine(*options)) : report_failure("doctor", options.error());
}

}  // namespace torc
