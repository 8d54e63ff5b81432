// The catalog of a backup directory: each node's chains, and the checksums of their files.
//
//   DIR/catalog-<number>             the one with the highest number counts; written last
//   DIR/<node>/<id>-<checksum>.seg   also .table; shared by all chains of the node
//   DIR/partial/                     files that are still being copied
//
// No file outside of partial/ ever changes. docs/internals/disk-formats.md has the bytes.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "engine/archive/chain.h"

namespace torc {

struct FileChecksum {
    uint64_t value = 0;
    bool has_damage = false;  // some of its records were already damaged on the node
    friend bool operator==(const FileChecksum&, const FileChecksum&) = default;
};

struct CatalogChain {
    uint64_t node = 0;    // the node's id; for a single server, the id of its directory
    std::string address;  // HOST:PORT at the last copy, for messages
    uint64_t run_id = 0;  // of the server's process when the base was copied
    /// The replication factors that `key-policy` gives to prefixes.
    std::vector<uint8_t> prefix_factors;
    Chain chain;                                    // has a base; torc backup begins a chain with each
    std::map<std::string, FileChecksum> checksums;  // by ChainFile::name
    friend bool operator==(const CatalogChain&, const CatalogChain&) = default;
};

struct Catalog {
    uint64_t number = 0;  // 0: not stored yet
    bool is_cluster = false;
    uint64_t source_id = 0;            // the cluster's id, or that of the single server's directory
    std::vector<CatalogChain> chains;  // each node's chains are in the order in which they were copied
    friend bool operator==(const Catalog&, const Catalog&) = default;
};

/// Every file must have its checksum.
std::string encode_catalog(const Catalog& catalog);
/// `path` is for the message. corrupt: damaged or malformed; refused: of a newer version.
Result<Catalog> decode_catalog(std::string_view bytes, const std::string& path);

/// Reads the newest catalog. not_found: the directory has none. It takes no lock and writes nothing.
Result<Catalog> load_catalog(Disk& disk, const std::string& directory);
/// Gives it the next number and stores it durably. Of the older catalogs, the last stays if `keeps_previous`.
Result<void> store_catalog(Disk& disk, const std::string& directory, Catalog& catalog, bool keeps_previous);

}  // namespace torc
