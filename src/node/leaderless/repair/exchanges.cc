#include "node/leaderless/repair/exchanges.h"

#include <atomic>
#include <optional>
#include <string>
#include <utility>

#include "cluster/ring/cell_levels.h"
#include "keyspace/cluster_state/replica_disks.h"
#include "keyspace/cluster_state/shared_copy.h"
#include "node/leaderless/transfer/cell_stream.h"
#include "repl/merkle/exchange_answer.h"

namespace torc {
namespace {

constexpr int64_t kExchangeTimeoutMs = 600'000;
constexpr int64_t kRequestTimeoutMs = 5'000;
constexpr int64_t kMaxHeldMs = 500;
constexpr int64_t kMaxStreamReadMs = 2'000;

/// A node that is catching up asks for all keys that it must keep, but shows only those that both keep. So it
/// also fetches the keys with a reduced replication factor that the peer has yet to hand off.
Copies min_copies_to_ask_for(const PeerLayer& peers, ShardId shard, NodeId peer) {
    const ClusterCore& cluster = peers.cluster;
    const bool wants_all = !cluster.placement.is_plain() && !cluster.settled(shard);
    return least_shared(peers.plans.ring(), shard, cluster.self, wants_all ? cluster.self : peer);
}

}  // namespace

/// One comparison of a shard with one peer.
class Exchanges::InitiatorOp final : public BusOp {
  public:
    struct Scope {
        ShardId shard = 0;
        NodeId peer = 0;
        Copies least_asked = kAllOwners, least_shown = kAllOwners;
        Goal goal = Goal::equal_copies;
    };
    InitiatorOp(Exchanges& exchanges, const Scope& scope, Exchange::Terms terms, Done done)
        : peers_(exchanges.peers_),
          copy_(exchanges.copy_),
          scope_(scope),
          is_for_handoff_(terms.on_unconfirmed != nullptr),
          done_(std::move(done)),
          shared_(copy_, peers_.cluster, scope.least_shown),
          exchange_(shared_, scope.shard, std::move(terms)) {}

    bool on_step() override {
        const bool commands_wait = scope_.goal == Goal::own_copy;
        copy_.compare_with(scope_.peer, commands_wait);
        if (commands_wait && !is_peer_disk_healthy()) exchange_.stop_pushing();
        if (const auto reply = std::exchange(reply_, std::nullopt)) exchange_.on_reply(*reply);
        switch (exchange_.step()) {
            case Exchange::State::request:
                request_ = exchange_.next_request();
                peers_.transfer_rate.spend(request_.size());
                sent_ms_ = peers_.clock.now_ms();
                return !send() && end(false);
            case Exchange::State::later:
                peers_.steps.continue_later(*this);
                return false;
            case Exchange::State::waiting:
                return false;
            case Exchange::State::done:
                return end(true);
            case Exchange::State::failed:
                break;
        }
        return end(false);
    }

    bool on_exchange_reply(NodeId from, const ExchangeMessage& reply) override {
        if (from != scope_.peer) return false;
        if (reply.status == BusStatus::later) {
            asks_again_ = true;
            return false;
        }
        if (reply.status != BusStatus::done) return end(false);
        peers_.transfer_rate.spend(reply.bytes.size());
        reply_ = reply.bytes;
        peers_.steps.schedule(*this);
        return false;
    }
    bool on_peer_lost(NodeId peer) override { return peer == scope_.peer && end(false); }
    bool on_tick(int64_t now) override {
        if (std::exchange(asks_again_, false)) {
            if (!send()) return end(false);
            // A peer with a faulty disk may answer `later` for ever.
            if (is_peer_disk_healthy()) sent_ms_ = now;
        } else if (peers_.links.is_transferring(scope_.peer, now) ||
                   (copy_.is_listing(scope_.shard) && peers_.cluster.disk == DiskState::healthy)) {
            sent_ms_ = now;
        }
        const int64_t due_ms = sent_ms_ + kRequestTimeoutMs;
        return now > due_ms && !may_be_queued(due_ms, now) && end(false);
    }
    bool on_deadline() override { return end(false); }

  private:
    bool is_peer_disk_healthy() const {
        return ReplicaDisks(peers_.plans.topology(), peers_.cluster).state_of(scope_.peer) ==
               DiskState::healthy;
    }
    /// A node reports itself as busy while a long queue of repairs moves (node/peers/repair_queues.h).
    bool may_be_queued(int64_t due_ms, int64_t now_ms) const {
        return is_peer_disk_healthy() && peers_.cluster.disk == DiskState::healthy &&
               peers_.cluster.extensions.is_extended(DeadlineExtensions::kAnyPeer, due_ms, now_ms);
    }
    bool send() {
        const ExchangeMessage request{
            .op = number, .bytes = request_, .least = scope_.least_asked, .is_for_handoff = is_for_handoff_};
        return peers_.repairs.send(scope_.peer, request, false);
    }
    bool end(bool good) {
        if (std::exchange(is_over_, true)) return true;
        const ExchangeStats& stats = exchange_.stats();
        ClusterCounters& counters = peers_.cluster.counters;
        ClusterCounters::add(counters.exchanges);
        ClusterCounters::add(counters.repaired_in, stats.pulled);
        ClusterCounters::add(counters.repaired_out, stats.pushed);
        // If the trees differ and no key does, one of them is wrong, unless they count linearizable keys.
        if (good && !is_for_handoff_ && !has_linearizable_cells(peers_.plans.ring()))
            for (unsigned i = 0; i < kSlotsPerShard; ++i)
                if ((exchange_.unexplained_slots() >> i & 1) != 0)
                    (void)copy_.correct_leaves(slot_in_shard(scope_.shard, i));
        done_(good, exchange_);
        return true;
    }

    PeerLayer& peers_;
    CellCopy& copy_;
    const Scope scope_;
    const bool is_for_handoff_;
    const Done done_;
    SharedCopy shared_;
    Exchange exchange_;
    std::string request_;
    std::optional<std::string> reply_;  // for the next step
    int64_t sent_ms_ = 0;
    bool asks_again_ = false;
    bool is_over_ = false;
};

/// The answer to one request.
class Exchanges::ResponderOp final : public BusOp {
  public:
    ResponderOp(Exchanges& exchanges, const PeerLink& link, const ExchangeMessage& request)
        : peers_(exchanges.peers_),
          copy_(exchanges.copy_),
          link_(link.number),
          peer_(link.peer),
          op_(request.op),
          least_(request.least),
          answer_(request.bytes) {}

    /// Null for other requests.
    const StreamRequest* stream() const { return std::get_if<StreamRequest>(answer_.request()); }
    /// The trees of a damaged table count keys that are lost, so they must not let another node drop its
    /// copy.
    bool suits_handoff() const {
        const ExchangeRequest* const request = answer_.request();
        if (const auto* const roots = std::get_if<RootsRequest>(request))
            return !peers_.local.store().is_table_damaged(roots->shard);
        return std::get_if<LeavesRequest>(request) != nullptr ||
               std::get_if<RangesRequest>(request) != nullptr;
    }
    bool refuse() { return reply(BusStatus::refused, {}); }

    bool on_step() override {
        if (peers_.links.find(link_) == nullptr) return true;
        if (stream() != nullptr) return step_stream();
        copy_.compare_with(peer_);
        SharedCopy shared(copy_, peers_.cluster, least_);
        const ExchangeAnswer::State state = answer_.step(shared);
        if (state == ExchangeAnswer::State::refused) return refuse();
        if (state == ExchangeAnswer::State::done) return reply(BusStatus::done, answer_.reply());
        peers_.steps.continue_later(*this);
        return false;
    }
    /// A disk that is too slow for a stream ends it. The comparison that follows can wait for any disk.
    bool on_deadline() override {
        const std::string done = stream() != nullptr ? encode(StreamReply{}) : answer_.reply();
        return reply(done.empty() ? BusStatus::later : BusStatus::done, done);
    }

  private:
    struct Page {
        std::string bytes;
        std::atomic<bool> is_read{false};
    };

    bool step_stream() {
        if (page_ != nullptr && page_->is_read.load()) return reply(BusStatus::done, page_->bytes);
        if (page_ == nullptr && !peers_.steps.is_walk_running()) {
            page_ = std::make_shared<Page>();
            peers_.steps.run_walk([page = page_, request = *stream(), least = least_,
                                   &store = peers_.local.store(), &cluster = peers_.cluster] {
                page->bytes = read_stream_page(store, cluster, request, least);
                page->is_read.store(true);
            });
        }
        peers_.steps.continue_later(*this);
        return false;
    }
    bool reply(BusStatus status, std::string_view bytes) {
        PeerLink* const link = peers_.links.find(link_);
        if (link != nullptr && !peers_.repairs.answer(*link, ExchangeMessage{op_, status, bytes}, true))
            append_message(peers_.links.frame_of(*link), ExchangeMessage{op_, BusStatus::refused, {}}, true);
        return true;
    }

    PeerLayer& peers_;
    CellCopy& copy_;
    const LinkNumber link_;
    const NodeId peer_;
    const uint64_t op_;
    const Copies least_;
    ExchangeAnswer answer_;
    std::shared_ptr<Page> page_;
};

void Exchanges::compare(ShardId shard, NodeId peer, Goal goal, Done done) {
    const InitiatorOp::Scope scope{shard, peer, min_copies_to_ask_for(peers_, shard, peer),
                                   least_shared(peers_.plans.ring(), shard, peers_.cluster.self, peer), goal};
    const bool has_bulk_repair = peers_.links.version_of(peer) >= bus_since::kBulkRepair;
    const Exchange::Terms terms{.has_bulk_repair = has_bulk_repair,
                                .may_stream = has_bulk_repair && !peers_.cluster.settled(shard)};
    start(std::make_unique<InitiatorOp>(*this, scope, terms, std::move(done)));
}

void Exchanges::find_unconfirmed(ShardId shard, NodeId owner, std::function<void(const KeyDigest&)> on_key,
                                 Done done) {
    const Copies least = least_shared(peers_.plans.ring(), shard, owner, owner);
    start(std::make_unique<InitiatorOp>(
        *this, InitiatorOp::Scope{shard, owner, least, least},
        Exchange::Terms{.has_bulk_repair = true, .on_unconfirmed = std::move(on_key)}, std::move(done)));
}

void Exchanges::start(std::unique_ptr<InitiatorOp> op) {
    peers_.ops.step(peers_.ops.add(std::move(op), kExchangeTimeoutMs).number, &BusOp::on_step);
}

void Exchanges::serve(const PeerLink& link, const ExchangeMessage& request) {
    auto op = std::make_unique<ResponderOp>(*this, link, request);
    if (request.is_for_handoff && !op->suits_handoff()) return (void)op->refuse();
    const int64_t timeout_ms = op->stream() != nullptr ? kMaxStreamReadMs : kMaxHeldMs;
    peers_.steps.schedule(peers_.ops.add(std::move(op), timeout_ms));
}

}  // namespace torc
