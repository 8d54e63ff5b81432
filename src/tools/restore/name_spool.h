// Sorts names of keys into parts by way of a scratch file, with a small buffer for each part in memory.
//
// One thread; blocks on the disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"

namespace torc {

class NameSpool {
  public:
    NameSpool(std::unique_ptr<File> empty_file, size_t parts) : file_(std::move(empty_file)), parts_(parts) {}

    Result<void> add(size_t part, unsigned db, std::string_view name);
    bool has_names(size_t part) const { return !parts_[part].chunks.empty() || !parts_[part].buffer.empty(); }
    /// Passes on the part's names, some hundred of one database at a time. An error from `visit` ends that.
    using Visit = std::function<Result<void>(unsigned db, const std::vector<std::string_view>& names)>;
    Result<void> read(size_t part, const Visit& visit);

  private:
    struct Chunk {
        uint64_t offset = 0, bytes = 0;
        unsigned db = 0;
    };
    struct Part {
        std::vector<Chunk> chunks;
        std::string buffer;
        unsigned db = 0;  // of the buffer
    };

    Result<void> write_buffer(Part& part);

    std::unique_ptr<File> file_;
    uint64_t file_bytes_ = 0;
    std::vector<Part> parts_;
};

}  // namespace torc
