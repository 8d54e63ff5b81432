#include "tools/machine_command.h"

#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>

namespace torc {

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

}  // namespace torc
