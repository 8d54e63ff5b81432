#include "node/leaderless/quorum/join_op.h"

#include <algorithm>
#include <boost/range/join.hpp>

#include "base/check.h"
#include "base/cluster_errors.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/internal_commands.h"
#include "node/leaderless/quorum/write_op.h"
#include "node/leaderless/transfer/reconciler.h"
#include "node/local/clients/client_core.h"
#include "node/local/clients/paused_clients.h"
#include "node/peers/peer_layer.h"
#include "repl/paged/paged_cell.h"

namespace torc {

namespace {

constexpr int64_t kAllAliveNs = 500'000'000;
constexpr std::string_view kDamaged = "-CORRUPT";

/// Those that are well-formed.
std::map<std::string_view, std::string_view> cells_by_key(std::string_view changes) {
    std::map<std::string_view, std::string_view> cells;
    while (const auto change = next_change(changes))
        if (CellView::parse(change->cell)) cells.emplace(change->key, change->cell);
    return cells;
}

std::string_view cell_in(const std::map<std::string_view, std::string_view>& cells, std::string_view key) {
    const auto found = cells.find(key);
    return found == cells.end() ? std::string_view() : found->second;
}

uint64_t bytes_of_words(const std::vector<std::string>& words) {
    uint64_t bytes = 0;
    for (const std::string& word : words) bytes += word.size();
    return bytes;
}

std::vector<std::string_view> views_of(const std::vector<std::string>& keys) {
    return {keys.begin(), keys.end()};
}

bool covers_cell(std::string_view own, std::string_view other) {
    const auto view = CellView::parse(other);
    if (own.empty() || !view || !view->is_sound()) return false;
    std::string merged;
    return is_paged_cell(own) ? has_all_of(own, other) : merge_cells(merged, own, other, SIZE_MAX) == Merged::unchanged;
}

}  // namespace

JoinOp::JoinOp(PeerLayer& peers, Reconciler& reconciler, ClientCore& client, ShardId shard, std::vector<std::string> keys,
               JoinTerms terms)
    : peers_(peers),
      reconciler_(reconciler),
      client_(client.replies),
      shard_(shard),
      keys_(std::move(keys)),
      terms_(terms),
      sloppy_(peers.levels.sloppy(client)),
      born_ns_(peers.clock.now_ns()),
      answered_ms_(peers.clock.now_ms()),
      pauses_(peers.fencing.pauses()) {}

bool JoinOp::start() {
    plan_ = peers_.plans.shared_plan(shard_, peers_.cluster.placement.most(keys_));
    quorum_ = ReadQuorum(*plan_, {terms_.level, sloppy_, peers_.plans.ring().epoch(), terms_.needs_former_replicas});
    if (terms_.own_damaged) own_is_damaged();
    for (size_t i = 0; i < plan_->owners; ++i) {
        const Replica& replica = plan_->replicas[i];
        if (!replica.self && (terms_.skips_suspects ? replica.alive : replica.usable))
            answers_.push_back({replica.id, i, false, false, {}});
    }
    find_needed_former_replicas();
    return !ask_former_replicas() && ask_replicas();
}

void JoinOp::find_needed_former_replicas() {
    for (const FormerReplica& former : peers_.plans.topology().former_replicas) {
        const auto may_hold = [&](const std::string& key) {
            return former.copies == peers_.cluster.placement.copies(key) && former.shards[shard_of(key_slot(key))];
        };
        if (former.node == peers_.cluster.self || std::ranges::none_of(keys_, may_hold)) continue;
        // At other levels, the majority of one datacenter counts.
        const size_t replicas =
            terms_.level == Consistency::quorum ? peers_.plans.plan(shard_, former.copies).owners : former.copies;
        quorum_.add_former(former.node, replicas);
    }
}

/// Keys with a reduced replication factor change their replicas when a switch of coordinators reorders the
/// owners. The other owners are asked first, because they drop a key once its new replicas have it. Returns
/// false if none was asked.
bool JoinOp::ask_former_replicas() {
    if (peers_.cluster.placement.is_plain()) return false;
    const bool is_catching_up = !std::ranges::all_of(plan_->replicas, &Replica::settled);
    const ReadMessage message{number, true, {keys_.begin(), keys_.end()}};
    for (const Replica& other : peers_.plans.plan(shard_).replicas) {
        const bool may_hold = quorum_.awaits_former(other.id) || (is_catching_up && answer_of(other.id) == nullptr);
        if (may_hold && other.owner && other.alive && !other.self && peers_.links.send(other.id, message))
            former_.push_back({other.id, 0, true, false, {}});
    }
    return !former_.empty();
}

bool JoinOp::on_former_reply(NodeId from, std::string_view changes) {
    for (Answer& answer : former_)
        if (answer.node == from && std::exchange(answer.waiting, false)) answer.changes = changes;
    return std::ranges::none_of(former_, &Answer::waiting) && ask_replicas();
}

bool JoinOp::ask_replicas() {
    phase_ = Phase::reading;
    if (quorum_.lacks_former()) {
        terms_.must = true;
        ReadQuorum reachable = quorum_;
        for (const Answer& answer : answers_) reachable.count(answer.place);
        if (!reachable.overlaps_former_quorums()) return finish(false);
    }
    if (answers_.empty() && !add_next_owners()) {
        if (former_.empty() || terms_.own_damaged) return finish(met());
        merge();
        return false;
    }
    ClusterCounters::add(peers_.cluster.counters.quorum_joins);
    ask(!terms_.all_alive && healthy_replicas_suffice());
    return false;
}

/// A replica with a faulty disk may not take its read repair, so it is asked only if the others are late.
bool JoinOp::healthy_replicas_suffice() const {
    Quorum healthy = quorum_;
    for (const Answer& answer : answers_) {
        const Replica& replica = plan_->replicas[answer.place];
        if (replica.alive && replica.disk == DiskState::healthy) healthy.count(answer.place);
    }
    return healthy.met() && healthy.answers() > 1;
}

/// A new replica may have much to be repaired, so it is asked only in place of a replica that stays and is late.
/// Returns true if it has added a replica to ask.
bool JoinOp::add_next_owners() {
    if (!terms_.must || !quorum_.met() || quorum_.overlaps_next_quorums()) return false;
    const bool is_late = (peers_.clock.now_ns() - born_ns_) / 1'000'000 >= WriteOp::kSilenceMs ||
                         std::ranges::none_of(answers_, [this](const Answer& answer) {
                             return answer.waiting && plan_->replicas[answer.place].alive;
                         });
    if (!is_late) return false;
    const size_t known = answers_.size();
    for (size_t i = plan_->owners; i < plan_->replicas.size(); ++i) {
        const Replica& replica = plan_->replicas[i];
        if (replica.self)
            quorum_.count(i);  // it is about to merge all answers
        else if (replica.usable && answer_of(replica.id) == nullptr)
            answers_.push_back({replica.id, i, false, false, {}});
    }
    return answers_.size() != known;
}

/// Whoever hasn't answered and isn't being waited for: its link wasn't up yet, or has broken.
void JoinOp::ask(bool only_healthy) {
    const ReadMessage message{number, true, {keys_.begin(), keys_.end()}};
    for (Answer& answer : answers_)
        if (!answer.waiting && !quorum_.counted(answer.place) &&
            (!only_healthy || plan_->replicas[answer.place].disk == DiskState::healthy))
            answer.waiting = peers_.links.send(answer.node, message);
}

bool JoinOp::on_tick(int64_t) {
    if (phase_ == Phase::collecting) {
        const int64_t waited_ms = (peers_.clock.now_ns() - born_ns_) / 1'000'000;
        return waited_ms >= peers_.clock.request_timeout_ms() / 4 && ask_replicas();
    }
    if (phase_ == Phase::repairing) {
        for (Answer& answer : answers_)
            if (std::exchange(answer.must_reconcile_again, false)) reconcile(answer);
        if (peers_.clock.now_ms() - repairing_since_ms_ >= WriteOp::kSilenceMs) repair_unread_replicas();
        return finish_if_repaired();
    }
    if (phase_ == Phase::reading) {
        add_next_owners();
        ask();
    }
    if (peers_.clock.now_ns() - born_ns_ >= kAllAliveNs) terms_.all_alive = false;
    if (phase_ == Phase::reading && (enough() || (terms_.skips_suspects && !awaits_live_replica()))) merge();
    return phase_ == Phase::over;
}

bool JoinOp::awaits_live_replica() const {
    return std::ranges::any_of(answers_, [this](const Answer& answer) {
        const Peer* const peer = peers_.plans.topology().peer(answer.node);
        return !quorum_.counted(answer.place) && peer != nullptr && peer->liveness == Liveness::alive;
    });
}

JoinOp::Answer* JoinOp::answer_of(NodeId node) {
    const auto at = std::ranges::find(answers_, node, &Answer::node);
    return at == answers_.end() ? nullptr : &*at;
}

/// What this node answered itself was no answer.
void JoinOp::own_is_damaged() {
    terms_.own_damaged = terms_.must = true;
    quorum_.discount_own_copy();
    terms_.level = quorum_.level();
}

/// A read of one is met by our own copy: then all who answer in time are waited for.
bool JoinOp::enough() const {
    const bool awaited = terms_.all_alive && std::ranges::any_of(answers_, [this](const Answer& answer) {
                             return answer.waiting && plan_->replicas[answer.place].alive;
                         });
    // A read repairs the holders of leases too, so that their own reads show nothing older afterwards.
    return met() && (quorum_.answers() > 1 || plan_->owners == 1 || terms_.own_damaged) && !awaited &&
           !(terms_.must && peers_.grantor.must_wait_for_any(*plan_, quorum_, answered_ms_));
}

bool JoinOp::on_read_reply(NodeId from, const ReadReply& reply) {
    if (phase_ == Phase::collecting) {
        if (reply.status != BusStatus::done) return on_former_reply(from, {});
        quorum_.count_former(from);
        return on_former_reply(from, reply.changes);
    }
    Answer* answer = answer_of(from);
    if (answer == nullptr || !answer->waiting || phase_ != Phase::reading) return false;
    answer->waiting = false;
    if (reply.status == BusStatus::done) {
        answer->changes = reply.changes;
        quorum_.count(answer->place);
        answered_ms_ = peers_.clock.now_ms();
    }
    if (enough()) {
        merge();
        return false;
    }
    if (add_next_owners()) ask();
    // Too few, and nobody is left to wait for; before the deadline a lost one may come back.
    const bool nobody_left = std::ranges::none_of(answers_, &Answer::waiting);
    if (nobody_left && !terms_.must && !terms_.needs_level &&
        quorum_.answers() > (plan_->self_owns() ? 1u : 0u))
        merge();
    return false;
}

void JoinOp::merge() {
    phase_ = Phase::merging;
    has_fetched_ = fetch_failed_ = false;
    std::vector<std::string> words = {terms_.own_damaged ? "heal" : "join"};
    for (const Answer& answer : boost::join(answers_, former_)) {
        std::string_view rest = answer.changes;
        while (const auto change = next_change(rest)) {
            if (is_paged_cell(change->cell)) {
                // What is damaged here goes before the elements have come.
                if (terms_.own_damaged) peers_.cluster.unsettle(shard_of(key_slot(change->key)));
                continue;
            }
            words.emplace_back(change->key);
            words.emplace_back(change->cell);
        }
    }
    if (terms_.own_damaged) return heal(std::move(words));
    if (words.size() == 1) return run(nullptr, {"ping"});
    if (peers_.local.log_refuses_data(bytes_of_words(words))) return merge_without_room(std::move(words));
    run(&kJoinCommand, words);
}

template <class Then>
void JoinOp::read_own_cells(Then then) {
    std::vector<std::string> words = {"cells"};
    words.insert(words.end(), keys_.begin(), keys_.end());
    auto on_reply = [peers = &peers_, op = number, this, then = std::move(then)](std::string_view mine) {
        if (!peers->ops.has(op)) return;
        if (mine.starts_with(kDamaged) && !terms_.own_damaged) return ask_others();
        if (is_disk_error(mine)) return end_for_disk_fault();
        const Cells cells = cells_by_key(raw_reply(mine).value_or(std::string_view()));
        if (peers_.cluster.disk != DiskState::healthy || peers_.local.log_refuses_data()) find_newer_replica(cells);
        then(cells);
    };
    peers_.runner.run(&kCellsCommand, words, {}, std::move(on_reply));
}

/// The replica must be strictly ahead, so that a read which moves there can't come back.
void JoinOp::find_newer_replica(const Cells& mine) {
    const auto covers = [](const Cells& cells, const Cells& others) {
        return std::ranges::all_of(
            others, [&](const auto& other) { return has_all_of(cell_in(cells, other.first), other.second); });
    };
    for (const Answer& answer : answers_)
        if (const Cells theirs = cells_by_key(answer.changes); covers(theirs, mine) && !covers(mine, theirs))
            newer_replica_ = answer.node;
}

bool JoinOp::may_merge_unlogged() const {
    return terms_.merges_unlogged && peers_.local.may_merge_unlogged();
}

/// Only the cells that this node lacks need space, and usually there are none.
void JoinOp::merge_without_room(std::vector<std::string> words) {
    read_own_cells([this, words = std::move(words)](const Cells& mine) {
        std::vector<std::string> lacking = {words.front()};
        for (size_t i = 1; i < words.size(); i += 2)
            if (!covers_cell(cell_in(mine, words[i]), words[i + 1])) lacking.insert(lacking.end(), {words[i], words[i + 1]});
        if (lacking.size() == 1) return merged();
        if (!may_merge_unlogged() && !peers_.local.borrow_space(bytes_of_words(lacking))) return end_for_disk_fault();
        run(&kJoinCommand, lacking);
    });
}

/// Not even a write may go on, since this node's copy may lack what the others have answered.
void JoinOp::end_for_disk_fault() {
    if (ClientCore* const client = client_->client()) {
        client->cluster.attempt.join_met_disk_fault = true;
        client->cluster.attempt.newer_replica = newer_replica_;
        client->cluster.attempt.joined = false;
        resume_routing(*client);
    }
    peers_.ops.remove(number);
}

/// As merge(), and what is damaged here and nobody else has is gone.
void JoinOp::heal(std::vector<std::string> words) {
    TORC_CHECK(met() && (plan_->self < 0 || !quorum_.counted(static_cast<size_t>(plan_->self))));  // Invariant 11
    const auto has = [](std::string_view changes, std::string_view key) {
        while (const auto change = next_change(changes))
            if (change->key == key) return !is_paged_cell(change->cell);
        return false;
    };
    for (const std::string& key : keys_) {
        if (std::ranges::any_of(answers_, [&](const Answer& answer) { return has(answer.changes, key); }))
            continue;
        words.push_back(key);
        words.emplace_back();
    }
    run(&kHealCommand, words);
}

/// A command of the node's own, and then the next step.
void JoinOp::run(const CommandSpec* spec, const std::vector<std::string>& words) {
    BusExecutor::Settings settings;
    if (spec == nullptr) settings.trace.flags = kTraced;  // no client has sent it
    // The op may be gone, by its deadline, when it comes back.
    peers_.runner.run(spec, words, settings, [peers = &peers_, op = number, this](std::string_view reply) {
        if (!peers->ops.has(op)) return;
        if (reply.starts_with(kDamaged) && !terms_.own_damaged) return ask_others();
        if (is_disk_error(reply)) return end_for_disk_fault();
        if (terms_.merges_unlogged && has_error_code(reply, kInDoubt)) return merge();  // rechecks the copy
        reply.starts_with('-') ? not_merged() : merged();
    });
}

/// Our copy has turned out to be damaged: more answers may be needed.
void JoinOp::ask_others() {
    own_is_damaged();
    if (enough()) return merge();
    phase_ = Phase::reading;
    // What came while nobody listened is asked for again.
    for (Answer& answer : answers_) answer.waiting = false;
    ask();
}

/// The log or the memory is full: what others have can't be answered from here.
void JoinOp::not_merged() {
    if (peers_.local.log_refuses_data()) return end_for_disk_fault();
    if (!terms_.must && !terms_.needs_level && !is_behind()) return merged();
    if (finish(false)) peers_.ops.remove(number);
}

void JoinOp::merged() {
    read_own_cells([this](const Cells& mine) {
        if (std::exchange(has_fetched_, true) || !fetch_behind_heads(mine)) repair(mine);
    });
}

bool JoinOp::fetch_behind_heads(const Cells& mine) {
    const auto fetched = [&peers = peers_, op = number, this](bool good) {
        if (!peers.ops.has(op)) return;
        fetch_failed_ |= !good;
        if (--fetching_ == 0) fetch_failed_ ? not_merged() : merged();
    };
    for (const Answer& answer : boost::join(answers_, former_)) {
        std::vector<std::string_view> keys;
        for (std::string_view rest = answer.changes; const auto change = next_change(rest);)
            if (is_paged_cell(change->cell) && CellView::parse(change->cell) &&
                !has_all_of(cell_in(mine, change->key), change->cell)) {
                keys.push_back(change->key);
                lacks_heavy_ |= is_heavy_collection(change->cell, peers_.cluster.most_light_weight());
            }
        if (keys.empty()) continue;
        const bool has_begun = (!peers_.local.log_is_failing() || may_merge_unlogged()) &&
                               reconciler_.reconcile(answer.node, keys, fetched);
        fetching_ += has_begun ? 1 : 0;
        fetch_failed_ |= !has_begun;
    }
    if (fetching_ != 0 || !fetch_failed_) return fetching_ != 0;
    not_merged();
    return true;
}

void JoinOp::repair(const Cells& mine) {
    phase_ = Phase::repairing;
    repairing_since_ms_ = peers_.clock.now_ms();
    if (ClientCore* const client = client_->client()) {
        ClusterClient::Attempt& attempt = client->cluster.attempt;
        attempt.repaired_keys = static_cast<uint32_t>(keys_.size());
        attempt.repaired_digest = 0;
        for (const std::string& key : keys_) attempt.repaired_digest += cell_digest(cell_in(mine, key));
    }
    bool has_stale_replica = false, has_unread_replica = false;
    for (Answer& answer : answers_) {
        has_unread_replica |= !quorum_.counted(answer.place);
        if (!quorum_.counted(answer.place)) continue;
        repair(answer, mine);
        has_stale_replica |= !answer.is_up_to_date;
    }
    if (terms_.must && has_stale_replica && has_unread_replica)
        for (const auto& [key, cell] : mine) append_change(cells_for_unread_, key, cell);
    if (finish_if_repaired()) peers_.ops.remove(number);
}

/// Sends all cells to the replicas that weren't read, in place of one whose repair has failed or is late.
void JoinOp::repair_unread_replicas() {
    if (!terms_.must || std::exchange(has_repaired_unread_, true)) return;
    const Cells mine = cells_by_key(cells_for_unread_);
    for (Answer& answer : answers_) {
        const bool is_reachable = plan_->replicas[answer.place].alive && peers_.links.dialled(answer.node) != nullptr;
        if (is_reachable && !quorum_.counted(answer.place)) repair(answer, mine);
    }
}

/// True if so many replicas are up to date that no later quorum read can miss the cells.
bool JoinOp::quorum_is_up_to_date() const {
    const Consistency level = terms_.level == Consistency::all ? Consistency::quorum : terms_.level;
    ReadQuorum holders(*plan_, {level, sloppy_});
    if (plan_->self >= 0) holders.count(static_cast<size_t>(plan_->self));
    for (const Answer& answer : answers_)
        if (answer.is_up_to_date) holders.count(answer.place);
    return holders.suffices() && !peers_.grantor.must_wait_for_any(*plan_, holders, answered_ms_);
}

/// If too many replicas refuse the cells, the read is answered all the same. A cluster with full disks
/// couldn't otherwise read a key whose last write got -INDOUBT.
bool JoinOp::finish_if_repaired() {
    const auto has_failed = [this](const Answer& answer) {
        return quorum_.counted(answer.place) && !answer.repairing && !answer.is_up_to_date;
    };
    if (std::ranges::any_of(answers_, has_failed)) repair_unread_replicas();
    const bool is_over =
        std::ranges::none_of(answers_, &Answer::repairing) || (has_repaired_unread_ && quorum_is_up_to_date());
    return is_over && !awaits_newer_ring() && finish(met());
}

void JoinOp::repair(Answer& answer, const Cells& mine) {
    const Cells theirs = cells_by_key(answer.changes);
    std::string changes;
    for (const auto& [key, cell] : mine) {
        const uint64_t from = cell_digest(cell_in(theirs, key)), to = cell_digest(cell);
        if (from == to) continue;
        if (is_paged_cell(cell)) {
            answer.lacks_more |= !peers_.cluster.deltas.append_since(changes, shard_of(key_slot(key)), key, from, to);
            answer.in_pages.emplace_back(key);
        } else {
            append_change(changes, key, cell);
        }
    }
    answer.is_up_to_date = changes.empty() && !answer.lacks_more;
    if (answer.is_up_to_date) return;
    ClusterCounters::add(peers_.cluster.counters.read_repairs);
    answer.repairing = answer.waiting = true;
    if (changes.empty()) return reconcile(answer);
    if (!peers_.repairs.send(answer.node, MergeMessage{number, MergeReason::repair, changes}))
        end_repair(answer, RepairResult::unconfirmed);
}

void JoinOp::reconcile(Answer& answer) {
    if (!terms_.must) {  // it may take long, and a write has its own quorum
        for (const std::string& key : answer.in_pages) reconciler_.want(answer.node, key);
        return end_repair(answer, RepairResult::unconfirmed);
    }
    const auto done = [&peers = peers_, op = number, this, &answer](bool good) {
        peers.ops.step(op, [&](BusOp&) {
            if (!answer.repairing) return false;
            on_reconciled(answer, good);
            return finish_if_repaired();
        });
    };
    if (!reconciler_.reconcile(answer.node, views_of(answer.in_pages), done)) on_reconciled(answer, false);
}

/// A reachable replica that hasn't refused is tried again until the deadline.
void JoinOp::on_reconciled(Answer& answer, bool good) {
    if (good) return end_repair(answer, RepairResult::confirmed);
    if (peers_.links.dialled(answer.node) == nullptr || reconciler_.is_refused(answer.node, views_of(answer.in_pages)))
        return end_repair(answer, RepairResult::unconfirmed);
    answer.must_reconcile_again = true;
}

bool JoinOp::on_ack(NodeId from, const AckMessage& ack) {
    Answer* answer = answer_of(from);
    if (answer == nullptr || !answer->repairing) return false;
    if (ack.status == BusStatus::unlike) answer->in_pages = keys_;  // none of them was joined
    if (ack.status == BusStatus::unlike || answer->lacks_more)
        reconcile(*answer);
    else if (ack.status == BusStatus::done)
        end_repair(*answer, RepairResult::confirmed);
    else
        end_repair(*answer, ack.status == BusStatus::later ? RepairResult::lost : RepairResult::unconfirmed);
    return finish_if_repaired();
}

/// After a lost repair, the command's reply waits for another comparison of digests. An unconfirmed repair counts as
/// lost if there is no link.
void JoinOp::end_repair(Answer& answer, RepairResult result) {
    answer.repairing = answer.waiting = answer.must_reconcile_again = false;
    answer.is_up_to_date = result == RepairResult::confirmed;
    ClientCore* const client = client_->client();
    if (client == nullptr || answer.is_up_to_date) return;
    if (result == RepairResult::lost || peers_.links.dialled(answer.node) == nullptr)
        client->cluster.attempt.repair_was_lost = true;
}

bool JoinOp::on_peer_lost(NodeId peer) {
    if (phase_ == Phase::collecting) return on_former_reply(peer, {});
    Answer* answer = answer_of(peer);
    if (answer == nullptr || !answer->waiting) return false;
    if (phase_ == Phase::repairing) {
        if (!answer->repairing) return false;
        end_repair(*answer, RepairResult::lost);
        return finish_if_repaired();
    }
    return on_read_reply(peer, {number, BusStatus::refused, 0, {}});
}

bool JoinOp::delays_handover(int64_t /*since_ns*/) const {
    return peers_.plans.ring().state().next_swap.has_value();
}

bool JoinOp::awaits_newer_ring() const {
    return terms_.must && peers_.plans.awaits_newer_ring();
}

bool JoinOp::on_deadline() {
    if (awaits_newer_ring()) return finish(false);
    // What others answered must be here before a read may count them.
    return finish(met() && phase_ == Phase::repairing && (!terms_.must || quorum_is_up_to_date()));
}

/// Only a replica compares digests again after a lost repair. Replicas may also turn away the cells of a node
/// outside the ring.
bool JoinOp::would_show_unconfirmed_cells() const {
    const ClientCore* const client = client_->client();
    if (client == nullptr || phase_ != Phase::repairing || !terms_.must || terms_.level == Consistency::one) return false;
    const bool is_member = peers_.plans.ring().is_member(peers_.cluster.self);
    return (client->cluster.attempt.repair_was_lost || !is_member) && !plan_->self_owns() && !quorum_is_up_to_date();
}

bool JoinOp::finish(bool met) {
    if (phase_ == Phase::over) return true;
    const bool is_of_older_ring = met && terms_.must && quorum_.is_outdated(peers_.plans.ring().epoch());
    met = met && !is_of_older_ring && !would_show_unconfirmed_cells();
    phase_ = Phase::over;
    if (terms_.must && met) peers_.times.count(false, terms_.level, peers_.clock.now_ns() - born_ns_);
    if (ClientCore* client = client_->client()) {
        resume_routing(*client);
        // While this node stood still others may have decided: the command is routed as if it had just come.
        client->cluster.attempt.joined = pauses_ == peers_.fencing.pauses() && !is_of_older_ring;
        client->cluster.attempt.caught_up &= client->cluster.attempt.joined;
        client->cluster.attempt.adds_blindly &= !met;
        client->cluster.attempt.overwrites_blindly &= !met;
        client->cluster.attempt.join_failed =
            client->cluster.attempt.joined && (terms_.must || terms_.needs_level || is_behind()) && !met;
        client->cluster.command.was_damaged = client->cluster.attempt.joined && terms_.own_damaged;
    }
    return true;
}

}  // namespace torc
