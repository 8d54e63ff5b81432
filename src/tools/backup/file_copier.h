// Copies files of nodes' archives into a backup directory, unless the directory has them already.
//
// A file is written under partial/, checked record by record, synced, and renamed. A later copy continues a
// partial file after the blocks that equal the node's. One thread; all calls block.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>

#include "engine/archive/file_checksum.h"
#include "tools/backup/archive_source.h"
#include "tools/backup/catalog.h"
#include "tools/backup/copy_context.h"
#include "tools/backup/pacer.h"

namespace torc {

struct CopyCounts {
    uint64_t copied_files = 0, copied_bytes = 0;
    uint64_t reused_bytes = 0;  // of whole and of partial files
};

class FileCopier {
  public:
    using Checksums = std::map<std::string, FileChecksum>;

    /// `total_bytes`: of all calls of copy(), for the progress. `between_blocks` is called at least after
    /// each megabyte.
    FileCopier(const CopyContext& context, uint64_t total_bytes, std::function<void()> between_blocks);

    /// Adds the files' checksums to `chain`; the files are durable on return. `known`: checksums by name that
    /// are certainly those of the node's files. Other files in the directory are compared by their hashes.
    Result<void> copy(ArchiveSource& source, CatalogChain& chain, std::span<const ChainFile> files,
                      const Checksums& known);
    const CopyCounts& counts() const { return counts_; }

  private:
    struct Job {
        ArchiveSource& source;
        const CatalogChain& chain;
        const ChainFile& file;
    };

    Result<uint64_t> checksum_on_node(const Job& job);
    Result<std::optional<FileChecksum>> find_copy(const Job& job, std::span<const FileChecksum> candidates,
                                                  const Checksums& known);
    /// Returns the length of the part that equals the node's file, and adds its blocks.
    Result<uint64_t> keep_equal_blocks(const Job& job, File& partial, BlockHashes& hashes);
    /// Appends one block to the file, piece by piece, and returns its hash.
    Result<uint64_t> download_block(const Job& job, File& partial, uint64_t offset);
    Result<uint64_t> download(const Job& job, const std::string& path);
    Result<FileChecksum> fetch(const Job& job);
    /// Reports progress, and waits as the rate limit asks. Fails if the copy is stopped.
    Result<void> advance(uint64_t done_bytes, uint64_t transferred_bytes);
    void pace(uint64_t transferred_bytes);
    void release_cache(const std::string& path, uint64_t bytes);

    const CopyContext& context_;
    const uint64_t total_bytes_;
    const std::function<void()> between_blocks_;
    CopyCounts counts_;
    uint64_t done_bytes_ = 0;
    Pacer pacer_;
    std::string block_;
};

}  // namespace torc
