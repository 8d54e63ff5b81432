#include "tools/scaling/cluster_size.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace torc {
namespace {

/// The allocator's overhead, from partly filled pages. The index has more of it, since its arrays grow.
constexpr double kRecordSlack = 1.05, kIndexSlack = 1.4;
constexpr double kHintBytes = 48;          // of a record in a sealed segment
constexpr double kReserveBytes = 4 << 20;  // the file RESERVE
constexpr double kSegmentBytes = 64 << 20;
constexpr double kSpace = 2;       // compaction-max-space-percent
constexpr double kUneven = 1.05;   // the fullest node of a ring over the mean
constexpr double kWrapping = 100;  // bytes around a value: the command's words, headers, a cell's history
/// A shard is merged when its changes reach this share of its table. So a changed entry is rewritten five
/// times.
constexpr double kUnmerged = 0.2;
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

/// The load on the fullest node while one node is down.
struct Load {
    double share = 1;  // of one copy
    double memory = 0, disk = 0, commands = 0, network = 0, disk_writes = 0;
};

Load load_of(const DataSize& data, const Demand& demand, unsigned nodes) {
    const double left = demand.cluster ? nodes - 1 : 1;
    const double copies = demand.replicas;
    const double quorum = std::floor(copies / 2) + 1;
    Load load;
    const double unsplit = share_of_largest_slot(data);
    load.share = demand.cluster ? std::min(1.0, unsplit + (1 - unsplit) * copies / left * kUneven) : 1;
    DataSize held = data;
    for (double* part : {&held.records, &held.record_bytes, &held.index_bytes, &held.log_bytes,
                         &held.table_bytes, &held.table_index_bytes})
        *part *= load.share * (1 + demand.growth);
    load.memory = memory_of(held, demand.in_memory);
    load.disk = kSpace * (held.log_bytes + kHintBytes * held.records) * share_in_log(demand.in_memory) +
                tables_of(held, demand.in_memory) + 4 * kSegmentBytes + kReserveBytes;
    const double value = data.keys == 0 ? 0 : data.value_bytes / data.keys;
    load.commands = (demand.reads * std::min(quorum, copies) + demand.writes * copies) / left;
    // A plain client asks any node, which forwards commands for other nodes' keys.
    const double forwarded = demand.cluster ? 1 : 0;
    load.network =
        (demand.reads * (1 + forwarded) + demand.writes * (copies + forwarded)) * (value + kWrapping) / left;
    const double record = data.keys == 0 ? 0 : data.log_bytes / data.keys;
    const double merged = data.keys == 0 ? 0 : tables_of(data, demand.in_memory) / data.keys / kUnmerged;
    load.disk_writes = demand.writes * (record * kSpace + merged) * copies / left;
    return load;
}

bool carries(const Load& load, const Demand& demand) {
    return (demand.node_memory == 0 || load.memory <= demand.node_memory) &&
           (demand.node_disk == 0 || load.disk <= demand.node_disk) && load.commands <= demand.node_rate;
}

std::string why_so_many(const DataSize& data, const Demand& demand, unsigned nodes, unsigned min_nodes) {
    if (!demand.cluster) return "a single server, with no failover";
    if (nodes == min_nodes)
        return fmt::format(
            "the minimum for {} copies of each key: with one node down, the others still have a majority",
            demand.replicas);
    const Load fewer = load_of(data, demand, nodes - 1);
    const char* const short_of = fewer.commands > demand.node_rate                              ? "load"
                                 : demand.node_memory != 0 && fewer.memory > demand.node_memory ? "memory"
                                                                                                : "disk";
    return fmt::format("with one node fewer and one node down, the others would exceed their {} limit",
                       short_of);
}

std::string why_none_suffice(const DataSize& data, const Demand& demand, unsigned max_nodes) {
    DataSize even = data;
    even.largest_slot_bytes = 0;
    if (carries(load_of(even, demand, max_nodes), demand))
        return fmt::format(
            "one key or hash tag has {:.0f} % of the data, which must fit on one node: split it, or raise "
            "--node-memory or --node-disk",
            share_of_largest_slot(data) * 100);
    return fmt::format(
        "even {} such machines are not enough: raise --node-memory, --node-disk or --node-rate", max_nodes);
}

}  // namespace

double memory_of(const DataSize& data, double in_memory) {
    return data.process_bytes + data.record_bytes * kRecordSlack * in_memory +
           data.index_bytes * kIndexSlack * share_in_log(in_memory) +
           (in_memory == 1 ? 0 : data.table_index_bytes);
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
    ClusterSize size{nodes, {}};
    size.figures = {
        {"nodes", static_cast<double>(nodes), Unit::count, why_so_many(data, demand, nodes, min_nodes)},
        {"memory_per_node", load.memory, Unit::bytes,
         fmt::format("{}{}: records, index and allocator overhead{}", part, grown, cold)},
        {"disk_per_node", load.disk, Unit::bytes,
         demand.in_memory == 1
             ? "twice the live data, which is compaction's limit for the log, plus four segments of 64 MB"
             : "compressed tables, twice the log of hot and recently written keys, and four segments of 64 "
               "MB"},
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
