#include "node/replica/merge_server.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes/coding.h"
#include "bus/patched_changes.h"
#include "cluster/wire/cell_name.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/internal_commands.h"
#include "node/leaderless/transfer/whole_cell_ops.h"
#include "repl/cell/unseen_writes.h"
#include "repl/paged/paged_cell.h"

namespace torc {
namespace {

/// The internal command `name` with each change's key and cell. Nothing if the changes are malformed.
std::optional<std::vector<std::string_view>> command_for(std::string_view name, std::string_view changes) {
    std::vector<std::string_view> words = {name};
    while (const auto change = next_change(changes)) words.insert(words.end(), {change->key, change->cell});
    if (!changes.empty()) return std::nullopt;
    return words;
}

bool are_deltas_of(std::string_view key, std::string_view changes) {
    while (const auto change = next_change(changes))
        if (change->key != key || !is_delta(change->cell)) return false;
    return true;
}

}  // namespace

void MergeServer::answer(PeerLink& link, uint64_t op, BusStatus status) {
    if (op != 0) append_message(peers_.links.frame_of(link), AckMessage{op, status});  // 0: nobody waits
}

/// True, and answered, if Fencing doesn't let the sender's merge count.
inline bool MergeServer::is_turned_away(const Sender& from, const MergeMessage& message, const KeyRef& first,
                                        bool is_ours) {
    if (from.link.standing.is_below_gc_epoch && (!is_ours || message.reason != MergeReason::repair)) {
        answer(from.link, message.op, BusStatus::refused);
        return true;
    }
    const BusStatus verdict = peers_.fencing.verdict(from.link, from.epoch, message.reason);
    if (__builtin_expect(verdict == BusStatus::done, 1)) return false;
    if (verdict == BusStatus::doubted) {
        peers_.fencing.announce_own_fence(from.link);
    } else if (is_ours) {
        // The sender counts by an older ring. Its write is merged all the same, but not acknowledged.
        MergeMessage unanswered = message;
        unanswered.op = 0;
        (void)direct_.merge_cells(from, first, unanswered);
    }
    answer(from.link, message.op, verdict);
    return true;
}

void MergeServer::serve_merge(const Sender& from, const MergeMessage& message, const KeyRef& hashed) {
    std::string_view rest = message.changes;
    const auto first = next_change(rest);
    if (!first) return answer(from.link, message.op, BusStatus::refused);
    const KeyRef key = hash_key(peers_.local.store(), first->key, hashed);
    const ShardId shard = key.shard();
    const bool is_ours = peers_.plans.plan(shard, peers_.plans.copies_of(message.changes)).self >= 0;
    if (is_turned_away(from, message, key, is_ours)) return;
    if (__builtin_expect(!message.author.empty(), 0)) {
        if (!is_ours || message.reason != MergeReason::write)
            return answer(from.link, message.op, BusStatus::refused);
        return merge_later(from, {message, *first, shard, true, false, false});
    }
    // A node outside the ring wasn't asked when tombstones were purged, so it may bring deleted keys. Only a
    // replica that is in sync and knows the newest ring can tell.
    const RingTable& ring = peers_.plans.ring();
    const bool is_offer = is_ours && message.reason == MergeReason::repair && !ring.is_member(from.link.peer);
    if (is_offer && (from.epoch > ring.epoch() || !peers_.cluster.settled(shard)))
        return answer(from.link, message.op, BusStatus::later);
    const bool in_background = !is_offer && rest.empty() && needs_background(first->cell, message.reason);
    if (is_ours && !is_offer && !in_background && direct_.merge_cells(from, key, message)) return;
    merge_later(from, {message, *first, shard, is_ours, is_offer, in_background});
}

void MergeServer::merge_later(const Sender& from, const Merge& merge) {
    const MergeMessage& message = merge.message;
    const auto words = command_for("merge", message.changes);
    if (!words) return answer(from.link, message.op, BusStatus::refused);
    BusExecutor& executor = peers_.executors.get(from.link, merge.shard);
    if (executor.is_overloaded()) return answer(from.link, message.op, BusStatus::later);
    if (!merge.is_ours && !has_room_for_hint(merge)) {
        ClusterCounters::add(peers_.cluster.counters.hints_refused);
        return answer(from.link, message.op, BusStatus::refused);
    }
    if (from.link.standing.is_below_gc_epoch)
        return executor.run(&kFencedOfferCommand, *words, {}, offer_sink(from.link.number, message.op));
    if (merge.in_background) return merge_in_background(from, merge);
    const bool is_limited = may_need_memory(message.changes);
    if (merge.is_offer)
        return executor.run(is_limited ? &kOfferCommand : &kOfferAnywayCommand, *words, {},
                            offer_sink(from.link.number, message.op));
    const CommandSpec* const command = is_limited ? &kMergeCommand : &kMergeAnywayCommand;
    BusExecutor::Sink sink =
        message.author.empty()
            ? acks_.sink(from, message, ShardPlans::shards_of(message.changes), BusStatus::refused)
            : acks_.sink_of_resent(from, message);
    if (message.changes.size() <= peers_.cluster.max_direct_delta_bytes ||
        !are_deltas_of(merge.first.key, message.changes))
        return executor.run(command, *words, {}, std::move(sink));
    // The command then finds the deltas applied, and only judges and answers the write.
    auto apply = [&peers = peers_,
                  changes = std::string(message.changes)](std::function<void()> done) mutable {
        merge_deltas_in_background(peers, std::move(changes), std::move(done));
    };
    executor.run_prepared(std::move(apply), command, *words, std::move(sink));
}

bool MergeServer::has_room_for_hint(const Merge& merge) const {
    const auto limit = static_cast<uint64_t>(peers_.local.settings().hint_limit_bytes.load());
    const uint64_t bytes = merge.in_background ? cell_weight(merge.first.cell) : merge.message.changes.size();
    return peers_.cluster.foreign_bytes(peers_.plans.ring()) + bytes <= limit;
}

/// True if the changes may be refused above `maxmemory`. Deletions never are. Under a policy that evicts
/// nothing is, because the keys' coordinator keeps to its own limit, as with Redis' replica-ignore-maxmemory.
bool MergeServer::may_need_memory(std::string_view changes) const {
    if (peers_.local.evicts()) return false;
    bool has_value = false;
    while (const auto change = next_change(changes)) {
        // A transaction's coordinators have judged the room, and its deletions need locks.
        if (is_lock_table(change->key)) return false;
        if (has_value) continue;
        const auto cell = CellView::parse(change->cell);
        has_value = !cell || cell->exists();
    }
    return has_value;
}

/// A merge that must wait for the log, or may be refused for lack of memory, goes to an executor instead.
bool MergeServer::needs_background(std::string_view cell, MergeReason reason) const {
    const LocalReplica& local = peers_.local;
    const bool is_repair = reason == MergeReason::repair;
    if (is_repair && is_heavy_collection(cell, 0)) return !local.is_loading();
    const uint64_t limit =
        is_repair ? peers_.cluster.most_light_weight() : peers_.cluster.most_written_bytes();
    if (__builtin_expect(cell.size() <= limit, 1)) return false;
    const auto view = CellView::parse(cell);
    return view && view->type() != ValueType::string && local.takes_background_merges();
}

void MergeServer::merge_in_background(const Sender& from, const Merge& merge) {
    if (peers_.local.log_is_failing()) return answer(from.link, merge.message.op, BusStatus::refused);
    std::string seen;
    if (merge.message.reason == MergeReason::write) append_seen_writes(seen, merge.first.cell, 0);
    auto done = [this, number = from.link.number, epoch = from.epoch, key = std::string(merge.first.key),
                 seen = std::move(seen), op = merge.message.op, reason = merge.message.reason](bool merged) {
        PeerLink* const link = peers_.links.find(number);
        if (link == nullptr || op == 0) return;
        if (merged)
            acks_.acknowledge_background_merge({*link, epoch}, key, {op, reason, {}, seen});
        else
            answer(*link, op, BusStatus::refused);
    };
    // While a key's only copy is moving to this node, its commands wait until this node has it.
    const ShardPlan& plan = peers_.plans.plan(merge.shard, peers_.plans.copies_of(merge.message.changes));
    const bool gets_only_copy = plan.owners == 1 && merge.is_ours && !plan.self_owns();
    merge_whole_in_background(peers_, from.link.peer, merge.first,
                              gets_only_copy ? Urgency::urgent : Urgency::normal, std::move(done));
}

/// Acknowledges an offer, with one bit for each cell that was not taken.
BusExecutor::Sink MergeServer::offer_sink(LinkNumber link, uint64_t op) {
    return [this, link, op](std::string_view reply) {
        if (op == 0) return;
        const auto refused = raw_reply(reply);
        if (!refused)
            peers_.links.answer(link, AckMessage{op, BusStatus::refused});
        else if (std::ranges::all_of(*refused, [](char bits) { return bits == 0; }))
            peers_.links.answer(link, AckMessage{op, BusStatus::done});
        else
            peers_.links.answer(link, AckMessage{op, BusStatus::partly, *refused});
    };
}

void MergeServer::serve_patch(const Sender& from, const PatchMessage& message, const KeyRef& hashed) {
    constexpr size_t kMaxKeptBytes = size_t{1} << 20;
    const Store& store = peers_.local.store();
    std::string_view changes = message.changes;
    const auto first = next_change(changes);
    if (!first) return answer(from.link, message.op, BusStatus::refused);
    const KeyRef key = hash_key(store, first->key, hashed);
    // The patches of a key build on each other, so none may overtake one that waits in an executor.
    const BusExecutor* const executor = peers_.executors.find(from.link, key.shard());
    const bool is_behind = executor != nullptr && !executor->idle();
    switch (is_behind ? Patched::must_wait : apply_patches_now(key, message.changes)) {
        case Patched::must_wait:
            return patch_later(from, message, key.shard());
        case Patched::base_mismatch:
            return answer(from.link, message.op, BusStatus::unlike);
        case Patched::done:
            break;
    }
    changes = patched_;
    serve_merge(from, {message.op, MergeReason::write, patched_},
                hash_key(store, next_change(changes)->key, key));
    if (patched_.capacity() > kMaxKeptBytes) std::string().swap(patched_);
}

/// Fills patched_. Keys of several shards need an executor, which takes all their locks.
MergeServer::Patched MergeServer::apply_patches_now(const KeyRef& first, std::string_view changes) {
    if (!peers_.local.try_lock(first.shard(), true)) return Patched::must_wait;
    Store& store = peers_.local.store();
    bool is_cold = false, spans_shards = false;
    const auto cell_of = [&](std::string_view name) -> std::string_view {
        const KeyRef key = hash_key(store, name, first);
        spans_shards |= key.shard() != first.shard();
        const Lookup found = spans_shards ? Lookup{} : store.lookup(0, key);
        is_cold |= found.state == Lookup::State::cold;
        return found.record == nullptr ? std::string_view() : found.record->value();
    };
    patched_.clear();
    if (apply_patches(patched_, changes, cell_of) && !spans_shards) return Patched::done;
    return is_cold || spans_shards ? Patched::must_wait : Patched::base_mismatch;
}

void MergeServer::patch_later(const Sender& from, const PatchMessage& message, ShardId shard) {
    // If the write doesn't count here, the answer to the whole cell will say why.
    if (peers_.plans.plan(shard).self < 0 ||
        peers_.fencing.verdict(from.link, from.epoch, MergeReason::write) != BusStatus::done)
        return answer(from.link, message.op, BusStatus::unlike);
    BusExecutor& executor = peers_.executors.get(from.link, shard);
    if (executor.is_overloaded()) return answer(from.link, message.op, BusStatus::later);
    const auto words = command_for("patch", message.changes);
    if (!words) return answer(from.link, message.op, BusStatus::refused);
    executor.run(peers_.local.evicts() ? &kPatchAnywayCommand : &kPatchCommand, *words, {},
                 acks_.sink(from, {message.op, MergeReason::write, {}},
                            ShardPlans::shards_of(message.changes), BusStatus::unlike));
}

void MergeServer::serve_purge(PeerLink& link, const ReapMessage& message) {
    std::string digests(message.keys.size() * sizeof(uint64_t), '\0');
    char* next = digests.data();
    std::vector<std::string_view> words = {"forget"};
    for (const auto& [key, digest] : message.keys) {
        store_le<uint64_t>(next, digest);
        words.insert(words.end(), {key, std::string_view(next, sizeof(uint64_t))});
        next += sizeof(uint64_t);
    }
    auto acknowledge = [this, number = link.number, op = message.op](std::string_view) {
        peers_.links.answer(number, AckMessage{op, BusStatus::done});
    };
    peers_.executors.get(link, shard_of(key_slot(words[1]))).run(&kForgetCommand, words, {}, acknowledge);
}

}  // namespace torc
