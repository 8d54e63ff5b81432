#include "node/search/definition_exchange.h"

#include <utility>

#include "commands/search/index_changes.h"
#include "resp/reply_tree.h"

namespace torc {

struct DefinitionExchange::Round {
    Awaits awaits = Awaits::majority;
    Done done;
    int64_t began_ms = 0;
    size_t needed = 0, equal = 0;  // members
    size_t pending = 0;
    bool has_ended = false;
};

bool DefinitionExchange::is_recent() const {
    constexpr int64_t kRecentMs = 5000;
    const int64_t at_ms = catalog_.exchanged_ms.load();
    return at_ms != 0 && peers_.clock.now_ms() - at_ms < kRecentMs;
}

void DefinitionExchange::on_timer() {
    constexpr int64_t kIntervalMs = 2000;
    if (!catalog_.has_entries() || peers_.clock.now_ms() < next_periodic_ms_) return;
    next_periodic_ms_ = peers_.clock.now_ms() + kIntervalMs;
    start(Awaits::all_live, nullptr);
}

void DefinitionExchange::start(Awaits awaits, Done done) {
    const RingTable& ring = peers_.plans.ring();
    const auto round = std::make_shared<Round>(Round{.awaits = awaits,
                                                     .done = std::move(done),
                                                     .began_ms = peers_.clock.now_ms(),
                                                     .needed = ring.state().members.size() / 2 + 1,
                                                     .equal = ring.is_member(peers_.cluster.self) ? 1U : 0U});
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
    const bool has_majority = round.equal >= round.needed;
    if (has_majority && round.began_ms > catalog_.exchanged_ms.load())
        catalog_.exchanged_ms.store(round.began_ms);
    const bool is_decided = round.pending == 0 || (has_majority && round.awaits == Awaits::majority);
    if (is_decided && !std::exchange(round.has_ended, true) && round.done) round.done(has_majority);
}

}  // namespace torc
