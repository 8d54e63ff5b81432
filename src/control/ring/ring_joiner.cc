#include "control/ring/ring_joiner.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/io/log.h"
#include "cluster/wire/wire.h"
#include "control/levels/joint_move.h"
#include "control/ring/majority_guard.h"
#include "control/ring/succession.h"
#include "keyspace/cluster_state/reaping_rounds.h"

namespace torc {
namespace {

constexpr int64_t kSeekMs = 500;
constexpr size_t kLongestName = 255, kLongestRefusal = 1024;
/// Before the next one is asked: so long it may take who was asked to propose it.
constexpr uint64_t kSeeksOfOne = 20;
constexpr int64_t kRefusalLastsMs = 5000;
/// Nobody to ask: said after some seconds, and then once a minute.
constexpr uint64_t kSeeksBeforeWarning = 10, kSeeksPerWarning = 120;
constexpr int64_t kMeetMs = 30'000, kMeetAgainMs = 1000;
constexpr size_t kMaxMeetings = 256;
/// For this long, an empty founder's new keys are taken for writes that were meant for its former cluster.
constexpr int64_t kRecallWithKeysMs = 30'000;
/// A recalled founder gets this long to learn and save the members' addresses, so that it doesn't found
/// again.
constexpr int64_t kSetAsideAfterMs = 1500;

/// Can a node whose address shows as `shown` be the one that is to be met at `host`? An address is compared,
/// a name may be anybody's.
bool may_be_reached_at(const std::string& shown, const std::string& host) {
    return host == shown || host.find_first_not_of("0123456789.") != std::string::npos;
}

/// True if the keys of the node with the first terms can become part of the other's cluster.
bool keys_can_merge(const AdmissionTerms& comer, const AdmissionTerms& cluster) {
    return !comer.has_own_keys || (!cluster.has_linearizable_ring && comer.databases == cluster.databases &&
                                   !comer.has_colocated_keys && !cluster.has_colocated_keys);
}

/// Why swapped databases keep a node out of the ring; empty if they don't.
std::string obstacle_of_swaps(const AdmissionTerms& terms, uint16_t bus_version, const RingState& ring) {
    if (ring.has_used_swaps() && bus_version < bus_since::kSwaps)
        return "it runs a release that doesn't support SWAPDB";
    if (!terms.has_own_keys || terms.databases == ring.databases) return {};
    return "SWAPDB has numbered the cluster's databases differently from those of its own keys. Start it "
           "with an empty directory, and import the keys";
}

/// Why co-location keeps a node out of the ring; empty if it doesn't.
std::string obstacle_of_colocation(const AdmissionTerms& terms, uint16_t bus_version, const RingState& ring) {
    if (ring.has_used_colocation() && bus_version < bus_since::kColocation)
        return "it runs a release that doesn't support co-location";
    if (!terms.has_own_keys || (!terms.has_colocated_keys && !ring.colocation.has_rules())) return {};
    return "co-location rules would hide some of its own keys. Start it with an empty directory and import "
           "the keys, or "
           "remove the rules with TORC.RING COLOCATE";
}

/// Refuses to replace a node that this member has never heard of. A node outside the ring may be out of date.
std::string obstacle_of_unknown_node(const RingStep& step, const ControlState& state, NodeId self) {
    const RingState& ring = state.ring();
    if (step.kind != RingStep::Kind::replace || ring.member(self) == nullptr ||
        ring.member(step.node) != nullptr || state.membership.find(step.node) != nullptr)
        return {};
    return fmt::format("cluster-replace names {}, which is not a member. CLUSTER NODES lists the ids",
                       node_name(step.node));
}

/// Says what forbids this kind of step, a join or a replacement; empty if nothing does.
std::string obstacle_to_step(const ClusterCore& cluster, const RingStep& step, bool has_old_keys) {
    if (step.kind == RingStep::Kind::replace) {
        if (!has_old_keys || !cluster.rounds->is_automatic() || cluster.rounds->fence() == 0) return {};
        return "its data could bring deleted keys back. To replace a member, start it with an empty "
               "directory";
    }
    // A new member wouldn't know that a former replica still has keys.
    const auto topology = cluster.topology();
    const auto former = std::ranges::find_if(topology->former_replicas, &FormerReplica::was_absent);
    if (former == topology->former_replicas.end()) return {};
    return fmt::format("node {} has yet to hand off keys: start it or replace it", node_name(former->node));
}

}  // namespace

void RingJoiner::on_tick() {
    tick_election();
    tend_meetings();
    if (state_.now_ms() < next_seek_ms_) return;
    next_seek_ms_ = state_.now_ms() + kSeekMs;
    seek_ring();
    recall_founders();
    check_displacement();
}

// ---- founding

void RingJoiner::found_if_alone() {
    if (state_.ring().cluster_id != 0 || !state_.settings.seeds.empty()) return;
    if (state_.settings.comes_back && !state_.membership.members().empty()) return;
    if (cluster_.is_empty()) recall_with_keys_until_ms_ = state_.now_ms() + kRecallWithKeysMs;
    (void)found_cluster();
}

Result<void> RingJoiner::found_cluster() {
    Coordinators coordinators = state_.settings.coordinators;
    if (coordinators == Coordinators::automatic && cluster_.founds_provisional_ring)
        coordinators = Coordinators::provisional;
    const auto founded = state_.keeper.agreement().found(
        state_.settings.self, state_.settings.replication_factor, coordinators,
        state_.settings.is_linearizable, state_.keeper.numbering());
    if (!founded) {
        log_warning("The ring can't be created: {}", founded.error().message);
        return fail(founded.error());
    }
    state_.keeper.poll();
    log_notice("Founded cluster {:016x} with replication factor {}{}", state_.ring().cluster_id,
               state_.settings.replication_factor,
               state_.settings.is_linearizable ? "; all keys are linearizable" : "");
    return {};
}

std::string RingJoiner::obstacle_to_founding(bool force) const {
    if (state_.ring().cluster_id != 0) return "This node belongs to a cluster already";
    if (state_.settings.replaces != 0)
        return "This node was started to replace a member of a cluster (cluster-replace)";
    size_t answering = 0;
    for (const Member* member : state_.membership.members()) {
        if (member->facts.cluster_id != 0)
            return fmt::format("Node {} belongs to a cluster already, and this node will join that one",
                               node_name(member->facts.id));
        if (member->liveness == Liveness::alive) ++answering;
    }
    // A seed may be a name, which can't be matched with a node, so they are counted. One may be this node.
    if (force || answering + 1 >= state_.settings.seeds.size()) return {};
    return fmt::format(
        "Only {} of the {} nodes in cluster-seeds are up, and the others may have a cluster already. Start "
        "them, or add FORCE",
        answering + 1, state_.settings.seeds.size());
}

FounderElection::Peers RingJoiner::election_peers() const {
    FounderElection::Peers peers;
    size_t linked = 0;
    for (const auto& [id, links] : state_.links.all()) {
        const Member* const member = state_.membership.find(id);
        if (member != nullptr && member->liveness >= Liveness::down) continue;
        ++linked;
        if (state_.links.version(id) >= bus_since::kFounding) peers.up.insert(id);
    }
    // The majority matters for two nodes that list only each other.
    const size_t seeds = state_.settings.seeds.size(),
                 nodes = seeds + (state_.links.dialer().has_dialled_itself() ? 0 : 1);
    peers.are_enough = linked + 1 >= seeds && 2 * (linked + 1) > nodes;
    return peers;
}

void RingJoiner::tick_election() {
    if (!election_.is_running()) return;
    if (std::string obstacle = obstacle_to_founding(true); !obstacle.empty())
        return election_.end(fail(ErrorKind::refused, std::move(obstacle)));
    if (!election_.on_tick(election_peers(), state_.now_ms())) return;
    Result<void> founded = found_cluster();
    announce_ring_();  // before the client gets its reply
    for (const auto& [peer, links] : state_.links.all()) state_.membership.on_contact(peer, state_.now());
    election_.end(std::move(founded));
}

// ---- requests

void RingJoiner::send_request(NodeId to, RequestKind kind, NodeId node) {
    const RingMember& member = state_.settings.self;
    WireWriter writer;
    writer.u8(static_cast<uint8_t>(kind));
    writer.u64(member.id);
    writer.string(member.datacenter);
    writer.string(member.rack);
    writer.u32(member.vnodes);
    writer.u64(node);
    writer.u64(state_.ring().cluster_id);
    writer.u64(state_.ring().epoch);
    writer.u64(state_.ring().members.size());
    if (state_.links.version(to) >= bus_since::kLinearizable) write_admission_terms(writer, terms_for(to));
    state_.links.send(to, ControlFrame::request, writer.bytes());
}

void RingJoiner::on_request(NodeId from, std::string_view payload) {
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
            state_.membership.welcome(from);
            return on_meet_request(from, their_cluster, their_members, terms);
        case RequestKind::recall:
            return on_recall(from, their_cluster, node, terms);
        case RequestKind::join:
        case RequestKind::come_back:
        case RequestKind::replace: {
            const bool replaces =
                kind == static_cast<uint8_t>(RequestKind::replace) || state_.ring().member(node) != nullptr;
            RingStep step{replaces ? RingStep::Kind::replace : RingStep::Kind::join, member, node};
            return on_join_request(std::move(step), terms,
                                   kind == static_cast<uint8_t>(RequestKind::come_back));
        }
    }
}

void RingJoiner::on_meet_request(NodeId from, uint64_t their_cluster, uint64_t their_members,
                                 const AdmissionTerms& theirs) {
    const RingState& ring = state_.ring();
    if (their_cluster == ring.cluster_id) return;
    if (ring.cluster_id == 0 || their_cluster == 0) {
        next_seek_ms_ = 0;  // who has no ring asks to be let in
        return;
    }
    const AdmissionTerms ours = terms_for(from);
    const bool alone = ring.members.size() == 1 && !ring.move;
    const bool we_can_go = alone && keys_can_merge(ours, theirs);
    const bool they_can_come = their_members <= 1 && keys_can_merge(theirs, ours);
    // When two lone nodes meet, one gives its ring up, even if both were told to meet at once. A ring with
    // linearizable keys stays if it can; a peer of an older release goes by the ids alone.
    const bool goes_by_id = ours.has_linearizable_ring == theirs.has_linearizable_ring ||
                            state_.links.version(from) < bus_since::kLinearizable;
    const bool is_our_turn = goes_by_id ? cluster_.self > from : theirs.has_linearizable_ring;
    if (we_can_go && (!they_can_come || is_our_turn)) {
        leave_ring_for(from, their_cluster);
    } else if (they_can_come) {
        send_request(from, RequestKind::meet, 0);
    } else if (!alone && their_members > 1) {
        state_.keeper.note_once("two clusters of several nodes never merge: node " + node_name(from) +
                                " was refused");
    } else {
        state_.keeper.note_once(
            "a node that holds keys can't join a cluster with linearizable keys or differently swapped "
            "databases: node " +
            node_name(from) + " was refused");
    }
}

/// Gives up a ring of one, to join the peer's with all keys.
void RingJoiner::leave_ring_for(NodeId peer, uint64_t their_cluster) {
    if (!state_.keeper.dissolve()) return;
    log_notice("Node {} asks this one to join its cluster {:016x}", node_name(peer), their_cluster);
    // While each had a ring of its own neither listened to the other's gossip.
    announce_ring_();
    state_.membership.on_contact(peer, state_.now());
    next_seek_ms_ = 0;
}

void RingJoiner::on_join_request(RingStep step, const AdmissionTerms& terms, bool started_empty) {
    const RingState& ring = state_.ring();
    const NodeId joiner = step.member.id;
    if (ring.cluster_id == 0 || ring.member(joiner) != nullptr || ring.move || ring.is_switching() ||
        state_.keeper.is_busy())
        return;
    // Forgotten, and not yet heard of again: nobody would listen to it.
    const Member* const known = state_.membership.find(joiner);
    if (known == nullptr) return;
    // The node to be replaced may have left the ring meanwhile, as it does when its join is aborted.
    if (ring.member(step.node) == nullptr && state_.membership.find(step.node) != nullptr &&
        !terms.has_own_keys)
        step.kind = RingStep::Kind::join;
    std::string obstacle = obstacle_to_admission(joiner, terms);
    // A member that the operator has named comes first.
    const NodeId predecessor =
        ring.member(step.node) == nullptr ? predecessor_of(known->facts, state_, cluster_) : 0;
    if (obstacle.empty() && predecessor != 0) {
        // A refusal would keep the node from asking a member.
        if (ring.member(cluster_.self) == nullptr) return;
        step.kind = RingStep::Kind::replace;
        step.node = predecessor;
    }
    if (obstacle.empty()) obstacle = obstacle_to_step(cluster_, step, terms.has_own_keys && !started_empty);
    if (obstacle.empty() && predecessor != 0)
        obstacle = obstacle_to_succession(predecessor, state_, cluster_);
    if (obstacle.empty()) obstacle = obstacle_of_unknown_node(step, state_, cluster_.self);
    if (obstacle.empty())
        if (const auto loss = MajorityGuard(cluster_, state_).loss_by(step)) obstacle = loss->text;
    if (!obstacle.empty()) return refuse(joiner, obstacle);
    // If the join is aborted, the node can't tell its own keys from copies, and needs the tombstones of
    // those.
    if (terms.has_own_keys) cluster_.rounds->pause_for(joiner, ReapingRounds::kJoinPauseMs);
    propose_admission(std::move(step));
}

/// Says why the node can neither join nor replace a member; empty if it can.
std::string RingJoiner::obstacle_to_admission(NodeId joiner, const AdmissionTerms& terms) const {
    const RingState& ring = state_.ring();
    const uint16_t version = state_.links.version(joiner);
    if (version < bus_since::kLinearizable && ring.has_used_levels())
        return "it runs a release that doesn't support linearizable keys";
    std::string obstacle = obstacle_to_joining(terms, ring.linearizable);
    if (obstacle.empty()) obstacle = obstacle_of_swaps(terms, version, ring);
    if (obstacle.empty()) obstacle = obstacle_of_colocation(terms, version, ring);
    if (obstacle.empty()) obstacle = obstacle_to_moving(cluster_, state_.now_ms());
    return obstacle;
}

void RingJoiner::refuse(NodeId joiner, const std::string& reason) {
    state_.keeper.note_once(fmt::format("Node {} can't join: {}", node_name(joiner), reason));
    state_.links.send(joiner, ControlFrame::join_refusal, reason);
}

void RingJoiner::propose_admission(RingStep step) {
    const RingState& ring = state_.ring();
    const NodeId joiner = step.member.id;
    if (ring.members.size() == 1 && state_.settings.seeds.empty())
        log_notice(
            "Set cluster-seeds on this node too, or it founds another cluster if it loses its directory");
    step.of_epoch = ring.epoch;
    step.may_be_spare = state_.links.version(joiner) >= bus_since::kSpares &&
                        state_.member_older_than(bus_since::kSpares) == nullptr;
    step.may_be_provisional = state_.links.version(joiner) >= bus_since::kProvisional;
    if (!step.may_be_provisional && ring.mode() == RingMode::provisional)
        log_notice("Node {} runs an older release, so all nodes will coordinate", node_name(joiner));
    state_.keeper.propose(step);
    const std::string place =
        step.kind == RingStep::Kind::replace ? " as a replacement for " + node_name(step.node) : "";
    log_notice("Node {} asks to join{}; proposing epoch {}", node_name(joiner), place, ring.epoch + 1);
}

void RingJoiner::on_join_refusal(NodeId from, std::string_view reason) {
    refused_by_ = from;
    refused_at_ms_ = state_.now_ms();
    if (state_.ring().cluster_id != 0 || reason.size() > kLongestRefusal) return;
    state_.keeper.note_once(
        fmt::format("Node {} refuses to let this node join: {}", node_name(from), reason));
}

AdmissionTerms RingJoiner::terms_for(NodeId peer) const {
    const Member* const known = state_.membership.find(peer);
    const bool was_member = state_.settings.comes_back ||
                            (known != nullptr && state_.keeper.agreement().has_left(known->facts.cluster_id));
    const auto has_keys = [](const ShardCells& shard) {
        return shard.keys.load(std::memory_order_relaxed) > 0;
    };
    AdmissionTerms terms;
    // The keys that an aborted join has left behind are copies of the cluster's.
    terms.has_own_keys =
        (state_.ring().cluster_id != 0 || !was_member) && std::ranges::any_of(cluster_.cells, has_keys);
    terms.databases = state_.keeper.numbering();
    terms.has_colocated_keys = state_.ring().colocation.has_rules();
    terms.has_linearizable_ring = !state_.ring().linearizable.empty();
    for (const auto& [prefix, factor] : cluster_.placement.factors()) terms.factor_prefixes.push_back(prefix);
    return terms;
}

// ---- being let in

/// After a start of all nodes on new addresses, only the seeds lead to the others. A link to one node isn't
/// enough then: groups that have met each other first would stay apart.
void RingJoiner::dial_seeds() {
    const RingState& ring = state_.ring();
    const auto met = std::ranges::count_if(ring.members, [&](const RingMember& member) {
        return member.id == cluster_.self || state_.links.has(member.id);
    });
    has_met_majority_ |= 2 * static_cast<size_t>(met) > ring.members.size();
    if (ring.cluster_id != 0 && has_met_majority_ && !state_.links.all().empty()) return;
    for (const Endpoint& seed : state_.settings.seeds) {
        const bool known = std::ranges::any_of(state_.membership.members(), [&](const Member* member) {
            return member->facts.bus == seed && state_.links.has(member->facts.id);
        });
        if (!known) state_.links.dialer().dial(seed);
    }
}

/// Without a ring: asks whoever has one to be let in.
void RingJoiner::seek_ring() {
    dial_seeds();
    if (state_.ring().cluster_id != 0) return;
    // Whom we met while our own ring still stood, and who therefore wasn't listened to.
    for (const auto& [id, links] : state_.links.all())
        if (state_.membership.find(id) == nullptr) state_.membership.on_contact(id, state_.now());
    std::vector<NodeId> asked;
    for (const Member* member : state_.membership.members())
        if (member->facts.cluster_id != 0 && member->liveness == Liveness::alive &&
            state_.links.has(member->facts.id))
            asked.push_back(member->facts.id);
    if (asked.empty()) {
        if (!state_.settings.seeds.empty() && ++seeks_in_vain_ % kSeeksPerWarning == kSeeksBeforeWarning)
            log_warning(
                "None of cluster-seeds has answered as a member of a cluster. To create a new one, send "
                "TORC.RING CREATE to one node, or start one node without cluster-seeds");
        return;
    }
    std::ranges::stable_partition(
        asked, [this](NodeId id) { return state_.links.version(id) >= bus_since::kSuccession; });
    // One after the other, so that they don't propose against each other; and not the same one for ever,
    // which may be outside the ring itself: drained, or removed.
    NodeId to = asked[seeks_++ / kSeeksOfOne % asked.size()];
    // Another member may not know the reason for a refusal, and would begin a move that is aborted again.
    if (state_.now_ms() - refused_at_ms_ < kRefusalLastsMs && std::ranges::count(asked, refused_by_) != 0)
        to = refused_by_;
    if (set_aside_at_ms_ == 0) ask_to_join(to);
}

void RingJoiner::ask_to_join(NodeId to) {
    // An older member would admit this node beside its predecessor, so a newer one gets time to answer.
    const auto is_predecessor = [this](const Member* member) {
        return have_same_address(member->facts, state_.membership.self());
    };
    if (state_.settings.replaces == 0 && state_.links.version(to) < bus_since::kSuccession &&
        seeks_ < kSeeksOfOne / 2 && std::ranges::any_of(state_.membership.members(), is_predecessor))
        return;
    const RequestKind kind = state_.settings.replaces != 0 ? RequestKind::replace : RequestKind::join;
    const bool started_empty =
        state_.settings.comes_back ||
        (recall_with_keys_until_ms_ != 0 && state_.links.version(to) >= bus_since::kSuccession);
    send_request(to, started_empty ? RequestKind::come_back : kind, state_.settings.replaces);
}

bool RingJoiner::restart_aborted_join() {
    const RingState &before = cluster_.topology()->ring->state(), &ring = state_.ring();
    const bool was_joining =
        before.move && before.move->kind != RingMove::Kind::leave && before.move->subject == cluster_.self;
    if (!was_joining || ring.cluster_id != before.cluster_id || ring.member(cluster_.self) != nullptr ||
        std::ranges::binary_search(ring.barred, cluster_.self) || !state_.keeper.dissolve())
        return false;
    state_.keeper.note("The move that was adding this node was aborted; asking to join again");
    next_seek_ms_ = 0;
    return true;
}

// ---- nodes at the address of a member

/// A node without seeds that has lost its directory founds a cluster of its own, and so isn't heard in
/// gossip. The dialer links to it, since it answers in a member's place.
void RingJoiner::recall_founders() {
    const RingState& ring = state_.ring();
    if (ring.member(cluster_.self) == nullptr) return;
    for (const auto& [peer, links] : state_.links.all()) {
        if (links.dialled == nullptr || links.dialled->version() < bus_since::kSuccession ||
            shares_ring(peer))
            continue;
        for (const RingMember& member : ring.members) {
            const Member* const known = state_.membership.find(member.id);
            if (known != nullptr && !state_.links.has(member.id) &&
                may_be_reached_at(links.dialled->peer_host(), known->facts.bus.host))
                send_request(peer, RequestKind::recall, known->facts.bus.port);
        }
    }
}

void RingJoiner::on_recall(NodeId from, uint64_t their_cluster, uint64_t bus_port,
                           const AdmissionTerms& theirs) {
    const RingState& ring = state_.ring();
    if (ring.cluster_id == their_cluster || bus_port != state_.settings.bus.port) return;
    // Other keys, such as those of a backup, may have been deleted in that cluster.
    const AdmissionTerms ours = terms_for(from);
    const bool is_new = !ours.has_own_keys || state_.now_ms() < recall_with_keys_until_ms_;
    // The keys are checked without a ring too, because a write may have raced with the first recall.
    if (ring.members.size() <= 1 && is_new && !keys_can_merge(ours, theirs) && set_aside_at_ms_ == 0)
        set_aside_at_ms_ = state_.now_ms() + kSetAsideAfterMs;
    if (ring.cluster_id == 0) return;
    if (ring.members.size() == 1 && is_new) return leave_ring_for(from, their_cluster);
    state_.keeper.note_once(
        fmt::format("This node has the address of a member of cluster {:016x}, but serves a cluster of its "
                    "own. To replace that "
                    "member, start it with cluster-seeds and an empty directory",
                    their_cluster));
}

/// A node that was removed by force may hold the writes of a whole side of a partition, so it is left alone.
void RingJoiner::check_displacement() {
    if (set_aside_at_ms_ != 0) {
        is_displaced_ = state_.now_ms() >= set_aside_at_ms_;
        return;
    }
    const RingState& ring = state_.ring();
    const bool has_left =
        ring.member(cluster_.self) == nullptr && !std::ranges::binary_search(ring.barred, cluster_.self);
    const NodeId predecessor = has_left ? predecessor_of(state_.membership.self(), state_, cluster_) : 0;
    is_displaced_ = predecessor != 0 && obstacle_to_succession(predecessor, state_, cluster_).empty();
}

// ---- meeting

void RingJoiner::meet(const Endpoint& bus) {
    const bool is_new = std::ranges::find(meetings_, bus, &Meeting::bus) == meetings_.end();
    if (is_new && meetings_.size() < kMaxMeetings)
        meetings_.push_back({.bus = bus, .until_ms = state_.now_ms() + kMeetMs});
}

void RingJoiner::on_link_up(const BusLink& link) {
    if (link.dialled() && !state_.links.is_kept(link.peer())) recall_founders();
    const auto meeting = std::ranges::find_if(meetings_, [&](const Meeting& m) {
        return m.peer == 0 && may_be_reached_at(link.peer_host(), m.bus.host);
    });
    if (link.dialled() && meeting != meetings_.end() && !state_.links.is_kept(link.peer())) {
        meeting->peer = link.peer();
        meeting->next_ms = 0;
        tend_meetings();
    }
}

bool RingJoiner::shares_ring(NodeId peer) const {
    const RingState& ring = state_.ring();
    const Member* member = state_.membership.find(peer);
    return ring.cluster_id != 0 && (ring.member(peer) != nullptr ||
                                    (member != nullptr && member->facts.cluster_id == ring.cluster_id));
}

/// Who is to be met is asked until both have a ring in common: the first time it may just have given its own
/// ring up for another one's, and be unable to say anything.
void RingJoiner::tend_meetings() {
    const int64_t ms = state_.now_ms();
    std::erase_if(meetings_, [&](Meeting& meeting) {
        for (const Member* member : state_.membership.members())
            if (meeting.peer == 0 && member->facts.bus == meeting.bus) meeting.peer = member->facts.id;
        if (meeting.peer != 0 && shares_ring(meeting.peer)) return true;
        if (ms >= meeting.until_ms) {
            state_.keeper.note(fmt::format(
                "CLUSTER MEET {}:{} failed: {}", meeting.bus.host, meeting.bus.port,
                meeting.peer == 0 ? "no node answered" : "the two nodes did not end up in one ring"));
            return true;
        }
        if (ms < meeting.next_ms) return false;
        meeting.next_ms = ms + kMeetAgainMs;
        if (!state_.links.has(meeting.peer)) {
            state_.links.dialer().dial(meeting.bus);
            return false;
        }
        state_.membership.welcome(meeting.peer);
        send_request(meeting.peer, RequestKind::meet, 0);
        return false;
    });
}

}  // namespace torc
