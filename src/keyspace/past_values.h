// The keyspace's interface to a running snapshot (export/snapshot.h), which is told before a key changes. It
// is called only while KeyNews::kPast is set.
#pragma once

#include "base/types.h"

namespace torc {

class PastValues {
  public:
    virtual ~PastValues() = default;

    /// The key is about to be created, changed or removed. It and its pages are locked.
    virtual void keep(DbId physical, const KeyRef& key) = 0;
    /// Whole databases are about to be emptied or exchanged; all shards are locked.
    virtual void spoil() = 0;
};

}  // namespace torc
