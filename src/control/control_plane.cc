#include "control/control_plane.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/io/log.h"
#include "cluster/gossip/member_facts.h"
#include "cluster/gossip/membership_message.h"

namespace torc {
namespace {

constexpr uint8_t kMembership = 1, kAgreement = 2, kTakeOver = 4, kStepDown = 5, kBusyWatch = 6,
                  kDatabasesEnabled = 9;
constexpr int64_t kSeekMs = 500;
constexpr int64_t kTendMs = 250;
constexpr int64_t kSaveMs = 1000;
constexpr int64_t kSnapshotMs = 250;
/// A node that was started waits so long to hear from the others before clients hear from it.
constexpr int64_t kGatherMs = 3000;
/// A joiner that's down for so long is given up.
constexpr int64_t kGiveUpJoinerMs = 30'000;

MemberFacts facts_of(const ControlPlane::Settings& settings, uint64_t actor, int64_t started_ms) {
    MemberFacts facts;
    facts.id = settings.self.id;
    facts.actor = actor;
    facts.incarnation = static_cast<uint64_t>(started_ms);
    facts.bus = settings.bus;
    facts.client = settings.client;
    facts.hostname = settings.hostname;
    facts.datacenter = settings.self.datacenter;
    facts.rack = settings.self.rack;
    facts.vnodes = settings.self.vnodes;
    facts.started_ms = started_ms;
    return facts;
}

/// Does this change of the ring make a member prove its copy of a shard anew? All nodes judge alike.
bool is_doubted(const RingTable& before, const RingTable& after, ShardId shard, NodeId id, bool plain) {
    const auto decides = [&](const RingTable& ring) {
        const RingMember* member = ring.state().member(id);
        return member != nullptr && ring.first_owner(shard, member->datacenter) == id;
    };
    // What it held of a shard that it didn't own a moment ago proves nothing.
    if (!before.owns(id, shard) && !before.will_own(id, shard)) return true;
    // Nor of one that others have decided for until now: what they had acknowledged may have missed it.
    if (decides(after) && !decides(before)) return true;
    // And keys may be its to keep that others have kept until now.
    return !plain && after.rank(id, shard) < before.rank(id, shard);
}

}  // namespace

ControlPlane::ControlPlane(ClusterCore& cluster, Disk& disk, NodeClock& clock, Settings settings)
    : cluster_(cluster),
      disk_(disk),
      clock_(clock),
      settings_(std::move(settings)),
      ring_file_(disk, settings_.directory),
      agreement_(settings_.self.id, ring_file_, {}, settings_.random_seed ^ 0x5eed0001),
      membership_(std::make_unique<Membership>(facts_of(settings_, cluster.actor, clock.wall_ms()),
                                               Membership::Settings{}, settings_.random_seed ^ 0x5eed0002)),
      take_over_(cluster) {
    cluster_.switch_request.allow(settings_.coordinators != Coordinators::all);
}

ControlPlane::~ControlPlane() = default;

Membership::Now ControlPlane::now() const {
    return {clock_.monotonic_ns() / 1'000'000, clock_.machine().wall_ms()};
}

Result<void> ControlPlane::open() {
    if (auto opened = order_file_.open(); !opened) return opened;
    if (auto opened = agreement_.open(); !opened) return opened;
    for (const MemberFacts& facts : member_file_.load())
        if (facts.id != settings_.self.id) membership_->remember(facts, now());
    seen_incarnation_ = membership_->self().incarnation;
    cluster_.set_incarnation(seen_incarnation_);
    on_ring_adopted();
    publish();
    return {};
}

BusIdentity ControlPlane::identity() {
    return {settings_.self.id, cluster_id_.load(), settings_.secret, gate()};
}

BusMembers ControlPlane::members() const {
    const auto topology = cluster_.topology();
    const RingState& ring = topology->ring->state();
    BusMembers others{.has_ring = ring.cluster_id != 0};
    for (const RingMember& member : ring.members)
        if (member.id != settings_.self.id) others.in_ring.push_back(member.id);
    others.known = others.in_ring;
    for (const Peer& peer : topology->peers)
        if (ring.member(peer.id) == nullptr) others.known.push_back(peer.id);
    return others;
}

void ControlPlane::start(BusDialer& dialer, WorkerHost& host) {
    dialer_ = &dialer;
    host_ = &host;
}

void ControlPlane::begin() {
    begun_ = true;
    if (agreement_.ring().cluster_id == 0 && settings_.seeds.empty()) (void)found_cluster();
    on_ring_adopted();
    // Before anything is said: facts without unsettled shards would make others leave deciding to this node.
    refresh_facts();
    for (const auto& [peer, links] : links_) membership_->on_contact(peer, now());
    pump();
}

// ---- frames

void ControlPlane::send(NodeId to, uint8_t what, std::string_view payload) {
    const auto at = links_.find(to);
    if (at == links_.end()) return;
    std::string frame(1, static_cast<char>(what));
    frame += payload;
    ClusterCounters::add(cluster_.counters.frames_sent);
    ClusterCounters::add(cluster_.counters.bytes_sent, frame.size());
    at->second.any()->send(frame);
}

void ControlPlane::on_frame(BusLink& link, std::string_view payload) {
    // The announcement comes only once per link, so a node that is still loading must hear it too.
    if (payload.starts_with(static_cast<char>(kDatabasesEnabled)))
        database_gate_.on_announcement(link.peer());
    if (sentinel_ports_.on_frame(link.peer(), payload)) return;
    if (payload.starts_with(static_cast<char>(kClock)))
        return on_clock_message(link.peer(), payload.substr(1));
    if (payload.empty() || !begun_) return;
    ClusterCounters::add(cluster_.counters.frames_received);
    ClusterCounters::add(cluster_.counters.bytes_received, payload.size());
    const auto what = static_cast<uint8_t>(payload.front());
    const std::string_view body = payload.substr(1);
    if (what == kMembership) {
        membership_->on_message(link.peer(), body, now());
        // Taken for dead, and about to say otherwise: workers are told before anybody hears of it.
        if (membership_->self().incarnation != seen_incarnation_) refresh_facts();
    }
    if (what == kAgreement) agreement_.on_message(link.peer(), body, now().monotonic_ms);
    if (what == kRequest) on_request(link.peer(), body);
    if (what == kFounding) election_.on_message(link.peer(), body, agreement_.ring().cluster_id != 0);
    if (what == kStepReport) step_reports_.on_message(agreement_.ring(), link.peer(), body);
    if (what == kJoinRefusal) on_join_refusal(link.peer(), body);
    if (what == DiskReports::kFrameKind) disk_reports_.on_message(link.peer(), body, now().monotonic_ms);
    if (what == kTakeOver) take_over_.on_message(link.peer(), body, now().monotonic_ms);
    if (what == kStepDown) step_down_.on_message(link.peer(), body);
    if (what == kBusyWatch) busy_watch_.on_message(link.peer(), body, now());
    pump();
}

uint16_t ControlPlane::link_version(NodeId peer) const {
    const auto at = links_.find(peer);
    return at == links_.end() ? 0 : at->second.any()->version();
}

// ---- turning

void ControlPlane::on_tick() {
    if (!begun_) {
        if (!ready_ || dialer_ == nullptr) return;
        begin();
    }
    poll_orders();
    run_submitted();
    switch_if_wanted();
    if (cluster_.heard_doubt_of() >= membership_->self().incarnation) refute(cluster_.heard_doubt_of());
    const Membership::Now at = now();
    membership_->on_tick(at);
    tick_clock(at);
    tick_election();
    agreement_.on_tick(now().monotonic_ms);
    readiness_.note_shards(cluster_.topology()->ring->owned(settings_.self.id), cluster_.taken_shards());
    take_over_.on_tick(now().monotonic_ms);
    step_down_.on_tick(now().monotonic_ms);
    // A command that was forwarded here as a switch of levels began waits for the end of that switch.
    const bool is_switching = cluster_.topology()->ring->state().level_switch.has_value();
    busy_watch_.on_tick(cluster_now(), step_down_.is_relaying() || is_switching);
    refresh_facts();
    const int64_t ms = now().monotonic_ms;
    keep_links();
    tend_databases();
    report_disk();
    tend_meetings();
    tend_levels();
    if (ms >= next_seek_ms_) {
        next_seek_ms_ = ms + kSeekMs;
        seek_ring();
    }
    if (ms >= next_tend_ms_) {
        next_tend_ms_ = ms + kTendMs;
        tend_move();
        tend_tombstones();
    }
    pump();
    if (ms >= next_snapshot_ms_) {
        next_snapshot_ms_ = ms + kSnapshotMs;
        note_foreign_data();
        refresh_snapshot();
    }
    if (!cluster_.gathered()) gather();
    if (members_changed_ && ms >= next_save_ms_) {
        next_save_ms_ = ms + kSaveMs;
        save_members();
    }
}

void ControlPlane::tend_databases() {
    cluster_.databases_enabled.store(database_gate_.decide(agreement_.ring()));
    for (const NodeId peer : database_gate_.take_peers_to_tell(agreement_.ring()))
        send(peer, kDatabasesEnabled, {});
}

void ControlPlane::report_disk() {
    const auto report = disk_reports_.on_tick(cluster_.disk.load(), now().monotonic_ms);
    if (!report) return;
    for (const Member* member : membership_->members())
        if (link_version(member->facts.id) >= DiskReports::kSince)
            send(member->facts.id, DiskReports::kFrameKind, *report);
}

void ControlPlane::gather() {
    const RingState& ring = agreement_.ring();
    size_t here = 0;
    for (const RingMember& member : ring.members) {
        const Member* known = membership_->find(member.id);
        if (member.id == settings_.self.id || (known != nullptr && known->liveness == Liveness::alive))
            ++here;
    }
    if (gather_until_ms_ == 0) gather_until_ms_ = now().monotonic_ms + kGatherMs;
    if (2 * here > ring.members.size() || ring.members.empty() || now().monotonic_ms >= gather_until_ms_)
        cluster_.set_gathered();
}

void ControlPlane::pump() {
    for (const MembershipEvent& event : membership_->take_events()) on_member_event(event);
    for (const RingAgreement::Event& event : agreement_.take_events()) {
        if (event.kind == RingAgreement::Event::Kind::adopted) {
            on_ring_adopted();
            continue;
        }
        if (event.wish == wish_) wish_ = 0;
        if (event.kind != RingAgreement::Event::Kind::done) note(event.text);
    }
    for (const Outgoing& out : membership_->take_outgoing()) send(out.to, kMembership, out.payload);
    for (const Outgoing& out : agreement_.take_outgoing()) send(out.to, kAgreement, out.payload);
    for (const Outgoing& out : election_.take_outgoing()) send(out.to, kFounding, out.payload);
    for (const Outgoing& out : take_over_.take_outgoing()) send(out.to, kTakeOver, out.payload);
    for (const Outgoing& out : step_down_.take_outgoing()) send(out.to, kStepDown, out.payload);
    for (const Outgoing& out : busy_watch_.take_outgoing()) send(out.to, kBusyWatch, out.payload);
    changed_ |= take_over_.take_changed();
    changed_ |= disk_reports_.take_changed();
    changed_ |= step_down_.take_changed();
    if (!changed_) return;
    keep_links();
    publish();
}

void ControlPlane::on_member_event(const MembershipEvent& event) {
    changed_ = true;
    members_changed_ = true;
    if (event.kind == MembershipEvent::Kind::facts_changed) return;
    log_notice("Node {}: {}", node_name(event.id), event.text);
}

void ControlPlane::on_ring_adopted() {
    const RingState& ring = agreement_.ring();
    // Where steps were forced, another ring may have the same epoch.
    if (dialer_ != nullptr && ring.cluster_id == cluster_id_ && ring == cluster_.topology()->ring->state())
        return;
    if (was_given_up(ring)) {
        const auto gone = agreement_.dissolve();
        note(gone ? "The move that was adding this node was aborted; asking to join again"
                  : gone.error().message);
        next_seek_ms_ = 0;
    }
    const RingTable table(ring);
    const bool same_cluster = ring.cluster_id == cluster_id_;
    const std::shared_ptr<const RingTable> before =
        same_cluster ? cluster_.topology()->ring : std::make_shared<const RingTable>(RingState{});
    const bool plain = cluster_.placement.is_plain();
    std::map<NodeId, ShardSet> doubted;
    for (unsigned s = 0; s < kShards; ++s) {
        const auto shard = static_cast<ShardId>(s);
        if (is_doubted(*before, table, shard, settings_.self.id, plain)) cluster_.unsettle(shard);
        // Alone there's nobody whose writes could have been missed.
        if (ring.members.size() == 1 && table.owns(settings_.self.id, shard)) {
            cluster_.settle(shard);
            cluster_.take(shard, now().monotonic_ms, cluster_.unsettle_count());
        }
        for (const NodeId owner : table.owners(shard))
            if (same_cluster && owner != settings_.self.id && is_doubted(*before, table, shard, owner, plain))
                doubted[owner].set(shard);
    }
    for (const auto& [id, shards] : doubted) {
        doubted_[id] |= shards;
        take_over_.doubt(id, shards);
    }
    if (ring.cluster_id != 0)
        log_notice("Ring epoch {}: {} members{}", ring.epoch, ring.members.size(),
                   ring.move ? ", moving" : "");
    log_levels(before->state(), ring);
    if (same_cluster) log_coordination(before->state(), ring);
    cluster_id_ = ring.cluster_id;
    adopted_epoch_ = ring.epoch;
    if (draining_ && ring.cluster_id != 0 && ring.member(settings_.self.id) == nullptr) {
        draining_ = false;
        log_notice("This node is drained: it no longer holds any shard");
        note("drained");
    }
    std::lock_guard guard(mutex_);
    status_.in_ring = ring.member(settings_.self.id) != nullptr;
    changed_ = true;
}

void ControlPlane::refresh_facts() {
    // Others took this node for dead, or its loops stood still: what was written meanwhile isn't here.
    if (membership_->self().incarnation != seen_incarnation_) {
        seen_incarnation_ = membership_->self().incarnation;
        cluster_.set_incarnation(seen_incarnation_);
    }
    cluster_.distrust_after_pauses(counters().pauses.load(), agreement_.ring().members.size());
    MemberFacts facts = membership_->self();
    // What is unsettled goes by the ring last adopted; another may have been agreed on this moment.
    std::string unsettled = cluster_.unsettled_bits();
    if (facts.cluster_id != cluster_id_ || facts.ring_epoch != adopted_epoch_ ||
        facts.unsettled != unsettled) {
        facts.cluster_id = cluster_id_;
        facts.ring_epoch = adopted_epoch_;
        facts.unsettled = std::move(unsettled);
        membership_->update_self(facts);
    }
    for (const Member* member : membership_->members())
        agreement_.on_epoch_heard(member->facts.id, member->facts.cluster_id, member->facts.ring_epoch,
                                  now().monotonic_ms);
}

bool ControlPlane::leads() const {
    const RingState& ring = agreement_.ring();
    for (const RingMember& member : ring.members) {
        if (member.id == settings_.self.id) return true;
        const Member* known = membership_->find(member.id);
        // Not who comes, and not who can't take the present ring, as when its disk is full.
        const bool comes =
            ring.move && ring.move->kind != RingMove::Kind::leave && ring.move->subject == member.id;
        if (known != nullptr && known->liveness == Liveness::alive && !comes &&
            known->facts.ring_epoch >= ring.epoch)
            return false;
    }
    return false;
}

/// Shards of which that member has to get data before the move may end: those it will own, and those of which
/// it will keep more keys than now (key_placement.h). The latter only while it's there: who has the keys
/// hands them over when it's back.
std::vector<ShardId> ControlPlane::to_be_filled(const RingTable& table, NodeId member) const {
    std::vector<ShardId> shards = table.gained(member);
    const Member* const known = membership_->find(member);
    const bool is_here =
        member == settings_.self.id || (known != nullptr && known->liveness != Liveness::down);
    if (cluster_.placement.is_plain() || !is_here) return shards;
    for_each_shard(table.owned(member) & table.next_owned(member), [&](ShardId shard) {
        if (table.rank(table.next_owners(shard), member) < table.rank(table.owners(shard), member))
            shards.push_back(shard);
    });
    return shards;
}

bool ControlPlane::move_is_complete(const RingState& ring) const {
    const RingTable& table = *cluster_.topology()->ring;
    if (table.epoch() != ring.epoch || !groups_have_moved(table)) return false;
    for (const RingMember& member : ring.members) {
        const std::vector<ShardId> gained = to_be_filled(table, member.id);
        if (gained.empty()) continue;
        if (member.id == settings_.self.id) {
            if (!std::ranges::all_of(gained, [&](ShardId shard) { return cluster_.settled(shard); }))
                return false;
            continue;
        }
        const Member* known = membership_->find(member.id);
        if (known == nullptr || known->facts.ring_epoch != ring.epoch) return false;
        const ShardSet unsettled = shard_set_of(known->facts.unsettled);
        if (std::ranges::any_of(gained, [&](ShardId shard) { return unsettled[shard]; })) return false;
    }
    return true;
}

/// One of the members sees to it that a move ends: finished when every gained shard is filled, aborted when
/// the one who comes is gone.
void ControlPlane::tend_move() {
    const RingState& ring = agreement_.ring();
    if (ring.cluster_id == 0 || ring.level_switch || wish_ != 0 || stop_stranded_move(ring)) return;
    if (draining_ && !ring.move && ring.member(settings_.self.id) != nullptr) {
        wish_ = agreement_.propose(drain_step(), now().monotonic_ms);
        return;
    }
    if (!leads()) return;
    if (!ring.move) return promote_spare();
    RingStep step;
    step.of_epoch = ring.epoch;
    const int64_t ms = now().monotonic_ms;
    const Member* subject = membership_->find(ring.move->subject);
    // One that was forgotten isn't listened to, whatever it does.
    if (subject != nullptr || unknown_in_epoch_ != ring.epoch) unknown_since_ms_ = ms;
    if (subject == nullptr) unknown_in_epoch_ = ring.epoch;
    const bool is_down = subject != nullptr && subject->liveness == Liveness::down;
    const int64_t gone_since_ms = is_down ? subject->since_ms : unknown_since_ms_;
    const bool is_complete = move_is_complete(ring);
    if (is_complete && !ring.linearizable.empty() && !ring.move->is_joint) {
        step.kind = RingStep::Kind::make_joint;
        log_notice("The coming owners are in sync: they get a vote in their groups");
    } else if (is_complete) {
        step.kind = RingStep::Kind::finish;
        log_notice("All moving shards have been transferred: finishing epoch {}", ring.epoch);
    } else if (ring.move->kind != RingMove::Kind::leave && ms - gone_since_ms > kGiveUpJoinerMs) {
        step.kind = RingStep::Kind::abort;
        log_warning("Node {} went down while shards were being moved to it: aborting",
                    node_name(ring.move->subject));
    } else {
        return;
    }
    wish_ = agreement_.propose(step, now().monotonic_ms);
}

void ControlPlane::tend_tombstones() {
    const auto excess = tombstone_limit_.look();
    if (!excess || wish_ != 0) return;
    const std::string trouble = fmt::format("{} bytes of tombstones wait for node {}, which is down (tombstone-limit)",
                                            excess->bytes, node_name(excess->absent));
    if (!excess->obstacle.empty()) {
        tombstones_stay_.say(fmt::format("{}. It stays a member, because {}: start it or replace it", trouble,
                                         excess->obstacle));
        return;
    }
    log_warning("{}: removing it from the ring. It can come back with its own id in cluster-replace",
                trouble);
    RingStep step;
    step.kind = RingStep::Kind::leave;
    step.node = excess->absent;
    step.of_epoch = agreement_.ring().epoch;
    wish_ = agreement_.propose(step, now().monotonic_ms);
}

/// Somebody held this node for down, and has said so ahead of gossip: it's answered as gossip would be.
void ControlPlane::refute(uint64_t incarnation) {
    constexpr NodeId kSomebody = UINT64_MAX;
    MembershipMessage message;
    message.kind = MembershipMessage::Kind::want;
    MemberUpdate accusation;
    accusation.kind = MemberUpdate::Kind::vote;
    accusation.facts.id = settings_.self.id;
    accusation.facts.incarnation = incarnation;
    accusation.voter = kSomebody;
    membership_->on_message(kSomebody, encode_message(message) + encode_update(accusation), now());
}

/// Others decide in the place of whom this node takes for away. One that it only knows of from its last run
/// it has never missed.
uint64_t ControlPlane::doubted_in(const Member& member) {
    const bool is_away = member.liveness == Liveness::suspect || member.liveness == Liveness::down;
    uint64_t& doubted = refuted_from_[member.facts.id];
    if (is_away && member.last_heard_ms != 0) doubted = member.facts.incarnation;
    return doubted >= member.facts.incarnation ? doubted : 0;
}

void ControlPlane::publish() {
    changed_ = false;
    tend_databases();
    auto topology = std::make_shared<Topology>();
    const std::shared_ptr<const Topology> before = cluster_.topology();
    const RingState& ring = agreement_.ring();
    topology->ring = before->ring->state() == ring ? before->ring : std::make_shared<const RingTable>(ring);
    for (const Member* member : membership_->members()) {
        Peer peer;
        peer.id = member->facts.id;
        peer.liveness = member->liveness;
        peer.bus = member->facts.bus;
        peer.client = member->facts.client;
        peer.hostname = member->facts.hostname;
        peer.datacenter = member->facts.datacenter;
        peer.rack = member->facts.rack;
        peer.disk = disk_reports_.state_of(peer.id);
        topology->has_disk_faults |= peer.disk != DiskState::healthy;
        peer.actor = member->facts.actor;
        peer.incarnation = member->facts.incarnation;
        peer.doubted = doubted_in(*member);
        cluster_.doubted.doubt(peer.id, peer.doubted);
        peer.ceded = take_over_.ceded_to(peer.id, peer.actor);
        if (member->facts.ring_epoch >= ring.epoch) doubted_.erase(peer.id);
        const auto doubted = doubted_.find(peer.id);
        peer.unsettled = shard_set_of(member->facts.unsettled);
        if (doubted != doubted_.end()) peer.unsettled |= doubted->second;
        peer.unsettled &= ~peer.ceded;
        peer.is_leaving = step_down_.is_leaving(peer.id, peer.actor);
        peer.stepped_down = step_down_.has_stepped_down(peer.id, peer.actor);
        if (peer.stepped_down) {
            peer.unsettled.set();
            peer.ceded.reset();
        }
        topology->peers.push_back(std::move(peer));
    }
    topology->handover = step_down_.stage();
    std::ranges::sort(topology->peers, {}, &Peer::id);
    std::vector<ActorId> actors = {cluster_.actor};
    for (const Peer& peer : topology->peers) actors.push_back(peer.actor);
    cluster_.actors.see(actors, now().monotonic_ms);
    cluster_.publish(std::move(topology));
    refresh_snapshot();
}

void ControlPlane::save_members() {
    std::vector<MemberFacts> facts;
    for (const Member* member : membership_->members()) facts.push_back(member->facts);
    members_changed_ = !member_file_.save(*host_, std::move(facts));
}

// ---- from other threads

void ControlPlane::submit(std::function<void()> task) {
    std::lock_guard guard(mutex_);
    submitted_.push_back(std::move(task));
}

void ControlPlane::leave(int64_t timeout_ms, std::function<void()> stop) {
    if (!ready_) return stop();  // no peer has heard of this run
    submit([this, timeout_ms, stop = std::move(stop)] {
        step_down_.leave(now().monotonic_ms, timeout_ms, stop);
    });
}

void ControlPlane::run_submitted() {
    std::vector<std::function<void()>> tasks;
    {
        std::lock_guard guard(mutex_);
        tasks.swap(submitted_);
    }
    for (const auto& task : tasks) task();
}

void ControlPlane::note(std::string text) {
    log_notice("{}", text);
    std::lock_guard guard(mutex_);
    status_.last = std::move(text);
}

ControlPlane::Status ControlPlane::status() const {
    std::lock_guard guard(mutex_);
    return status_;
}

}  // namespace torc
