// Collects the parts of a client's query. It gives each shard to the node that answers for it, and gives the
// shards of a node that fails to another. The client is paused meanwhile, and its command then merges the
// parts.
//
// Thread rule: the worker's thread.
#pragma once

#include <optional>
#include <string>

#include "node/routing/forwarder.h"
#include "node/search/search_progress.h"

namespace torc {

struct IndexDefinition;

class PartGatherer {
  public:
    PartGatherer(PeerLayer& peers, Forwarder& forwarder, const QueryMemory& memory)
        : peers_(peers), forwarder_(forwarder), memory_(memory) {}

    /// Returns Routed::here once RoutedSearch::parts is complete. After a node has failed, it tries for twice
    /// `cluster-request-timeout`.
    Routed gather(const RouteInput& in, const IndexDefinition& index);

  private:
    using Asked = SearchProgress::Asked;

    std::optional<std::string> failure_of(const Asked& asked, uint64_t digest) const;
    std::optional<std::string> drop_failed(SearchProgress& search) const;
    std::optional<std::string> note_failure(SearchProgress& search, std::string error) const;
    Routed ask_for_missing(const RouteInput& in, std::string_view index,
                           const std::shared_ptr<SearchProgress>& search);
    void send(const RouteInput& in, std::string_view index, const std::shared_ptr<SearchProgress>& search,
              NodeId node, const ShardSet& shards);
    Routed pause(const RouteInput& in, const std::shared_ptr<SearchProgress>& search);

    PeerLayer& peers_;
    Forwarder& forwarder_;
    const QueryMemory& memory_;
};

}  // namespace torc
