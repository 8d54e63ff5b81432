// Decides whether this node may answer a query for some shards. The rule is that of KEYS (walk_admission.h).
// For linearizable keys the node must also lead their groups throughout, and commit all that the part may
// show.
//
// The router asks twice: before the query runs on a search thread, and again before its reply.
//
// Thread rule: the worker's thread.
#pragma once

#include "keyspace/indexing/indexer.h"
#include "node/linearizable/groups/group_layer.h"
#include "node/routing/key_router.h"
#include "node/search/search_progress.h"

namespace torc {

class PartAdmission {
  public:
    PartAdmission(PeerLayer& peers, KeyRouter& keys, GroupLayer& groups, const Indexer& indexer)
        : peers_(peers), keys_(keys), groups_(groups), indexer_(indexer) {}

    /// The client's node asks again after TRYAGAIN and NOREPLICAS.
    Routed admit(const RouteInput& in, const IndexDefinition& index, const ShardSet& shards);

  private:
    bool moves_documents(const IndexDefinition& index) const;
    bool covers_linearizable_keys(const IndexDefinition& index) const;
    Routed note_terms(const RouteInput& in, const ShardSet& shards);
    Routed confirm_terms(const RouteInput& in);
    bool ask_for_confirmation(Awaited& awaited);
    Progress progress_of(const SearchProgress& search);

    PeerLayer& peers_;
    KeyRouter& keys_;
    GroupLayer& groups_;
    const Indexer& indexer_;
};

}  // namespace torc
