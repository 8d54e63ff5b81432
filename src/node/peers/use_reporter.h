// Tells a key's coordinator that this node's copy has served a read. The coordinator chooses the keys to
// evict, and must not take a key for idle that clients read elsewhere (docs/internals/replication.md).
//
// A report has no answer, and waits a few milliseconds for a frame that it can share. It is dropped if the
// link is down or congested, or if the coordinator runs an older release.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/peers/local_replica.h"
#include "node/peers/peer_links.h"

namespace torc {

class UseReporter {
  public:
    UseReporter(const LocalReplica& local, ShardPlans& plans, PeerLinks& links)
        : local_(local), plans_(plans), links_(links) {}

    /// Call it whenever a command has used this node's copy of the key. It does nothing unless the node
    /// evicts.
    void on_use(const KeyRef& key) {
        if (local_.evicts()) report(key);
    }

  private:
    void report(const KeyRef& key);
    bool is_first_use_of_second(const KeyRef& key);

    const LocalReplica& local_;
    ShardPlans& plans_;
    PeerLinks& links_;
    /// A cache of the latest reports, indexed by the key's hash. It takes 64 KB from its first use on.
    std::vector<uint32_t> reported_;
    std::string message_;  // scratch
};

}  // namespace torc
