// The steps of a SCAN over keys in tables, taken ahead of the command on a thread that may block. A step
// shows the keys as they were at some moment during the command, which is all that SCAN promises.
//
// Thread rule: one thread at a time. The connection waits while read() runs.
#pragma once

#include <cstdint>
#include <map>
#include <tuple>

#include "engine/store.h"
#include "keyspace/walks/key_listing.h"

namespace torc {

class StepsAhead {
  public:
    /// A cursor names a bucket (Store::scan_bucket()), or a whole slot.
    enum class Unit : uint8_t { bucket, slot };
    struct Place {
        Unit unit = Unit::bucket;
        DbId db = 0;  // physical
        uint64_t cursor = 0;
        friend auto operator<=>(const Place&, const Place&) = default;
    };
    struct Step {
        NameList names;
        uint64_t next = 0;  // cursor; 0 at the end
    };

    /// Null if the step hasn't been read.
    const Step* find(const Place& place) const;
    /// Takes steps from `first` on. Each call reads twice as many keys as the one before, so a command with
    /// any COUNT needs few calls. Blocks on the disk and on shard locks.
    [[nodiscard]] Result<void> read(Store& store, Place first);

  private:
    std::map<Place, Step> steps_;
    size_t keys_per_read_ = 16;
};

}  // namespace torc
