// The keys that one call of SCAN or CLUSTERSCAN finds. They come before the cursor is known, but the cursor
// is first in the reply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/buffer.h"
#include "commands/call.h"
#include "commands/keys/scan_laps.h"
#include "commands/keys/scan_options.h"

namespace torc {

class ScannedKeys {
  public:
    /// Both must outlive it.
    ScannedKeys(Call& call, const ScanOptions& options) : call_(call), options_(options) {}

    /// Walks until it has met about COUNT keys. Returns the next cursor, as Keyspace::scan() does.
    /// With ScanOptions::slot, which needs a cluster, the walk ends with that slot.
    uint64_t scan_from(uint64_t cursor);
    /// Writes nothing if the walk is Keyspace::unfinished(), because the command then runs again.
    void reply(std::string_view cursor);

  private:
    uint64_t walk_from(uint64_t cursor);
    void visit(std::string_view key, ValueType type);

    Call& call_;
    const ScanOptions& options_;
    std::optional<ScanLaps> laps_;  // on a cluster
    Buffer found_;
    ReplyWriter keys_{found_};
    size_t visited_ = 0, admitted_ = 0;
};

}  // namespace torc
