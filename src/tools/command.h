// The subcommands of `torc`. Each gets its arguments without its own name and returns the exit code:
//   0 all is well    1 the data directory is damaged    2 it could not be done (usage, a server runs, the
//   disk)
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "base/text/command_line.h"
#include "client/command_pipe.h"

namespace torc {

inline constexpr int kExitDamaged = 1;
inline constexpr int kExitFailed = 2;

/// Goes on until it's ended.
int run_autoscale(const std::vector<std::string>& arguments);
int run_backup(const std::vector<std::string>& arguments);
int run_capacity(const std::vector<std::string>& arguments);
int run_check(const std::vector<std::string>& arguments);
int run_deletions(const std::vector<std::string>& arguments);
int run_doctor(const std::vector<std::string>& arguments);
int run_drain(const std::vector<std::string>& arguments);
int run_dump(const std::vector<std::string>& arguments);
int run_export(const std::vector<std::string>& arguments);
int run_import(const std::vector<std::string>& arguments);
int run_restore(const std::vector<std::string>& arguments);
int run_verify(const std::vector<std::string>& arguments);

/// Prints "torc COMMAND: message" on standard error and returns kExitFailed.
int report_failure(std::string_view command, const Error& error);
/// Returns the command's own exit code, or reports its error. ErrorKind::corrupt gives kExitDamaged.
int exit_code_of(std::string_view command, const Result<int>& outcome);
/// Returns an error that points to torc --help.
std::unexpected<Error> usage_error(std::string_view problem);

/// Returns a command line without options, whose errors point to torc --help.
CommandLine torc_command_line();
/// Parses a command line that has at most one operand. Returns the operand, or "" if there is none.
Result<std::string> parse_operand(const CommandLine& line, const std::vector<std::string>& arguments);

/// The arguments of `check` and `dump`: a data directory and one optional flag.
struct DirectoryArguments {
    std::string directory;
    bool has_flag = false;
};
Result<DirectoryArguments> parse_directory_arguments(const std::vector<std::string>& arguments,
                                                     std::string flag);

/// Keeps servers away; the error says that one runs. Unless it's for a repair, nothing is written: backups on
/// read-only media can be looked at.
Result<std::unique_ptr<DirectoryLock>> lock_at_rest(const std::string& directory, bool for_repair = false);

/// Connects and logs in. The password is redis-cli's (REDISCLI_AUTH): it doesn't belong on a command line.
/// `timeout` is that of the socket. The error names the address.
Result<CommandPipe> connect_as(const std::string& user, const ServerAddress& address,
                               ServerSocket::Time timeout = ServerSocket::kNoTimeout);

}  // namespace torc
