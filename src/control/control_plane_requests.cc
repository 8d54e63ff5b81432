// What nodes ask of each other about the ring: to be let in, to meet (CLUSTER MEET).
#include <fmt/format.h>

#include <algorithm>

#include "base/io/log.h"
#include "cluster/wire/wire.h"
#include "control/control_plane.h"
#include "control/levels/joint_move.h"

namespace torc {
namespace {

constexpr size_t kLongestName = 255, kLongestRefusal = 1024;
/// Before the next one is asked: so long it may take who was asked to propose it.
constexpr uint64_t kSeeksOfOne = 20;
constexpr int64_t kRefusalLastsMs = 5000;
/// Nobody to ask: said after some seconds, and then once a minute.
constexpr uint64_t kSeeksBeforeWarning = 10, kSeeksPerWarning = 120;
constexpr int64_t kMeetMs = 30'000, kMeetAgainMs = 1000;
constexpr size_t kMostMeetings = 256;

}  // namespace

void ControlPlane::send_request(NodeId to, RequestKind kind, const RingMember& member, NodeId node) {
    WireWriter writer;
    writer.u8(static_cast<uint8_t>(kind));
    writer.u64(member.id);
    writer.string(member.datacenter);
    writer.string(member.rack);
    writer.u32(member.vnodes);
    writer.u64(node);
    writer.u64(agreement_.ring().cluster_id);
    writer.u64(agreement_.ring().epoch);
    writer.u64(agreement_.ring().members.size());
    if (link_version(to) >= kBusVersionLinearizable) write_admission_terms(writer, terms_for(to));
    send(to, kRequest, writer.bytes());
}

void ControlPlane::on_request(NodeId from, std::string_view payload) {
    WireReader reader(payload);
    const uint8_t kind = reader.u8();
    RingMember member;
    member.id = reader.u64();
    member.datacenter = reader.string(kLongestName);
    member.rack = reader.string(kLongestName);
    member.vnodes = reader.u32();
    const NodeId node = reader.u64();
    const uint64_t their_cluster = reader.u64();
    (void)reader.u64();
    const uint64_t their_members = reader.u64();
    const AdmissionTerms terms = read_admission_terms(reader);
    if (!reader.finished() || member.id != from) return;
    switch (static_cast<RequestKind>(kind)) {
        case RequestKind::meet:
            membership_->welcome(from);
            return on_meet_request(from, their_cluster, their_members, terms);
        case RequestKind::join:
        case RequestKind::come_back:
        case RequestKind::replace: {
            RingStep step;
            const bool replaces = kind == static_cast<uint8_t>(RequestKind::replace) ||
                                  agreement_.ring().member(node) != nullptr;
            step.kind = replaces ? RingStep::Kind::replace : RingStep::Kind::join;
            step.member = member;
            step.node = node;
            return on_join_request(std::move(step), terms);
        }
        case RequestKind::leave:
        case RequestKind::finish:
            return;
    }
}

void ControlPlane::on_meet_request(NodeId from, uint64_t their_cluster, uint64_t their_members,
                                   const AdmissionTerms& theirs) {
    const RingState& ring = agreement_.ring();
    if (their_cluster == ring.cluster_id) return;
    if (ring.cluster_id == 0 || their_cluster == 0) {
        next_seek_ms_ = 0;  // who has no ring asks to be let in
        return;
    }
    const AdmissionTerms ours = terms_for(from);
    const bool alone = ring.members.size() == 1 && !ring.move;
    const bool we_can_go = alone && !(ours.has_own_keys && theirs.has_linearizable_ring);
    const bool they_can_come = their_members <= 1 && !(theirs.has_own_keys && ours.has_linearizable_ring);
    // When two lone nodes meet, one gives its ring up, even if both were told to meet at once. A ring with
    // linearizable keys stays if it can; a peer of an older release goes by the ids alone.
    const bool goes_by_id = ours.has_linearizable_ring == theirs.has_linearizable_ring ||
                            link_version(from) < kBusVersionLinearizable;
    const bool is_our_turn = goes_by_id ? settings_.self.id > from : theirs.has_linearizable_ring;
    if (we_can_go && (!they_can_come || is_our_turn)) {
        // Their ring takes us in; what we hold comes along.
        if (auto gone = agreement_.dissolve(); !gone) return note(gone.error().message);
        log_notice("Node {} asks this one to join its cluster {:016x}", node_name(from), their_cluster);
        on_ring_adopted();
        // While each had a ring of its own neither listened to the other's gossip.
        refresh_facts();
        membership_->on_contact(from, now());
        next_seek_ms_ = 0;
    } else if (they_can_come) {
        send_request(from, RequestKind::meet, settings_.self, 0);
    } else if (!alone && their_members > 1) {
        note_once("two clusters of several nodes never merge: node " + node_name(from) + " was refused");
    } else {
        note_once("a node that holds keys can't join a cluster with linearizable keys: node " +
                  node_name(from) + " was refused");
    }
}

void ControlPlane::on_join_request(RingStep step, const AdmissionTerms& terms) {
    const RingState& ring = agreement_.ring();
    const NodeId joiner = step.member.id;
    if (ring.cluster_id == 0 || ring.member(joiner) != nullptr || ring.move || ring.level_switch ||
        wish_ != 0)
        return;
    // Forgotten, and not yet heard of again: nobody would listen to it.
    if (membership_->find(joiner) == nullptr) return;
    const bool is_old = link_version(joiner) < kBusVersionLinearizable;
    std::string obstacle = is_old && ring.has_used_levels()
                               ? "it runs a release that doesn't support linearizable keys"
                               : obstacle_to_joining(terms, ring.linearizable);
    if (obstacle.empty()) obstacle = obstacle_to_moving(cluster_, now().monotonic_ms);
    if (!obstacle.empty()) {
        note_once(fmt::format("Node {} can't join: {}", node_name(joiner), obstacle));
        return send(joiner, kJoinRefusal, obstacle);
    }
    step.of_epoch = ring.epoch;
    step.may_be_spare =
        link_version(joiner) >= kBusVersionSpares && member_older_than(kBusVersionSpares) == nullptr;
    wish_ = agreement_.propose(step, now().monotonic_ms);
    const std::string place =
        step.kind == RingStep::Kind::replace ? " as a replacement for " + node_name(step.node) : "";
    log_notice("Node {} asks to join{}; proposing epoch {}", node_name(joiner), place, ring.epoch + 1);
}

void ControlPlane::on_join_refusal(NodeId from, std::string_view reason) {
    refused_by_ = from;
    refused_at_ms_ = now().monotonic_ms;
    if (agreement_.ring().cluster_id != 0 || reason.size() > kLongestRefusal) return;
    note_once(fmt::format("Node {} refuses to let this node join: {}", node_name(from), reason));
}

AdmissionTerms ControlPlane::terms_for(NodeId peer) const {
    const Member* const known = membership_->find(peer);
    const bool was_member =
        settings_.comes_back || (known != nullptr && agreement_.has_left(known->facts.cluster_id));
    const auto has_keys = [](const ShardCells& shard) {
        return shard.keys.load(std::memory_order_relaxed) > 0;
    };
    AdmissionTerms terms;
    // The keys that an aborted join has left behind are copies of the cluster's.
    terms.has_own_keys =
        (agreement_.ring().cluster_id != 0 || !was_member) && std::ranges::any_of(cluster_.cells, has_keys);
    terms.has_linearizable_ring = !agreement_.ring().linearizable.empty();
    for (const auto& [prefix, factor] : cluster_.placement.factors()) terms.factor_prefixes.push_back(prefix);
    return terms;
}

/// For the answer to a request that its sender keeps repeating.
void ControlPlane::note_once(std::string text) {
    if (status().last != text) note(std::move(text));
}

// ---- being let in

/// After a start of all nodes on new addresses, only the seeds lead to the others. A link to one node isn't
/// enough then: groups that have met each other first would stay apart.
void ControlPlane::dial_seeds() {
    const RingState& ring = agreement_.ring();
    const auto met = std::ranges::count_if(ring.members, [&](const RingMember& member) {
        return member.id == settings_.self.id || links_.contains(member.id);
    });
    has_met_majority_ |= 2 * static_cast<size_t>(met) > ring.members.size();
    if (ring.cluster_id != 0 && has_met_majority_ && !links_.empty()) return;
    for (const Endpoint& seed : settings_.seeds) {
        const bool known = std::ranges::any_of(membership_->members(), [&](const Member* member) {
            return member->facts.bus == seed && links_.contains(member->facts.id);
        });
        if (!known) dialer_->dial(seed);
    }
}

/// Without a ring: asks whoever has one to be let in.
void ControlPlane::seek_ring() {
    if (dialer_ == nullptr) return;
    dial_seeds();
    if (agreement_.ring().cluster_id != 0) return;
    // Whom we met while our own ring still stood, and who therefore wasn't listened to.
    for (const auto& [id, links] : links_)
        if (membership_->find(id) == nullptr) membership_->on_contact(id, now());
    std::vector<NodeId> asked;
    for (const Member* member : membership_->members())
        if (member->facts.cluster_id != 0 && member->liveness == Liveness::alive &&
            links_.contains(member->facts.id))
            asked.push_back(member->facts.id);
    if (asked.empty()) {
        if (!settings_.seeds.empty() && ++seeks_in_vain_ % kSeeksPerWarning == kSeeksBeforeWarning)
            log_warning(
                "None of cluster-seeds has answered as a member of a cluster. To create a new one, send "
                "TORC.RING CREATE to one node, or start one node without cluster-seeds");
        return;
    }
    // One after the other, so that they don't propose against each other; and not the same one for ever,
    // which may be outside the ring itself: drained, or removed.
    NodeId to = asked[seeks_++ / kSeeksOfOne % asked.size()];
    // Another member may not know the reason for a refusal, and would begin a move that is aborted again.
    if (now().monotonic_ms - refused_at_ms_ < kRefusalLastsMs && std::ranges::count(asked, refused_by_) != 0)
        to = refused_by_;
    const RequestKind kind = settings_.replaces != 0 ? RequestKind::replace : RequestKind::join;
    send_request(to, settings_.comes_back ? RequestKind::come_back : kind, settings_.self, settings_.replaces);
}

/// Was this node on its way into the ring when others ended that? They took it for dead, and nobody bars it.
bool ControlPlane::was_given_up(const RingState& ring) const {
    const std::optional<RingMove>& move = cluster_.topology()->ring->state().move;
    return move && move->kind != RingMove::Kind::leave && move->subject == settings_.self.id &&
           ring.cluster_id == cluster_id_ && ring.member(settings_.self.id) == nullptr &&
           !std::ranges::binary_search(ring.barred, settings_.self.id);
}

// ---- meeting

void ControlPlane::meet(const Endpoint& bus) {
    submit([this, bus] {
        const bool is_new = std::ranges::find(meetings_, bus, &Meeting::bus) == meetings_.end();
        if (is_new && meetings_.size() < kMostMeetings)
            meetings_.push_back({.bus = bus, .until_ms = now().monotonic_ms + kMeetMs});
    });
}

bool ControlPlane::shares_ring(NodeId peer) const {
    const RingState& ring = agreement_.ring();
    const Member* member = membership_->find(peer);
    return ring.cluster_id != 0 && (ring.member(peer) != nullptr ||
                                    (member != nullptr && member->facts.cluster_id == ring.cluster_id));
}

/// Who is to be met is asked until both have a ring in common: the first time it may just have given its own
/// ring up for another one's, and be unable to say anything.
void ControlPlane::tend_meetings() {
    const int64_t ms = now().monotonic_ms;
    std::erase_if(meetings_, [&](Meeting& meeting) {
        for (const Member* member : membership_->members())
            if (meeting.peer == 0 && member->facts.bus == meeting.bus) meeting.peer = member->facts.id;
        if (meeting.peer != 0 && shares_ring(meeting.peer)) return true;
        if (ms >= meeting.until_ms) {
            note(fmt::format(
                "CLUSTER MEET {}:{} failed: {}", meeting.bus.host, meeting.bus.port,
                meeting.peer == 0 ? "no node answered" : "the two nodes did not end up in one ring"));
            return true;
        }
        if (ms < meeting.next_ms) return false;
        meeting.next_ms = ms + kMeetAgainMs;
        if (!links_.contains(meeting.peer)) {
            dialer_->dial(meeting.bus);
            return false;
        }
        membership_->welcome(meeting.peer);
        send_request(meeting.peer, RequestKind::meet, settings_.self, 0);
        return false;
    });
}

}  // namespace torc
