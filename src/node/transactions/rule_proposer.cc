#include "node/transactions/rule_proposer.h"

#include "control/control_plane.h"
#include "engine/key_cursor.h"
#include "keyspace/indexing/indexer.h"
#include "repl/paged/paged_cell.h"
#include "transaction/key_namespace.h"

namespace torc {
namespace {

constexpr int64_t kLearningWindowMs = 4000;
/// Each change walks all keys and ends the terms of all consensus groups. So the pause after a proposal
/// doubles up to this, and starts again after four times as long without one.
constexpr int64_t kMaxProposalPauseMs = 300'000;

/// Adds to the counters of the key's namespaces. There may be hundreds of others.
void add_to_namespaces(auto& counters, std::string_view key, uint64_t amount) {
    for_each_namespace(key.substr(0, RulePattern::kMaxBytes), [&](std::string_view prefix) {
        if (const auto counter = counters.find(prefix); counter != counters.end()) counter->second += amount;
    });
}

}  // namespace

void sample_transaction(const ExecutorParts& parts, const FetchedData& fetched, const WatchedKeys* watched,
                        bool finds_keys) {
    const Colocation& colocation = parts.peers.plans.ring().state().colocation;
    TransactionSampler& sampler = parts.peers.cluster.transactions->sampler;
    const size_t count = fetched.keys().size() + (watched != nullptr ? watched->versions.size() : 0);
    if (!colocation.learns || colocation.is_changing() || fetched.listings() != 0 || count < 2 ||
        count > TransactionSampler::kMaxKeysPerSample || !sampler.count(count))
        return;
    SampledKeys keys;
    // No pattern is longer, so the rest of a key makes no difference.
    const auto entry_of = [&](std::string_view key) -> uint64_t& {
        return keys[std::string(key.substr(0, RulePattern::kMaxBytes + 1))];
    };
    for (const auto& [name, key] : fetched.keys())
        entry_of(split_cell_name(name).key) = key.cell.empty() ? 0 : cell_weight(key.cell);
    if (watched != nullptr)
        for (const auto& [key, versions] : watched->versions) (void)entry_of(key.second);
    if (keys.size() > 1) sampler.add({std::move(keys), finds_keys});
}

void RuleProposer::count_ordinary_command(const RouteInput& in) const {
    // This node sees only its share of the commands of other nodes' clients.
    const uint64_t weight = in.is_from_client() ? 1 : parts_.peers.plans.ring().state().members.size();
    parts_.rules.for_each_key(in, [&](std::string_view key) { add_to_namespaces(*uses_, key, weight); });
}

void RuleProposer::on_timer() {
    is_window_spoiled_ |= parts_.peers.plans.ring().state().colocation.is_changing();
    if (parts_.worker.index == 0 && parts_.peers.clock.now_ms() >= window_end_ms_) end_window();
    uses_ = parts_.peers.cluster.transactions->sampler.prefix_uses();
}

void RuleProposer::end_window() {
    window_end_ms_ = parts_.peers.clock.now_ms() + kLearningWindowMs;
    TransactionSampler& sampler = parts_.peers.cluster.transactions->sampler;
    const SampleWindow window = sampler.end_window();
    const RingTable& ring = parts_.peers.plans.ring();
    if (!ring.traits().has_transactions || ring.state().has_several_datacenters()) {
        learner_ = {};
    } else if (!std::exchange(is_window_spoiled_, false)) {
        PrefixBytes bytes;
        const auto facts_of = [&](const std::string& prefix) {
            if (bytes.empty()) bytes = bytes_of_prefixes();
            const bool may_grow = bytes.at(prefix) <= max_bytes_of_cached_prefix().value_or(UINT64_MAX) / 4;
            return RuleLearner::PrefixFacts{may_grow ? bytes.at(prefix) : UINT64_MAX,
                                            uses_->at(prefix).load()};
        };
        propose({learner_.end_window(window, ring, facts_of), outgrown_prefixes()});
    }
    const auto uses = std::make_shared<PrefixUses>();
    for (const std::string& prefix : learner_.candidate_prefixes()) uses->try_emplace(prefix, 0);
    sampler.set_prefix_uses(uses->empty() ? nullptr : uses);
}

void RuleProposer::propose(ColocationEdit edit) {
    const Topology& topology = parts_.peers.plans.topology();
    const int64_t now_ms = parts_.peers.clock.now_ms();
    // The queries of an index have to wait while its documents move.
    for (const auto indexes = parts_.worker.node.indexer->current(); const auto& index : indexes->indexes())
        std::erase_if(edit.added, [&](const ColocationRule& rule) { return index->may_hold(rule.keys); });
    if ((edit.added.empty() && edit.removed.empty()) || now_ms - proposed_ms_ < pause_ms_ ||
        !topology.everybody_is_up(parts_.peers.cluster.self))
        return;
    if (now_ms - std::exchange(proposed_ms_, now_ms) > 4 * kMaxProposalPauseMs) pause_ms_ = 0;
    pause_ms_ = std::clamp(2 * pause_ms_, kLearningWindowMs, kMaxProposalPauseMs);
    parts_.worker.node.control->level_changes().add(
        {.kind = LevelChange::Kind::colocate, .edit = std::move(edit)});
}

/// A cache whose keys share one slot would evict them while the other nodes have room. Nothing if no keys are
/// evicted.
std::optional<uint64_t> RuleProposer::max_bytes_of_cached_prefix() const {
    const auto limit = static_cast<uint64_t>(parts_.worker.live.maxmemory_bytes.load());
    return limit != 0 && parts_.peers.local.evicts() ? std::optional(limit / 4) : std::nullopt;
}

std::vector<RulePattern> RuleProposer::outgrown_prefixes() const {
    const ClusterCore& cluster = parts_.peers.cluster;
    const RingTable& ring = parts_.peers.plans.ring();
    const std::optional<uint64_t> max_bytes = max_bytes_of_cached_prefix();
    std::vector<RulePattern> prefixes;
    if (!max_bytes || !ring.state().colocation.learns) return prefixes;
    for (const ColocationRule& rule : ring.state().colocation.rules.all()) {
        const ShardId shard = shard_of(rule.slot);
        if (rule.learned_in != 0 && rule.keys.is_prefix && ring.owners(shard).front() == cluster.self &&
            std::cmp_greater(cluster.cells[shard].bytes - cluster.cells[shard].tombstone_bytes, *max_bytes))
            prefixes.push_back(rule.keys);
    }
    return prefixes;
}

/// Estimates the data under each counted prefix from its share of the keys in memory, in some slots of this
/// node.
RuleProposer::PrefixBytes RuleProposer::bytes_of_prefixes() const {
    constexpr uint64_t kEnoughKeys = 4096;
    const ClusterCore& cluster = parts_.peers.cluster;
    const RingTable& ring = parts_.peers.plans.ring();
    Store& store = parts_.peers.local.store();
    ShardSet typical = ring.owned(cluster.self);
    for (const ColocationRule& rule : ring.state().colocation.rules.all()) typical.reset(shard_of(rule.slot));

    PrefixBytes found;
    for (const auto& [prefix, uses] : *uses_) found[prefix] = 0;
    uint64_t keys = 0, bytes = 0;
    const auto count = [&](const WalkedKey& key) {
        if (!key.has_name()) return;
        ++keys;
        add_to_namespaces(found, split_cell_name(key.key).key, 1);
    };
    for_each_shard(typical, [&](ShardId shard) {
        bytes += static_cast<uint64_t>(std::max<int64_t>(cluster.cells[shard].bytes.load(), 0));
        const auto slot = static_cast<SlotId>(shard * kSlotsPerShard);
        // A slot with the keys of a busy hash tag would stall this thread.
        if (keys >= kEnoughKeys ||
            cluster.cells[shard].slot_keys[0].load() > int64_t{16} * int64_t{kEnoughKeys})
            return;
        if (const std::unique_lock guard(store.shard_lock(shard), std::try_to_lock); guard)
            KeyCursor(store).walk_index(slot, count);
    });
    // Without a sample, all data may have the prefix.
    const uint64_t total = typical.none() ? UINT64_MAX : bytes / typical.count() * kShards;
    for (auto& [prefix, amount] : found) amount = keys == 0 ? total : total / keys * amount;
    return found;
}

}  // namespace torc
