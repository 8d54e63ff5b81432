// The links to a single server, or to all members of a cluster that can be reached. Drained nodes that still
// run are included, because the times before their drain need their logs. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "tools/backup/catalog.h"
#include "tools/backup/copy_context.h"
#include "tools/backup/node_link.h"

namespace torc {

class NodeGroup {
  public:
    using Histories = std::map<uint64_t, NodeHistory>;  // by node
    using NeedsBase = std::function<bool(const NodeHistory&)>;

    /// The context must outlive this.
    explicit NodeGroup(const CopyContext& context) : context_(context) {}
    ~NodeGroup();
    NodeGroup(const NodeGroup&) = delete;
    NodeGroup& operator=(const NodeGroup&) = delete;

    /// Finds the members, and connects to those without a working link. Fails if no node answers.
    /// `earlier_members` are tried too, in case the cluster has forgotten them.
    Result<void> connect(std::vector<NodeDescription::Member> earlier_members = {});
    /// After connect(): an empty catalog that names the server or cluster.
    const Catalog& identity() const { return identity_; }
    const std::map<uint64_t, std::unique_ptr<NodeLink>>& links() const { return links_; }

    /// Seals all nodes' logs. On a cluster the histories end at one time, which is after each node's base,
    /// and members that have joined meanwhile are included. Fails if no node is left.
    Result<Histories> seal(const NeedsBase& needs_base);
    /// Warns, and leaves the node out until the next connect().
    void leave_out(uint64_t node, const Error& why);
    /// The members that were left out since connect().
    const std::set<uint64_t>& missing() const { return missing_; }
    /// Call it every few seconds, so that no lease expires.
    void keep_alive();

  private:
    Result<NodeLink*> add_link(const ServerAddress& address, uint64_t expected_id);
    Result<NodeLink*> any_link();
    /// Prefers a member, since a node outside the ring may not hear of changes. There must be a link.
    NodeLink& best_informed_link() const;
    /// Connects to these nodes where it can, and closes the links to all other nodes outside the ring.
    void keep_former_members(const std::vector<NodeDescription::Member>& nodes);
    /// Returns true if it has added a link.
    bool add_members(const NodeDescription& description);
    void seal_new_links(Histories& histories, const NeedsBase& needs_base);
    void end_together(Histories& histories);

    const CopyContext& context_;
    Catalog identity_;
    std::map<uint64_t, std::unique_ptr<NodeLink>> links_;
    std::map<uint64_t, std::string> addresses_;  // of the members, as last heard
    std::set<uint64_t> missing_;
    Error last_error_;
};

}  // namespace torc
