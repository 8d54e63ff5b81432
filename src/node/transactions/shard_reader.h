// Answers the questions of a step from this node's copy of the shard: versions, cells, pages and listings.
//
// Thread rule: the worker's thread, inside the step's command. Pages and names on disk are read in place.
#pragma once

#include "node/peers/local_replica.h"
#include "transaction/step.h"

namespace torc {

class ShardReader {
  public:
    explicit ShardReader(const LocalReplica& local) : local_(local) {}

    KeyVersion version_of(std::string_view name) const;
    bool is_unchanged(std::string_view name, const KeyVersion& earlier) const;
    /// These two throw KeyRefused if the copy is damaged.
    FetchedCell fetch(const StepKey& key) const;
    ShardListing list(ShardId shard, const ListingRequest& request) const;

  private:
    const LocalReplica& local_;
};

}  // namespace torc
