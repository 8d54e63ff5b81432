// Reads the keys and expiry times of many records by their addresses, in the order of the log. Neighbours
// share a read, so a whole keyspace costs one sequential pass, and a few keys cost a few small reads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "engine/format/address.h"
#include "engine/format/space.h"
#include "engine/log/segment_set.h"

namespace torc {

/// The views are valid during the call that shows them.
struct RecordHead {
    std::string_view key;
    /// The value is set for cells and for types that may own pages. For others it may be empty.
    std::string_view value;
    int64_t expire_at_ms = kNoExpiry;
    uint32_t padded_size = 0;
    SlotId slot = 0;
    SpaceId db = 0;
    ValueType type{};
    uint32_t value_length = 0;
    bool value_damaged = false;  // false for a string whose value wasn't read
};

/// The segments that hold some records. Their files stay readable for as long as it lives, whatever
/// compaction removes meanwhile. No I/O but in read(); const calls from any thread.
class LogSnapshot {
  public:
    explicit LogSnapshot(SegmentSet& segments, std::span<const LogAddress> addresses = {});
    /// Adds the address's segment. Only addresses that were added can be read.
    void keep(LogAddress address);

    /// `head` is null when the bytes at the address are no record, or their file is missing.
    using Visit = std::function<void(size_t index, const RecordHead* head)>;
    /// `addresses` in rising order. Blocks on the disk. Records that the disk fails to read aren't visited;
    /// the others are, and the result is then an error.
    Result<void> read(std::span<const LogAddress> addresses, const Visit& visit) const;

  private:
    struct Segment {
        LogAddress start;
        std::shared_ptr<File> file;
    };
    const Segment* segment_of(LogAddress address) const;

    const SegmentSet* files_;
    std::vector<Segment> segments_;  // by place
};

}  // namespace torc
