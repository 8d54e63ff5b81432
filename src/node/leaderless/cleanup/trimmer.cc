#include "node/leaderless/cleanup/trimmer.h"

#include <algorithm>

#include "base/config/config.h"
#include "base/mutant.h"
#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

constexpr size_t kMostWanted = 256;
constexpr size_t kMaxTrimsAtOnce = 8;
constexpr size_t kMostLinearizableTrims = 1024;  // in kTrimAgainMs
/// That many must have a chance to go.
constexpr ptrdiff_t kWorthAsking = 2;
constexpr int64_t kTrimAgainMs = 2'000;
constexpr int64_t kTrimTimeoutMs = 10'000;
/// What the members said is soon old.
constexpr int64_t kRunWithinMs = 1'000;

}  // namespace

/// One key: everybody's cells, then the command.
class Trimmer::TrimOp final : public BusOp {
  public:
    TrimOp(Trimmer& trimmer, std::string key, const EndedBefore& ended)
        : trimmer_(trimmer),
          key_(std::move(key)),
          epoch_(trimmer.peers_.plans.topology().ring->epoch()),
          pauses_(trimmer.peers_.fencing.pauses()),
          words_{"trim", key_, pack_ended(ended)} {}
    ~TrimOp() override { --trimmer_.running_; }

    bool start() {
        PeerLayer& peers = trimmer_.peers_;
        for (const RingMember& member : peers.plans.topology().ring->state().members) {
            if (member.id == trimmer_.cluster_.self) continue;
            if (!peers.links.send(member.id, ReadMessage{number, true, {key_}})) return true;
            waiting_.push_back(member.id);
        }
        return waiting_.empty() && trim();
    }

    bool on_read_reply(NodeId from, const ReadReply& reply) override {
        const auto at = std::ranges::find(waiting_, from);
        if (at == waiting_.end()) return false;
        if (reply.status != BusStatus::done) return true;
        waiting_.erase(at);
        std::string_view rest = reply.changes;
        const auto change = next_change(rest);
        const RingTable& ring = *trimmer_.peers_.plans.topology().ring;
        const Copies copies = trimmer_.cluster_.placement.copies(key_);
        words_.emplace_back(ring.rank(from, shard_of(key_slot(key_))) < copies ? "owner" : "other");
        words_.emplace_back(change ? change->cell : std::string_view());
        return waiting_.empty() && trim();
    }
    bool on_peer_lost(NodeId) override { return true; }

  private:
    bool trim() {
        PeerLayer& peers = trimmer_.peers_;
        if (peers.plans.topology().ring->epoch() != epoch_ || peers.fencing.pauses() != pauses_) return true;
        BusExecutor::Settings settings;
        settings.deadline_ms = peers.local.deadline_time_ms() + kRunWithinMs;
        peers.runner.run(&kTrimCommand, std::move(words_), settings, [](std::string_view) {});
        return true;
    }

    Trimmer& trimmer_;
    const std::string key_;
    const uint64_t epoch_, pauses_;
    std::vector<std::string> words_;
    std::vector<NodeId> waiting_;
};

Trimmer::Trimmer(PeerLayer& peers, CellCopy& copy)
    : peers_(peers), cluster_(peers.cluster), copy_(copy) {}

void Trimmer::want(std::string key) {
    const auto asked = asked_ms_.find(key);
    if (asked != asked_ms_.end() && peers_.clock.now_ms() - asked->second < kTrimAgainMs) return;
    if (wanted_.size() < kMostWanted) wanted_.insert(std::move(key));
}

void Trimmer::on_timer() {
    const int64_t now = peers_.clock.now_ms();
    boost::unordered::erase_if(asked_ms_, [&](const auto& asked) { return now - asked.second >= kTrimAgainMs; });
    if (wanted_.empty()) return;
    if (peers_.plans.ring().has_levels()) trim_linearizable();
    const LocalReplica& local = peers_.local;
    const int64_t horizon_ms = mutant("entry-retired-early") ? 0 : local.settings().tombstone_horizon_seconds.load() * 1000;
    auto at_work = cluster_.actors.at_work(now, horizon_ms / 2);
    if (!at_work || !peers_.plans.topology().everybody_is_up(cluster_.self)) return wanted_.clear();
    const EndedBefore ended{std::move(*at_work), local.wall_ms() - horizon_ms};
    local.release_locks();
    while (!wanted_.empty() && running_ < kMaxTrimsAtOnce && asked_ms_.size() < kMostWanted) {
        std::string key = *wanted_.begin();
        wanted_.erase(wanted_.begin());
        const bool asks = is_worth_asking(key, ended);
        asked_ms_.insert_or_assign(key, now);
        if (asks) start(std::move(key), ended);
    }
}

/// Leaves only leaderless keys in wanted_. A leader trims without asking or waiting for anybody.
void Trimmer::trim_linearizable() {
    const RingTable& ring = peers_.plans.ring();
    boost::unordered::erase_if(wanted_, [&](const std::string& key) {
        if (is_switching_cell(ring, key)) return true;
        if (!is_linearizable_cell(ring, key)) return false;
        if (asked_ms_.size() < kMostLinearizableTrims && serves_group_of(ring, cluster_, shard_of(key_slot(key)))) {
            asked_ms_.insert_or_assign(key, peers_.clock.now_ms());
            peers_.runner.run(&kTrimCommand, {"trim", key, pack_ended({})}, {}, [](std::string_view) {});
        }
        return true;
    });
}

bool Trimmer::is_worth_asking(const std::string& key, const EndedBefore& ended) {
    std::string cell;
    // It was written a moment ago: locked, or moved to the disk since, it's for the next write to say so
    // again.
    const ShardId shard = shard_of(key_slot(key));
    if (!peers_.plans.is_preferred_coordinator(shard) || !peers_.own_copy.is_trusted(shard) ||
        copy_.read(key, cell) != ExchangeCopy::Read::found)
        return false;
    const Context context = CellView::parse(cell)->context();
    const auto has_ended = [&](const Dot& entry) { return ended(entry, context); };
    return std::ranges::count_if(context.entries, has_ended) >= kWorthAsking;
}

void Trimmer::start(std::string key, const EndedBefore& ended) {
    ++running_;
    const uint64_t number =
        peers_.ops.add(std::make_unique<TrimOp>(*this, std::move(key), ended), kTrimTimeoutMs).number;
    peers_.ops.step(number, [](BusOp& op) { return static_cast<TrimOp&>(op).start(); });
}

}  // namespace torc
