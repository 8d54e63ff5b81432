#include "sim/observer.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

#include "bus/bus_message.h"
#include "bus/patched_changes.h"
#include "keyspace/cluster_state/reaping_rounds.h"
#include "node/coordinator.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"
#include "sim/checkers.h"
#include "sim/key_label.h"

namespace torc {
namespace {

constexpr size_t kMostWrong = 20;
constexpr int64_t kSettlingLookUs = 5'000;
/// Shorter than any node waits for others before it decides without them.
constexpr int64_t kAskingUs = 500'000;
constexpr int64_t kTurnUs = 1'000;
/// Longer than any command takes from asking to deciding.
constexpr int64_t kAskedUs = 5'000'000;

std::string show(const Dot& dot) {
    return fmt::format("({:016x}, {:x}, {:x})", dot.actor, dot.birth, dot.stamp);
}

std::string show(const Total& total) {
    std::string text;
    append_decimal(text, total.amount);
    return text;
}

}  // namespace

Observer::Observer(SimCluster& cluster, bool always_sync, bool only_deaths)
    : cluster_(cluster), always_sync_(always_sync), only_deaths_(only_deaths) {
    cluster_.net.watcher = this;
}

Observer::~Observer() {
    cluster_.net.watcher = nullptr;
}

void Observer::watch(const std::string& key) {
    const auto [place, fresh] = keys_.try_emplace(cell_name_of_label(key));
    Watched& watched = place->second;
    watched.name = key;
    watched.cell_name = place->first;
    watched.shard = make_key_ref(watched.cell_name, 0).shard();
    if (fresh) all_.push_back({watched.shard, &watched});
    for (unsigned i = 0; i < cluster_.size(); ++i) {
        const auto& process = cluster_.machine(i).process;
        if (process == nullptr) continue;
        if (process->cluster().settled(watched.shard)) watched.settled |= 1u << i;
        watched.copies_wanted = process->cluster().placement.copies(watched.cell_name);
    }
}

void Observer::fail(const std::string& text) {
    if (wrong_.size() < kMostWrong)
        wrong_.push_back(
            fmt::format("[{:.6f}] {}", static_cast<double>(cluster_.events.now_us()) / 1e6, text));
}

Observer::Machine& Observer::at(unsigned machine) {
    if (machines_.size() <= machine) machines_.resize(machine + 1);
    return machines_[machine];
}

Observer::Watched* Observer::find(std::string_view key) {
    const auto found = keys_.find(key);
    return found == keys_.end() ? nullptr : &found->second;
}

int Observer::machine_of(NodeId id) const {
    for (unsigned i = 0; i < cluster_.size(); ++i)
        if (cluster_.machine(i).id == id) return static_cast<int>(i);
    return -1;
}

std::vector<NodeId> Observer::keepers(const RingTable& ring, const Watched& key) const {
    std::vector<NodeId> keepers;
    for (const NodeId owner : ring.owners(key.shard))
        if (ring.rank(ring.owners(key.shard), owner) < key.copies_wanted) keepers.push_back(owner);
    return keepers;
}

CopyRecord& Observer::copy(Watched& key, unsigned machine) {
    if (key.copies.size() <= machine) key.copies.resize(machine + 1);
    return key.copies[machine];
}

// ---- looking

bool Observer::can_look(unsigned machine) const {
    const auto& process = cluster_.machine(machine).process;
    return process != nullptr && !process->node().loading();
}

ShardPlans& Observer::plans(unsigned machine) {
    const auto& workers = cluster_.machine(machine).process->node().core().workers;
    const auto turn = [](const WorkerCore* worker) {
        return std::pair(worker->coordinator->topology().version, coordinator_of(*worker).peers().clock.now_ms());
    };
    return coordinator_of(**std::ranges::max_element(workers, {}, turn)).peers().plans;
}

std::optional<std::string> Observer::read_cold(unsigned machine, const KeyRef& key) {
    SimMachine& looked_at = cluster_.machine(machine);
    Store& store = *looked_at.process->node().core().store;
    for (std::vector<LogAddress> of_others;;) {
        const Lookup found = store.lookup_except(0, key, of_others);
        if (found.state != Lookup::State::cold) return std::string();
        looked_at.disk->set_onlooking(true);
        const auto stored = store.read(0, key, found.address);
        looked_at.disk->set_onlooking(false);
        if (!stored || stored->value_damaged) return std::nullopt;
        if (stored->key == key.bytes) return std::string(stored->value);
        of_others.push_back(found.address);
    }
}

void Observer::look(unsigned machine, Watched& key) {
    Store& store = *cluster_.machine(machine).process->node().core().store;
    CopyRecord& record = copy(key, machine);
    if (record.waits_for_log())
        record.logged(always_sync_ ? store.log().synced_lsn() : store.log().written_lsn());
    const Lsn lsn = store.shard_lsn(key.shard);
    if (!record.changed(lsn)) return;
    const KeyRef ref = make_key_ref(key.cell_name, store.hash_seed());
    const Lookup found = store.lookup(0, ref);
    const auto cold = found.state == Lookup::State::cold ? read_cold(machine, ref) : std::string();
    if (!cold) return record.hidden();
    if (found.record == nullptr && cold->empty()) {
        const Stamp clock = cluster_.machine(machine).process->cluster().stamps.last();
        const CopyRecord::Gone gone = record.missing(clock, lsn);
        if (gone == CopyRecord::Gone::from_memory) check_hand_over(key, machine);
        if (gone != CopyRecord::Gone::no) forget_reaped(key, machine);
        return;
    }
    const std::string_view bytes = cold->empty() ? found.record->value() : *cold;
    if (record.is(bytes)) return record.unchanged(lsn);
    const auto cell = decode_cell(bytes);
    if (!cell) return fail(fmt::format("machine {} has a malformed cell of {}", machine, key.name));
    check_pruning(key, *cell, machine);
    record.found(bytes, *cell, lsn);
    record.logged(always_sync_ ? store.log().synced_lsn() : store.log().written_lsn());
    check_births(key, record, *cell, machine);
    check_stays_deleted(key, *cell, machine);
    note_cell(key, *cell, machine, true);
}

void Observer::on_ran(unsigned machine) {
    if (!can_look(machine)) return;
    look_for_ring_change(machine);
    look_for_alive(machine);
    look_for_pause(machine);
    look_for_backing_change(machine);
    look_for_settled(machine);
    const Lsn last = cluster_.machine(machine).process->node().core().store->log().last_lsn();
    Machine& state = at(machine);
    if (std::exchange(state.looked, last) == last) return;
    const Store& store = *cluster_.machine(machine).process->node().core().store;
    state.seen_through.resize(all_.size());
    for (size_t i = 0; i < all_.size(); ++i) {
        const Lsn lsn = store.shard_lsn(all_[i].shard);
        if (state.seen_through[i] == lsn + 1) continue;
        look(machine, *all_[i].key);
        state.seen_through[i] = copy(*all_[i].key, machine).is_done_with(lsn) ? lsn + 1 : 0;
    }
}

// ---- names of writes

void Observer::on_start(unsigned machine) {
    const ActorId actor = cluster_.machine(machine).process->cluster().actor;
    const auto [known, fresh] = actors_.try_emplace(actor, Actor{machine, nullptr});
    if (!fresh)
        fail(fmt::format("machine {} starts as actor {:016x}, which was machine {} before", machine, actor,
                         known->second.machine));
    at(machine) = {};
    at(machine).actor = actor;
    at(machine).unsettled_us = cluster_.events.now_us();
    for (auto& [name, key] : keys_) {
        copy(key, machine).begin();
        key.settled &= ~(1u << machine);
        key.copies_wanted = cluster_.machine(machine).process->cluster().placement.copies(name);
    }
    const auto concerned = [&](const OpId& op) {
        return std::get<0>(op) == machine || std::get<1>(op) == machine;
    };
    std::erase_if(merges_, [&](const auto& entry) { return concerned(entry.first); });
    std::erase_if(late_, concerned);
}

void Observer::on_death(unsigned machine, bool power) {
    if (!can_look(machine)) return;
    Store& store = *cluster_.machine(machine).process->node().core().store;
    for (const auto& [shard, key] : all_) {
        look(machine, *key);
        if (!power || always_sync_ || store.shard_lsn(shard) <= store.log().synced_lsn()) continue;
        for (Acknowledged& write : key->acknowledged) write.holders &= ~(1u << machine);
    }
    const ClusterCore& cluster = cluster_.machine(machine).process->cluster();
    actors_.at(cluster.actor).last_ring = cluster.topology()->ring;
}

void Observer::note(Watched& key, const char* what, const Dot& dot, std::string value, unsigned machine) {
    const auto [known, fresh] = key.written.try_emplace({what, dot}, value);
    if (!fresh && known->second != value)
        fail(fmt::format("the {} of {}'s dot {} is '{}' at machine {}, and was '{}' before", what, key.name,
                         show(dot), value, machine, known->second));
}

void Observer::note_cell(Watched& key, const Cell& cell, unsigned machine, bool just_now) {
    for (const Sibling& sibling : cell.siblings) {
        if (sibling.nil) {
            note(key, "value", sibling.dot, "nil", machine);
        } else {
            // A merge may rebuild a blind value without its expired items.
            if (sibling.log.empty())
                note(key, "value", sibling.dot, "=" + std::string(sibling.bytes), machine);
            if (key.values.contains(sibling.bytes)) continue;
            const int64_t unasked = just_now ? unasked_since(key, sibling.dot, machine) : INT64_MAX;
            key.values[std::string(sibling.bytes)] = {.dot = sibling.dot,
                                                      .context = context_of(cell),
                                                      .us = cluster_.events.now_us(),
                                                      .unasked_us = unasked};
        }
    }
    if (std::ranges::all_of(cell.siblings, &Sibling::nil))
        for (const Dot& entry : cell.context)
            if (key.written.try_emplace({"deletion", entry}).second) key.deleted_us = cluster_.events.now_us();
    for (const ExpirySibling& expiry : cell.expiries)
        note(key, "expiry", expiry.dot, std::to_string(expiry.at_ms), machine);
    for (const Total& total : cell.totals) note(key, "total", total.dot, show(total), machine);
}

/// `own` lets the actor's entry be continued. A copy that was received while there was none mustn't have it
/// before this process has written to it, for what is in it of the actor's is of a copy that's gone.
void Observer::check_births(Watched& key, const CopyRecord& record, const Cell& cell, unsigned machine) {
    const Stamp absent_at = record.absent_at();
    if (absent_at == 0) return;
    bool wrote = false;
    for (const Dot& entry : cell.context) {
        if (entry.actor != at(machine).actor || entry.stamp <= absent_at) continue;
        wrote = true;
        if (entry.birth <= absent_at)
            fail(fmt::format("machine {} continues {} of {}, although its copy was gone since", machine,
                             show(entry), key.name));
    }
    if (cell.own && !wrote)
        fail(fmt::format("machine {} received {} again and treats it as its own copy", machine, key.name));
}

// ---- acknowledgements

bool Observer::holds(unsigned machine, Watched& key, const Dot& dot) {
    if (can_look(machine)) look(machine, key);
    return copy(key, machine).ever_logged(dot);
}

void Observer::acknowledged(const HistoryOp& op) {
    Watched* const key = find(cell_name_of_label(op.key));
    if (key == nullptr || !op.writes() || op.value.empty()) return;
    for (unsigned i = 0; i < cluster_.size(); ++i)
        if (can_look(i)) look(i, *key);
    const auto value = key->values.find(op.value);
    if (value == key->values.end()) {
        // Of two writes in one turn of a node only the second can be seen.
        const bool may_be_covered = std::ranges::any_of(
            key->values, [&](const auto& other) { return other.second.us >= op.start_us; });
        if (may_be_covered || key->deleted_us >= op.start_us) return;
        return fail(fmt::format("acknowledged, but no machine has it: {}", describe(op)));
    }
    check_decision(*key, value->second, op);
    Acknowledged noted{value->second.dot, cluster_.events.now_us(), 0};
    for (unsigned i = 0; i < cluster_.size(); ++i)
        if (holds(i, *key, value->second.dot)) noted.holders |= 1u << i;
    noted.bystanders = bystanders_of(*key, noted);
    key->acknowledged.push_back(noted);
    for (unsigned i = 0; i < cluster_.size(); ++i)
        if (is_current(i, key->shard)) check_trusted(*key, i);
    const auto have = static_cast<size_t>(std::popcount(noted.holders));
    const size_t owners = keepers(*ring_of(value->second.dot.actor), *key).size();
    if (have < owners / 2 + 1)
        fail(fmt::format("acknowledged, and only {} of {} have it in their log: {}", have, owners,
                         describe(op)));
}

/// Of who decided and counts the acknowledgements. The node that the client asked may be steps behind: it
/// can't take a newer ring while its disk is full, and sends commands on all the same.
std::shared_ptr<const RingTable> Observer::ring_of(ActorId decider) const {
    const Actor& actor = actors_.at(decider);
    const auto& process = cluster_.machine(actor.machine).process;
    const bool lives = process != nullptr && process->cluster().actor == decider;
    return lives ? process->cluster().topology()->ring : actor.last_ring;
}

void Observer::acknowledges_merge(const OpId& op) {
    const auto merge = merges_.find(op);
    if (merge == merges_.end()) return;
    const unsigned machine = std::get<1>(op);
    for (const auto& [key, context] : merge->second.changes)
        for (const Dot& dot : context)
            if (!holds(machine, *key, dot))
                return fail(fmt::format("machine {} acknowledges {} of {} and hasn't got it in its log",
                                        machine, show(dot), key->name));
    merges_.erase(merge);
}

void Observer::on_sent(unsigned from, unsigned to, unsigned lane, std::string_view frame) {
    BusFrameReader reader(frame);
    while (const auto message = reader.next()) {
        if (message->kind == BusKind::ack) {
            const auto ack = decode_ack(message->body);
            if (!ack || ack->status != BusStatus::done) continue;
            for (uint64_t n = 0; n <= ack->more; ++n) acknowledges_merge({to, from, lane, ack->op + n});
        } else if (message->kind == BusKind::read) {
            const auto read = decode_read(message->body);
            if (!read || !read->cells) continue;
            for (const std::string_view name : read->keys)
                if (Watched* const key = find(name)) key->asked[from] = cluster_.events.now_us();
        } else if (message->kind == BusKind::forward_reply) {
            const auto reply = decode_forward_reply(message->body);
            if (!reply || reply->status == BusStatus::trace) continue;  // the outcome follows a trace
            const bool was_late = late_.erase({to, from, lane, reply->op}) != 0;
            if (was_late && reply->status == BusStatus::done)
                fail(fmt::format("machine {} ran what machine {} had sent it after its deadline", from, to));
        }
    }
}

std::string Observer::cell_of(unsigned machine, const std::string& key) {
    if (!can_look(machine)) return {};
    Store& store = *cluster_.machine(machine).process->node().core().store;
    const KeyRef ref = make_key_ref(key, store.hash_seed());
    const Record* const record = store.lookup(0, ref).record;
    return record != nullptr ? std::string(record->value()) : read_cold(machine, ref).value_or("");
}

void Observer::note_merge(const OpId& op, std::string_view changes) {
    Merge& noted = merges_[op];
    noted.changes.clear();
    while (const auto change = next_change(changes)) {
        Watched* const key = find(change->key);
        const auto cell = key != nullptr ? decode_cell(change->cell) : std::nullopt;
        if (!cell) continue;
        note_cell(*key, *cell, std::get<0>(op), false);
        noted.changes.emplace_back(key, std::vector<Dot>(cell->context.begin(), cell->context.end()));
    }
}

void Observer::on_received(unsigned from, unsigned to, unsigned lane, std::string_view frame) {
    BusFrameReader reader(frame);
    std::map<std::string, std::string, std::less<>> patched;  // cells that patches of this frame have made
    while (const auto message = reader.next()) {
        if (message->kind == BusKind::merge) {
            if (const auto merge = decode_merge(message->body)) note_merge({from, to, lane, merge->op}, merge->changes);
        } else if (message->kind == BusKind::patch) {
            const auto patch = decode_patch(message->body);
            std::string whole;
            const auto before = [&](std::string_view key) -> std::string_view {
                const auto known = patched.find(key);
                if (known != patched.end()) return known->second;
                return patched[std::string(key)] = cell_of(to, std::string(key));
            };
            // Of another cell: it's going to be sent whole.
            if (!patch || !apply_patches(whole, patch->changes, before)) continue;
            note_merge({from, to, lane, patch->op}, whole);
            for (std::string_view rest = whole; const auto change = next_change(rest);)
                patched[std::string(change->key)] = change->cell;
        } else if (message->kind == BusKind::forward) {
            const auto forward = decode_forward(message->body);
            const auto& workers = cluster_.machine(to).process->node().core().workers;
            if (!forward || workers.empty()) continue;
            // The number may have been that of a command of the sender's earlier run.
            late_.erase({from, to, lane, forward->op});
            const int64_t now_ms = workers[(lane - 1) % workers.size()]->deadline_time_ms;
            const DeadlineExtensions& promises = cluster_.machine(to).process->cluster().extensions;
            if (promises.latest_start_ms(cluster_.machine(from).id, forward->deadline_ms) < now_ms)
                late_.insert({from, to, lane, forward->op});
        }
    }
}

// ---- deciding

void Observer::look_for_alive(unsigned machine) {
    const Topology& topology = plans(machine).topology();
    Machine& state = at(machine);
    if (std::exchange(state.topology, topology.version) == topology.version) return;
    const auto before = std::exchange(state.alive_us, {});
    for (const Peer& peer : topology.peers) {
        if (peer.liveness != Liveness::alive) continue;
        const auto known = before.find(peer.id);
        state.alive_us[peer.id] = known != before.end() ? known->second : cluster_.events.now_us();
    }
}

/// Is it this machine that has just written the value, by its own copy, which it mustn't trust? Then since
/// when there has been another owner to ask; else never.
int64_t Observer::unasked_since(const Watched& key, const Dot& dot, unsigned machine) {
    if (dot.actor != at(machine).actor || !can_look(machine)) return INT64_MAX;
    ShardPlans& decider = plans(machine);
    const int64_t now = cluster_.events.now_us();
    // It may have trusted its copy when it decided, and have left sync or lost a link later in the turn.
    const int64_t changed_us = std::max(at(machine).unsettled_us, at(machine).backing_changed_us);
    if (trusts_copy(machine, key.shard) || now - changed_us < kTurnUs) return INT64_MAX;
    const auto asked = key.asked.find(machine);
    if (asked != key.asked.end() && asked->second >= now - kAskedUs) return INT64_MAX;
    int64_t since = INT64_MAX;
    for (const Replica& owner : decider.plan(key.shard, key.copies_wanted).replicas) {
        if (!owner.owner || !owner.alive || owner.self) continue;
        const auto alive = at(machine).alive_us.find(owner.id);
        if (alive != at(machine).alive_us.end()) since = std::min(since, alive->second);
    }
    return since;
}

void Observer::check_decision(const Watched& key, const Value& value, const HistoryOp& op) {
    // Whoever can't ask goes on with what it has, but not at once. Who turns up later, while the command
    // waits for the disk, needn't be asked.
    if (value.unasked_us <= op.start_us && value.us - op.start_us < kAskingUs)
        fail("coordinated from a copy that was not in sync: " + describe(op));
    // TORC.SET covers what its context says.
    if (!only_deaths_ || op.kind == HistoryOp::Kind::resolve) return;
    for (const Acknowledged& write : key.acknowledged)
        if (write.us < op.start_us && !value.context.covers(write.dot))
            fail(fmt::format("doesn't know of {}, acknowledged at {:.6f}: {}", show(write.dot),
                             static_cast<double>(write.us) / 1e6, describe(op)));
}

// ---- backing

void Observer::look_for_pause(unsigned machine) {
    const SimClock& clock = cluster_.machine(machine).clock;
    const int64_t now_us = clock.monotonic_ns() / 1000, offset_us = clock.wall_us() - now_us;
    if (std::abs(offset_us - std::exchange(at(machine).wall_offset_us, offset_us)) >= 2000)
        at(machine).paused_at_ms = now_us / 1000;
}

void Observer::look_for_backing_change(unsigned machine) {
    const uint64_t version = cluster_.machine(machine).process->cluster().backers.version();
    if (std::exchange(at(machine).backing_version, version) != version)
        at(machine).backing_changed_us = cluster_.events.now_us();
}

/// Another datacenter's writes, and those to keys with fewer copies, may be missing from a current copy.
bool Observer::is_current(unsigned machine, ShardId shard) {
    if (!can_look(machine) || !cluster_.machine(machine).serves()) return false;
    const ClusterCore& cluster = cluster_.machine(machine).process->cluster();
    const int64_t requested_ms = cluster.backers.current_at_ms(shard);
    if (requested_ms == BackingAnswers::kNever) return false;
    look_for_pause(machine);
    const int64_t now_ms = cluster_.machine(machine).clock.monotonic_ns() / 1'000'000;
    return requested_ms > at(machine).paused_at_ms && now_ms < requested_ms + BackingAnswers::kCurrentMs &&
           cluster.placement.is_plain() && !cluster.topology()->ring->state().has_several_datacenters();
}

bool Observer::trusts_copy(unsigned machine, ShardId shard) {
    const SimMachine& looked_at = cluster_.machine(machine);
    const ClusterCore& cluster = looked_at.process->cluster();
    if (!cluster.promises.is_on()) return plans(machine).is_preferred_coordinator(shard);
    const int64_t now_ms = (looked_at.clock.monotonic_ns() / 1000 - kTurnUs) / 1000;
    return now_ms < cluster.backers.current_at_ms(shard) + BackingAnswers::kCurrentMs;
}

// ---- settling

void Observer::look_for_settled(unsigned machine) {
    const ClusterCore& cluster = cluster_.machine(machine).process->cluster();
    Machine& state = at(machine);
    const int64_t now = cluster_.events.now_us();
    const uint64_t unsettles = cluster.unsettle_count();
    const bool has_unsettled = std::exchange(state.unsettles, unsettles) != unsettles;
    if (!has_unsettled && now - state.settling_us < kSettlingLookUs) return;
    state.settling_us = now;
    const ShardSet settled = cluster.settled_shards();
    for (const auto& [shard, key] : all_) {
        const uint32_t bit = settled[shard] ? 1u << machine : 0;
        if (bit != 0 && (key->settled & bit) == 0) {
            look(machine, *key);
            check_settled(*key, machine);
        }
        key->settled = (key->settled & ~(1u << machine)) | bit;
        const bool is_trusted =
            is_current(machine, shard) || (only_deaths_ && bit != 0 && trusts_copy(machine, shard));
        const uint32_t trusts = is_trusted ? 1u << machine : 0;
        if (trusts != 0 && (key->trusted & trusts) == 0) {
            look(machine, *key);
            check_trusted(*key, machine);
        }
        key->trusted = (key->trusted & ~(1u << machine)) | trusts;
    }
    // The shards that are still in sync have caught up before this moment.
    if (has_unsettled) state.unsettled_us = now;
}

bool Observer::is_majority(const std::vector<NodeId>& owners, uint32_t machines) const {
    const auto held = std::ranges::count_if(owners, [&](NodeId id) {
        const int owner = machine_of(id);
        return owner >= 0 && (machines >> owner & 1) != 0;
    });
    return static_cast<size_t>(held) >= owners.size() / 2 + 1;
}

/// A fallback replica may have acknowledged the write, and handed it to an owner that backs another node.
/// That node need not have the write.
uint32_t Observer::bystanders_of(const Watched& key, const Acknowledged& write) const {
    const NodeId writer = cluster_.machine(actors_.at(write.dot.actor).machine).id;
    const std::shared_ptr<const RingTable> ring = ring_of(write.dot.actor);
    uint32_t backing_another = 0;
    bool has_fallback = false;
    for (unsigned i = 0; i < cluster_.size(); ++i) {
        if ((write.holders >> i & 1) == 0 || !can_look(i)) continue;
        const ClusterCore& cluster = cluster_.machine(i).process->cluster();
        has_fallback |= !ring->owns(cluster.self, key.shard);
        if (cluster.promises.is_on() && cluster.promises.backed(key.shard) != writer)
            backing_another |= 1u << i;
    }
    return has_fallback ? backing_another : 0;
}

void Observer::check_trusted(const Watched& key, unsigned machine) {
    const auto topology = cluster_.machine(machine).process->cluster().topology();
    const std::vector<NodeId> owners = keepers(*topology->ring, key);
    if (topology->ring->rank(cluster_.machine(machine).id, key.shard) >= key.copies_wanted) return;
    const bool uses_backing = cluster_.machine(machine).process->cluster().promises.is_on();
    for (const Acknowledged& write : key.acknowledged)
        if ((uses_backing || write.us < cluster_.events.now_us() - kTurnUs) &&
            is_majority(owners, write.holders & ~write.bystanders) &&
            !key.copies[machine].ever_covered(write.dot))
            fail(fmt::format("machine {} coordinates {} alone and never had {}, acknowledged at {:.6f}",
                             machine, key.name, show(write.dot), static_cast<double>(write.us) / 1e6));
}

void Observer::check_settled(const Watched& key, unsigned machine) {
    const auto topology = cluster_.machine(machine).process->cluster().topology();
    const std::vector<NodeId> owners = keepers(*topology->ring, key);
    if (topology->ring->rank(cluster_.machine(machine).id, key.shard) >= key.copies_wanted)
        return;  // it isn't to keep the key
    for (const Acknowledged& write : key.acknowledged) {
        if (write.us > at(machine).unsettled_us || !is_majority(owners, write.holders) ||
            key.copies[machine].ever_covered(write.dot))
            continue;
        fail(fmt::format(
            "machine {} considers the shard of {} in sync and never had {}, acknowledged at {:.6f}", machine,
            key.name, show(write.dot), static_cast<double>(write.us) / 1e6));
    }
}

/// An owner's copy goes when it's a tombstone that all have: nobody need know any more what it covered.
void Observer::forget_reaped(Watched& key, unsigned machine) {
    const ClusterCore& cluster = cluster_.machine(machine).process->cluster();
    const std::vector<NodeId> owners = keepers(*cluster.topology()->ring, key);
    if (std::ranges::find(owners, cluster.self) == owners.end()) return;
    const CopyRecord& gone = copy(key, machine);
    std::erase_if(key.acknowledged, [&](const Acknowledged& write) { return gone.ever_covered(write.dot); });
    if (cluster.rounds->fence() == 0 || !gone.was_tombstone()) return;
    key.reaped.join(gone.context());
    key.fence = std::max(key.fence, cluster.rounds->fence());
}

void Observer::check_stays_deleted(const Watched& key, const Cell& cell, unsigned machine) {
    if (cluster_.machine(machine).process->cluster().rounds->reached() < key.fence) return;
    for (const Sibling& value : cell.siblings)
        if (!value.nil && key.reaped.covers(value.dot))
            fail(fmt::format("machine {} has {} of {}, which was deleted and its tombstone purged", machine,
                             show(value.dot), key.name));
}

// ---- hand-over

void Observer::look_for_ring_change(unsigned machine) {
    Machine& state = at(machine);
    const std::shared_ptr<const RingTable> ring =
        cluster_.machine(machine).process->cluster().topology()->ring;
    if (ring == state.ring) return;
    state.previous_ring = std::exchange(state.ring, ring);
    state.ring_changed_us = cluster_.events.now_us();
}

std::string Observer::missed_in_hand_over(const RingTable& ring, Watched& key, unsigned machine) {
    for (const NodeId id : keepers(ring, key)) {
        const int owner = machine_of(id);
        if (owner < 0 || static_cast<unsigned>(owner) == machine) continue;
        for (const Dot& dot : copy(key, machine).context().entries)
            if (!copy(key, static_cast<unsigned>(owner)).ever_covered(dot))
                return fmt::format("machine {}, an owner, never had {}", owner, show(dot));
    }
    return {};
}

/// A switch of coordinators may reorder the owners just after they have acknowledged a key with fewer
/// copies. Those owners then hand it on.
void Observer::check_hand_over(Watched& key, unsigned machine) {
    constexpr int64_t kDroppingUs = 1'000'000;  // the drop may wait for the disk
    look_for_ring_change(machine);
    const Machine& state = at(machine);
    const std::string missed = missed_in_hand_over(*state.ring, key, machine);
    if (missed.empty()) return;
    const bool was_just_reordered =
        state.previous_ring != nullptr && cluster_.events.now_us() - state.ring_changed_us < kDroppingUs &&
        std::ranges::is_permutation(state.previous_ring->owners(key.shard), state.ring->owners(key.shard));
    if (!was_just_reordered || !missed_in_hand_over(*state.previous_ring, key, machine).empty())
        fail(fmt::format("machine {} drops {}, and {}", machine, key.name, missed));
}

/// The first copy with a higher floor is that of the node that has pruned.
void Observer::check_pruning(Watched& key, const Cell& cell, unsigned machine) {
    if (cell.floor <= key.floor) return;
    key.floor = cell.floor;
    const auto topology = cluster_.machine(machine).process->cluster().topology();
    const Context& before = copy(key, machine).context();
    for (const Dot& entry : before.entries) {
        if (!has_retired({cell.context.data(), cell.context.size()}, cell.floor, entry)) continue;
        for (const NodeId id : keepers(*topology->ring, key)) {
            if (machine_of(id) < 0) continue;
            const auto owner = static_cast<unsigned>(machine_of(id));
            const auto is_its_next = [&](const Dot& later) {
                return later.actor == entry.actor && later.birth > entry.birth &&
                       copy(key, owner).ever_covered({later.actor, later.birth, later.birth});
            };
            const bool is_running = can_look(owner) && at(owner).actor == entry.actor &&
                                    std::ranges::none_of(before.entries, is_its_next);
            if (is_running || !copy(key, owner).ever_covered(entry))
                return fail(fmt::format("machine {} prunes {} of {}, which machine {} {}", machine, show(entry),
                                        key.name, owner, is_running ? "may continue" : "never had"));
        }
    }
}

// ---- refusals

void Observer::judge(const History& history) {
    for (const HistoryOp& op : history) {
        if (op.outcome != HistoryOp::Outcome::refused || !op.writes()) continue;
        const Watched* const key = find(cell_name_of_label(op.key));
        if (key != nullptr && key->values.contains(op.value))
            fail("refused, but written anyway: " + describe(op));
    }
}

}  // namespace torc
