// The files of one node's archive, wherever they come from.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"

namespace torc {

/// Ranges have at most kChecksumBlockBytes. A read fails if the file ends before the range.
class ArchiveSource {
  public:
    virtual ~ArchiveSource() = default;
    virtual Result<std::string> read(uint64_t chain, const std::string& name, uint64_t offset,
                                     uint64_t bytes) = 0;
    /// hash_of_block() of the range.
    virtual Result<uint64_t> hash(uint64_t chain, const std::string& name, uint64_t offset,
                                  uint64_t bytes) = 0;
};

}  // namespace torc
