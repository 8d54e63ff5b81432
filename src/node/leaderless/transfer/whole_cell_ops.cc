#include "node/leaderless/transfer/whole_cell_ops.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/wire/slots.h"
#include "keyspace/cells/collection_fetch.h"
#include "keyspace/page_snapshots.h"
#include "node/local/core/node_core.h"
#include "node/peers/peer_layer.h"
#include "repl/paged/paged_cell.h"

namespace torc {
namespace {

/// Keeps the background work among the pending operations. It has no deadline.
struct BackgroundOp final : BusOp {
    std::shared_ptr<bool> lives = std::make_shared<bool>();
    bool on_deadline() override { return false; }
};

/// Returns a function that any thread may call to run then(outcome) on the worker. Only its first call
/// counts. A corrupt copy is repaired from the other replicas.
template <class Outcome, class Then>
auto callback_on_worker(PeerLayer& peers, std::string_view key, Then then) {
    const BackgroundOp& op =
        peers.ops.add(std::make_unique<BackgroundOp>(), peers.clock.request_timeout_ms());
    auto end = [&peers, number = op.number, lives = std::weak_ptr(op.lives), name = std::string(key),
                then = std::move(then)](const Outcome& outcome) {
        if (lives.expired()) return;
        if (!outcome && outcome.error().kind == ErrorKind::corrupt) peers.runner.check_pages(name);
        then(outcome);
        peers.ops.remove(number);
    };
    return [&host = peers.local.host(), end = std::move(end)](Outcome outcome) {
        host.post([end, outcome = std::move(outcome)] { end(outcome); });
    };
}

/// Returns a separate CellStore for use on another thread.
CellStore cell_store_of(PeerLayer& peers) {
    return {peers.local.store(), peers.cluster};
}

bool takes_cells(const LocalReplica& local, size_t bytes) {
    return local.log_takes_more() || local.may_merge_unlogged(bytes);
}

/// Fetches a heavy collection (keyspace/cells/collection_fetch.h) over the bus, within `transfer-rate`. A key
/// has one fetch at a time, which lasts as long as the peer answers.
class FetchOp final : public BusOp {
  public:
    FetchOp(PeerLayer& peers, NodeId peer, const Change& head, Urgency urgency,
            std::function<void(bool)> done)
        : peers_(peers),
          local_(peers.local),
          peer_(peer),
          key_(head.key),
          done_(std::move(done)),
          urgent_task_(urgency == Urgency::urgent ? peers.cluster.loops.add_task() : nullptr),
          fetch_(std::make_shared<CollectionFetch>(cell_store_of(peers), local_.watches(), head.key,
                                                   head.cell, local_.run().siblings.most(head.key))) {}

    /// Starts the next step, unless it has to wait.
    void go_on() {
        // The shard may count as in sync because of an earlier head of this key.
        peers_.cluster.prolong_take_over(shard_of(key_slot(key_)), peers_.clock.now_ms());
        if (phase_ != Phase::waiting || !may_go_on()) return;
        phase_ = Phase::running;
        const auto tell = callback_on_worker<Result<std::string>>(
            peers_, key_, [&peers = peers_, op = number, this](const auto& question) {
                peers.ops.step(op, [&](BusOp&) { return ask(question); });
            });
        local_.host().run_blocking([tell, fetch = fetch_, answer = std::exchange(answer_, std::nullopt),
                                    now_ms = local_.wall_ms()] { tell(fetch->step(answer, now_ms)); });
    }

    bool on_read_reply(NodeId from, const ReadReply& reply) override {
        if (from != peer_ || phase_ != Phase::asking) return false;
        if (reply.status == BusStatus::done) answer_ = reply.changes;
        peers_.transfer_rate.spend(reply.changes.size());
        phase_ = Phase::waiting;
        go_on();
        return false;
    }
    bool on_tick(int64_t) override {
        go_on();
        return false;
    }
    bool on_peer_lost(NodeId peer) override {
        is_lost_ |= peer == peer_;
        return is_lost_ && on_deadline();
    }
    bool on_deadline() override { return phase_ != Phase::running && end(false); }

  private:
    enum class Phase : uint8_t { waiting, running, asking };

    bool may_go_on() {
        ClusterCore& cluster = peers_.cluster;
        if (!claim_ && !claim_.take(cluster.transfers, cluster.self, key_)) return false;
        if (!takes_cells(local_, answer_ ? answer_->size() : 0)) return false;
        // A comparison's answers are short, and a client may be waiting for it.
        const bool is_throttled = urgent_task_ == nullptr && answer_ && answer_->size() >= kLongAnswerBytes;
        if (is_throttled && !peers_.transfer_rate.has_room()) return false;
        if (!local_.is_above_maxmemory()) return true;
        (void)local_.make_room();
        return local_.evicts() || local_.store().log_enabled();
    }

    bool ask(const Result<std::string>& question) {
        if (!question || question->empty()) return end(question.has_value());
        phase_ = Phase::asking;
        deadline_ms = peers_.clock.now_ms() + PageSnapshots::kIdleMs;
        ReadMessage message{number, true, {key_}};
        message.question = *question;
        // On a new link the peer may be a new process, which numbers its snapshots again.
        return (is_lost_ || !peers_.links.send(peer_, message)) && end(false);
    }

    bool end(bool joined) {
        fetch_->abandon();
        claim_.release();
        if (joined) local_.wake_blocked_on(key_);
        done_(joined);
        return true;
    }

    static constexpr size_t kLongAnswerBytes = 64 << 10;

    PeerLayer& peers_;
    const LocalReplica& local_;
    const NodeId peer_;
    const std::string key_;
    const std::function<void(bool)> done_;
    const std::shared_ptr<void> urgent_task_;
    const std::shared_ptr<CollectionFetch> fetch_;  // a running step uses it on another thread
    Phase phase_ = Phase::waiting;
    std::optional<std::string> answer_;
    bool is_lost_ = false;
    CellTransfers::Claim claim_;
};

}  // namespace

void answer_fetch_in_background(PeerLayer& peers, std::string_view key, std::string_view question,
                                std::function<void(const std::string* answer)> done) {
    const auto tell = callback_on_worker<Result<std::string>>(
        peers, key, [done = std::move(done)](const auto& answer) { done(answer ? &*answer : nullptr); });
    const LocalReplica& local = peers.local;
    local.host().run_blocking([tell, cells = cell_store_of(peers), name = std::string(key),
                               asked = std::string(question),
                               now_ms = local.wall_ms()] { tell(answer_fetch(cells, name, asked, now_ms)); });
}

void read_missing_aside(PeerLayer& peers, std::string_view key, const MissingTerms& terms,
                        std::function<void(std::string_view changes)> done) {
    const auto tell = callback_on_worker<Result<std::string>>(
        peers, key,
        [done = std::move(done)](const auto& changes) { done(changes ? *changes : std::string_view()); });
    peers.local.host().run_blocking([tell, cells = cell_store_of(peers), name = std::string(key), terms] {
        tell(read_missing(cells, name, terms));
    });
}

void merge_whole_in_background(PeerLayer& peers, NodeId peer, const Change& change, Urgency urgency,
                               std::function<void(bool joined)> done) {
    const LocalReplica& local = peers.local;
    const bool takes_it_now = takes_cells(local, change.cell.size());
    if (is_heavy_collection(change.cell, 0) && (takes_it_now || !local.log_refuses_data())) {
        auto op = std::make_unique<FetchOp>(peers, peer, change, urgency, std::move(done));
        return peers.ops.add(std::move(op), PageSnapshots::kIdleMs).go_on();
    }
    const auto tell = callback_on_worker<Result<void>>(
        peers, change.key,
        [&local, key = std::string(change.key), done = std::move(done)](const auto& joined) {
            local.wake_blocked_on(key);
            done(joined.has_value());
        });
    if (!takes_it_now) return tell(fail(ErrorKind::refused, "this node is not accepting writes now"));
    WholeCell incoming{std::string(change.key), std::string(change.cell),
                       local.run().siblings.most(change.key), local.wall_ms()};
    local.host().run_blocking([tell, cells = cell_store_of(peers), &watches = local.watches(),
                               incoming = std::move(incoming), busy = peers.cluster.loops.add_task()] {
        tell(join_whole(cells, watches, incoming, [&] { tell({}); }));
    });
}

void merge_deltas_in_background(PeerLayer& peers, std::string changes, std::function<void()> done) {
    const LocalReplica& local = peers.local;
    std::string_view rest = changes;
    const std::string key(next_change(rest)->key);
    const auto tell =
        callback_on_worker<Result<void>>(peers, key, [&local, key, done = std::move(done)](auto&) {
            local.wake_blocked_on(key);
            done();
        });
    if (!local.takes_background_merges()) return tell({});
    local.host().run_blocking([tell, cells = cell_store_of(peers), &watches = local.watches(),
                               changes = std::move(changes), now_ms = local.wall_ms(),
                               busy = peers.cluster.loops.add_task()] {
        merge_large_deltas(cells, watches, changes, now_ms);
        tell({});
    });
}

void page_whole_in_background(PeerLayer& peers, std::string_view key) {
    const LocalReplica& local = peers.local;
    local.host().run_blocking([cells = cell_store_of(peers), name = std::string(key),
                               now_ms = local.wall_ms(),
                               busy = peers.cluster.loops.add_task()] { page_whole(cells, name, now_ms); });
}

}  // namespace torc
