#include "node/routing/local_read.h"

#include <algorithm>

#include "base/text/ascii.h"
#include "node/local/clients/key_waits.h"

namespace torc {
namespace {

/// True for XREAD with BLOCK. A stream of that name only costs its reader a hop.
bool is_blocking_read(const RouteInput& in) {
    return may_wait_for_elements(in.spec()) &&
           std::ranges::any_of(in.args, [](std::string_view word) { return word_is(word, "block"); });
}

}  // namespace

LocalRead::LocalRead(PeerLayer& peers, const RouteInput& in, bool is_atomic)
    : peers_(peers),
      in_(in),
      level_(peers.levels.level(in.client, false)),
      is_atomic_(is_atomic),
      may_skip_coordinator_(level_ == Consistency::one ? !in.client.cluster.forwards_write
                                                       : may_skip_coordinator()) {}

bool LocalRead::serves(const ShardPlan& replicas, SlotId slot) {
    if (!may_skip_coordinator_ && replicas.best != replicas.self) return false;
    if (level_ == Consistency::one) return replicas.self_owns() && !replicas.self_yields();
    if (hides_use(replicas)) return false;
    if (can_compare_digests(replicas, shard_of(slot))) return true;
    if ((in_.spec().flags & kReadonly) == 0) return false;  // nothing would check the lease under the locks
    if (!lease_) lease_ = peers_.leases.check(in_.client, level_);
    return lease_->covers(slot);
}

/// The coordinator sees each write first. So a read goes there if
///   - any client caches: it could read the old value here after its invalidation, and need another one,
///   - it may block, since only the coordinator serves a waiter before the next write,
///   - the client pipelines under one coordinator, whose copy alone has all writes in their order,
///   - the client has just pushed, and this copy may show an element that is reserved for a blocked client,
///   - earlier commands of the client are on their way there, which it must not overtake,
///   - the client watches keys: it must not read something older than what the coordinator watches,
///   - it asks how a key of a cache is used, which only the coordinator hears from all replicas,
///   - it is a script, since nothing checks the keys that a script doesn't declare,
///   - the client's writes are acknowledged by the coordinator alone.
bool LocalRead::may_skip_coordinator() const {
    if (peers_.cluster.changed_keys.wanted() || is_blocking_read(in_)) return false;
    const ClientCore& client = in_.client;
    if (peers_.clock.now_ms() < client.cluster.forwards_reads_until_ms) return false;
    if ((in_.spec().categories & (kCatList | kCatSortedSet | kCatStream | kCatKeyspace)) != 0 &&
        peers_.clock.now_ms() < client.cluster.may_reserve_until_ms)
        return false;
    return client.cluster.forwards == 0 && client.cluster.watch.node == 0 && client.state->watch == nullptr &&
           !(peers_.local.evicts() && (in_.spec().flags & kShowsUse) != 0) && !runs_script(in_.spec()) &&
           peers_.levels.level(client, true) != Consistency::one;
}

/// The coordinator evicts keys by their use, and one of an older release takes no reports of it.
bool LocalRead::hides_use(const ShardPlan& replicas) const {
    const NodeId coordinator = remote_coordinator_of(replicas);
    return peers_.local.evicts() && coordinator != 0 &&
           peers_.links.version_of(coordinator) < bus_since::kUses;
}

/// Every member must be a replica, so that any read quorum meets any write quorum. Read repair works key by
/// key, so this copy may have a part of a transaction. And where replicas differed lately, as they do for a
/// key that is written all the time, each read would run twice.
bool LocalRead::can_compare_digests(const ShardPlan& replicas, ShardId shard) const {
    return !is_atomic_ && replicas.all_near &&
           replicas.owners == peers_.plans.ring().state().members.size() &&
           peers_.own_copy.need_of(shard, Use::read, level_) == Need::digests &&
           (replicas.best == replicas.self || !peers_.plans.had_recent_mismatch(shard));
}

}  // namespace torc
