#include "tools/command.h"

#include <fmt/format.h>

#include <cstdlib>

#include "base/text/readable.h"
#include "client/command_pipe.h"

namespace torc {

int report_failure(std::string_view command, const Error& error) {
    fmt::print(stderr, "torc {}: {}\n", command, error.message);
    return kExitFailed;
}

int exit_code_of(std::string_view command, const Result<int>& outcome) {
    if (outcome) return *outcome;
    report_failure(command, outcome.error());
    return outcome.error().kind == ErrorKind::corrupt ? kExitDamaged : kExitFailed;
}

std::unexpected<Error> usage_error(std::string_view problem) {
    return fail(ErrorKind::invalid, fmt::format("{}; see torc --help", problem));
}

CommandLine torc_command_line() {
    return CommandLine("see torc --help");
}

Result<std::string> parse_operand(const CommandLine& line, const std::vector<std::string>& arguments) {
    const auto operands = line.parse(arguments, 1);
    if (!operands) return fail(operands.error());
    return operands->empty() ? std::string() : operands->front();
}

Result<DirectoryArguments> parse_directory_arguments(const std::vector<std::string>& arguments,
                                                     std::string flag) {
    DirectoryArguments parsed;
    CommandLine line = torc_command_line();
    line.flag(std::move(flag), parsed.has_flag);
    const auto directory = parse_operand(line, arguments);
    if (!directory) return fail(directory.error());
    parsed.directory = *directory;
    while (parsed.directory.size() > 1 && parsed.directory.ends_with('/')) parsed.directory.pop_back();
    if (parsed.directory.empty()) return fail(ErrorKind::invalid, "missing data directory; see torc --help");
    return parsed;
}

Result<std::unique_ptr<DirectoryLock>> lock_at_rest(const std::string& directory, bool for_repair) {
    if (!posix_disk().exists(directory))
        return fail(ErrorKind::not_found, fmt::format("{}: no such directory", directory));
    auto lock =
        for_repair ? posix_disk().lock_directory(directory) : posix_disk().lock_for_looking(directory);
    if (!lock && lock.error().kind == ErrorKind::busy)
        return fail(ErrorKind::busy,
                    fmt::format("{}: a server is running on this directory; stop it first, or use a backup",
                                directory));
    return lock;
}

Result<CommandPipe> connect_as(const std::string& user, const ServerAddress& address,
                               ServerSocket::Time timeout) {
    auto socket = connect_to(address, timeout);
    if (!socket) return fail(socket.error());
    socket->set_timeout(timeout);
    CommandPipe pipe(std::move(*socket));
    const char* const password = std::getenv("REDISCLI_AUTH");
    // Without one PING tells whether one is needed. What else it may complain of is no matter of passwords.
    const auto reply = password == nullptr ? pipe.ask({"PING"}) : pipe.ask(Login{user, password}.command());
    if (!reply) return fail(ErrorKind::io, address.host_and_port + ": " + reply.error().message);
    if (!reply->starts_with(password == nullptr ? "-NOAUTH" : "-")) {
        const auto named = pipe.introduce_tool();
        if (!named) return fail(ErrorKind::io, address.host_and_port + ": " + named.error().message);
        return pipe;
    }
    // This reply quotes the command's arguments.
    if (reply->starts_with("-ERR unknown command"))
        return fail(ErrorKind::refused, address.host_and_port + ": the server has no AUTH command");
    return fail(ErrorKind::refused, fmt::format("{}: {} The password is taken from REDISCLI_AUTH",
                                                address.host_and_port, readable(error_text_of(*reply))));
}

}  // namespace torc
