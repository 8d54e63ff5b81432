#include "node/leaderless/transfer/reconciler.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "base/cluster_errors.h"
#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/internal_commands.h"
#include "node/leaderless/transfer/whole_cell_ops.h"
#include "node/peers/peer_layer.h"
#include "repl/paged/paged_cell.h"

namespace torc {
namespace {

constexpr int64_t kReconcileMs = 30'000;
/// The pause after a failure, so that a peer that refuses a whole cell isn't sent it with each write.
constexpr int64_t kRestMs = 1000;
/// A whole cell is in memory until it has arrived, and a pipeline of small deltas may call for thousands.
constexpr uint64_t kMaxMovingBytes = uint64_t{32} << 20;

std::string first_cell(std::string_view changes) {
    const auto change = next_change(changes);
    return change ? std::string(change->cell) : std::string();
}

}  // namespace

class Reconciler::Op final : public BusOp {
  public:
    Op(Reconciler& all, NodeId peer, std::string_view key)
        : all_(all), peers_(all.peers_), peer_(peer), key_(key) {}
    Op(const Op&) = delete;
    Op& operator=(const Op&) = delete;
    ~Op() override {
        end_turn();
        all_.running_.erase({peer_, key_});
    }

    void begin() {
        served_ = std::exchange(waiting_, {});
        deadline_ms = peers_.clock.now_ms() + kReconcileMs;
        mark = nullptr;  // it holds no cell of the last round
        is_new_ = served_.empty();
        ask_head();
    }
    void wait(Done done) { (std::exchange(is_new_, false) ? served_ : waiting_).push_back(std::move(done)); }
    bool has_failed() const { return phase_ == Phase::resting; }
    bool was_refused() const { return was_refused_; }

    bool on_read_reply(NodeId from, const ReadReply& reply) override {
        if (from != peer_ || (phase_ != Phase::asking && phase_ != Phase::pulling)) return false;
        if (reply.status != BusStatus::done) return fail_for(reply.status);
        if (phase_ == Phase::pulling) return join(reply.changes);
        theirs_ = first_cell(reply.changes);
        if (!theirs_.empty() && !CellView::parse(theirs_)) return fail();
        peers_.runner.run(&kCellsCommand, {"cells", key_}, {}, then(&Op::compare));
        return false;
    }
    bool on_ack(NodeId from, const AckMessage& ack) override {
        if (from != peer_ || phase_ != Phase::pushing) return false;
        if (ack.status == BusStatus::done) return succeed();
        return ack.status == BusStatus::unlike && !claim_ ? push_whole() : fail_for(ack.status);
    }
    bool on_peer_lost(NodeId peer) override { return peer == peer_ && !has_failed() && fail(); }
    bool on_tick(int64_t now_ms) override {
        if (has_failed()) return now_ms >= deadline_ms;  // a busy node doesn't extend the pause
        return phase_ == Phase::yielding && ask_head();
    }
    bool on_deadline() override { return has_failed() || fail(); }

  private:
    enum class Phase : uint8_t { asking, running, pulling, pushing, yielding, resting };

    // Each step returns true when the op is over.

    template <class Message>
    bool send(Phase phase, const Message& message) {
        phase_ = phase;
        return !peers_.links.send(peer_, message) && fail();
    }
    /// Returns a callback that does nothing once this operation has ended.
    template <class Outcome>
    std::function<void(Outcome)> then(bool (Op::*next)(Outcome)) {
        phase_ = Phase::running;
        return [&peers = peers_, op = number, this, next](Outcome outcome) {
            peers.ops.step(op, [&](BusOp&) { return phase_ == Phase::running && (this->*next)(outcome); });
        };
    }

    bool ask_head() { return send(Phase::asking, ReadMessage{number, true, {key_}}); }

    bool compare(std::string_view reply) {
        const auto cells = raw_reply(reply);
        if (!cells) {
            // A record that is too damaged to show its key stays in the index until a whole cell replaces it.
            both_lack_ = false;
            whole_bytes_ = bytes_if_sent_whole(theirs_);
            return reply.starts_with("-CORRUPT") && !theirs_.empty() ? pull(0) : fail();
        }
        const std::string mine = first_cell(*cells);
        digest_ = cell_digest(mine);
        if (digest_ == cell_digest(theirs_)) return succeed();
        whole_bytes_ = std::max(bytes_if_sent_whole(mine), bytes_if_sent_whole(theirs_));
        const bool has_all = has_all_of(mine, theirs_);
        // This includes equal contexts: the cap on siblings may have left different values on each side.
        both_lack_ = has_all == has_all_of(theirs_, mine);
        if (both_lack_) return pull(0);
        return has_all ? push() : pull(digest_);
    }

    /// `since`: the digest of this copy, or 0 for the whole cell.
    bool pull(uint64_t since) {
        if (!take_turn()) return false;
        ReadMessage ask{number, true, {key_}};
        ask.since = digest_ = since;
        return send(Phase::pulling, ask);
    }
    bool join(std::string_view changes) {
        std::vector<std::string_view> words = {"join"};
        while (const auto change = next_change(changes)) {
            if (change->key != key_) return fail();
            words.insert(words.end(), {change->key, change->cell});
        }
        if (words.size() == 1) return fail();
        if (is_delta(words[2]))
            peers_.runner.run(&kJoinCommand, words, {}, then(&Op::took_deltas));
        else
            merge_whole_in_background(peers_, peer_, {key_, words[2]}, Urgency::normal, then(&Op::joined));
        return false;
    }
    bool took_deltas(std::string_view reply) {
        if (has_error_code(reply, kInDoubt)) return ask_head();  // the log fails, but the copy may have them
        return is_unlike(reply) && digest_ != 0 ? pull(0) : joined(!reply.starts_with('-'));
    }
    bool joined(bool good) {
        if (!good) return peers_.local.log_refuses_data() ? fail_for(BusStatus::refused) : fail();
        return both_lack_ ? push_whole() : succeed();
    }

    /// Sends all deltas up to the newest, so that this thread's next write fits.
    bool push() {
        std::string changes;
        if (!peers_.cluster.deltas.append_since(changes, shard_of(key_slot(key_)), key_, cell_digest(theirs_),
                                                digest_))
            return push_whole();
        return send(Phase::pushing, MergeMessage{number, MergeReason::repair, changes});
    }
    bool push_whole() {
        if (take_turn()) read_missing_aside(peers_, key_, {}, then(&Op::send_whole));
        return false;
    }
    bool send_whole(std::string_view changes) {
        phase_ = Phase::pushing;
        const MergeMessage message{number, MergeReason::repair, changes};
        return (changes.empty() || !peers_.repairs.send(peer_, message)) && fail();
    }

    uint64_t bytes_if_sent_whole(std::string_view cell) const {
        return is_heavy_collection(cell, peers_.cluster.most_light_weight()) ? 0 : cell_weight(cell);
    }
    /// Returns false if another thread is transferring the same cell, or too many others are on their way.
    /// This operation then checks again later.
    bool take_turn() {
        if (claim_) return true;
        uint64_t& moving_bytes = all_.moving_bytes_[peer_];
        if (moving_bytes >= kMaxMovingBytes || !claim_.take(peers_.cluster.transfers, peer_, key_)) {
            phase_ = Phase::yielding;
            return false;
        }
        moving_bytes += counted_bytes_ = whole_bytes_;
        return true;
    }
    void end_turn() {
        if (claim_) all_.moving_bytes_[peer_] -= counted_bytes_;
        claim_.release();
    }

    bool succeed() {
        end_turn();
        for (const Done& done : std::exchange(served_, {})) done(true);
        if (waiting_.empty()) return true;
        begin();
        return false;
    }
    bool fail_for(BusStatus status) {
        was_refused_ = status == BusStatus::refused;
        return fail();
    }
    bool fail() {
        end_turn();
        phase_ = Phase::resting;
        deadline_ms = peers_.clock.now_ms() + kRestMs;
        for (std::vector<Done>* const some : {&served_, &waiting_})
            for (const Done& done : std::exchange(*some, {})) done(false);
        return false;
    }

    Reconciler& all_;
    PeerLayer& peers_;
    const NodeId peer_;
    const std::string key_;
    Phase phase_ = Phase::asking;
    std::vector<Done> served_, waiting_;  // callers of this round; of the next
    bool is_new_ = false;                 // the first caller isn't registered yet
    std::string theirs_;
    uint64_t digest_ = 0;
    uint64_t whole_bytes_ = 0, counted_bytes_ = 0;  // the second is in moving_bytes_
    bool both_lack_ = false;
    bool was_refused_ = false;
    CellTransfers::Claim claim_;
};

bool Reconciler::is_possible(NodeId peer, std::string_view key) const {
    return peers_.links.version_of(peer) >= bus_since::kPagedCells &&
           !is_linearizable_cell(peers_.plans.ring(), key);
}

Reconciler::Op* Reconciler::op_for(NodeId peer, std::string_view key) {
    if (!is_possible(peer, key)) return nullptr;
    Op*& op = running_[{peer, std::string(key)}];
    if (op == nullptr) {
        op = &peers_.ops.add(std::make_unique<Op>(*this, peer, key), kReconcileMs);
        op->begin();
    }
    return op->has_failed() ? nullptr : op;
}

bool Reconciler::reconcile(NodeId peer, std::span<const std::string_view> keys, Done done) {
    struct Tally {
        size_t left;
        Done done;
        bool good = true;
    };
    const auto tally = std::make_shared<Tally>(Tally{keys.size(), std::move(done)});
    for (const std::string_view key : keys) {
        Op* const op = op_for(peer, key);
        if (op == nullptr) return false;
        op->wait([tally](bool good) {
            tally->good &= good;
            if (--tally->left == 0) tally->done(tally->good);
        });
    }
    return true;
}

bool Reconciler::is_refused(NodeId peer, std::span<const std::string_view> keys) const {
    return std::ranges::any_of(keys, [&](std::string_view key) {
        const auto found = running_.find({peer, std::string(key)});
        return !is_possible(peer, key) || (found != running_.end() && found->second->was_refused());
    });
}

void Reconciler::want(NodeId peer, std::string_view key) {
    if (!running_.contains({peer, std::string(key)})) (void)reconcile(peer, {&key, 1}, [](bool) {});
}

}  // namespace torc
