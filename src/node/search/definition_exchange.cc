#include "node/search/definition_exchange.h"

#include <utility>

#include "commands/search/index_changes.h"
#include "resp/reply_tree.h"

namespace torc {

struct DefinitionExchange::Round {
    Awaits awaits = Awaits::majority;
    Done done;
    int64_t began_ms = 0;
    int64_t majority_ms = 0;  // when a majority had answered; 0: it hasn't yet
    size_t members = 0, equal = 0;
    size_t pending = 0;
    bool has_ended = false;

    bool has_majority() const { return 2 * equal > members; }
    bool overlaps_each_majority() const { return 2 * equal >= members; }
};

/// A change waits only for the leases of members.
bool DefinitionExchange::has_lease() const {
    const int64_t at_ms = catalog_.exchanged_ms.load();
    return at_ms != 0 && peers_.clock.now_ms() - at_ms < kLeaseMs &&
           peers_.plans.ring().is_member(peers_.cluster.self);
}

void DefinitionExchange::on_timer() {
    for (const std::shared_ptr<Round>& round : std::exchange(awaiting_leases_, {})) {
        end_if_decided(*round);
        if (!round->has_ended) awaiting_leases_.push_back(round);
    }
}

void DefinitionExchange::renew_lease() {
    constexpr int64_t kIntervalMs = 1000;
    if (!catalog_.has_entries() || peers_.clock.now_ms() < next_periodic_ms_) return;
    next_periodic_ms_ = peers_.clock.now_ms() + kIntervalMs;
    start(Awaits::all_live, nullptr);
}

void DefinitionExchange::start(Awaits awaits, Done done) {
    const RingTable& ring = peers_.plans.ring();
    const auto round = std::make_shared<Round>(Round{.awaits = awaits,
                                                     .done = std::move(done),
                                                     .began_ms = peers_.clock.now_ms(),
                                                     .members = ring.state().members.size(),
                                                     .equal = ring.is_member(peers_.cluster.self) ? 1U : 0U});
    if (awaits == Awaits::all_leases) awaiting_leases_.push_back(round);
    const std::string updates = catalog_.take_updates(true);
    for (const Peer& peer : peers_.plans.topology().peers) {
        const uint16_t version = peers_.links.version_of(peer.id);
        if (peer.liveness != Liveness::alive || (version != 0 && version < bus_since::kSearch)) continue;
        ++round->pending;
        ask(round, peer.id, updates, false);
    }
    peers_.local.host().post([this, round] { end_if_decided(*round); });
}

/// A peer with another digest answers with all that it has. If it then still lacks something, it gets all
/// that this node has.
void DefinitionExchange::ask(const std::shared_ptr<Round>& round, NodeId peer, const std::string& updates,
                             bool is_whole) {
    ForwardedRequest request;
    request.commands.add({kMergeIndexesCommand.name, updates});
    request.resendable = request.has_firm_deadline = true;
    request.node = peer;
    request.done = [this, round, peer, is_whole](std::string_view reply) {
        const ReplyTree answer = reply_tree(reply);
        const bool has_answered = answer.kind == '$' && !answer.is_null;
        const std::string all = has_answered && !answer.text.empty() ? catalog_.merge(answer.text) : "";
        if (!all.empty() && !is_whole) return ask(round, peer, all, true);
        round->equal += has_answered && peers_.plans.ring().is_member(peer) ? 1U : 0U;
        --round->pending;
        end_if_decided(*round);
    };
    forwarder_.send(std::move(request));
}

void DefinitionExchange::end_if_decided(Round& round) {
    if (round.overlaps_each_majority() && round.began_ms > catalog_.exchanged_ms.load())
        catalog_.exchanged_ms.store(round.began_ms);
    if (round.has_majority() && round.majority_ms == 0) round.majority_ms = peers_.clock.now_ms();
    if (is_decided(round) && !std::exchange(round.has_ended, true) && round.done)
        round.done(round.has_majority());
}

/// An exchange that begins after `majority_ms` brings its node the change.
bool DefinitionExchange::is_decided(const Round& round) const {
    constexpr int64_t kClockErrorMs = 100;
    if (!round.has_majority() || round.awaits == Awaits::all_live) return round.pending == 0;
    if (round.awaits == Awaits::majority || (round.pending == 0 && round.equal >= round.members)) return true;
    return peers_.clock.now_ms() >= round.majority_ms + kLeaseMs + kClockErrorMs;
}

}  // namespace torc
