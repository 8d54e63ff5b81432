// Computes the number and size of the machines for some data and load. The caller measures one copy of the
// data.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace torc {

/// One copy of all data, in bytes, as a node keeps it.
struct DataSize {
    double keys = 0;
    double records = 0;       // in index and log: a key's own, and the pages of a large value
    double record_bytes = 0;  // in memory, without the index
    double index_bytes = 0;
    double log_bytes = 0;          // on disk, without the hint files
    double value_bytes = 0;        // as they cross the network
    double process_bytes = 0;      // the memory of an empty node
    double table_bytes = 0;        // compressed, if all of the data were in tables
    double table_index_bytes = 0;  // their filters and block indexes, in memory and on disk
    double expiring_keys = 0;
    double largest_slot_bytes = 0;  // the part of value_bytes in the largest key or hash tag
    double search_bytes = 0;        // of the search indexes, which are always in memory
    /// The part of log_bytes that one write to each key doesn't log again: the rest of large collections.
    double unwritten_bytes = 0;
};

struct Demand {
    unsigned replicas = 3;  // 1 and no cluster: a single server
    bool cluster = true;
    double reads = 0, writes = 0;  // per second
    double hot_slot = 0;           // the share of the commands that go to the busiest slot
    double growth = 0;             // 0.5: room for half as much again
    double in_memory = 1;          // part of the values that memory shall hold; the others are read from disk
    double node_memory = 0;        // bytes that a machine has for Torc; 0: as many as it takes
    double node_disk = 0;
    double node_rate = 50'000;     // commands a second that one node can serve
    double io_threads = 8;         // of each node
    double retention_seconds = 0;  // log-retention
};

struct Figure {
    std::string name;  // as in JSON
    double value = 0;
    enum class Unit : uint8_t { count, bytes, bytes_per_second } unit = Unit::count;
    std::string reason;
};

/// These return the resident memory and the disk space of one node that holds all data, with sealed segments
/// and nothing overwritten. Unless all values are in memory, all data is in tables too.
double memory_of(const DataSize& data, double in_memory = 1);
double disk_of(const DataSize& data, double in_memory = 1);

struct ClusterSize {
    unsigned nodes = 0;
    std::vector<Figure> figures;
};
/// nodes is 0 when no number of machines of the given size will do: the only figure says why.
ClusterSize size_cluster(const DataSize& data, const Demand& demand);

}  // namespace torc
