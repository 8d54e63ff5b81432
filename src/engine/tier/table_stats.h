// Figures about all tables of a store, for INFO.
#pragma once

#include <cstdint>

namespace torc {

struct TableStats {
    uint64_t tables = 0;
    uint64_t keys = 0;  // in the files, including those that were replaced or deleted since
    uint64_t file_bytes = 0;
    uint64_t largest_file_bytes = 0;
    uint64_t memory_bytes = 0;  // block indexes, filters and superseded keys
    uint64_t merges = 0;        // of one shard each, since the start
    uint64_t failed_merges = 0;
    uint64_t bytes_written = 0;
    uint64_t block_reads = 0;  // for single keys
    uint64_t false_positives = 0;
    uint64_t damaged_tables = 0;
};

}  // namespace torc
