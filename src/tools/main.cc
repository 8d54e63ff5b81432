#include <fmt/format.h>

#include <cstdio>
#include <string>
#include <vector>

#include "base/version.h"
#include "tools/command.h"

namespace {

constexpr const char* kHelp = R"(torc: looks after data directories that no server runs on, brings data of redis-server in, and back, and plans
and scales clusters.

  torc check DIR           verify every byte; name each damaged record by file and offset
  torc check --repair DIR  the same, then keep every good record and set damaged files aside (nothing is deleted)
  torc dump DIR            print all records as text, one a line; keys and values cut at 64 bytes
  torc dump --full DIR     the same, uncut
  torc import PATH [--to HOST:PORT] [--user NAME]
                           a dump.rdb, an append-only file or an appendonlydir into a running server or cluster
                           (127.0.0.1:6379); keys that are there already are replaced. Password: REDISCLI_AUTH
  torc import --from HOST:PORT [--to HOST:PORT] [--user NAME] [--from-user NAME] [--from-tls] [--replace]
                           the data of a running redis-server, and then what changes there, until it's stopped (Ctrl-C);
                           the same command goes on from there. Its files stand in the working directory. The source's
                           password: TORC_FROM_AUTH. --replace drops what the target has
  torc export FILE [--from HOST:PORT|DIR] [--user NAME] [--field-expiry drop|keep]
                           the data of a running server or cluster, or of a directory, as a dump.rdb for redis-server 7.0;
                           fields of hashes that expire need 7.4 (keep), or are written to stay (drop)
  torc capacity FILE | --from HOST:PORT [--user NAME] | --keys COUNT:TYPE[:key=B,value=B,field=B,elements=N]...
                           how many nodes of what size the data need: those of a dump.rdb, of a running server, or
                           imagined ones. [--replicas 3] [--reads PER_SECOND] [--writes PER_SECOND] [--growth PERCENT]
                           [--in-memory PERCENT] [--node-memory SIZE] [--node-disk SIZE] [--node-rate PER_SECOND]
                           [--single] [--json]
  torc autoscale FILE [--dry-run]
                           watches a cluster and has machines started and ended; FILE says when and how
  torc drain [HOST:PORT] [--user NAME] [--finish]
                           has a node leave its cluster, and ends when the others have its data; --finish: only waits,
                           when it leaves already
  All that speak to a server do so by TLS as redis-cli does: --tls [--cacert FILE] [--cacertdir DIR] [--cert FILE]
                           [--key FILE] [--sni NAME] [--insecure] [--tls-ciphers LIST] [--tls-ciphersuites LIST]
  torc --help              this text
  torc --version           the version

Exit codes: 0 all is well, 1 the directory is (or stays) damaged or something was left out, 2 it could not be done.
)";

}  // namespace

int main(int argc, char** argv) {
    std::vector<std::string> arguments(argv + 1, argv + argc);
    const std::string command = arguments.empty() ? "" : arguments.front();
    if (!arguments.empty()) arguments.erase(arguments.begin());
    const bool wants_help = !arguments.empty() && (arguments.front() == "--help" || arguments.front() == "-h");
    if (command == "--help" || command == "-h" || wants_help) {
        fmt::print("{}", kHelp);
        return 0;
    }
    if (command == "autoscale") return torc::run_autoscale(arguments);
    if (command == "capacity") return torc::run_capacity(arguments);
    if (command == "check") return torc::run_check(arguments);
    if (command == "drain") return torc::run_drain(arguments);
    if (command == "dump") return torc::run_dump(arguments);
    if (command == "export") return torc::run_export(arguments);
    if (command == "import") return torc::run_import(arguments);
    if (command == "--version" || command == "-v") {
        fmt::print("torc {}\n", torc::kTorcVersion);
        return 0;
    }
    if (command.empty())
        fmt::print(stderr, "{}", kHelp);
    else
        fmt::print(stderr, "torc: unknown command {}; see torc --help\n", command);
    return torc::kExitFailed;
}
