#include "control/peers/backing.h"

#include <algorithm>
#include <string>

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/wire.h"
#include "keyspace/cluster_state/shard_plan.h"

namespace torc {
namespace {

enum class BackingFrame : uint8_t { request = 1, answer = 2, older_member = 3, split = 4 };

constexpr int64_t kRequestEveryMs = 100;
/// A report of an older member counts for this long.
constexpr int64_t kOlderMemberMs = 1000;
constexpr int64_t kLongestLeavingMs = 500;

std::string encode_backing(BackingFrame without_fields) {
    return {static_cast<char>(without_fields)};
}

std::string encode_backing(const BackingRequest& request) {
    WireWriter to;
    to.u8(static_cast<uint8_t>(BackingFrame::request));
    to.u64(request.actor);
    to.u64(request.number);
    to.i64(request.sent_ms);
    to.u64(request.epoch);
    to.u64(request.backer);
    to.u64(request.changes);
    to.raw(shard_set_bytes(request.shards));
    return to.take();
}

std::string encode_backing(const BackingAnswer& answer) {
    WireWriter to;
    to.u8(static_cast<uint8_t>(BackingFrame::answer));
    to.u64(answer.asker);
    to.u64(answer.number);
    to.i64(answer.sent_ms);
    to.u64(answer.actor);
    to.u64(answer.changes);
    to.raw(shard_set_bytes(answer.promised));
    if (answer.in_new_turn.any()) to.raw(shard_set_bytes(answer.in_new_turn));
    return to.take();
}

std::optional<BackingRequest> decode_backing_request(WireReader& from) {
    return from.finish(BackingRequest{from.u64(), from.u64(), from.i64(), from.u64(), from.u64(), from.u64(),
                                      shard_set_of(from.raw(kShardSetBytes))});
}

std::optional<BackingAnswer> decode_backing_answer(WireReader& from) {
    return from.finish(BackingAnswer{from.u64(), from.u64(), from.i64(), from.u64(), from.u64(),
                                     shard_set_of(from.raw(kShardSetBytes)),
                                     from.left() == 0 ? ShardSet() : shard_set_of(from.raw(kShardSetBytes))});
}

BackingView make_backing_view(const Topology& topology, const ClusterCore& cluster) {
    const RingTable& ring = *topology.ring;
    BackingView view;
    view.epoch = ring.epoch();
    for (const RingMember& member : ring.state().members)
        if (member.datacenter == cluster.datacenter)
            view.nodes[member.id] = {ring.owned(member.id), ring.next_owned(member.id), {}};
    for (const auto& [id, shards] : shards_by_coordinator(topology, cluster))
        if (const auto node = view.nodes.find(id); node != view.nodes.end())
            node->second.coordinated = shards;
    return view;
}

}  // namespace

// ---- on or off

/// All shards have the same number of replicas in one datacenter.
bool Backing::should_be_on(const RingTable& ring, int64_t now_ms) const {
    const auto is_local_replica = [&](const RingMember& member) {
        return member.datacenter == cluster_.datacenter && ring.owns(member.id, 0);
    };
    return std::ranges::count_if(ring.state().members, is_local_replica) >= 3 &&
           !has_only_linearizable_cells(ring) && now_ms >= off_until_ms_ &&
           links_.versions().lowest_known(ring.state()) >= bus_since::kBacking;
}

bool Backing::choose_mode(const RingTable& ring, int64_t now_ms) {
    const bool is_on = should_be_on(ring, now_ms);
    if (is_on == cluster_.promises.is_on()) return is_on;
    if (is_on) {
        cluster_.promises.turn_on(forgot_promises_ms_ + BackingPromises::kShortPromiseMs);
    } else {
        cluster_.promises.turn_off();
        forgot_promises_ms_ = now_ms;
        split_.forget_messages();
        cluster_.split_began.store(0, std::memory_order_relaxed);
    }
    inputs_ = {};
    view_ = {};
    leaving_.clear();
    cluster_.backers.set_view(view_);
    return is_on;
}

bool Backing::must_wait_to_promise(int64_t now_ms) const {
    return cluster_.promises.is_on() && now_ms < forgot_promises_ms_ + BackingPromises::kShortPromiseMs;
}

// ---- messages

void Backing::tell_members(const RingState& ring, std::string_view message) {
    for (const RingMember& member : ring.members)
        if (links_.version(member.id) >= bus_since::kBacking)
            outgoing_.push_back({member.id, std::string(message)});
}

void Backing::on_message(NodeId from, std::string_view payload, int64_t now_ms) {
    WireReader reader(payload);
    const auto kind = static_cast<BackingFrame>(reader.u8());
    const std::shared_ptr<const Topology> topology = cluster_.topology();
    if (kind == BackingFrame::older_member && topology->ring->is_member(from))
        off_until_ms_ = now_ms + kOlderMemberMs;
    if (kind == BackingFrame::split) return split_.on_report();
    const Peer* const peer = topology->peer(from);
    if (!cluster_.promises.is_on() || peer == nullptr) return;
    split_.on_message(from, now_ms);
    if (kind == BackingFrame::request) {
        const auto request = decode_backing_request(reader);
        if (request && request->actor == peer->actor) cluster_.promises.on_request(from, *request);
    } else if (kind == BackingFrame::answer) {
        if (const auto answer = decode_backing_answer(reader)) cluster_.backers.on_answer(from, *answer);
    }
}

void Backing::advance(int64_t now_ms) {
    const std::shared_ptr<const Topology> topology = cluster_.topology();
    const bool is_due = now_ms >= next_request_ms_ || topology->ring->epoch() > view_.epoch;
    if (is_due) {
        constexpr int64_t kTickJitterMs = 10;
        next_request_ms_ = now_ms + kRequestEveryMs - kTickJitterMs;
        view_.epoch = topology->ring->epoch();
        if (links_.versions().lowest_known(topology->ring->state()) < bus_since::kBacking)
            tell_members(topology->ring->state(), encode_backing(BackingFrame::older_member));
        watch_splits(*topology, now_ms);
    }
    changed_ |= should_be_on(*topology->ring, now_ms) != cluster_.promises.is_on();
    if (!cluster_.promises.is_on()) return;
    refresh_view(*topology, now_ms);
    ask(coordinated() | still_leaving(*topology, now_ms), is_due, now_ms);
    answer(*topology, now_ms);
}

void Backing::watch_splits(const Topology& topology, int64_t now_ms) {
    const Stamp next_stamp = cluster_.stamps.last() + 1;
    const SplitWatch::Verdict verdict =
        split_.on_tick(topology, cluster_.foreign_bytes(*topology.ring) != 0, next_stamp, now_ms);
    for_each_shard(verdict.lost_replica, [&](ShardId shard) {
        cluster_.cells[shard].replica_lost.store(next_stamp, std::memory_order_relaxed);
    });
    if (!cluster_.promises.is_on()) return;
    cluster_.split_began.store(verdict.split_began, std::memory_order_relaxed);
    if (verdict.must_report) tell_members(topology.ring->state(), encode_backing(BackingFrame::split));
}

// ---- as a coordinator

ShardSet Backing::coordinated() const {
    const auto own = view_.nodes.find(cluster_.self);
    return own == view_.nodes.end() ? ShardSet() : own->second.coordinated;
}

void Backing::refresh_view(const Topology& topology, int64_t now_ms) {
    const Inputs inputs{topology.version, cluster_.taken_shards(), cluster_.disk.load()};
    if (inputs == inputs_) return;
    const bool is_new_topology = std::exchange(inputs_, inputs).topology != inputs.topology;
    const ShardSet before = coordinated();
    const BackingView earlier = std::exchange(view_, make_backing_view(topology, cluster_));
    ShardSet moved = view_.shards_with_other_replicas(earlier);
    // No backing has covered the writes of another datacenter. When the last one leaves, they must be
    // fetched.
    const bool has_others = topology.ring->state().has_several_datacenters();
    if (std::exchange(has_other_datacenters_, has_others) && !has_others) moved.set();
    if (moved.any()) {
        cluster_.backers.void_fetches(moved);
        cluster_.promises.begin_new_turns(moved);
    }
    cluster_.backers.set_view(view_);
    if (const ShardSet lost = before & ~coordinated(); lost.any()) {
        changed_ |= !is_new_topology;
        leaving_.push_back({lost, topology.version + (is_new_topology ? 0 : 1), now_ms});
    }
    // Writes aren't sent to a replica that is down. The next fetch brings them there.
    for (const Peer& peer : topology.peers)
        if (!peer.usable()) cluster_.backers.void_fetches_from(peer.id);
}

/// A node that has stepped down has ended its writes before.
ShardSet Backing::still_leaving(const Topology& topology, int64_t now_ms) {
    std::erase_if(leaving_, [&](const Leaving& leaving) {
        const int64_t deadline_ms = leaving.since_ms + kLongestLeavingMs;
        return topology.has_stepped_down() || cluster_.seen_by_all(leaving.version) ||
               (now_ms >= deadline_ms &&
                !cluster_.extensions.is_extended(DeadlineExtensions::kAnyPeer, deadline_ms, now_ms));
    });
    ShardSet shards;
    for (const Leaving& leaving : leaving_) shards |= leaving.shards;
    return shards;
}

void Backing::ask(const ShardSet& shards, bool is_due, int64_t now_ms) {
    for (const auto& [id, node] : view_.nodes) {
        const auto request =
            cluster_.backers.request(id, shards & (node.present | node.next), is_due, now_ms);
        if (request && id == cluster_.self)
            cluster_.promises.on_request(id, *request);
        else if (request && links_.version(id) >= bus_since::kBacking)
            outgoing_.push_back({id, encode_backing(*request)});
    }
}

// ---- as a replica

void Backing::answer(const Topology& topology, int64_t now_ms) {
    const auto is_alive = [&](NodeId id, ActorId actor) {
        const Peer* const peer = topology.peer(id);
        return id == cluster_.self ||
               (peer != nullptr && peer->liveness == Liveness::alive && peer->actor == actor);
    };
    const auto has_link = [this](NodeId id) { return id == cluster_.self || links_.has(id); };
    const BackingPromises::Peers peers{is_alive, has_link, std::max(view_.epoch, cluster_.epoch_heard())};
    for (const auto& [to, answer] : cluster_.promises.answer(view_, peers, now_ms)) {
        if (to == cluster_.self)
            cluster_.backers.on_answer(to, answer);
        else
            outgoing_.push_back({to, encode_backing(answer)});
    }
}

}  // namespace torc
