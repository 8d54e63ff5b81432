#include "node/leaderless/quorum/digest_op.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/cluster_errors.h"
#include "node/local/clients/client_core.h"
#include "node/peers/peer_layer.h"

namespace torc {
namespace {

/// Between one look for somebody to ask and the next, while nobody is asked.
constexpr int64_t kDigestRetryMs = 30;

ShardId shard_to_guard(const DigestOp::Read& read) {
    if (read.other_writes) return ReadUnderWay::kNoShard;
    return read.may_see_other_shards ? ReadUnderWay::kAnyShard : read.shard;
}

bool has_later_write(const ReplyTicket& ticket) {
    return ticket.client() != nullptr && ticket.client()->cluster.last_write_reply > ticket.number();
}

}  // namespace

ReadUnderWay::ReadUnderWay(std::shared_ptr<ReplyQueue> replies, ShardId shard)
    : replies_(std::move(replies)), shard_(shard) {
    begin(replies_->client(), shard_);
}

ReadUnderWay::~ReadUnderWay() {
    if (replies_ != nullptr) end(replies_->client(), shard_);
}

void ReadUnderWay::begin(ClientCore* client, ShardId shard) {
    if (client != nullptr && shard != kNoShard) client->cluster.reads.push_back(shard);
}

void ReadUnderWay::end(ClientCore* client, ShardId shard) {
    if (client == nullptr || shard == kNoShard) return;
    auto& reads = client->cluster.reads;
    if (const auto at = std::ranges::find(reads, shard); at != reads.end()) reads.erase(at);
    if (client->pause == Pause::replies && reads.empty()) client->handle->wake();
}

DigestOp::DigestOp(PeerLayer& peers, Read read, const std::shared_ptr<ReplyQueue>& replies, uint64_t reply)
    : peers_(peers),
      read_(std::move(read)),
      ticket_(replies, reply),
      under_way_(replies, shard_to_guard(read_)),
      asked_ms_(read_.begun_ns / 1'000'000) {
    count_by_present_ring();
}

void DigestOp::count_by_present_ring() {
    boost::container::small_vector<Sent, 2> sent;
    for (const Asked& asked : asked_)
        if (asked.waiting || quorum_.counted(asked.place)) sent.push_back({asked.node, asked.waiting});
    asked_.clear();
    plan_ = peers_.plans.shared_plan(read_.shard, peers_.cluster.placement.most(read_.keys));
    quorum_ = ReadQuorum(*plan_, {read_.level, read_.sloppy, peers_.plans.ring().epoch()});
    if (plan_->self >= 0) quorum_.count(static_cast<size_t>(plan_->self));
    go_on(sent);
}

bool DigestOp::start() {
    if (read_.has_other_replicas) {
        run_again();
        return true;
    }
    peers_.hedging.begun();
    ask_lease_holders();
    const auto waiting = std::ranges::count_if(asked_, &Asked::waiting);
    for (auto missing = quorum_.need() - quorum_.have() - waiting; missing > 0 && ask_one(); --missing) {
    }
    return over();
}

void DigestOp::ask_lease_holders() {
    for (size_t place = 0; place < plan_->owners; ++place) {
        const Replica& replica = plan_->replicas[place];
        if (!replica.self && !is_asked(replica.id) &&
            peers_.grantor.must_wait_for(replica.id, read_.begun_ns / 1'000'000))
            (void)ask(place);
    }
}

bool DigestOp::is_asked(NodeId node) const {
    return std::ranges::find(asked_, node, &Asked::node) != asked_.end();
}

void DigestOp::go_on(std::span<const Sent> sent) {
    for (const Sent& each : sent) {
        const auto replica = std::ranges::find(plan_->replicas, each.node, &Replica::id);
        if (replica == plan_->replicas.end()) continue;  // by a newer ring it's none
        const auto place = static_cast<size_t>(replica - plan_->replicas.begin());
        if (!each.waiting) quorum_.count(place);
        asked_.push_back({each.node, place, read_.begun_ns, each.waiting});
    }
}

bool DigestOp::ask_one() {
    int best = -1, best_rank = -1;
    const bool needs_next_owner = quorum_.met() && !quorum_.overlaps_next_quorums();
    for (size_t i = 0; i < (needs_next_owner ? plan_->replicas.size() : plan_->owners); ++i) {
        const Replica& replica = plan_->replicas[i];
        if (replica.self || !replica.usable || is_asked(replica.id)) continue;
        const int rank = (replica.local ? 8 : 0) + (replica.alive ? 4 : 0) +
                         (replica.owner && replica.next_owner ? 2 : 0) + (replica.settled ? 1 : 0);
        if (rank > best_rank) {
            best_rank = rank;
            best = static_cast<int>(i);
        }
    }
    return best >= 0 && (ask(static_cast<size_t>(best)) || ask_one());
}

bool DigestOp::ask(size_t place) {
    const NodeId node = plan_->replicas[place].id;
    const bool sent =
        peers_.links.send(node, ReadMessage{number, false, {read_.keys.begin(), read_.keys.end()}});
    asked_.push_back({node, place, peers_.clock.now_ns(), sent});
    return sent;
}

bool answers(const PeerLayer& peers, NodeId node) {
    const Peer* const peer = peers.plans.topology().peer(node);
    return peer != nullptr && peer->liveness == Liveness::alive;
}

bool DigestOp::waits() const {
    return std::ranges::any_of(
        asked_, [this](const Asked& asked) { return asked.waiting && answers(peers_, asked.node); });
}

bool DigestOp::over() {
    if (answered_) return true;
    // With nobody left to ask it waits: a link that's lost, or not up yet, may be there at the next tick.
    if (!waits()) (void)ask_one();
    return false;
}

bool DigestOp::on_ack(NodeId from, const AckMessage& ack) {
    return on_read_reply(from, {ack.op, ack.status, read_.digest, {}});
}

bool DigestOp::on_read_reply(NodeId from, const ReadReply& reply) {
    const auto asked = std::ranges::find(asked_, from, &Asked::node);
    if (asked == asked_.end() || !asked->waiting || answered_) return answered_;
    asked->waiting = false;
    if (reply.status != BusStatus::done) return over();
    peers_.hedging.answered(peers_.clock.now_ns() - asked->asked_ns);
    if (reply.digest != read_.digest) {
        peers_.plans.note_mismatch(read_.shard);
        run_again();
        return true;
    }
    quorum_.count(asked->place);
    const bool was_hedge = asked->hedge;
    answer_if_met();
    if (answered_ && was_hedge) ClusterCounters::add(peers_.cluster.counters.hedges_won);
    return over();
}

bool DigestOp::is_met() const {
    return quorum_.met() && !peers_.grantor.must_wait_for_any(*plan_, quorum_, read_.begun_ns / 1'000'000) &&
           quorum_.suffices();
}

/// After a ring change, the read needs a quorum of the newest ring too (invariant 15).
void DigestOp::answer_if_met() {
    if (answered_ || !is_met() || peers_.plans.awaits_newer_ring()) return;
    if (quorum_.is_outdated(peers_.plans.ring().epoch())) {
        if (read_.may_see_other_shards) return run_again();  // they may have other replicas now
        count_by_present_ring();
        if (!is_met()) return;
    }
    answered_ = true;
    if (!read_.followed_repair) peers_.times.count(false, read_.level, peers_.clock.now_ns() - read_.begun_ns);
    ticket_.complete();
}

void DigestOp::run_again() {
    answered_ = true;
    auto first = std::make_shared<FirstRead>();
    first->merges = read_.merges;
    first->other_writes = read_.other_writes;
    first->skipped_coordinator = read_.skipped_coordinator;
    first->followed_repair = read_.followed_repair;
    LocalRunner::Task again;
    again.commands = std::move(read_.command);
    again.settings.resp3 = read_.resp3;
    again.settings.db = peers_.local.run().databases.key_of(read_.keys.front()).db;
    again.settings.must_join = true;
    again.settings.first_read = first;
    again.settings.trace.flags = kTraced;  // its first run was counted
    again.settings.read_level = static_cast<uint8_t>(read_.level);
    again.sink = [ticket = ticket_, first, read = std::move(under_way_)](std::string_view reply) {
        if (first->was_current)
            ticket.complete();
        else if (first->other_writes && has_later_write(ticket))
            ticket.fail(not_applied_error(kTryAgain,
                                          "this node had missed a write, and a later command may have run"));
        else
            ticket.complete(reply);
    };
    peers_.runner.defer(std::move(again));
}

bool DigestOp::on_peer_lost(NodeId peer) {
    const auto asked = std::ranges::find(asked_, peer, &Asked::node);
    if (asked == asked_.end() || !asked->waiting) return false;
    asked->waiting = false;
    return over();
}

bool DigestOp::on_tick(int64_t now_ms) {
    answer_if_met();  // the lease of a silent replica may have ended, or a newer ring arrived
    if (answered_) return true;
    Hedging& hedging = peers_.hedging;
    const bool hedges = waits();  // else who was asked is lost or suspected, and anybody will do
    if (now_ms - asked_ms_ < (hedges ? hedging.after_ms() : kDigestRetryMs)) return false;
    if (hedges && !hedging.may()) return false;
    asked_ms_ = now_ms;
    asked_.erase(std::remove_if(asked_.begin(), asked_.end(),
                                [this](const Asked& a) { return !a.waiting && !quorum_.counted(a.place); }),
                 asked_.end());
    if (!ask_one() || !hedges) return false;
    hedging.spend();
    asked_.back().hedge = true;
    ClusterCounters::add(peers_.cluster.counters.hedges);
    return false;
}

bool DigestOp::on_deadline() {
    if (answered_) return true;
    answered_ = true;
    ClusterCounters::add(peers_.cluster.counters.no_replicas);
    ticket_.fail(fmt::format("NOREPLICAS {} of {} replicas answered the read in time", quorum_.have(),
                             quorum_.met() ? quorum_.have() + 1 : quorum_.need()));
    return true;
}

}  // namespace torc
