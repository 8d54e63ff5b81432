// Routes the search commands of a cluster (docs/internals/search.md):
//
//   a query         is answered in parts, which the client's node merges;
//   a change        runs on the coordinator of shard 0, between two exchanges of the definitions;
//   FT.CURSOR       runs on the node that the cursor's id names, which gathers the parts of each page.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/local/search/search_service.h"
#include "node/search/definition_exchange.h"
#include "node/search/part_admission.h"
#include "node/search/part_gatherer.h"

namespace torc {

class SearchRouter {
  public:
    SearchRouter(NodeCore& node, PeerLayer& peers, Forwarder& forwarder, KeyRouter& keys, GroupLayer& groups);

    /// For a command in the category kCatSearch.
    Routed route(const RouteInput& in);
    /// For a client's FLUSHALL or FLUSHDB. Returns Routed::here once the indexes that it ends are dropped.
    Routed drop_before_flush(const RouteInput& in);
    /// Holds the reply of a change, which begins at `mark`, until the other members have it.
    void ran(ClientCore& client, const CommandSpec& spec, size_t mark);

    DefinitionExchange& exchange() { return exchange_; }

  private:
    using Awaits = DefinitionExchange::Awaits;

    Routed route_query(const RouteInput& in);
    Routed gather(const RouteInput& in, std::string_view index_name);
    Routed gather_rounds(const RouteInput& in, std::string_view index_name);
    Routed route_part(const RouteInput& in, std::string_view index_name, const ShardSet& shards);
    Routed route_change(const RouteInput& in);
    Routed route_cursor(const RouteInput& in);

    bool waits_for_exchange(const RouteInput& in, Awaits awaits = Awaits::majority);
    bool lacks_majority(const RouteInput& in) const;
    bool accepts_stale_reads(const RouteInput& in) const;
    IndexRequest request_of(const RouteInput& in) const {
        return {users_, *in.client.state, in.spec(), in.args};
    }

    SearchService& service_;
    const UserTable& users_;
    PeerLayer& peers_;
    Forwarder& forwarder_;
    DefinitionExchange exchange_;
    PartAdmission admission_;
    PartGatherer gatherer_;
};

}  // namespace torc
