#include "node/leaderless/transfer/fetch_op.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cluster/wire/slots.h"
#include "keyspace/cells/collection_fetch.h"
#include "keyspace/page_snapshots.h"
#include "node/leaderless/transfer/aside_work.h"
#include "node/local/core/node_core.h"

namespace torc {
namespace {

class FetchOp final : public BusOp {
  public:
    FetchOp(PeerLayer& peers, NodeId peer, const Change& head, std::function<void(bool)> done)
        : peers_(peers),
          local_(peers.local),
          peer_(peer),
          key_(head.key),
          done_(std::move(done)),
          fetch_(std::make_shared<CollectionFetch>(cell_store_of(peers), local_.watches(), head.key,
                                                   head.cell, local_.run().siblings.most(head.key))) {}

    /// Starts the next step, unless it has to wait.
    void go_on() {
        // The shard may count as in sync because of an earlier head of this key.
        peers_.cluster.prolong_take_over(shard_of(key_slot(key_)), peers_.clock.now_ms());
        if (phase_ != Phase::waiting || !may_go_on()) return;
        phase_ = Phase::running;
        const auto tell = way_back<Result<std::string>>(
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
        if (!local_.log_takes_more() || local_.writes_are_paused()) return false;
        // A comparison's answers are short, and a client may be waiting for it.
        if (answer_ && answer_->size() >= kLongAnswerBytes && !peers_.transfer_rate.has_room()) return false;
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
        if (joined) wake_waiters(local_, key_);
        done_(joined);
        return true;
    }

    static constexpr size_t kLongAnswerBytes = 64 << 10;

    PeerLayer& peers_;
    const LocalReplica& local_;
    const NodeId peer_;
    const std::string key_;
    const std::function<void(bool)> done_;
    const std::shared_ptr<CollectionFetch> fetch_;  // a running step uses it on another thread
    Phase phase_ = Phase::waiting;
    std::optional<std::string> answer_;
    bool is_lost_ = false;
    CellTransfers::Claim claim_;
};

}  // namespace

void fetch_collection(PeerLayer& peers, NodeId peer, const Change& head,
                      std::function<void(bool joined)> done) {
    auto op = std::make_unique<FetchOp>(peers, peer, head, std::move(done));
    peers.ops.add(std::move(op), PageSnapshots::kIdleMs).go_on();
}

void answer_fetch_aside(PeerLayer& peers, std::string_view key, std::string_view question,
                        std::function<void(const std::string* answer)> done) {
    const auto tell = way_back<Result<std::string>>(
        peers, key, [done = std::move(done)](const auto& answer) { done(answer ? &*answer : nullptr); });
    const LocalReplica& local = peers.local;
    local.host().run_blocking([tell, cells = cell_store_of(peers), name = std::string(key),
                               asked = std::string(question),
                               now_ms = local.wall_ms()] { tell(answer_fetch(cells, name, asked, now_ms)); });
}

}  // namespace torc
