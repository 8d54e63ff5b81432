// The checksum that identifies a file in a backup: the hash of the hashes of its blocks. A node can hash any
// block on request, so a file or a part of one is compared without copying it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes/coding.h"
#include "base/hashing/hash.h"

namespace torc {

inline constexpr uint64_t kChecksumBlockBytes = 1 << 20;

inline uint64_t hash_of_block(std::string_view block) {
    return hash64(block, 0);
}

class BlockHashes {
  public:
    /// All blocks but the last are full.
    void add(uint64_t block_hash) { append_le(hashes_, block_hash); }
    uint64_t checksum() const { return hash64(hashes_, 0); }

  private:
    std::string hashes_;
};

}  // namespace torc
