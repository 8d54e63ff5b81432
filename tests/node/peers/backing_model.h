// A model of backing (docs/internals/backing.md): one shard with three replicas on four nodes. A copy is the
// set of the writes that it has. The model checks all along that a current copy has every write that a
// majority has acknowledged. A node writes whenever its plan names it, backed or not, as with blind writes.
//
// It has no fallback replicas, datacenters, busy nodes or level `one`, and no state "only backed".
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <compare>
#include <optional>
#include <vector>

#include "tests/node/peers/backing_model_network.h"
#include "tests/node/peers/backing_model_rules.h"

namespace torc::backing_model {

using NodeSet = unsigned;
using WriteSet = __uint128_t;
using Replicas = std::array<NodeId, 3>;  // in preference order

constexpr NodeSet only(NodeId node) {
    return 1u << node;
}
constexpr NodeSet set_of(const Replicas& replicas) {
    return only(replicas[0]) | only(replicas[1]) | only(replicas[2]);
}
constexpr bool is_majority(NodeSet nodes, NodeSet of) {
    return std::popcount(nodes & of) >= 2;
}

/// The two sets differ only during a move.
struct Ring {
    Replicas order = {kA, kB, kC};
    NodeSet present = set_of(order), next = present;

    bool has(NodeId node) const { return ((present | next) & only(node)) != 0; }
    bool has_quorum(NodeSet nodes) const { return is_majority(nodes, present) && is_majority(nodes, next); }
};

/// A node from one start to the next. A later run has a higher actor.
struct Run {
    NodeId node = kNobody;
    uint64_t actor = 0;
    bool operator==(const Run&) const = default;
};

struct Turn {
    uint64_t actor = 0, counter = 0;  // of the replica
};

struct Request {
    Run from;
    uint64_t number = 0;
    int64_t sent_ms = 0;
    size_t epoch = 0;
    bool has_shard = false;
    Turn seen;
};

struct Answer {
    Request request;
    bool backs = false, is_new_turn = false;
    Turn turn;
};

struct Write {
    Run author;
    size_t epoch = 0;
    NodeSet acknowledged_by = 0;
    bool met_backing_off = false;
};

/// What a replica remembers. Its times are by the node's clock, like those of the next two types.
struct Promises {
    Run backed;
    uint64_t turns = 0;
    int64_t answered_ms = kLongAgo, backs_nobody_until_ms = kLongAgo;
    Request latest[kNodes];
};

/// What a coordinator knows of one replica.
struct Backer {
    enum class Fetched : uint8_t { nothing, incomplete_copy, all };

    int64_t backs_since_ms = kLongAgo;
    Turn seen;
    Fetched fetched = Fetched::nothing;
    uint64_t fetch = 0;  // that is running
    int64_t fetch_begun_ms = kLongAgo;
};

struct PendingWrite {
    size_t id = 0;
    int64_t sent_ms = 0;
    NodeSet acknowledged_by = 0, refused_by = 0;
};

/// A restart forgets all of this.
struct Process {
    Promises promises;
    Backer backers[kNodes];
    std::vector<PendingWrite> writes;
    WriteSet unlogged = 0;
    size_t newest_epoch = 0;  // that it has heard of
    bool is_on = true, asks = false;
    uint64_t requests = 0, released_up_to = 0, last_request_with_shard = 0;
    int64_t asked_ms = kLongAgo, planned_itself_ms = kLongAgo;
};

struct Node {
    Run run;
    Process process;
    WriteSet copy = 0;
    size_t epoch = 0;   // of its stored ring
    WriteSet lost = 0;  // by damage, until it has caught up

    // Faults, in real time.
    NodeId odd_plan = kNobody;
    int64_t odd_plan_until_ms = 0, misses_rings_until_ms = 0, is_off_until_ms = 0, catches_up_until_ms = 0;
};

class Model {
  public:
    static constexpr int64_t kTickMs = 20, kFetchTimeoutMs = 600;

    Model(uint64_t seed, Rule left_out) : net(seed), left_out_(left_out) {
        for (NodeId node = 0; node < kNodes; ++node) nodes[node].run = {node, ++last_id_};
    }
    Model(const Model&) = delete;
    Model& operator=(const Model&) = delete;

    void run_for(int64_t ms) {
        for (const int64_t end_ms = net.now_ms() + ms; net.now_ms() < end_ms;) {
            net.advance(kTickMs);
            for (NodeId node = 0; node < kNodes; ++node)
                if (net.is_running(node)) tick(node);
            if (is_moving()) tend_move();
            check_safety();
        }
    }

    /// Is false from the first moment at which a current copy lacked an acknowledged write.
    bool is_safe() const { return is_safe_; }
    bool is_acknowledged(size_t write) const { return (acknowledged_ & bit(write)) != 0; }
    bool has(NodeId node, size_t write) const { return (nodes[node].copy & bit(write)) != 0; }
    bool is_moving() const { return rings_.back().present != rings_.back().next; }
    const Ring& newest_ring() const { return rings_.back(); }
    size_t acknowledged_writes() const { return acknowledged_writes_; }
    size_t refusals() const { return refusals_; }

    /// Returns the coordinator by `node`'s plan.
    NodeId plan_of(NodeId node) const {
        if (net.now_ms() < nodes[node].odd_plan_until_ms) return nodes[node].odd_plan;
        for (const NodeId replica : ring_of(node).order)
            if (!net.suspects(node, replica) && !is_catching_up(replica)) return replica;
        return ring_of(node).order[0];
    }

    bool is_current(NodeId node) const {
        const Ring& ring = ring_of(node);
        const NodeSet backers = backers_of(node);
        if (net.is_dead(node) || (backers & only(node)) == 0) return false;
        if (keeps(Rule::moves_need_the_next_majority) && !is_majority(backers, ring.next)) return false;
        const NodeSet fetched = fetched_by(node);
        const NodeSet sources = keeps(Rule::moves_need_the_present_majority) ? backers & fetched : fetched;
        return is_majority(sources, sources_of(ring));
    }

    /// Begins a write on `node`, and returns its id.
    size_t write(NodeId node) {
        const size_t id = writes_.size();
        writes_.push_back({.author = nodes[node].run, .epoch = nodes[node].epoch});
        nodes[node].copy |= bit(id);
        at(node).unlogged |= bit(id);
        send_write(node, at(node).writes.emplace_back(PendingWrite{.id = id}));
        return id;
    }

    /// `node` has the write from its author, and sends it to the other replicas in the author's place.
    void finish_write(NodeId node, size_t id) {
        for (NodeId replica = 0; replica < kNodes; ++replica)
            if (rings_[writes_[id].epoch].has(replica) && replica != writes_[id].author.node)
                net.send(node, replica, [=, this, run = nodes[node].run] { on_write(replica, run, id); });
    }

    /// A coordinator sends a write before its own log has it, so a restart may lose it.
    void restart(NodeId node, int64_t down_ms) {
        net.machines[node].dead_until_ms = net.now_ms() + down_ms;
        nodes[node].copy &= ~at(node).unlogged;
        nodes[node].run.actor = ++last_id_;
        at(node) = {};
        at(node).newest_epoch = nodes[node].epoch;
        if (keeps(Rule::restarts_assume_promises))
            at(node).promises.backs_nobody_until_ms =
                net.clock_ms(node) + down_ms * net.machines[node].clock_percent / 100 + kShortPromiseMs;
    }

    /// The node loses all acknowledged writes, and leaves sync. It has them again after `catch_up_ms`.
    void damage(NodeId node, int64_t catch_up_ms) {
        nodes[node].lost |= nodes[node].copy & acknowledged_;
        nodes[node].copy &= ~acknowledged_;
        nodes[node].catches_up_until_ms = net.now_ms() + catch_up_ms;
        ever_lost_ |= nodes[node].lost;
        if (keeps(Rule::leaving_sync_voids_fetches))
            for (Backer& backer : at(node).backers) void_fetch(backer);
    }

    /// For one shard, a join and a drain are the same: one replica leaves, and another one comes.
    void begin_move(const Replicas& next) {
        move_ = {.next = next};
        rings_.push_back({.order = rings_.back().order, .next = set_of(next)});
    }

    void abort_move() { rings_.push_back({.order = rings_.back().order}); }

    Network net;
    Node nodes[kNodes];
    uint64_t write_odds = 0;  // per tick of a coordinator; with 0 only the caller begins and finishes writes
    int64_t fetch_ms = 0, fetch_jitter_ms = 20, merge_ms = 0;

  private:
    static constexpr size_t kMaxRandomWrites = 120;
    using Fetched = Backer::Fetched;

    struct Move {
        Replicas next = {};
        NodeSet filled_from = 0;
        int64_t asked_ms = kLongAgo;
        std::optional<int64_t> filled_ms = std::nullopt;
    };

    static WriteSet bit(size_t write) { return WriteSet{1} << write; }
    bool keeps(Rule rule) const { return rule != left_out_; }
    Process& at(NodeId node) { return nodes[node].process; }
    const Ring& ring_of(NodeId node) const { return rings_[nodes[node].epoch]; }
    bool is_catching_up(NodeId node) const {
        return net.now_ms() < nodes[node].catches_up_until_ms || nodes[node].lost != 0;
    }
    void hear_of_ring(NodeId node, size_t epoch) {
        if (epoch > at(node).newest_epoch) at(node).newest_epoch = epoch;
    }

    void tick(NodeId node) {
        Node& self = nodes[node];
        if (net.now_ms() >= self.misses_rings_until_ms && self.epoch + 1 < rings_.size()) store_ring(node);
        if (net.now_ms() >= self.catches_up_until_ms) self.copy |= std::exchange(self.lost, 0);
        if (at(node).is_on != (net.now_ms() >= self.is_off_until_ms)) switch_backing(node);
        const NodeId plan = plan_of(node);
        if (plan == node && write_odds != 0 && net.rng.one_in(write_odds)) write_at_random(node);
        if (!at(node).writes.empty()) resend_writes(node);
        follow_plan(node, plan);
        if (!at(node).is_on) return;
        ask(node);
        answer_again(node, plan);
    }

    void check_safety() {
        for (NodeId node = 0; node < kNodes; ++node) {
            const WriteSet missing = acknowledged_ & ~nodes[node].copy;
            if (missing == 0 || !is_current(node)) continue;
            // A node that must make do with a damaged copy can't know what that copy has lost.
            if ((missing & ~ever_lost_) != 0 || !has_too_few_complete_copies(node)) is_safe_ = false;
        }
    }

    // Rules 1 and 5: ask and release.

    void follow_plan(NodeId node, NodeId plan) {
        Process& self = at(node);
        if (plan == node) {
            self.asks = true;
            self.planned_itself_ms = net.clock_ms(node);
        }
        if (plan == node || !self.asks || !keeps(Rule::former_coordinators_release)) return;
        const bool is_overdue = net.clock_ms(node) >= self.planned_itself_ms + kReleaseMs &&
                                keeps(Rule::releases_wait_only_briefly);
        if (self.writes.empty() || is_overdue || !keeps(Rule::releases_wait_for_writes)) release(node);
    }

    void release(NodeId node) {
        Process& self = at(node);
        self.asks = false;
        self.writes.clear();
        if (keeps(Rule::releases_discard_late_answers)) self.released_up_to = self.requests;
        if (keeps(Rule::releases_discard_answers))
            for (Backer& backer : self.backers) backer.backs_since_ms = kLongAgo;
    }

    void ask(NodeId node) {
        Process& self = at(node);
        const int64_t now_ms = net.clock_ms(node);
        if (now_ms < self.asked_ms + (keeps(Rule::requests_are_frequent) ? kAskMs : kShortPromiseMs)) return;
        // A node goes on asking for its other shards. To save time, the model sends only three such requests.
        if (!self.asks && self.requests >= self.last_request_with_shard + 3) return;
        self.asked_ms = now_ms;
        ++self.requests;
        if (self.asks) self.last_request_with_shard = self.requests;
        Request request{nodes[node].run, self.requests, now_ms, nodes[node].epoch, self.asks, {}};
        for (NodeId replica = 0; replica < kNodes; ++replica) {
            if (!ring_of(node).has(replica)) continue;
            request.seen = self.backers[replica].seen;
            net.send(node, replica, [=, this] { on_request(replica, request); });
            if (self.asks && !keeps(Rule::fetches_follow_the_answer)) fetch(node, replica);
        }
    }

    void on_answer(NodeId node, NodeId replica, const Answer& answer) {
        Process& self = at(node);
        const Request& request = answer.request;
        if (!self.is_on || request.from != nodes[node].run || request.number <= self.released_up_to) return;
        Backer& backer = self.backers[replica];
        const int64_t since_ms =
            keeps(Rule::answers_count_from_the_request) ? request.sent_ms : net.clock_ms(node);
        backer.backs_since_ms = answer.backs ? since_ms : kLongAgo;
        backer.seen = answer.turn;
        if (answer.is_new_turn) on_new_turn(backer, answer);
        if (answer.backs) fetch(node, replica);
        // A predecessor is most likely to be still current just after a takeover.
        if (answer.backs && answer.is_new_turn && write_odds != 0 && self.asks) write_at_random(node);
        check_safety();
    }

    NodeSet backers_of(NodeId node) const {
        const int64_t valid_ms = keeps(Rule::answers_allow_for_drift) ? kCurrentMs : kShortPromiseMs;
        const int64_t now_ms = net.clock_ms(node);
        NodeSet backers = 0;
        for (NodeId replica = 0; replica < kNodes; ++replica)
            if (now_ms < nodes[node].process.backers[replica].backs_since_ms + valid_ms)
                backers |= only(replica);
        return backers;
    }

    // Rule 2: promise.

    bool is_late(const Request& request, const Request& latest) const {
        if (request.from == latest.from || !keeps(Rule::each_run_numbers_its_requests))
            return request.number < latest.number && keeps(Rule::late_requests_are_ignored);
        return request.from.actor < latest.from.actor && keeps(Rule::late_requests_of_dead_runs_are_ignored);
    }

    void on_request(NodeId replica, const Request& request) {
        hear_of_ring(replica, request.epoch);
        Promises& promises = at(replica).promises;
        Request& latest = promises.latest[request.from.node];
        if (!at(replica).is_on || is_late(request, latest)) return;
        latest = request;
        if (!request.has_shard && promises.backed.node == request.from.node &&
            keeps(Rule::releases_end_promises))
            promises.backed = {};
        answer(replica, request);
    }

    bool is_free_to_back(NodeId replica, NodeId node) const {
        const Promises& promises = nodes[replica].process.promises;
        const NodeId backed = promises.backed.node;
        if (net.clock_ms(replica) < promises.backs_nobody_until_ms) return false;
        if (backed == kNobody || backed == node || !keeps(Rule::promises_are_kept)) return true;
        int64_t promise_ms = keeps(Rule::promises_outlast_a_pause) ? kPromiseMs : kShortPromiseMs;
        if (!net.has_link(replica, backed) && keeps(Rule::promises_are_short_without_a_link))
            promise_ms = keeps(Rule::promises_hold_without_a_link) ? kShortPromiseMs : 0;
        return net.clock_ms(replica) >= promises.answered_ms + promise_ms;
    }

    /// Returns true if the replica has begun or renewed a promise.
    bool promise(NodeId replica, const Run& run) {
        Promises& promises = at(replica).promises;
        const bool is_planned = plan_of(replica) == run.node;
        if (promises.backed == run) {
            if (net.suspects(replica, run.node) && keeps(Rule::suspects_are_not_renewed)) return false;
            if (!is_planned && !keeps(Rule::renewal_ignores_the_plan)) return false;
        } else {
            if (!is_planned && keeps(Rule::backing_begins_by_the_plan)) return false;
            if (!is_free_to_back(replica, run.node)) return false;
            promises.backed = run;
            ++promises.turns;
        }
        promises.answered_ms = net.clock_ms(replica);
        return true;
    }

    void answer(NodeId replica, const Request& request) {
        if (request.epoch < at(replica).newest_epoch && keeps(Rule::older_rings_get_no_answer)) return;
        const bool backs = request.has_shard && promise(replica, request.from);
        const Turn turn{nodes[replica].run.actor, at(replica).promises.turns};
        const bool has_changed =
            turn.counter > request.seen.counter ||
            (turn.actor != request.seen.actor && keeps(Rule::turns_name_the_run_of_the_replica));
        const Answer answer{request, backs, has_changed && (backs || keeps(Rule::refusals_name_new_turns)),
                            turn};
        const NodeId node = request.from.node;
        net.send(replica, node, [=, this] { on_answer(node, replica, answer); });
    }

    /// The planned coordinator needn't ask again when the promise to another node ends.
    void answer_again(NodeId replica, NodeId plan) {
        const Promises& promises = at(replica).promises;
        const Request& request = promises.latest[plan];
        if (request.has_shard && promises.backed != request.from && is_free_to_back(replica, plan))
            answer(replica, request);
    }

    // Rule 3: refuse.

    void write_at_random(NodeId node) {
        if (writes_.size() < kMaxRandomWrites && at(node).writes.size() < 3) write(node);
    }

    void send_write(NodeId node, PendingWrite& write) {
        write.sent_ms = net.clock_ms(node);
        const NodeSet done =
            write.acknowledged_by | (keeps(Rule::refused_writes_are_sent_again) ? 0 : write.refused_by);
        for (NodeId replica = 0; replica < kNodes; ++replica) {
            if (!ring_of(node).has(replica) || (done & only(replica)) != 0) continue;
            net.send(node, replica,
                     [this, replica, run = nodes[node].run, id = write.id] { on_write(replica, run, id); });
        }
    }

    void resend_writes(NodeId node) {
        for (PendingWrite& write : at(node).writes)
            if (net.clock_ms(node) >= write.sent_ms + kResendMs) send_write(node, write);
    }

    bool accepts(NodeId replica, const Run& sender, const Write& write) {
        if (write.epoch < at(replica).newest_epoch) return false;
        if (write.epoch > nodes[replica].epoch && keeps(Rule::acknowledgements_need_a_stored_ring))
            return false;
        if (!at(replica).is_on || !keeps(Rule::other_coordinators_are_refused)) return true;
        if (write.author.node == replica && !keeps(Rule::own_writes_are_checked)) return true;
        if (sender != write.author && !keeps(Rule::finished_writes_are_checked)) return true;
        const Run& judged = keeps(Rule::finished_writes_go_by_their_author) ? write.author : sender;
        const Run& backed = at(replica).promises.backed;
        return keeps(Rule::other_runs_are_refused) ? backed == judged : backed.node == judged.node;
    }

    /// The merge and the check are two steps, and the control thread may act between them.
    void on_write(NodeId replica, const Run& sender, size_t id) {
        hear_of_ring(replica, writes_[id].epoch);
        const bool merges_first = keeps(Rule::the_check_follows_the_merge);
        const bool passed_early = !merges_first && accepts(replica, sender, writes_[id]);
        if (merges_first) nodes[replica].copy |= bit(id);
        net.after(merge_ms + net.lateness_ms(), replica, [=, this, run = nodes[replica].run] {
            if (run != nodes[replica].run) return;
            if (!merges_first) nodes[replica].copy |= bit(id);
            at(replica).unlogged &= ~bit(id);
            const bool is_accepted = merges_first ? accepts(replica, sender, writes_[id]) : passed_early;
            is_accepted ? acknowledge(replica, id) : static_cast<void>(++refusals_);
            if (sender != writes_[id].author) return;
            net.send(replica, sender.node, [=, this] { on_verdict(sender.node, replica, id, is_accepted); });
            if (write_odds != 0 && replica != sender.node && net.rng.one_in(8)) finish_write(replica, id);
        });
    }

    void acknowledge(NodeId replica, size_t id) {
        Write& write = writes_[id];
        if (rings_[write.epoch].has_quorum(write.acknowledged_by)) return;
        write.acknowledged_by |= only(replica);
        write.met_backing_off |= !at(replica).is_on;
        if (!rings_[write.epoch].has_quorum(write.acknowledged_by)) return;
        ++acknowledged_writes_;
        const auto count = [this, id] {
            acknowledged_ |= bit(id);
            check_safety();
        };
        // A replica without backing breaks its promise. Its word counts once the answers from before are
        // void.
        write.met_backing_off ? net.after(kCurrentMs, replica, count) : count();
    }

    void on_verdict(NodeId node, NodeId replica, size_t id, bool is_accepted) {
        std::vector<PendingWrite>& writes = at(node).writes;
        const auto write = std::ranges::find(writes, id, &PendingWrite::id);
        if (write == writes.end()) return;
        (is_accepted ? write->acknowledged_by : write->refused_by) |= only(replica);
        if (ring_of(node).has_quorum(write->acknowledged_by)) writes.erase(write);
    }

    // Rule 4: fetch.

    static void void_fetch(Backer& backer) {
        backer.fetched = Fetched::nothing;
        backer.fetch = 0;
        backer.fetch_begun_ms = kLongAgo;
    }

    void on_new_turn(Backer& backer, const Answer& answer) {
        if (!keeps(Rule::new_turns_need_a_fetch)) return;
        if (backer.fetch != 0 && !keeps(Rule::new_turns_void_running_fetches)) return;
        if (answer.backs && !keeps(Rule::fetches_follow_the_answer)) return;
        void_fetch(backer);
    }

    NodeSet sources_of(const Ring& ring) const {
        return keeps(Rule::fetches_are_from_present_replicas) ? ring.present : ring.present | ring.next;
    }

    void fetch(NodeId node, NodeId replica) {
        Backer& backer = at(node).backers[replica];
        if (backer.fetched == Fetched::all || (sources_of(ring_of(node)) & only(replica)) == 0) return;
        if (net.clock_ms(node) < backer.fetch_begun_ms + kFetchTimeoutMs) return;
        backer.fetch_begun_ms = net.clock_ms(node);
        backer.fetch = ++last_id_;
        net.send(node, replica, [=, this, id = backer.fetch] {
            const WriteSet copy = nodes[replica].copy;
            const Fetched result = is_catching_up(replica) ? Fetched::incomplete_copy : Fetched::all;
            net.after(fetch_ms + net.random_ms(fetch_jitter_ms), replica, [=, this] {
                net.send(replica, node, [=, this] { on_fetched(node, replica, id, copy, result); });
            });
        });
    }

    void on_fetched(NodeId node, NodeId replica, uint64_t id, WriteSet copy, Fetched result) {
        Backer& backer = at(node).backers[replica];
        if (backer.fetch != id) return;
        nodes[node].copy |= copy;
        backer.fetch = 0;
        backer.fetched = result;
        check_safety();
    }

    bool has_too_few_complete_copies(NodeId node) const {
        NodeSet usable = 0;
        for (NodeId replica = 0; replica < kNodes; ++replica)
            if (!net.suspects(node, replica) &&
                nodes[node].process.backers[replica].fetched != Fetched::incomplete_copy)
                usable |= only(replica);
        return !is_majority(usable, ring_of(node).present);
    }

    NodeSet fetched_by(NodeId node) const {
        const bool takes_any =
            !keeps(Rule::incomplete_copies_are_left_out) ||
            (keeps(Rule::incomplete_copies_are_a_last_resort) && has_too_few_complete_copies(node));
        NodeSet fetched = 0;
        for (NodeId replica = 0; replica < kNodes; ++replica)
            if (nodes[node].process.backers[replica].fetched >=
                (takes_any ? Fetched::incomplete_copy : Fetched::all))
                fetched |= only(replica);
        return fetched;
    }

    // Ring changes, and the switch.

    /// A node that has missed rings goes straight to the newest one. Its writes under the old ring fail.
    void store_ring(NodeId node) {
        const bool changes_replicas = ring_of(node).present != rings_.back().present;
        nodes[node].epoch = rings_.size() - 1;
        hear_of_ring(node, nodes[node].epoch);
        at(node).writes.clear();
        if (!changes_replicas) return;
        if (keeps(Rule::ring_steps_begin_new_turns)) ++at(node).promises.turns;
        if (!keeps(Rule::ring_steps_keep_promises)) at(node).promises.backed = {};
    }

    void tend_move() {
        const Ring& ring = rings_.back();
        const bool is_filled = keeps(Rule::fills_read_a_majority)
                                   ? is_majority(move_.filled_from, ring.present)
                                   : move_.filled_from != 0;
        if (!is_filled) return fill(static_cast<NodeId>(std::countr_zero(ring.next & ~ring.present)));
        if (!move_.filled_ms) move_.filled_ms = net.now_ms();
        // The node that drives the move may have a fast clock.
        const int64_t wait_ms = keeps(Rule::moves_finish_late) ? kFinishMoveMs * 100 / 110 : 0;
        if (net.now_ms() >= *move_.filled_ms + wait_ms) rings_.push_back({.order = move_.next});
    }

    void fill(NodeId node) {
        const size_t epoch = rings_.size() - 1;
        if (!net.is_running(node) || nodes[node].epoch != epoch || net.now_ms() < move_.asked_ms + kAskMs)
            return;
        move_.asked_ms = net.now_ms();
        for (const NodeId source : rings_.back().order) {
            net.send(node, source, [=, this] {
                hear_of_ring(source, epoch);
                if (nodes[source].epoch < epoch && keeps(Rule::fills_need_a_stored_ring)) return;
                net.send(source, node, [=, this, copy = nodes[source].copy] {
                    nodes[node].copy |= copy;
                    at(node).unlogged &= ~copy;
                    if (epoch + 1 == rings_.size()) move_.filled_from |= only(source);
                });
            });
        }
    }

    void switch_backing(NodeId node) {
        Process& self = at(node);
        self.is_on = !self.is_on;
        if (self.is_on) return;
        for (Backer& backer : self.backers) backer = {};
        if (keeps(Rule::switching_begins_new_turns)) self.promises.backed = {};
        if (keeps(Rule::switching_assumes_promises))
            self.promises.backs_nobody_until_ms = net.clock_ms(node) + kShortPromiseMs;
    }

    const Rule left_out_;
    std::vector<Ring> rings_ = {Ring{}};  // by epoch
    Move move_;
    std::vector<Write> writes_;
    WriteSet acknowledged_ = 0, ever_lost_ = 0;
    uint64_t last_id_ = 0;  // of actors and fetches
    size_t acknowledged_writes_ = 0, refusals_ = 0;
    bool is_safe_ = true;
};

}  // namespace torc::backing_model
