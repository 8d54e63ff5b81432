#include "tools/state_files.h"

#include <fmt/format.h>

#include <string_view>

#include "cluster/paxos/cluster_file.h"
#include "cluster/paxos/node_identity.h"
#include "cluster/paxos/numbering_file.h"
#include "engine/check/directory_tables.h"
#include "engine/format/pages.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scanner.h"
#include "export/backup_setup.h"
#include "export/function_file.h"
#include "export/index_file.h"
#include "keyspace/entries/position_records.h"

namespace torc {
namespace {

constexpr std::string_view kPromisesName = "cluster-promises";

/// The server ignores or replaces its other cluster files if they are damaged.
constexpr std::string_view kClusterFiles[] = {kNodeFileName,    kRingFileName,   kNumberingFileName,
                                              kPromisesName,    "cluster-users", "cluster-functions",
                                              "cluster-reaping"};

CheckFinding stops_the_start(std::string_view name, std::string_view state) {
    return {true, fmt::format("{}: {}, and a repair can't rebuild it. The server refuses to start, and its "
                              "error says what to do",
                              name, state)};
}

/// True if the node has stored its position in a consensus group, which it does only after it has stored a
/// promise. Skips what can't be read, since check_directory() reports that.
bool has_position_of(NodeId node, Disk& disk, const DirectoryFiles& files) {
    bool found = false;
    const auto look_at = [&](const RecordView& record) {
        found = found || (record.kind == format::RecordKind::put && holds_pages(record.db) &&
                          parse_position_record(record.key, record.value, node));
    };
    for (const DirectorySegment& segment : files.segments) {
        const auto file = disk.open(segment.path, false);
        if (!file || segment.bytes <= kSegmentHeaderBytes) continue;
        SegmentScanner scanner(**file, files.manifest.directory_id, kSegmentHeaderBytes, segment.bytes,
                               false);
        for (auto step = scanner.next(); !found && step && step->kind != SegmentScanner::Kind::end;
             step = scanner.next())
            if (step->kind == SegmentScanner::Kind::record) look_at(step->record);
    }
    for (const DirectoryTable& table : files.tables)
        if (!found && table.problem.empty()) (void)read_table_records(disk, files, table, look_at);
    return found;
}

std::vector<std::string_view> lost_cluster_files(Disk& disk, const DirectoryFiles& files) {
    const auto exists = [&](std::string_view name) { return disk.exists(path_in(files.directory, name)); };
    std::vector<std::string_view> lost;
    if (!exists(kNodeFileName)) {
        // A first start creates an empty cluster-ring before it creates cluster-node.
        const auto ring = load_cluster_file(disk, files.directory, kRingFileName);
        if (ring && !ring->empty()) lost.push_back(kNodeFileName);
        return lost;
    }
    if (!exists(kRingFileName)) lost.push_back(kRingFileName);
    const auto node = peek_node_id(disk, files.directory);
    if (node && !exists(kPromisesName) && has_position_of(*node, disk, files)) lost.push_back(kPromisesName);
    return lost;
}

}  // namespace

std::vector<CheckFinding> check_state_files(Disk& disk, const DirectoryFiles& files) {
    std::vector<CheckFinding> findings;
    const auto report = [&findings](std::string_view name, const Error& error) {
        if (error.kind == ErrorKind::corrupt)
            findings.push_back(stops_the_start(name, "damaged"));
        else if (error.kind != ErrorKind::not_found)
            findings.push_back({false, fmt::format("{} was not checked: {}", name, error.message)});
    };
    if (const auto sources = load_function_file(disk, files.directory); !sources)
        report(kFunctionFileName, sources.error());
    if (const auto indexes = load_index_file(disk, files.directory); !indexes)
        report(kIndexCatalogFileName, indexes.error());
    for (const std::string_view name : {kBackupSetupName, kRestoredSetupName})
        if (const auto setup = load_setup_file(disk, files.directory, name); !setup)
            report(name, setup.error());
    for (const std::string_view name : kClusterFiles)
        if (const auto bytes = load_cluster_file(disk, files.directory, name); !bytes)
            report(name, bytes.error());
    for (const std::string_view name : lost_cluster_files(disk, files))
        findings.push_back(stops_the_start(name, "missing"));
    return findings;
}

}  // namespace torc
