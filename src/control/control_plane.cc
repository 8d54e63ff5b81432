#include "control/control_plane.h"

#include <algorithm>

#include "base/io/log.h"
#include "cluster/gossip/member_facts.h"
#include "cluster/gossip/membership_message.h"
#include "cluster/wire/scan_cursor.h"
#include "control/ring/succession.h"
#include "keyspace/cluster_state/reaping_rounds.h"

namespace torc {
namespace {

constexpr int64_t kSaveMs = 1000;
constexpr int64_t kStalledMs = 10'000;
constexpr int64_t kSnapshotMs = 250;
/// A node that was started waits so long to hear from the others before clients hear from it.
constexpr int64_t kGatherMs = 3000;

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

/// Leaves out the facts that change all the time, and aren't worth a write.
std::string encode_addresses(std::vector<MemberFacts> members) {
    for (MemberFacts& facts : members) {
        facts.incarnation = facts.version = facts.ring_epoch = facts.actor = 0;
        facts.started_ms = 0;
        facts.unsettled.clear();
    }
    return encode_members(members);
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

ControlPlane::ControlPlane(ClusterCore& cluster, Disk& disk, NodeClock& clock, const Settings& settings)
    : cluster_(cluster),
      state_{.settings = settings,
             .clock = clock,
             .membership = Membership(facts_of(settings, cluster.actor, clock.wall_ms()), {},
                                      settings.random_seed ^ 0x5eed0002),
             .links = ControlLinks(cluster.counters, {settings.sentinel_port, settings.cluster_client_port}),
             .keeper = RingKeeper(disk, settings.directory, clock, cluster.self,
                                  settings.random_seed ^ 0x5eed0001, [this] { on_ring_adopted(); })},
      version_gate_(disk, settings.directory, cluster.self, state_.links.versions()),
      follower_claim_(disk, settings.directory, cluster.self),
      member_file_(disk, settings.directory, "cluster-members"),
      handoff_file_(disk, settings.directory, "cluster-handoffs"),
      order_file_(disk, settings.directory, cluster.self) {
    cluster_.switch_request.allow(settings.coordinators != Coordinators::all);
}

Result<void> ControlPlane::open() {
    if (auto opened = order_file_.open(); !opened) return opened;
    if (auto opened = state_.keeper.open(); !opened) return opened;
    const auto saved = member_file_.load();  // without it, the node asks its seeds again
    if (!saved && saved.error().kind != ErrorKind::not_found) log_warning("{}", saved.error().message);
    for (const MemberFacts& facts : decode_members(saved.value_or("")).value_or(std::vector<MemberFacts>()))
        if (facts.id != cluster_.self) state_.membership.remember(facts, state_.now());
    seen_incarnation_ = state_.membership.self().incarnation;
    cluster_.set_incarnation(seen_incarnation_);
    handoffs_.restore(handoff_file_.load().value_or(""), state_.ring(), cluster_.placement);
    on_ring_adopted();
    publish();
    return {};
}

BusIdentity ControlPlane::identity() {
    return {cluster_.self, cluster_id_.load(), state_.settings.secret, gate()};
}

BusMembers ControlPlane::members() const {
    const auto topology = cluster_.topology();
    const RingState& ring = topology->ring->state();
    BusMembers others{.has_ring = ring.cluster_id != 0};
    for (const RingMember& member : ring.members)
        if (member.id != cluster_.self) others.in_ring.push_back(member.id);
    others.known = others.in_ring;
    for (const Peer& peer : topology->peers)
        if (ring.member(peer.id) == nullptr) others.known.push_back(peer.id);
    return others;
}

void ControlPlane::start(BusDialer& dialer, WorkerHost& host) {
    state_.links.start(dialer);
    host_ = &host;
}

void ControlPlane::begin() {
    begun_ = true;
    joiner_.found_if_alone();
    // Before anything is said: facts without unsettled shards would make others leave deciding to this node.
    refresh_facts();
    for (const auto& [peer, links] : state_.links.all()) state_.membership.on_contact(peer, state_.now());
    pump();
}

// ---- links and frames

/// Where others reach this node, when nobody said so: as it's known at its end of a link. An address that
/// other machines can use is better than one of this machine's own.
void ControlPlane::learn_own_host(const BusLink& link) {
    const std::string host = host_to_announce(link.own_host(), state_.settings.bind);
    MemberFacts facts = state_.membership.self();
    const auto is_loopback = [](std::string_view text) { return text.starts_with("127.") || text == "::1"; };
    const auto better = [&](const std::string& known) {
        return known.empty() || (is_loopback(known) && !is_loopback(host));
    };
    if (host.empty() || !state_.settings.bus.host.empty() || !better(facts.bus.host)) return;
    facts.bus.host = facts.client.host = host;
    state_.membership.update_self(facts);
}

void ControlPlane::on_link_up(BusLink& link) {
    state_.links.on_link_up(link, state_.clock.wall_ms());
    learn_own_host(link);
    version_gate_.on_link_up(link.peer());
    if (link.version() >= bus_since::kFollowing) follower_claim_.on_link_up(link.peer());
    state_.links.send(ControlFrame::follower_claim, follower_claim_.take_outgoing());
    clock_sync_.on_link_up(link.peer());
    state_.links.send(ControlFrame::clock, clock_sync_.take_outgoing());
    if (!begun_) return;
    state_.membership.on_contact(link.peer(), state_.now());
    joiner_.on_link_up(link);
    pump();
}

void ControlPlane::on_link_down(BusLink& link) {
    if (!state_.links.on_link_down(link)) return;
    follower_claim_.on_last_link_down(link.peer());
    // Sentinel clients lose their connections to a killed node at this same moment, and ask about it at once.
    if (begun_ && state_.settings.sentinel_port != 0) refresh_snapshot();
}

void ControlPlane::on_frame(BusLink& link, std::string_view payload) {
    if (payload.empty()) return;
    const auto what = static_cast<ControlFrame>(payload.front());
    const NodeId from = link.peer();
    const std::string_view body = payload.substr(1);
    // These come only once per link, so a node that is still loading must hear them too.
    if (what == ControlFrame::follower_claim) follower_claim_.on_message(from, body);
    if (what == ControlFrame::databases_enabled) version_gate_.on_announcement(from, body);
    changed_ |= what == ControlFrame::cluster_client_port;  // the topology has it, for redirects
    if (what == ControlFrame::sentinel_port || what == ControlFrame::cluster_client_port)
        return state_.links.on_port(from, what, body);
    if (what == ControlFrame::clock) {
        clock_sync_.on_message(state_.ring(), from, body);
        return state_.links.send(ControlFrame::clock, clock_sync_.take_outgoing());
    }
    if (!begun_) return;
    ClusterCounters::add(cluster_.counters.frames_received);
    ClusterCounters::add(cluster_.counters.bytes_received, payload.size());
    if (what == ControlFrame::membership) on_gossip(from, body);
    if (what == ControlFrame::backing) backing_.on_message(from, body, state_.now_ms());
    if (what == ControlFrame::agreement) state_.keeper.agreement().on_message(from, body, state_.now_ms());
    if (what == ControlFrame::request) joiner_.on_request(from, body);
    if (what == ControlFrame::founding) election_.on_message(from, body, state_.ring().cluster_id != 0);
    if (what == ControlFrame::step_report) driver_.on_step_report(from, body);
    if (what == ControlFrame::join_refusal) joiner_.on_join_refusal(from, body);
    if (what == ControlFrame::disk_report)
        if (const Member* const sender = state_.membership.find(from))
            disk_reports_.on_message(from, sender->facts.actor, body, state_.now_ms());
    if (what == ControlFrame::member_key && gate() != nullptr)
        if (const auto reply = gate()->on_key_message(body)) state_.links.send(from, what, *reply);
    if (what == ControlFrame::handoffs) handoffs_.on_report(*table_, from, body);
    if (what == ControlFrame::handoffs && !table_->is_member(from) && body == HandoffTracker::report(*table_, {}))
        cluster_.rounds->end_pause(from);
    if (what == ControlFrame::script_kill)
        if (const auto reply = cluster_.script_kills.on_message(from, body)) state_.links.send(from, what, *reply);
    if (what == ControlFrame::take_over) take_over_.on_message(from, body, state_.now_ms());
    if (what == ControlFrame::step_down) step_down_.on_message(from, body);
    if (what == ControlFrame::busy_watch) busy_watch_.on_message(from, body, state_.now());
    pump();
}

void ControlPlane::on_gossip(NodeId from, std::string_view payload) {
    const bool has_missed_nothing = cluster_.promises.is_on() && absence_.explains_suspicion(state_.now_ms());
    state_.membership.stay_in_sync_if_suspected(has_missed_nothing);
    state_.membership.on_message(from, payload, state_.now());
    state_.membership.stay_in_sync_if_suspected(false);
    if (state_.membership.self().incarnation == seen_incarnation_) return;
    // Taken for dead, and about to say otherwise: workers are told before anybody hears of it.
    seen_incarnation_ = state_.membership.self().incarnation;
    cluster_.set_incarnation(seen_incarnation_, has_missed_nothing);
    refresh_facts();
}

// ---- turning

void ControlPlane::send_script_kills() {
    if (!cluster_.script_kills.has_requests()) return;
    const std::shared_ptr<const Topology> topology = cluster_.topology();
    std::vector<NodeId> peers;
    for (const Peer& peer : topology->peers)
        if (peer.liveness == Liveness::alive && state_.links.version(peer.id) >= bus_since::kScriptKills)
            peers.push_back(peer.id);
    state_.links.send(ControlFrame::script_kill, cluster_.script_kills.on_tick(peers, state_.now_ms()));
}

void ControlPlane::on_tick() {
    if (!begun_) {
        if (!ready_ || host_ == nullptr) return;
        begin();
    }
    poll_orders();
    run_submitted();
    if (cluster_.heard_doubt_of() >= state_.membership.self().incarnation) refute(cluster_.heard_doubt_of());
    const Membership::Now at = state_.now();
    state_.membership.on_tick(at);
    absence_.on_tick(live_members(), state_.ring().members.size(), at.monotonic_ms);
    tick_clock(at);
    state_.keeper.agreement().on_tick(state_.now_ms());
    snapshots_.readiness().note_shards(cluster_.topology()->ring->owned(cluster_.self), cluster_.taken_shards());
    send_script_kills();
    take_over_.on_tick(state_.now_ms());
    step_down_.on_tick(state_.now_ms());
    Membership::Now deadline_now = state_.cluster_now();
    deadline_now.wall_ms = state_.clock.deadline_time_us() / 1000;
    if (step_down_.is_relaying()) cluster_.loops.note_waiting_forwards();
    busy_watch_.on_tick(deadline_now);
    refresh_facts();
    const int64_t ms = state_.now_ms();
    state_.links.keep(state_.membership);
    cluster_.scans_within_slots.store(
        state_.links.all_speak(bus_since::kScanPositions, state_.ring(), cluster_.self));
    cluster_.members_have_transactions.store(
        state_.links.all_speak(bus_since::kTransactions, state_.ring(), cluster_.self));
    tend_common_version();
    report_disk();
    joiner_.on_tick();
    driver_.on_tick();
    pump();
    if (ms >= next_snapshot_ms_) {
        next_snapshot_ms_ = ms + kSnapshotMs;
        request_keys();
        note_foreign_data();
        for (const NodeId id : succeeded_nodes(state_)) forget(id);
        refresh_snapshot();
    }
    if (!cluster_.gathered()) gather();
    if (members_changed_ && ms >= next_save_ms_) {
        next_save_ms_ = ms + kSaveMs;
        save_members();
    }
    member_file_.poll(*host_, ms);
    version_gate_.file().poll(*host_, ms);
    follower_claim_.file().poll(*host_, ms);
}

void ControlPlane::tick_clock(Membership::Now at) {
    clock_sync_.on_tick(state_.ring(), state_.membership, at);
    state_.links.send(ControlFrame::clock, clock_sync_.take_outgoing());
}

void ControlPlane::tend_common_version() {
    const uint16_t version = version_gate_.decide(state_.ring());
    cluster_.databases_enabled.store(version >= bus_since::kDatabases);
    cluster_.members_read_origins.store(version >= bus_since::kOrigins);
    for (const NodeId peer : version_gate_.take_peers_to_tell(state_.ring()))
        state_.links.send(peer, ControlFrame::databases_enabled, version_gate_.announcement());
    cluster_.common_bus_version.store(version);
}

void ControlPlane::report_disk() {
    if (state_.settings.check_disk) state_.settings.check_disk();
    DiskState disk = cluster_.disk.load();
    // An idle log doesn't notice that syncs hang, and the others must not leave the ring's next step to this node.
    if (state_.keeper.file().writing_for_ms(state_.now_ms()) >= kStalledMs) disk = std::max(disk, DiskState::stalled);
    if (const auto report = disk_reports_.on_tick(disk, state_.now_ms()))
        broadcast(ControlFrame::disk_report, bus_since::kDiskReports, *report);
}

void ControlPlane::request_keys() {
    if (gate() == nullptr) return;
    for (const std::string& request : gate()->key_requests())
        broadcast(ControlFrame::member_key, bus_since::kMemberKeys, request);
}

void ControlPlane::broadcast(ControlFrame kind, uint16_t since_version, std::string_view payload) {
    for (const Member* member : state_.membership.members())
        if (state_.links.version(member->facts.id) >= since_version)
            state_.links.send(member->facts.id, kind, payload);
}

size_t ControlPlane::live_members() const {
    return static_cast<size_t>(std::ranges::count_if(
        state_.ring().members, [this](const RingMember& member) { return state_.is_alive(member.id); }));
}

void ControlPlane::gather() {
    const RingState& ring = state_.ring();
    if (gather_until_ms_ == 0) gather_until_ms_ = state_.now_ms() + kGatherMs;
    if (2 * live_members() > ring.members.size() || ring.members.empty() ||
        state_.now_ms() >= gather_until_ms_)
        cluster_.set_gathered();
}

void ControlPlane::pump() {
    for (const MembershipEvent& event : state_.membership.take_events()) on_member_event(event);
    state_.keeper.file().poll(*host_, state_.now_ms(), [this] { pump(); });
    state_.keeper.poll();
    take_over_.hold_claims(state_.keeper.uses_unsynced_ring() ||
                           backing_.must_wait_to_promise(state_.now_ms()));
    state_.links.send(ControlFrame::follower_claim, follower_claim_.take_outgoing());
    state_.links.send(ControlFrame::membership, state_.membership.take_outgoing());
    state_.links.send(ControlFrame::agreement, state_.keeper.agreement().take_outgoing());
    state_.links.send(ControlFrame::founding, election_.take_outgoing());
    state_.links.send(ControlFrame::take_over, take_over_.take_outgoing());
    state_.links.send(ControlFrame::step_down, step_down_.take_outgoing());
    state_.links.send(ControlFrame::busy_watch, busy_watch_.take_outgoing());
    if (handoffs_.take_changed()) {
        handoff_file_.set(handoffs_.save(table_->state()));
        changed_ = true;
    }
    handoff_file_.poll(*host_, state_.now_ms());
    changed_ |= take_over_.take_changed();
    changed_ |= disk_reports_.take_changed();
    changed_ |= step_down_.take_changed();
    changed_ |= cluster_.topology()->is_ring_synced == state_.keeper.uses_unsynced_ring();
    if (changed_) {
        state_.links.keep(state_.membership);
        publish();
    }
    backing_.advance(state_.now_ms());
    state_.links.send(ControlFrame::backing, backing_.take_outgoing());
    if (backing_.take_changed()) publish();
}

void ControlPlane::on_member_event(const MembershipEvent& event) {
    changed_ = true;
    members_changed_ = true;
    if (event.kind == MembershipEvent::Kind::facts_changed) return;
    log_notice("Node {}: {}", node_name(event.id), event.text);
}

void ControlPlane::on_ring_adopted() {
    if (joiner_.restart_aborted_join()) return;
    const RingState& ring = state_.ring();
    table_ = std::make_shared<const RingTable>(ring);
    const RingTable& table = *table_;
    const bool same_cluster = ring.cluster_id == cluster_id_;
    const std::shared_ptr<const RingTable> before =
        same_cluster ? cluster_.topology()->ring : std::make_shared<const RingTable>(RingState{});
    const bool plain = cluster_.placement.is_plain();
    std::map<NodeId, ShardSet> doubted;
    for (unsigned s = 0; s < kShards; ++s) {
        const auto shard = static_cast<ShardId>(s);
        if (is_doubted(*before, table, shard, cluster_.self, plain)) cluster_.unsettle(shard);
        // Alone there's nobody whose writes could have been missed.
        if (ring.members.size() == 1 && table.owns(cluster_.self, shard)) {
            cluster_.settle(shard);
            cluster_.take(shard, state_.now_ms(), cluster_.unsettle_count());
        }
        for (const NodeId owner : table.owners(shard))
            if (same_cluster && owner != cluster_.self && is_doubted(*before, table, shard, owner, plain))
                doubted[owner].set(shard);
    }
    for (const auto& [id, shards] : doubted) {
        doubted_[id] |= shards;
        take_over_.doubt(id, shards);
    }
    handoffs_.on_ring(*before, table, cluster_.placement);
    driver_.on_ring_adopted(before->state());
    cluster_id_ = ring.cluster_id;
    follower_claim_.set_cluster(ring.cluster_id);
    changed_ = true;
}

void ControlPlane::refresh_facts() {
    // Others took this node for dead, or its loops stood still: what was written meanwhile isn't here.
    if (state_.membership.self().incarnation != seen_incarnation_) {
        seen_incarnation_ = state_.membership.self().incarnation;
        cluster_.set_incarnation(seen_incarnation_);
    }
    cluster_.distrust_after_pauses(counters().pauses.load(), state_.ring().members.size());
    MemberFacts facts = state_.membership.self();
    const uint64_t epoch = state_.keeper.synced_epoch();
    std::string unsettled = cluster_.unsettled_bits();
    if (facts.cluster_id != cluster_id_ || facts.ring_epoch != epoch || facts.unsettled != unsettled) {
        facts.cluster_id = cluster_id_;
        facts.ring_epoch = epoch;
        facts.unsettled = std::move(unsettled);
        state_.membership.update_self(facts);
    }
    for (const Member* member : state_.membership.members())
        state_.keeper.agreement().on_epoch_heard(member->facts.id, member->facts.cluster_id,
                                                 member->facts.ring_epoch, state_.now_ms());
}

/// Somebody held this node for down, and has said so ahead of gossip: it's answered as gossip would be.
void ControlPlane::refute(uint64_t incarnation) {
    constexpr NodeId kSomebody = UINT64_MAX;
    const MembershipMessage message{.kind = MembershipMessage::Kind::want};
    auto accusation = MemberUpdate::about(state_.membership.self(), MemberUpdate::Kind::vote, kSomebody);
    accusation.facts.incarnation = incarnation;
    state_.membership.on_message(kSomebody, encode_message(message) + encode_update(accusation), state_.now());
}

/// The incarnation in which this node fences the member, or 0. A member from the last run's file counts as down
/// until its facts arrive, which may be after its first message. That is no reason to fence it.
uint64_t ControlPlane::doubted_in(const Member& member) {
    const bool has_been_up = member.liveness != Liveness::down || refuted_from_.contains(member.facts.id);
    if (!has_been_up) return 0;
    const bool is_away = member.liveness == Liveness::suspect || member.liveness == Liveness::down;
    uint64_t& doubted = refuted_from_[member.facts.id];
    if (is_away && member.last_heard_ms != 0) doubted = member.facts.incarnation;
    return doubted >= member.facts.incarnation ? doubted : 0;
}

void ControlPlane::publish() {
    changed_ = false;
    tend_common_version();
    auto topology = std::make_shared<Topology>();
    const RingState& ring = state_.ring();
    topology->ring = table_;
    topology->is_ring_synced = !state_.keeper.uses_unsynced_ring();
    const bool uses_backing = backing_.choose_mode(*table_, state_.now_ms());
    for (const Member* member : state_.membership.members()) {
        Peer peer;
        peer.id = member->facts.id;
        peer.liveness = member->liveness;
        peer.bus = member->facts.bus;
        peer.client = member->facts.client;
        peer.cluster_client_port = state_.links.ports(peer.id).cluster_clients;
        peer.hostname = member->facts.hostname;
        peer.datacenter = member->facts.datacenter;
        peer.rack = member->facts.rack;
        peer.disk = disk_reports_.state_of(peer.id, member->facts.actor);
        // Such a peer answers probes, but its stuck threads can't even hand over.
        if (peer.disk == DiskState::hung && peer.liveness == Liveness::alive) peer.liveness = Liveness::suspect;
        topology->has_disk_faults |= peer.disk != DiskState::healthy;
        if (!peer.usable() || peer.disk != DiskState::healthy) handoffs_.on_absent(peer.id);
        peer.actor = member->facts.actor;
        peer.incarnation = member->facts.incarnation;
        if (const uint64_t incarnation = doubted_in(*member); !uses_backing) peer.doubted = incarnation;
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
    topology->former_replicas = handoffs_.former_replicas();
    topology->handover = step_down_.stage();
    std::ranges::sort(topology->peers, {}, &Peer::id);
    std::vector<ActorId> actors = {cluster_.actor};
    for (const Peer& peer : topology->peers) actors.push_back(peer.actor);
    cluster_.actors.see(actors, state_.now_ms());
    cluster_.publish(std::move(topology));
    refresh_snapshot();
}

/// Since when there has been data here that belongs to others: hints that wait for their home.
void ControlPlane::note_foreign_data() {
    const auto topology = cluster_.topology();
    const int64_t at_ms = state_.clock.wall_ms();
    const NodeId self = cluster_.self;
    const ShardSet own = topology->ring->owned(self) | topology->ring->next_owned(self);
    int64_t in_own = 0;
    ShardSet unfinished;
    for (unsigned s = 0; s < kShards; ++s) {
        ShardCells& cells = cluster_.cells[s];
        int64_t bytes = 0;
        if (!own[s])
            bytes = cells.bytes.load(std::memory_order_relaxed);
        else if (!cluster_.placement.is_plain())
            in_own += bytes = cluster_.foreign(*topology->ring, static_cast<ShardId>(s)).bytes;
        unfinished[s] = bytes > 0;
        if (bytes <= 0)
            cells.foreign_since_ms.store(0, std::memory_order_relaxed);
        else if (cells.foreign_since_ms.load(std::memory_order_relaxed) == 0)
            cells.foreign_since_ms.store(at_ms, std::memory_order_relaxed);
    }
    cluster_.note_foreign_in_own(in_own);
    const bool has_left = cluster_id_ != 0 && !topology->ring->is_member(self);
    if (!cluster_.placement.is_plain() || has_left) report_handoffs(*topology->ring, unfinished);
}

void ControlPlane::report_handoffs(const RingTable& ring, const ShardSet& unfinished) {
    const std::string report = HandoffTracker::report(ring, unfinished);
    handoffs_.on_report(*table_, cluster_.self, report);
    broadcast(ControlFrame::handoffs, bus_since::kHandoffReports, report);
    // An older release sends no report, and is waited for only while it can't be reached.
    for (const auto& [peer, links] : state_.links.all())
        if (state_.links.has(peer) && state_.links.version(peer) < bus_since::kHandoffReports)
            handoffs_.on_report(ring, peer, HandoffTracker::report(ring, {}));
}

void ControlPlane::save_members() {
    std::vector<MemberFacts> facts;
    for (const Member* member : state_.membership.members()) facts.push_back(member->facts);
    members_changed_ = false;
    const std::string addresses = encode_addresses(facts);
    if (std::exchange(saved_addresses_, addresses) != addresses) member_file_.set(encode_members(facts));
}

// ---- from other threads

void ControlPlane::submit(std::function<void()> task) {
    std::lock_guard guard(mutex_);
    submitted_.push_back(std::move(task));
}

void ControlPlane::run_submitted() {
    std::vector<std::function<void()>> tasks;
    {
        std::lock_guard guard(mutex_);
        tasks.swap(submitted_);
    }
    for (const auto& task : tasks) task();
}

void ControlPlane::leave(int64_t timeout_ms, std::function<void()> stop) {
    if (!ready_) return stop();  // no peer has heard of this run
    submit([this, timeout_ms, stop = std::move(stop)] {
        step_down_.leave(state_.now_ms(), timeout_ms, stop);
    });
}

uint64_t ControlPlane::create(bool force, bool is_trial) {
    const uint64_t number = ++founding_attempts_;
    submit([this, number, force, is_trial] { election_.begin(number, force, state_.now_ms(), is_trial); });
    return number;
}

ControlPlane::Status ControlPlane::status() const {
    return {state_.keeper.last_note(), cluster_.topology()->ring->is_member(cluster_.self), driver_.is_draining()};
}

Result<void> ControlPlane::give_order(ClusterOrder::Kind kind, uint64_t argument) {
    const ClusterOrder order{kind, argument, cluster_id_.load()};
    const auto stored = order_file_.add(order);
    start_order(order);
    if (stored) return {};
    return fail(stored.error().kind,
                "ERR The change has begun, but a restart may undo it: " + stored.error().message);
}

void ControlPlane::start_order(const ClusterOrder& order) {
    switch (order.kind) {
        case ClusterOrder::Kind::drain:
            drain(order.argument != 0);
            break;
        case ClusterOrder::Kind::forget:
            forget(order.argument);
            break;
        case ClusterOrder::Kind::force_remove:
            force_remove(order.argument);
            break;
        case ClusterOrder::Kind::reset:
            reset(order.argument != 0);
            break;
        case ClusterOrder::Kind::set_coordinators:
            set_coordinators(static_cast<Coordinators>(order.argument));
            break;
    }
    submit([this, order] {
        std::erase(started_orders_, order);
        started_orders_.push_back(order);
        next_save_ms_ = 0;
    });
}

/// True until the result of a started order is in the file of the ring or of the members, or until the
/// node has given the order up.
bool ControlPlane::is_pending(const ClusterOrder& order) const {
    if (order.kind == ClusterOrder::Kind::drain)
        return driver_.is_draining() && state_.ring().member(cluster_.self) != nullptr;
    if (order.kind == ClusterOrder::Kind::set_coordinators) return state_.keeper.is_busy();
    return !member_file_.is_synced();  // the other orders have ended within the tick that started them
}

void ControlPlane::poll_orders() {
    const auto retire = [this](const ClusterOrder& order) {
        host_->run_blocking([this, order] {
            if (const auto removed = order_file_.remove(order); !removed) log_warning("{}", removed.error().message);
        });
    };
    std::erase_if(started_orders_, [&](const ClusterOrder& order) {
        if (is_pending(order)) return false;
        retire(order);
        return true;
    });
    if (!cluster_.gathered()) return;  // a proposal needs the other members
    for (const ClusterOrder& order : order_file_.take_restored()) {
        const bool is_drained =
            order.kind == ClusterOrder::Kind::drain && state_.ring().member(cluster_.self) == nullptr;
        if (order.cluster_id == state_.ring().cluster_id && !is_drained)
            start_order(order);
        else
            retire(order);
    }
}

void ControlPlane::forget(NodeId id) {
    submit([this, id] {
        state_.membership.forget(id, state_.now());
        cluster_.rounds->end_pause(id);
        changed_ = members_changed_ = true;
    });
}

void ControlPlane::force_remove(NodeId id) {
    submit([this, id] {
        const RingStep step{.kind = RingStep::Kind::force_remove, .node = id};
        if (auto forced = state_.keeper.agreement().force(step); !forced)
            return state_.keeper.note(forced.error().message);
        log_warning("Node {} was removed by force, at an operator's request", node_name(id));
        // It stays a member of the gossip: should it live behind a partition, both sides have to hear of each
        // other's rings when that is over. CLUSTER FORGET takes it out of the list.
        state_.keeper.poll();
    });
}

void ControlPlane::reset(bool hard) {
    submit([this, hard] {
        const RingState& ring = state_.ring();
        if (ring.cluster_id != 0 && ring.member(cluster_.self) != nullptr && ring.members.size() > 1)
            return state_.keeper.note("a member of a ring of several nodes can't be reset: drain it first");
        if (!state_.keeper.dissolve()) return;
        if (hard) {
            std::vector<NodeId> others;
            for (const Member* member : state_.membership.members()) others.push_back(member->facts.id);
            for (const NodeId id : others) state_.membership.forget(id, state_.now());
        }
        changed_ = members_changed_ = true;
        state_.keeper.note(hard ? "reset: this node belongs to no ring and knows no other node"
                                : "reset: this node has no ring");
    });
}

}  // namespace torc
