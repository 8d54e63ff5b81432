// The file `cluster-promises`: this node's Promise for each consensus group, and what the next start needs to
// tell whether the log may have lost acknowledged entries (docs/internals/disk-formats.md). A node that has
// never been an owner of linearizable keys has no such file.
//
// Thread rule: any thread, one call at a time. The calls block on the disk.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "consensus/group_table.h"
#include "keyspace/entries/position_records.h"

namespace torc {

inline constexpr std::string_view kPromiseFileName = "cluster-promises";

/// How far an entry has got when this node acknowledges it. The values are those of the file.
enum class AckDurability : uint8_t {
    unlogged = 0,  // there is no log. One that is switched on later may be incomplete after a crash
    buffered = 1,  // it is lost with the process
    written = 2,   // it is lost with the operating system
    synced = 3,    // also: the log was closed
};

struct Promises {
    uint64_t cluster_id = 0;
    AckDurability durability = AckDurability::synced;  // the weakest of this run
    std::map<GroupId, Promise> of_groups;
    friend bool operator==(const Promises&, const Promises&) = default;
};

class PromiseFile {
  public:
    PromiseFile(Disk& disk, std::string directory) : disk_(disk), directory_(std::move(directory)) {}

    /// At the start: returns the kGroups groups as they are to begin, after storing what they must remember
    /// of an amnesia. `has_lost_records`: the log has gaps. Errors: `corrupt` with a remedy, or the disk's.
    Result<std::vector<GroupTable::Stored>> open(const LoadedPositions& positions, bool has_lost_records,
                                                 AckDurability durability);
    /// After open(), as it stored or would store them.
    const Promises& at_start() const { return at_start_; }

    /// Durable on return.
    Result<void> store(const Promises& promises);
    /// After the log was synced and closed: the next start finds everything, even after a reboot.
    Result<void> note_clean_stop();

  private:
    struct Contents {
        Promises promises;
        std::string boot_id;
    };
    Result<Contents> load() const;
    bool exists() const;

    Disk& disk_;
    const std::string directory_;
    Promises at_start_;
};

}  // namespace torc
