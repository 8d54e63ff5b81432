#include "tests/consensus/fake_cluster.h"

#include <algorithm>

namespace torc::consensus {
namespace {

constexpr int64_t kTickMs = 50;

bool contains(const std::vector<NodeId>& nodes, NodeId node) {
    return std::ranges::find(nodes, node) != nodes.end();
}

}  // namespace

void FakeNode::send(GroupId, NodeId to, std::string_view message, bool) {
    cluster.check_message(*this, message);
    cluster.post(id, to, message);
}

bool FakeNode::is_reachable(NodeId node) const {
    return cluster[node].group != nullptr && !cluster.cuts_.contains({id, node}) &&
           !cluster.cuts_.contains({node, id});
}

int64_t FakeNode::now_ms() const {
    return cluster.now_ms() * clock_percent / 100;
}

FakeCluster::FakeCluster(unsigned nodes, unsigned owners, uint64_t seed) : rng(seed), entries_(2) {
    std::vector<NodeId> first;
    for (NodeId id = 1; id <= nodes; ++id) {
        nodes_.push_back(std::make_unique<FakeNode>(*this, id));
        nodes_.back()->log.push_back({id <= owners ? kInitialData : kGarbage, 0});
        if (id <= owners) first.push_back(id);
    }
    set_ring(first);
    for (NodeId id = 1; id <= nodes; ++id) start(id);
}

void FakeCluster::require(bool holds, const char* rule, NodeId id) {
    if (holds || !violation_.empty()) return;
    violation_ = std::string(rule) + " on node " + std::to_string(id) + " at " + std::to_string(now_ms_);
}

// ---- the network

void FakeCluster::post(NodeId from, NodeId to, std::string_view bytes) {
    ++packets_sent;
    bytes_sent += bytes.size();
    largest_packet = std::max<uint64_t>(largest_packet, bytes.size());
    if (cuts_.contains({from, to}) || chance(faults.loss)) return;
    for (int copies = chance(faults.duplication) ? 2 : 1; copies > 0; --copies) {
        const uint64_t delay_ms = chance(faults.long_delay) ? rng.below(rng.one_in(4) ? 3000 : 100) : 0;
        Packet packet{from, to, now_ms_ + kStepMs + static_cast<int64_t>(delay_ms), std::string(bytes)};
        (withholds && withholds(packet) ? withheld : in_flight_).push_back(std::move(packet));
    }
}

void FakeCluster::deliver(const Packet& packet) {
    FakeNode& node = (*this)[packet.to];
    if (!node.group) return;
    require(node.group->receive(packet.from, packet.bytes, node, node.now_ms()), "malformed message",
            node.id);
}

void FakeCluster::lose_link(NodeId at, NodeId to) {
    FakeNode& node = (*this)[at];
    if (!node.group || at == to) return;
    node.group->on_link_lost(to, node, node.now_ms());
    check_commits(node);
}

void FakeCluster::cut_one_way(NodeId from, NodeId to) {
    if (from == to) return;
    cuts_.insert({from, to});
    std::erase_if(in_flight_, [&](const Packet& packet) { return packet.from == from && packet.to == to; });
    lose_link(from, to);
}

void FakeCluster::cut(NodeId a, NodeId b) {
    cut_one_way(a, b);
    cut_one_way(b, a);
}

void FakeCluster::isolate(NodeId id) {
    for (NodeId other = 1; other <= size(); ++other) cut(id, other);
}

void FakeCluster::heal() {
    cuts_.clear();
}

// ---- processes

void FakeCluster::crash(NodeId id) {
    FakeNode& node = (*this)[id];
    if (!node.group) return;
    node.group.reset();
    node.unsynced.clear();
    node.applying.reset();
    node.transfer.reset();
    node.reads.clear();
    node.open_changes = 0;
    node.log.resize(node.durable + 1 + rng.below(node.log.size() - node.durable));
    node.durable = node.log.size() - 1;
    for (NodeId other = 1; other <= size(); ++other) lose_link(other, id);
}

void FakeCluster::lose_power(NodeId id) {
    crash(id);
    FakeNode& node = (*this)[id];
    node.log.resize(node.synced + 1);
    node.durable = node.synced;
    node.promise.is_amnesiac = true;
}

void FakeCluster::lose_initial_data(NodeId id) {
    crash(id);
    FakeNode& node = (*this)[id];
    node.log = {{kGarbage, 0}};
    node.durable = node.synced = 0;
    node.has_prepared = false;
}

void FakeCluster::damage(NodeId id) {
    if ((*this)[id].group) group(id).give_up_copy();
}

void FakeCluster::start(NodeId id) {
    FakeNode& node = (*this)[id];
    if (node.group) return;
    const FakeNode::Record record = node.log.back();
    require(record.generation <= node.promise.generation, "logged under an unstored generation", id);
    const bool is_valid = record.generation == node.promise.generation;
    const Position last = is_valid ? entries_[record.copy].position : Position{};
    node.group = std::make_unique<Group>(0, id, node.promise, last, rng.next());
    if (node.redo_file && node.redo_file->generation == node.promise.generation) {
        node.group->sealed(entries_[node.redo_file->copy].position);
        node.transfer = {FakeNode::Transfer::Step::sealed, {}, *node.redo_file};
    }
    GroupMembers members = rings_[node.ring];
    members.has_prepared = node.has_prepared;
    node.group->set_members(members, node, node.now_ms());
}

bool FakeCluster::is_amnesiac(NodeId id) {
    FakeNode& node = (*this)[id];
    return node.promise.is_amnesiac || (node.group && node.group->status().is_amnesiac) ||
           std::ranges::any_of(node.unsynced, &Promise::is_amnesiac);
}

// ---- the ring

void FakeCluster::set_ring(std::vector<NodeId> owners, std::vector<NodeId> next_owners, bool is_joint) {
    GroupMembers members{rings_.size() + 1, 1, std::move(owners), std::move(next_owners), is_joint, {}};
    for (NodeId id = 1; id <= size(); ++id) {
        if (!contains(members.owners, id) && !contains(members.next_owners, id)) members.others.push_back(id);
    }
    rings_.push_back(std::move(members));
}

void FakeCluster::advance_move() {
    const GroupMembers now = members();
    const NodeId id = leader();
    if (now.next_owners.empty() || id == 0) return;
    const GroupStatus status = group(id).status();
    if (status.term.epoch != now.epoch) return;
    if (now.is_joint) return set_ring(now.next_owners);
    for (const GroupStatus::Follower& follower : status.followers) {
        if (!follower.is_in_sync && !contains(now.owners, follower.node)) return;
    }
    set_ring(now.owners, now.next_owners, true);
}

// ---- commands

Lsn FakeCluster::log(FakeNode& node, size_t copy) {
    node.log.push_back({copy, node.group->generation()});
    return node.log.size() - 1;
}

size_t FakeCluster::add_entry(FakeNode& node, const Position& position, std::string payload) {
    const FakeNode::Record record = node.log.back();
    require(record.copy != kGarbage && record.generation == node.group->generation(), "led with no data",
            node.id);
    require(entries_[record.copy].position.number + 1 == position.number, "skipped a number", node.id);
    require(position.term.node == node.id, "made an entry of another's term", node.id);
    require(by_position_.emplace(position, entries_.size()).second, "two entries share a position", node.id);
    entries_.push_back({position, record.copy, std::move(payload)});
    return entries_.size() - 1;
}

Position FakeCluster::append(FakeNode& node, size_t bytes) {
    const Position position = node.group->next_position();
    std::string payload = std::to_string(entries_.size());
    while (payload.size() < bytes) payload += payload + '.';
    payload.resize(bytes);
    const size_t entry = add_entry(node, position, std::move(payload));
    const std::string_view whole = entries_[entry].payload;
    node.group->append({whole.substr(0, bytes / 2), whole.substr(bytes / 2)}, log(node, entry));
    return position;
}

bool FakeCluster::open_change(NodeId id) {
    FakeNode& node = (*this)[id];
    if (!node.group || !node.group->begin_change(node.group->leadership().term)) return false;
    ++node.open_changes;
    return true;
}

void FakeCluster::close_change(NodeId id, bool appends) {
    FakeNode& node = (*this)[id];
    if (node.open_changes == 0) return;
    if (appends) append(node, 8);
    --node.open_changes;
    node.group->end_change();
}

std::optional<Position> FakeCluster::write(NodeId id, size_t bytes) {
    if (!open_change(id)) return std::nullopt;
    const Position position = append((*this)[id], bytes);
    close_change(id, false);
    return position;
}

bool FakeCluster::read(NodeId id) {
    if (!open_change(id)) return false;
    Group& leader = group(id);
    const Term term = leader.leadership().term;
    FakeNode& node = (*this)[id];
    if (uses_leases && leader.use_lease(node.now_ms()).is_valid) {
        require(by_position_.rbegin()->first.term == term, "held a lease beside a later leader", id);
        node.reads.push_back({term, 0, leader.last().number, committed(), false});
        ++leased_reads;
    } else {
        node.reads.push_back(
            {term, leader.want_confirmation(), leader.last().number, committed(), is_superseded(term)});
    }
    close_change(id, false);
    return true;
}

void FakeCluster::forward_read(NodeId id) {
    if (!(*this)[id].group) return;
    const Leadership known = group(id).leadership();
    if (known.confirms) forwarded_.push_back({known.term, 0, 0, committed(), is_superseded(known.term)});
}

void FakeCluster::deliver_forwarded() {
    for (FakeNode::Read read : std::exchange(forwarded_, {})) {
        FakeNode& node = (*this)[read.term.node];
        if (!node.group || !node.group->begin_change(read.term)) continue;
        read.number = node.group->last().number;
        node.reads.push_back(read);
        node.group->end_change();
    }
}

// ---- the oracle

NodeId FakeCluster::leader() {
    Term highest;
    for (const auto& node : nodes_) {
        const Leadership known = node->group ? node->group->leadership() : Leadership{};
        if (known.is_serving) highest = std::max(highest, known.term);
    }
    return highest.node;
}

bool FakeCluster::is_committed(const Position& position) const {
    return position.number <= committed() && entries_[committed_[position.number]].position == position;
}

bool FakeCluster::holds(NodeId id, const Position& position) {
    size_t at = (*this)[id].log.back().copy;
    while (entries_[at].position.number > position.number) at = entries_[at].previous;
    return entries_[at].position == position;
}

void FakeCluster::check_message(const FakeNode& sender, std::string_view bytes) {
    const Envelope envelope = decode_message(bytes).value_or(Envelope{});
    if (const auto* const vote = std::get_if<Vote>(&envelope.message)) {
        require(sender.promise.term == vote->term && sender.promise.is_amnesiac == vote->is_amnesiac,
                "voted before the promise was stored", sender.id);
        require(sender.open_changes == 0 && !sender.applying, "voted while the copy was changing", sender.id);
    } else if (const auto* const report = std::get_if<Report>(&envelope.message)) {
        require(report->logged <= entries_[sender.log[sender.durable].copy].position.number,
                "acknowledged more than the log has", sender.id);
    }
}

bool FakeCluster::is_superseded(const Term& term) {
    const auto has_moved_on = [&](const std::vector<NodeId>& nodes) {
        const auto is_later = [&](NodeId id) { return (*this)[id].promise.term > term; };
        return 2 * static_cast<size_t>(std::ranges::count_if(nodes, is_later)) > nodes.size();
    };
    const GroupMembers& members = rings_[term.epoch - 1];
    return has_moved_on(members.owners) || (members.is_joint && has_moved_on(members.next_owners));
}

void FakeCluster::check_commits(FakeNode& node) {
    const uint64_t number = node.group->committed();
    const Leadership known = node.group->leadership();
    size_t at = node.log.back().copy;
    if (known.term.node == node.id) {
        while (entries_[at].position.number > number) at = entries_[at].previous;
    }
    if (known.term.node != node.id || entries_[at].position.term != known.term) {
        require(!known.is_serving, "serves before a commit of its term", node.id);
        return require(number <= committed(), "invented a commit", node.id);
    }
    const uint64_t before = committed();
    committed_.resize(std::max(before, number) + 1);
    for (; entries_[at].position.number > before; at = entries_[at].previous) {
        committed_[entries_[at].position.number] = at;
    }
    require(committed_[entries_[at].position.number] == at, "a committed entry was lost", node.id);
}

void FakeCluster::check_reads(FakeNode& node) {
    std::erase_if(node.reads, [&](const FakeNode::Read& read) {
        if (node.group->leadership().term != read.term) return true;
        if (node.group->confirmed() < read.confirmation || node.group->committed() < read.number)
            return false;
        require(read.number >= read.committed_before, "a stale read", node.id);
        require(!read.was_superseded, "confirmed a term that a majority had left", node.id);
        ++reads_served;
        return true;
    });
}

// ---- a node's work

void FakeCluster::apply_entries(FakeNode& node) {
    for (;;) {
        if (!node.applying) node.applying = node.group->begin_apply();
        if (!node.applying || !works(node.holds_entries)) return;
        const Group::Entry entry = *std::exchange(node.applying, std::nullopt);
        if (chance(faults.stall / 4)) return node.group->cancel_apply();
        const bool is_own = entry.position.term.node == node.id && !by_position_.contains(entry.position);
        const size_t index = is_own ? add_entry(node, entry.position, "") : by_position_.at(entry.position);
        require(entries_[index].payload == entry.payload, "an entry was changed", node.id);
        require(entries_[index].previous == node.log.back().copy, "applied on another predecessor", node.id);
        require(entry.position.term <= node.promise.term, "applied before the promise was stored", node.id);
        node.group->finish_apply(log(node, index));
    }
}

void FakeCluster::advance_transfer(FakeNode& node) {
    using Step = FakeNode::Transfer::Step;
    if (!node.transfer) {
        const std::optional<Term> term = node.group->wanted_transfer();
        if (!term || !node.is_reachable(term->node) || group(term->node).leadership().term != *term) return;
        node.transfer = {
            Step::copied, *term, {(*this)[term->node].log.back().copy, node.group->generation()}};
        return;
    }
    FakeNode::Transfer& transfer = *node.transfer;
    if (transfer.step == Step::copied) {
        if (node.holds_seal) return;
        transfer.step = Step::sealing;
        if (transfer.record.generation != node.group->generation() ||
            !node.group->begin_seal(transfer.term)) {
            node.transfer.reset();
        }
    } else if (transfer.step == Step::sealing) {
        node.redo_file = transfer.record;
        node.group->sealed(entries_[transfer.record.copy].position);
        transfer.step = Step::sealed;
    } else if (!node.holds_redo) {
        node.durable = node.synced = log(node, transfer.record.copy);
        node.group->finish_transfer(node.durable);
        node.redo_file.reset();
        node.transfer.reset();
        ++node.transfers;
    }
}

void FakeCluster::work_on_disk(FakeNode& node) {
    if (works(node.holds_log)) node.durable = node.log.size() - 1;
    if (!node.holds_syncs && now_ms_ % 500 == 0) node.synced = node.durable;
    if (node.unsynced.empty() || !works(node.holds_promises)) return;
    const size_t count = faults.stall == 0 ? node.unsynced.size() : 1 + rng.below(node.unsynced.size());
    node.promise = node.unsynced[count - 1];
    node.unsynced.erase(node.unsynced.begin(), node.unsynced.begin() + static_cast<ptrdiff_t>(count));
    node.group->on_promise_stored(node.promise, node, node.now_ms());
    check_commits(node);
}

void FakeCluster::work(FakeNode& node) {
    if (node.ring + 1 < rings_.size() && works(node.holds_ring) && (faults.stall == 0 || rng.one_in(10))) {
        node.ring = rings_.size() - 1;
        node.group->set_members(rings_.back(), node, node.now_ms());
    }
    apply_entries(node);
    if (works(false)) advance_transfer(node);
    work_on_disk(node);
    node.group->flush(node.durable, node, node.now_ms());
    check_commits(node);
    if ((now_ms_ + static_cast<int64_t>(node.id) * kStepMs) % kTickMs == 0) {
        node.group->on_tick({backlog_bytes}, node, node.now_ms());
        check_commits(node);
    }
    check_reads(node);
}

void FakeCluster::step() {
    now_ms_ += kStepMs;
    for (Packet& packet : std::exchange(in_flight_, {})) {
        if (packet.due_ms <= now_ms_) {
            deliver(packet);
        } else {
            in_flight_.push_back(std::move(packet));
        }
    }
    for (const auto& node : nodes_) {
        if (node->group) work(*node);
    }
}

void FakeCluster::run(int64_t ms) {
    for (const int64_t end_ms = now_ms_ + ms; now_ms_ < end_ms;) step();
}

bool FakeCluster::run_until(const std::function<bool()>& is_done, int64_t limit_ms) {
    for (const int64_t end_ms = now_ms_ + limit_ms; !is_done(); step()) {
        if (now_ms_ >= end_ms) return false;
    }
    return true;
}

}  // namespace torc::consensus
