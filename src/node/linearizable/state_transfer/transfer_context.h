// The parts of the node that the classes of this folder use.
//
// Thread rule: the driver's thread.
#pragma once

#include <memory>
#include <utility>

#include "node/linearizable/groups/group_driver.h"
#include "node/linearizable/state_transfer/slot_keys.h"

namespace torc {

struct TransferContext {
    TransferContext(WorkerCore& of_worker, PeerLayer& of_peers, GroupDriver& of_driver)
        : worker(of_worker), peers(of_peers), driver(of_driver), groups(*of_peers.cluster.groups) {}

    /// Runs work() on a thread that may block, and later then() with its result here. `owner` is kept alive
    /// during work(), which may use only it and what the whole node shares. Neither runs once `owner` or this
    /// context has ended.
    template <class Work, class Then>
    void run_in_background(std::weak_ptr<void> owner, Work work, Then then) const {
        worker.host.run_blocking([&host = worker.host, context = std::weak_ptr(lives),
                                  owner = std::move(owner), work = std::move(work),
                                  then = std::move(then)]() mutable {
            const std::shared_ptr<void> held = owner.lock();
            if (held == nullptr) return;
            host.post([context, owner, then = std::move(then), result = work()]() mutable {
                const std::shared_ptr<void> held_here = owner.lock();
                if (held_here != nullptr && !context.expired()) then(std::move(result));
            });
        });
    }

    /// The copy under the present ring. A lost key makes the node give it up.
    GroupCopy copy_of(GroupId group) const {
        return {*worker.node.store, peers.cluster, peers.plans.topology().ring, [&table = groups, group] {
                    table[group].lock()->give_up_copy();
                    table.mark_dirty(group);
                }};
    }

    /// True if a restart would find this generation of the group's copy, so that older positions stay void.
    bool is_stored(GroupId group, uint32_t generation) const {
        const auto& promises = driver.stored_promises().of_groups;
        const auto found = promises.find(group);
        return (found == promises.end() ? 0 : found->second.generation) == generation;
    }

    const RingTable& ring() const { return peers.plans.ring(); }
    int64_t now_ms() const { return peers.clock.now_ms(); }

    WorkerCore& worker;
    PeerLayer& peers;
    GroupDriver& driver;
    GroupTable& groups;
    const std::shared_ptr<bool> lives = std::make_shared<bool>();
};

}  // namespace torc
