#include "tools/trial_server.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <thread>
#include <vector>

namespace torc {
namespace {

constexpr int kStartSeconds = 30;

/// Returns a port that was free a moment ago. The bus needs one, although no peer connects.
int free_port() {
    const OwnedFd socket{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    if (::bind(socket.get(), reinterpret_cast<sockaddr*>(&address), size) != 0 ||
        ::getsockname(socket.get(), reinterpret_cast<sockaddr*>(&address), &size) != 0)
        return 0;
    return ntohs(address.sin_port);
}

}  // namespace

Result<std::unique_ptr<TrialServer>> TrialServer::start(const std::string& program, bool cluster) {
    const char* const chosen = std::getenv("TMPDIR");
    std::string directory =
        std::string(chosen != nullptr && *chosen != '\0' ? chosen : "/tmp") + "/torc-XXXXXX";
    if (::mkdtemp(directory.data()) == nullptr)
        return fail(ErrorKind::io, fmt::format("{}: {}", directory, std::strerror(errno)));
    std::unique_ptr<TrialServer> server(new TrialServer(directory));
    if (auto launched = server->launch(program, cluster); !launched) return fail(launched.error());
    if (auto connected = server->connect(); !connected) return fail(connected.error());
    return server;
}

Result<void> TrialServer::launch(const std::string& program, bool cluster) {
    std::vector<std::string> words = {program,
                                      "--port",
                                      "0",
                                      "--unixsocket",
                                      directory_ + "/socket",
                                      "--dir",
                                      directory_ + "/data",
                                      "--bind",
                                      "127.0.0.1",
                                      "--appendfsync",
                                      "no",
                                      "--save",
                                      ""};
    if (cluster)
        words.insert(words.end(), {"--cluster-enabled", "yes", "--cluster-port", std::to_string(free_port()),
                                   "--cluster-announce-port", "1"});
    std::vector<char*> arguments;
    arguments.reserve(words.size() + 1);
    for (std::string& word : words) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    const std::string log = directory_ + "/log";
    const pid_t parent = ::getpid();
    process_ = ::fork();
    if (process_ < 0) return fail(ErrorKind::io, fmt::format("fork: {}", std::strerror(errno)));
    if (process_ > 0) return {};
    const int out = ::open(log.c_str(), O_WRONLY | O_CREAT, 0600);
    ::dup2(out, STDOUT_FILENO);
    ::dup2(out, STDERR_FILENO);
    // The server must not outlive this tool, however that ends.
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(127);
    ::execvp(arguments[0], arguments.data());
    const std::string why = fmt::format("{}: {}\n", program, std::strerror(errno));
    (void)!::write(STDERR_FILENO, why.data(), why.size());
    ::_exit(127);
}

Result<void> TrialServer::connect() {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    const std::string path = directory_ + "/socket";
    if (path.size() >= sizeof(address.sun_path))
        return fail(ErrorKind::invalid, fmt::format("{}: too long for a socket; set TMPDIR", path));
    std::memcpy(address.sun_path, path.data(), path.size());
    const auto give_up = std::chrono::steady_clock::now() + std::chrono::seconds(kStartSeconds);
    while (std::chrono::steady_clock::now() < give_up) {
        if (::waitpid(process_, nullptr, WNOHANG) == process_) {
            process_ = -1;
            break;
        }
        OwnedFd socket{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
        if (::connect(socket.get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0) {
            pipe_ = std::make_unique<CommandPipe>(ServerSocket(std::move(socket)));
            // A node that has just founded its cluster says CLUSTERDOWN for a moment.
            const auto reply = pipe_->ask({"SET", "ready", "1"});
            if (reply && reply->starts_with('+') && pipe_->ask({"DEL", "ready"})) return {};
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
    return fail(ErrorKind::refused,
                fmt::format("the temporary server for measuring didn't start: {}", end_of_log()));
}

std::string TrialServer::end_of_log() const {
    std::ifstream log(directory_ + "/log");
    std::string last;
    for (std::string line; std::getline(log, line);)
        if (!line.empty()) last = line;
    return last;
}

TrialServer::~TrialServer() {
    if (process_ > 0) {
        ::kill(process_, SIGKILL);
        ::waitpid(process_, nullptr, 0);
    }
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
}

Result<TrialServer::Use> TrialServer::use() {
    const auto info = pipe_->call({"INFO", "torc", "memory"});
    if (!info) return fail(info.error());
    const auto field = [&](std::string_view name) {
        return static_cast<uint64_t>(info_number(info->text, name));
    };
    return Use{field("record_bytes"), field("log_live_bytes"), field("used_memory_rss")};
}

}  // namespace torc
