#include <fmt/format.h>

#include <cstdio>
#include <string>
#include <system_error>
#include <vector>

#include "base/io/file_cache.h"
#include "base/io/file_owner.h"
#include "base/version.h"
#include "tools/command.h"

namespace {

constexpr const char* kHelp =
    R"(torc: checks and repairs data directories while no server runs on them, imports and exports Redis data,
diagnoses, backs up and restores running servers, and sizes, scales and verifies clusters.

  torc doctor [HOST:PORT] [--user NAME] [--strict] [--ignore CHECK]... [--timeout 3] [--json]
                           say whether a server or cluster would survive the loss of a node now, and list what is wrong,
                           with remedies. It exits with 1 on a critical finding, and with --strict on any finding
  torc check DIR           verify every byte; name each damaged record by file and offset
  torc check --repair DIR  check, then keep every intact record and set damaged files aside (nothing is deleted)
  torc dump DIR            print all records as text, one per line; keys and values are cut at 64 bytes
  torc dump --full DIR     print all records with whole keys and values
  torc import PATH [--to HOST:PORT] [--user NAME] [--skip-unsupported]
                           load a dump.rdb, an append-only file or an appendonlydir into a running server or cluster
                           (default 127.0.0.1:6379), replacing existing keys of the same name. Password: REDISCLI_AUTH.
                           Exits with 1 if it leaves out data. --skip-unsupported accepts the loss of types and search
                           indexes that Torc lacks, also with --from
  torc import --from HOST:PORT [--to HOST:PORT] [--user NAME] [--from-user NAME] [--from-tls] [--replace]
                           copy a running redis-server's data, then replicate its writes until stopped (Ctrl-C).
                           Run the same command to resume; its state files are in the working directory. The source's
                           password: TORC_FROM_AUTH. --replace first deletes the target's data
  torc export FILE [--from HOST:PORT|DIR] [--user NAME] [--field-expiry drop|keep]
                           write the data of a running server or cluster, or of a directory, as an RDB file for
                           redis-server 7.0. Hash fields with an expiry either keep it, which needs 7.4, or drop it
  torc backup DIR --from HOST:PORT[,HOST:PORT...] [--user NAME] [--follow [--every 60s]] [--keep 7d] [--rate 100mb]
                           copy a running server or a whole cluster into DIR; later runs copy only what is new.
                           --follow repeats that until stopped (Ctrl-C); --keep then removes older backups
  torc backup DIR --list | --verify | --keep 7d
                           show the times that can be restored; read every byte; remove older backups
  torc restore DIR|--from HOST:PORT --to HOST:PORT|FILE.rdb [--at TIME] [--match PATTERN]... [--db N] [--dry-run]
                           write the keys of one moment, by default the latest, from a backup or from the log that
                           a server or cluster retains. TIME: 2026-03-01T14:02:00Z, 14:02 (local), "10 minutes ago".
                           Keys of the target are overwritten only with --replace, and deleted only with
                           --delete-others. More options: [--user NAME] [--field-expiry drop|keep] [--scratch DIR]
                           [--memory 512mb] [--skip-damaged] [--allow-earlier] [--setup add|replace|skip]
  torc deletions DIR|--from HOST:PORT [--since TIME] [--min-keys 100] [--user NAME] [--scratch DIR]
                           list flushes and mass deletions, each with the --at that restores the moment before it
  torc capacity FILE | --from HOST:PORT [--user NAME] | --keys COUNT:TYPE[:key=B,value=B,field=B,elements=N]...
                           estimate the number and size of nodes for a dump.rdb, a running server's data, or keys
                           that you describe. Options:
                           [--replicas 3] [--reads PER_SECOND] [--writes PER_SECOND] [--growth PERCENT]
                           [--in-memory PERCENT] [--node-memory SIZE] [--node-disk SIZE] [--node-rate PER_SECOND]
                           [--hot-slot PERCENT] [--search-memory SIZE] [--log-retention 26h] [--io-threads 8]
                           [--single] [--json]
  torc autoscale FILE [--dry-run]
                           watch a cluster, and start and stop machines by the rules and commands in FILE
  torc drain [HOST:PORT] [--user NAME] [--finish] [--force]
                           remove a node from its cluster, and wait until the other nodes have its data;
                           --finish only waits for a drain that is already in progress; --force drains even if the
                           cluster then has no majority
  torc verify HOST:PORT... [--seconds 60] [--clients 4] [--timeout 15] [--prefix torc-verify:] [--user NAME] [--json]
                           run locks, counters, queues and transactions through these nodes while you cause failures,
                           and check that the replies are linearizable. --clients is per node
  Commands that connect to a server take redis-cli's TLS options: --tls [--cacert FILE] [--cacertdir DIR] [--cert FILE]
                           [--key FILE] [--sni NAME] [--tls-expected-peer-name NAMES] [--no-verify-hostname]
                           [--insecure] [--tls-ciphers LIST] [--tls-ciphersuites LIST]
  torc --help              print this text
  torc --version           print the version

Sizes: 512mb, 1.5gb, 4Gi. Counts: 100k, 2m. Durations: 5s, 1h30m, 1w.

Exit codes: 0 success; 1 the directory is damaged, some data was left out, or doctor or verify found a fault;
2 the command failed.
)";

}  // namespace

int main(int argc, char** argv) try {
    std::vector<std::string> arguments(argv + 1, argv + argc);
    const std::string command = arguments.empty() ? "" : arguments.front();
    if (!arguments.empty()) arguments.erase(arguments.begin());
    const bool wants_help = !arguments.empty() && (arguments.front() == "--help" || arguments.front() == "-h");
    if (command == "--help" || command == "-h" || wants_help) {
        fmt::print("{}", kHelp);
        return 0;
    }
    torc::posix_file_cache().set_limit(torc::raise_open_file_limit() / 2);  // the rest is for connections
    torc::give_new_files_to_folder_owners(
        [](const std::string& warning) { fmt::print(stderr, "torc: {}\n", warning); });
    if (command == "autoscale") return torc::run_autoscale(arguments);
    if (command == "backup") return torc::run_backup(arguments);
    if (command == "capacity") return torc::run_capacity(arguments);
    if (command == "check") return torc::run_check(arguments);
    if (command == "deletions") return torc::run_deletions(arguments);
    if (command == "doctor") return torc::run_doctor(arguments);
    if (command == "drain") return torc::run_drain(arguments);
    if (command == "dump") return torc::run_dump(arguments);
    if (command == "export") return torc::run_export(arguments);
    if (command == "import") return torc::run_import(arguments);
    if (command == "restore") return torc::run_restore(arguments);
    if (command == "verify") return torc::run_verify(arguments);
    if (command == "--version" || command == "-v") {
        fmt::print("torc {} sha={}:{:d}\n", torc::kTorcVersion, torc::kTorcCommit, torc::kTorcIsDirty);
        return 0;
    }
    if (command.empty())
        fmt::print(stderr, "{}", kHelp);
    else
        fmt::print(stderr, "torc: unknown command {}; see torc --help\n", command);
    return torc::kExitFailed;
} catch (const std::system_error& error) {
    // fmt throws when it can't write, for example to a full disk or a closed pipe.
    std::fprintf(stderr, "torc: %s\n", error.what());
    return torc::kExitFailed;
}
