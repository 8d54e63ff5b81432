// torc-server: arguments as redis-server takes them.
#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "base/config/config.h"
#include "base/config/config_file.h"
#include "base/config/file_paths.h"
#include "base/exit_code.h"
#include "base/io/log.h"
#include "base/memory/allocator.h"
#include "base/version.h"
#include "server/data_directory.h"
#include "server/process.h"
#include "server/server.h"
#include "server/service_manager.h"
#include "server/signals.h"

// jemalloc reads this at its first allocation. What has been free for a second goes where base/memory/allocator.cc
// has it, at once (muzzy_decay_ms). Each arena begins with some memory of its own, so only those threads get
// one that need it (choose_heap()).
extern "C" {
extern const char* malloc_conf;
const char* malloc_conf = "background_thread:true,oversize_threshold:0,dirty_decay_ms:1000,muzzy_decay_ms:0,narenas:1";
}

namespace {

constexpr const char* kHelp = R"(Usage: torc-server [configuration file] [--directive value ...] [-]

  torc-server                                 start with the built-in defaults, data in the current directory
  torc-server /etc/torc.conf                  start with a configuration file
  torc-server torc.conf --port 7000           directives given here override the file's
  torc-server --port 7000 -                   also read directives from standard input
  torc-server --version
  torc-server --help

Every directive is explained in the sample torc.conf.
)";

int complain(const std::string& message) {
    fmt::print(stderr, "torc-server: {}\n", message);
    return 1;
}

/// TORC_DEFAULTS holds arguments that rank below the configuration file.
torc::Result<void> load_configuration(torc::Config& config, const std::vector<std::string>& arguments) {
    if (const char* const text = std::getenv("TORC_DEFAULTS")) {
        const auto defaults = torc::split_config_words(text);
        if (!defaults) return torc::fail(torc::ErrorKind::invalid, "TORC_DEFAULTS: unbalanced quotes");
        if (auto loaded = config.load(*defaults); !loaded)
            return torc::fail(loaded.error().kind, "TORC_DEFAULTS: " + loaded.error().message);
    }
    return config.load(arguments);
}

/// Returns the exit code.
int serve(torc::Config& config, bool is_supervised) {
    const auto directory = torc::DataDirectory::prepare(config);
    if (!directory) return complain(directory.error().message);
    // A service manager takes the end of the process that it started for the end of the service.
    if (config.text("daemonize") == "yes" && !is_supervised) {
        if (auto done = torc::daemonize(); !done) return complain(done.error().message);
    }
    torc::defer_stop_signals();
    const auto level = torc::log_level_named(config.text("loglevel")).value_or(torc::LogLevel::notice);
    if (auto opened = torc::open_log(torc::file_to_create(config, "logfile"), level); !opened)
        return complain(opened.error().message);
    if (!directory->warning().empty()) torc::log_warning("{}", directory->warning());

    int exit_code = 1;
    {
        torc::Server server(config, directory->disk());
        if (auto opened = server.open(); opened) {
            exit_code = server.run();
        } else {
            torc::log_warning("{}", opened.error().message);
            complain(opened.error().message);
            if (torc::stop_signal_is_pending()) exit_code = 0;  // it may have interrupted a name lookup
        }
    }
    torc::close_log();
    return exit_code;
}

/// Returns only if it fails.
void start_again(char* name, std::vector<std::string> arguments) {
    std::vector<char*> argv = {name};
    for (std::string& argument : arguments) argv.push_back(argument.data());
    argv.push_back(nullptr);
    std::error_code error;
    const std::filesystem::path program = std::filesystem::read_symlink("/proc/self/exe", error);
    if (!error) execv(program.c_str(), argv.data());
}

}  // namespace

int main(int argc, char** argv) {
    torc::ignore_stray_signals();
    torc::choose_heap(0);
    torc::exit_when_out_of_memory();
    const std::vector<std::string> arguments(argv + 1, argv + argc);
    torc::hide_secret_arguments(argc, argv);
    if (arguments.size() == 1) {
        const std::string& word = arguments.front();
        if (word == "--version" || word == "-v") {
            fmt::print("Torc server v={} (redis_version {}) sha={}:{:d}\n", torc::kTorcVersion,
                       torc::kRedisVersion, torc::kTorcCommit, torc::kTorcIsDirty);
            return 0;
        }
        if (word == "--help" || word == "-h") {
            fmt::print("{}", kHelp);
            return 0;
        }
    }

    torc::Config config;
    if (auto loaded = load_configuration(config, arguments); !loaded) return complain(loaded.error().message);
    const bool is_supervised = torc::ServiceManager(config).listens();
    const int exit_code = serve(config, is_supervised);
    // Standard input can't be read twice, and a service manager has been told that this process is stopping.
    const bool has_read_input = !arguments.empty() && arguments.back() == "-";
    if (exit_code == torc::kRestartExitCode && !has_read_input && !is_supervised)
        start_again(argv[0], arguments);
    return exit_code;
}
