#include "tools/state_files.h"

#include <fmt/format.h>

#include <string_view>

#include "cluster/paxos/cluster_file.h"
#include "cluster/paxos/numbering_file.h"
#include "export/function_file.h"

namespace torc {
namespace {

/// The server ignores or replaces its other cluster files if they are damaged.
constexpr std::string_view kClusterFiles[] = {kNodeFileName,      kRingFileName,   kNumberingFileName,
                                              "cluster-promises", "cluster-users", "cluster-functions",
                                              "cluster-reaping"};

}  // namespace

std::vector<CheckFinding> check_state_files(Disk& disk, const std::string& directory) {
    std::vector<CheckFinding> findings;
    const auto report = [&findings](std::string_view name, const Error& error) {
        if (error.kind == ErrorKind::corrupt)
            findings.push_back({true, fmt::format("{}: damaged, and a repair can't rebuild it. The server "
                                                  "refuses to start, and its error says what to do",
                                                  name)});
        else if (error.kind != ErrorKind::not_found)
            findings.push_back({false, fmt::format("{} was not checked: {}", name, error.message)});
    };
    if (const auto sources = load_function_file(disk, directory); !sources)
        report(kFunctionFileName, sources.error());
    for (const std::string_view name : kClusterFiles)
        if (const auto bytes = load_cluster_file(disk, directory, name); !bytes) report(name, bytes.error());
    return findings;
}

}  // namespace torc
