// Who copies the data as it is at one moment while commands go on (export/snapshot.h), as the keyspace sees
// it: it's told before a key changes. Asked for by KeyNews::kPast, so that it costs nothing else.
#pragma once

#include "base/types.h"

namespace torc {

class PastValues {
  public:
    virtual ~PastValues() = default;

    /// The key is about to come, change or go; it and its pages are locked. `physical`: as the store counts
    /// databases.
    virtual void keep(DbId physical, const KeyRef& key) = 0;
    /// Whole databases are about to be emptied or exchanged; all shards are locked.
    virtual void spoil() = 0;
};

}  // namespace torc
