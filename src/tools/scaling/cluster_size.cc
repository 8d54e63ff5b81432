#include "tools/scaling/cluster_size.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace torc {
namespace {

/// The allocator's overhead, from partly filled pages. The index has more of it, since its arrays grow.
constexpr double kRecordSlack = 1.05, kIndexSlack = 1.4;
constexpr double kSearchSlack = 1.15;
constexpr double kExpiryBytes = 25;  // of a key in its shard's timing wheel
/// A key's version grows by this much once other nodes have coordinated writes to it.
constexpr double kLaterVersionBytes = 32;
/// Clients and scripts count toward maxmemory, and so do a cluster's links, hash trees and tombstones.
constexpr double kServerBufferBytes = 8 << 20, kClusterBufferBytes = 24 << 20, kThreadBytes = 2 << 20;
/// Collections that grow element by element are larger than the restored ones of the sample.
constexpr double kSampleMargin = 1.05;
constexpr double kMinMaxmemoryBytes = 64 << 20;
constexpr double kHintBytes = 48;          // of a record in a sealed segment
constexpr double kReserveBytes = 4 << 20;  // the file RESERVE
constexpr double kSegmentBytes = 64 << 20;
constexpr double kSpace = 2;       // compaction-max-space-percent
constexpr double kUneven = 1.05;   // the fullest node of a ring over the mean
constexpr double kWrapping = 100;  // bytes around a value: the command's words, headers, a cell's history
/// A shard is merged when its changes reach this share of its table. So a changed entry is rewritten five
/// times.
constexpr double kUnmerged = 0.2;
/// The retained log has a base for each quarter of its time, and one from before it
/// (engine/archive/retention).
constexpr double kRetainedBases = 5, kRetainedTime = 1.25;
/// By default the retained log may take half of the space that the data leaves free.
constexpr double kRoomForRetained = 2;
constexpr unsigned kMaxNodes = 256, kMinNodes = 3;

/// The share of the records that the log and its index hold under steady writes.
double share_in_log(double in_memory) {
    return in_memory + (1 - in_memory) * kUnmerged;
}

double tables_of(const DataSize& data, double in_memory) {
    return in_memory == 1 ? 0 : data.table_bytes + data.table_index_bytes;
}

/// No number of nodes splits a slot.
double share_of_largest_slot(const DataSize& data) {
    return data.value_bytes == 0 ? 0 : data.largest_slot_bytes / data.value_bytes;
}

/// Returns the maxmemory under which a busy node keeps the wanted values in memory.
double maxmemory_of(const DataSize& held, const Demand& demand) {
    const double at_rest = memory_of(held, demand.in_memory) - held.process_bytes;
    const double stale_expiries = held.expiring_keys * kExpiryBytes * share_in_log(demand.in_memory);
    const double overhead = demand.cluster
                                ? kClusterBufferBytes + held.keys * kLaterVersionBytes * demand.in_memory
                                : kServerBufferBytes;
    return std::max(at_rest * kSampleMargin + stale_expiries + overhead + demand.io_threads * kThreadBytes,
                    kMinMaxmemoryBytes);
}

/// Returns the memory of a machine whose automatic limit (base/memory/automatic_limit) is `maxmemory`.
double machine_memory_for(double maxmemory) {
    return (1.25 * maxmemory + (30 << 20)) / 0.9;
}

/// Returns the fullest node's share of work that `copies` of the `nodes` do. It has all of the `unsplit`
/// part.
double share_of_fullest(double unsplit, double copies, double nodes) {
    return std::min(1.0, unsplit + (1 - unsplit) * copies / nodes * kUneven);
}

/// The load on the fullest node while one node is down.
struct Load {
    double share = 1;  // of one copy
    double maxmemory = 0, memory = 0, disk = 0, commands = 0, network = 0, disk_writes = 0;
    double data_disk = 0, saves_disk = 0, retained_log = 0;  // `disk` has room for these
};

/// `logged`: the bytes that the node's clients make it log in a second.
void add_disk_space(Load& load, const DataSize& held, const Demand& demand, double logged) {
    const double files =
        kSpace * (held.log_bytes + kHintBytes * held.records) * share_in_log(demand.in_memory) +
        tables_of(held, demand.in_memory);
    // The search indexes' size is enough for two versions of the saved graphs, which hold only links.
    load.data_disk = files + 4 * kSegmentBytes + kReserveBytes + held.search_bytes;
    // A save writes the new dump.rdb before it removes the old one.
    load.saves_disk = files + (demand.cluster ? 0 : 2 * held.value_bytes);
    // A base takes space only for the files that compaction and merges have written and replaced since.
    const double seconds = demand.retention_seconds * kRetainedTime;
    load.retained_log =
        logged * seconds + std::min(kRetainedBases * files, (load.disk_writes - logged) * seconds);
    load.disk = load.data_disk + load.saves_disk + kRoomForRetained * load.retained_log;
}

Load load_of(const DataSize& data, const Demand& demand, unsigned nodes) {
    const double left = demand.cluster ? nodes - 1 : 1;
    const double copies = demand.replicas;
    const double quorum = std::floor(copies / 2) + 1;
    Load load;
    load.share = share_of_fullest(share_of_largest_slot(data), copies, left);
    DataSize held = data;
    for (double* part :
         {&held.keys, &held.expiring_keys, &held.records, &held.record_bytes, &held.index_bytes,
          &held.log_bytes, &held.table_bytes, &held.table_index_bytes, &held.search_bytes, &held.value_bytes})
        *part *= load.share * (1 + demand.growth);
    load.maxmemory = maxmemory_of(held, demand);
    load.memory = machine_memory_for(load.maxmemory);
    const double value = data.keys == 0 ? 0 : data.value_bytes / data.keys;
    const double writes = demand.writes * share_of_fullest(demand.hot_slot, copies, left);
    load.commands = demand.reads * share_of_fullest(demand.hot_slot, quorum, left) + writes;
    // A plain client asks any node, which forwards commands for other nodes' keys.
    const double forwarded = demand.cluster ? 1 : 0;
    const double answered = demand.reads * share_of_fullest(demand.hot_slot, 1, left);
    load.network =
        (answered + writes + (demand.reads + demand.writes) * forwarded / left) * (value + kWrapping);
    const double record = data.keys == 0 ? 0 : (data.log_bytes - data.unwritten_bytes) / data.keys;
    const double merged = data.keys == 0 ? 0 : tables_of(data, demand.in_memory) / data.keys / kUnmerged;
    load.disk_writes = writes * (record * kSpace + merged);
    add_disk_space(load, held, demand, writes * record);
    return load;
}

bool carries(const Load& load, const Demand& demand) {
    return (demand.node_memory == 0 || load.memory <= demand.node_memory) &&
           (demand.node_disk == 0 || load.disk <= demand.node_disk) && load.commands <= demand.node_rate;
}

std::string why_so_many(const DataSize& data, const Demand& demand, unsigned nodes, unsigned min_nodes) {
    if (!demand.cluster) return "a single server, with no failover";
    if (nodes == min_nodes && demand.replicas < kMinNodes)
        return "the minimum for a cluster. With fewer than 3 copies, a node that is down takes keys out of "
               "service";
    if (nodes == min_nodes)
        return fmt::format(
            "the minimum for {} copies of each key: with one node down, the others still have a majority",
            demand.replicas);
    const Load fewer = load_of(data, demand, nodes - 1);
    const char* const short_of = fewer.commands > demand.node_rate                              ? "load"
                                 : demand.node_memory != 0 && fewer.memory > demand.node_memory ? "memory"
                                                                                                : "disk";
    return fmt::format(
        "with one node fewer and one node down, the others would exceed their {} limit. If the ring has one "
        "coordinator, shard it with TORC.RING COORDINATORS AUTO",
        short_of);
}

std::string why_none_suffice(const DataSize& data, const Demand& demand, unsigned max_nodes) {
    if (const double least = machine_memory_for(kMinMaxmemoryBytes);
        demand.node_memory != 0 && demand.node_memory < least)
        return fmt::format("a node needs at least {:.0f} MB: raise --node-memory", std::ceil(least / 1e6));
    Demand spread = demand;
    spread.hot_slot = 0;
    if (carries(load_of(data, spread, max_nodes), demand))
        return "one node must serve the busiest slot: split its keys, or raise --node-rate";
    DataSize even = data;
    even.largest_slot_bytes = 0;
    if (carries(load_of(even, demand, max_nodes), demand))
        return fmt::format(
            "one key or hash tag has {:.0f} % of the data, which must fit on one node: split it, or raise "
            "--node-memory or --node-disk",
            share_of_largest_slot(data) * 100);
    Demand forgetful = demand;
    forgetful.retention_seconds = 0;
    if (carries(load_of(data, forgetful, max_nodes), forgetful))
        return "the retained log doesn't fit: lower --log-retention and back up more often, or raise "
               "--node-disk";
    return fmt::format(
        "even {} such machines are not enough: raise --node-memory, --node-disk or --node-rate", max_nodes);
}

std::string why_so_much_log(const Demand& demand) {
    if (demand.retention_seconds == 0)
        return "none without log-retention: give --log-retention if you set it";
    const bool in_hours = demand.retention_seconds >= 3600;
    const std::string time =
        fmt::format("{:g} {}", demand.retention_seconds / (in_hours ? 3600 : 1), in_hours ? "h" : "s");
    if (demand.writes == 0) return fmt::format("log-retention keeps all writes of {}: give --writes", time);
    return fmt::format(
        "all writes of {} (--log-retention) and a quarter more, and the files that they replace. Set "
        "log-retention-size to this, and the disk needs it only once",
        time);
}

}  // namespace

double memory_of(const DataSize& data, double in_memory) {
    return data.process_bytes + data.record_bytes * kRecordSlack * in_memory +
           (data.index_bytes * kIndexSlack + data.expiring_keys * kExpiryBytes) * share_in_log(in_memory) +
           (in_memory == 1 ? 0 : data.table_index_bytes) + data.search_bytes * kSearchSlack;
}

double disk_of(const DataSize& data, double in_memory) {
    if (in_memory != 1) return tables_of(data, in_memory) + kReserveBytes;
    return data.log_bytes + kHintBytes * data.records + kReserveBytes;
}

ClusterSize size_cluster(const DataSize& data, const Demand& demand) {
    using Unit = Figure::Unit;
    const unsigned min_nodes = demand.cluster ? std::max(kMinNodes, demand.replicas) : 1;
    const unsigned max_nodes = demand.cluster ? kMaxNodes : 1;
    unsigned nodes = min_nodes;
    while (nodes < max_nodes && !carries(load_of(data, demand, nodes), demand)) ++nodes;
    const Load load = load_of(data, demand, nodes);
    if (!carries(load, demand))
        return {0, {{"nodes", 0, Unit::count, why_none_suffice(data, demand, max_nodes)}}};

    const std::string part =
        demand.cluster
            ? fmt::format(
                  "{:.0f} % of the data, the share of the fullest of the other {} nodes when one is lost",
                  load.share * 100, nodes - 1)
            : "all of the data";
    const std::string grown =
        demand.growth == 0 ? "" : fmt::format(", grown by {:.0f} %", demand.growth * 100);
    const std::string cold = demand.in_memory == 1 ? ""
                                                   : fmt::format("; {:.0f} % of the values are left on disk",
                                                                 100 - demand.in_memory * 100);
    const bool has_search = data.search_bytes != 0;
    const char* const disk =
        demand.in_memory == 1
            ? "twice the live data, which is compaction's limit for the log, plus four segments of 64 MB"
            : "compressed tables, twice the log of hot and recently written keys, and four segments of 64 MB";
    ClusterSize size{nodes, {}};
    size.figures = {
        {"nodes", static_cast<double>(nodes), Unit::count, why_so_many(data, demand, nodes, min_nodes)},
        {"memory_per_node", load.memory, Unit::bytes,
         "for the machine or container: maxmemory_per_node, fragmentation, the log's buffers and the kernel"},
        {"maxmemory_per_node", load.maxmemory, Unit::bytes,
         fmt::format("{}{}: records, index{} and buffers{}", part, grown,
                     has_search ? ", search indexes" : "", cold)},
        {"disk_per_node", load.disk, Unit::bytes,
         "the next two, and twice retained_log_per_node, since by default that may take half of the free "
         "space"},
        {"data_disk_per_node", load.data_disk, Unit::bytes,
         fmt::format("{}{}", disk, has_search ? "; and room for saved vector graphs" : "")},
        {"saves_disk_per_node", load.saves_disk, Unit::bytes,
         fmt::format("replaced files that a BGSAVE folder or a running torc backup keeps{}",
                     demand.cluster ? "" : ", and two versions of dump.rdb")},
        {"retained_log_per_node", load.retained_log, Unit::bytes, why_so_much_log(demand)},
        {"disk_writes_per_node", load.disk_writes, Unit::bytes_per_second,
         demand.in_memory == 1
             ? "each replica logs each write, and compaction rewrites it once"
             : "each replica logs each write, compaction rewrites it once, and merges five times compressed"},
        {"network_per_node", load.network, Unit::bytes_per_second,
         demand.cluster ? "values sent to and from clients, to other replicas, and in forwarded requests"
                        : "values sent to and from clients"},
        {"commands_per_node", load.commands, Unit::count,
         demand.cluster
             ? fmt::format("per second; a read involves a majority of the replicas, a write all {}",
                           demand.replicas)
             : "a second"},
    };
    return size;
}

}  // namespace torc
