// Takes the hashes in which fields have expired. Implemented by node/leaderless/cleanup/field_expirer.h.
//
// Thread rule: the worker's thread. A shard may be locked meanwhile.
#pragma once

#include <string_view>

#include "base/types.h"

namespace torc {

class DueHashes {
  public:
    /// `db` is a logical database. A hash that is already queued isn't added again.
    virtual void add(DbId db, std::string_view key) = 0;
    /// True if so many are queued that the caller should stop looking for more.
    virtual bool is_full() const = 0;

  protected:
    ~DueHashes() = default;
};

}  // namespace torc
