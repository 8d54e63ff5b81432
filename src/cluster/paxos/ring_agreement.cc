#include "cluster/paxos/ring_agreement.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <unordered_map>
#include <utility>

#include "base/check.h"
#include "base/random/rng.h"
#include "cluster/paxos/agreement_acceptor.h"
#include "cluster/paxos/agreement_message.h"
#include "cluster/paxos/agreement_round.h"
#include "cluster/paxos/step_verdict.h"
#include "cluster/ring/level_steps.h"

namespace torc {
namespace {

constexpr size_t kMaxAsked = 1024;
// A round takes up to so many doublings of its time after rounds that failed: the syncs of a slow disk, of
// which there are three in a row, must have their time at last.
constexpr unsigned kMostDoublings = 3;

std::string describe(const RingState& ring) {
    if (ring.cluster_id == 0) return "no ring";
    std::string text = fmt::format("ring of epoch {}: {} members", ring.epoch, ring.members.size());
    if (!ring.move) return text;
    if (ring.changes_factor()) return text + ", " + ring.move->describe();
    const char* verb = ring.move->kind == RingMove::Kind::join    ? "joins"
                       : ring.move->kind == RingMove::Kind::leave ? "leaves"
                                                                  : "replaces";
    text += fmt::format(", {} {}", node_name(ring.move->subject), verb);
    if (ring.move->kind == RingMove::Kind::replace) text += " " + node_name(ring.move->replaced);
    return text;
}

}  // namespace

/// Wishes wait in a queue; the first one has a round under way, or waits for its next try after rivals or
/// silence.
struct RingAgreement::Impl {
    static constexpr size_t kMaxWishes = 256;

    struct Wish {
        uint64_t number = 0;
        RingStep step;
        int64_t deadline_ms = 0;
        WishMemory memory;
        std::optional<RingState> wanted;  // proposed on top of the present ring
        std::optional<std::string>
            refusal;  // the present ring forbids it; a round asks if there's a newer one
    };

    Impl(NodeId self, Storage& storage, Settings settings, uint64_t seed)
        : self(self), settings(settings), rng(seed), acceptor(self, storage) {}

    // ---- wishes and the proposer
    uint64_t add_wish(const RingStep& step, int64_t now_ms);
    void end_wish(Event::Kind kind, std::string text);  // the first one
    void expire_wishes(int64_t now_ms);
    /// Starts the next round, if there's a wish and none under way.
    void pursue(int64_t now_ms);
    /// Finishes what another proposer left half done: a ring that nobody announces would otherwise come to
    /// light at some later step.
    void complete(int64_t now_ms);
    void begin_round(std::optional<RingState> own, int64_t now_ms);
    /// Goes on as far as the answers allow.
    void advance_round();
    /// How long the present one may take.
    int64_t round_ms() const;
    void send_phase();
    void fail_round(int64_t now_ms);
    Result<void> adopt(RingState ring, Fork fork);

    // ---- messages
    void receive(NodeId from, const AgreementMessage& m, int64_t now_ms);
    void on_prepare(NodeId from, const AgreementMessage& m);
    void on_accept(NodeId from, const AgreementMessage& m, int64_t now_ms);
    void on_refuse(NodeId from, const AgreementMessage& m, int64_t now_ms);
    void on_announce(NodeId from, const AgreementMessage& m);
    void on_ask(NodeId from, const AgreementMessage& m, int64_t now_ms);
    void answer(NodeId to, const AgreementMessage& request, AgreementMessage::Kind kind);
    void send(NodeId to, const AgreementMessage& m);
    void announce(NodeId to);
    void ask(NodeId to, int64_t now_ms);

    const RingState& ring() const { return acceptor.ring(); }
    AgreementMessage message(AgreementMessage::Kind kind) const {
        return {kind, ring().cluster_id, acceptor.position()};
    }
    bool votes() const { return round ? round->is_voter(self) : is_voter(self); }
    bool is_voter(NodeId id) const;
    int64_t random_ms(int64_t below) {
        return static_cast<int64_t>(rng.below(static_cast<uint64_t>(below) + 1));
    }

    const NodeId self;
    const Settings settings;
    Rng rng;
    AgreementAcceptor acceptor;

    std::deque<Wish> wishes;
    uint64_t last_wish = 0;
    std::string obstacle;         // why the last round failed
    std::string storage_trouble;  // of our own; empty once a save succeeded again

    std::optional<AgreementRound> round;
    int64_t round_deadline_ms = 0;  // 0: from the next tick on
    int64_t resend_at_ms = 0;
    unsigned failed_rounds = 0;    // since the last new ring
    uint64_t highest_round = 0;    // of ballots seen for the next ring
    int64_t retry_at_ms = 0;       // no round for a wish before
    int64_t completion_at_ms = 0;  // no round for complete() before; 0: not set yet

    std::unordered_map<NodeId, int64_t> asked_ms;  // when last; bounded, forgotten with a new ring
    std::vector<Outgoing> outgoing;
    /// The latest message of each kind to each node that waits for the sync of the acceptor's state.
    std::map<std::pair<NodeId, AgreementMessage::Kind>, std::string> unsynced;
    std::vector<Event> events;
};

// ---- wishes

uint64_t RingAgreement::Impl::add_wish(const RingStep& step, int64_t now_ms) {
    const uint64_t number = ++last_wish;
    if (wishes.size() >= kMaxWishes) {
        events.push_back({Event::Kind::refused, number, "too many ring changes are queued"});
        return number;
    }
    Wish wish{number, step, now_ms + settings.give_up_ms, {}, std::nullopt, std::nullopt};
    wish.memory.note(ring(), step);
    wishes.push_back(std::move(wish));
    return number;
}

void RingAgreement::Impl::end_wish(Event::Kind kind, std::string text) {
    events.push_back({kind, wishes.front().number, std::move(text)});
    wishes.pop_front();
    retry_at_ms = 0;
}

void RingAgreement::Impl::expire_wishes(int64_t now_ms) {
    // A round that is under way has its time.
    while (!round && !wishes.empty() && now_ms >= wishes.front().deadline_ms) {
        const std::string why = !storage_trouble.empty() ? storage_trouble
                                : !obstacle.empty()      ? obstacle
                                                         : "earlier ring changes took too long";
        const auto& refusal = wishes.front().refusal;
        end_wish(Event::Kind::gave_up,
                 refusal
                     ? fmt::format("{}, as far as this node knows; no majority in time ({})", *refusal, why)
                     : fmt::format("no majority in time ({}); the change may still take effect later", why));
    }
}

void RingAgreement::Impl::pursue(int64_t now_ms) {
    while (!round && !wishes.empty() && now_ms >= retry_at_ms) {
        if (ring().member(self) == nullptr) {
            end_wish(Event::Kind::refused, "this node is not a member of a ring");
            continue;
        }
        Wish& wish = wishes.front();
        if (wish.wanted || wish.refusal) {
            begin_round(wish.wanted, now_ms);
            continue;
        }
        StepVerdict verdict = judge_step(ring(), wish.step, wish.memory);
        if (verdict.kind == StepVerdict::Kind::done) {
            end_wish(Event::Kind::done, std::move(verdict.text));
        } else if (verdict.kind == StepVerdict::Kind::refused && verdict.final) {
            end_wish(Event::Kind::refused, std::move(verdict.text));
        } else if (verdict.kind == StepVerdict::Kind::refused) {
            wish.refusal = std::move(verdict.text);
            begin_round(std::nullopt, now_ms);
        } else {
            wish.wanted = verdict.next;
            begin_round(std::move(verdict.next), now_ms);
        }
    }
}

void RingAgreement::Impl::complete(int64_t now_ms) {
    if (round || !wishes.empty() || !acceptor.accepted() || !votes()) return;
    if (completion_at_ms == 0)
        completion_at_ms = now_ms + 2 * settings.round_timeout_ms + random_ms(2 * settings.round_timeout_ms);
    if (now_ms >= completion_at_ms) begin_round(std::nullopt, now_ms);
}

// ---- the proposer

void RingAgreement::Impl::begin_round(std::optional<RingState> own, int64_t now_ms) {
    // Invariant 15: a proposal is one step from the present ring.
    TORC_CHECK(!own || (own->cluster_id == ring().cluster_id && own->epoch == ring().epoch + 1));
    highest_round = std::max(highest_round, acceptor.promised().round) + 1;
    const Ballot ballot{highest_round, self};
    // Voter or not, the own ballot is saved: after a restart it must not be used for another ring.
    const auto promised = acceptor.promise_anew(ballot);
    round.emplace(ballot, ring_voters(ring()), std::move(own));
    round_deadline_ms = 0;
    resend_at_ms = now_ms + settings.round_timeout_ms / 3;
    if (!promised) {
        fail_round(now_ms);
        storage_trouble = promised.error().message;
        return;
    }
    storage_trouble.clear();
    if (votes()) round->on_promise(self, acceptor.accepted());
    send_phase();
    advance_round();
}

void RingAgreement::Impl::advance_round() {
    if (!round || !round->has_majority()) return;
    if (round->phase() == AgreementRound::Phase::preparing) {
        if (!round->begin_accepting()) {
            // A majority knows of no ring after this one, so what this one forbids is forbidden.
            round.reset();
            if (!wishes.empty() && wishes.front().refusal)
                end_wish(Event::Kind::refused, *wishes.front().refusal);
            return;
        }
        if (votes() && acceptor.accept(round->ballot(), round->value())) round->on_accepted(self);
        send_phase();
        if (!round->has_majority()) return;
    }
    // Invariant 15: a majority of the present ring has accepted the step.
    TORC_CHECK(round->has_majority() && std::ranges::equal(round->voters(), ring_voters(ring())));
    const RingState before = ring();
    const RingState chosen = round->value();
    // Without the save it isn't known here yet; the next round finds it accepted.
    if (auto adopted = adopt(chosen, acceptor.position().fork); !adopted) {
        storage_trouble = adopted.error().message;
        return;
    }
    for (const RingMember& member : chosen.members) announce(member.id);
    for (const RingMember& member : before.members)
        if (chosen.member(member.id) == nullptr) announce(member.id);
}

int64_t RingAgreement::Impl::round_ms() const {
    return settings.round_timeout_ms << std::min(failed_rounds, kMostDoublings);
}

void RingAgreement::Impl::send_phase() {
    AgreementMessage m = message(AgreementMessage::Kind::prepare);
    m.ballot = round->ballot();
    if (round->phase() == AgreementRound::Phase::accepting) {
        m.kind = AgreementMessage::Kind::accept;
        m.ring = round->value();
    }
    for (const NodeId voter : round->voters())
        if (voter != self && !round->has_answered(voter)) send(voter, m);
}

void RingAgreement::Impl::fail_round(int64_t now_ms) {
    obstacle = fmt::format("{} of {} voters answered, {} needed", round->answers(), round->voters().size(),
                           majority_of(round->voters().size()));
    round.reset();
    ++failed_rounds;
    // Randomised and growing: rivals must not go on outbidding each other.
    const int64_t span = (settings.round_timeout_ms / 8) << std::min(failed_rounds, 5U);
    retry_at_ms = now_ms + 1 + random_ms(span);
    completion_at_ms = now_ms + 2 * settings.round_timeout_ms + random_ms(4 * span);
}

Result<void> RingAgreement::Impl::adopt(RingState next, Fork fork) {
    const bool is_new = !(next == ring());
    if (auto adopted = acceptor.adopt(next, fork); !adopted) return adopted;
    round.reset();
    failed_rounds = 0;
    highest_round = 0;
    retry_at_ms = 0;
    completion_at_ms = 0;
    obstacle.clear();
    storage_trouble.clear();
    asked_ms.clear();
    if (is_new) events.push_back({Event::Kind::adopted, 0, describe(ring())});
    if (!wishes.empty() && wishes.front().wanted == ring()) end_wish(Event::Kind::done, describe(ring()));
    for (Wish& wish : wishes) {
        wish.wanted.reset();
        wish.refusal.reset();
        wish.memory.note(ring(), wish.step);
    }
    return {};
}

bool RingAgreement::Impl::is_voter(NodeId id) const {
    const auto voters = ring_voters(ring());
    return std::ranges::find(voters, id) != voters.end();
}

// ---- messages

using AgreementKind = AgreementMessage::Kind;

void RingAgreement::Impl::receive(NodeId from, const AgreementMessage& m, int64_t now_ms) {
    if (m.kind == AgreementKind::announce) return on_announce(from, m);
    if (m.kind == AgreementKind::ask) return on_ask(from, m, now_ms);
    if (ring().cluster_id == 0 || m.cluster_id != ring().cluster_id) return;
    const bool request = m.kind == AgreementKind::prepare || m.kind == AgreementKind::accept;
    if (m.at < acceptor.position()) {
        if (request) announce(from);
        return;
    }
    if (m.at > acceptor.position()) return ask(from, now_ms);
    if (request && (m.ballot.proposer != from || ring().member(from) == nullptr || !is_voter(self))) return;
    switch (m.kind) {
        case AgreementKind::prepare:
            return on_prepare(from, m);
        case AgreementKind::accept:
            return on_accept(from, m, now_ms);
        case AgreementKind::refuse:
            return on_refuse(from, m, now_ms);
        case AgreementKind::promise:
            if (!round || m.ballot != round->ballot()) return;
            round->on_promise(from, m.ring ? std::optional(AcceptedRing{m.other, *m.ring}) : std::nullopt);
            return advance_round();
        case AgreementKind::accepted:
            if (!round || m.ballot != round->ballot()) return;
            round->on_accepted(from);
            return advance_round();
        default:
            return;
    }
}

void RingAgreement::Impl::on_prepare(NodeId from, const AgreementMessage& m) {
    highest_round = std::max(highest_round, m.ballot.round);
    const auto promised = acceptor.promise(m.ballot);
    if (promised)
        answer(from, m, AgreementKind::promise);
    else if (promised.error().kind == ErrorKind::refused)
        answer(from, m, AgreementKind::refuse);
}

void RingAgreement::Impl::on_accept(NodeId from, const AgreementMessage& m, int64_t now_ms) {
    highest_round = std::max(highest_round, m.ballot.round);
    const auto accepted = acceptor.accept(m.ballot, *m.ring);
    if (accepted) {
        // Its proposer is at work; only if it falls silent does complete() step in.
        completion_at_ms = now_ms + 2 * settings.round_timeout_ms + random_ms(2 * settings.round_timeout_ms);
        answer(from, m, AgreementKind::accepted);
    } else if (accepted.error().kind == ErrorKind::refused) {
        answer(from, m, AgreementKind::refuse);
    }
}

void RingAgreement::Impl::on_refuse(NodeId from, const AgreementMessage& m, int64_t now_ms) {
    if (!round || m.ballot != round->ballot() || !round->is_voter(from) || m.other <= m.ballot) return;
    highest_round = std::max(highest_round, m.other.round);
    fail_round(now_ms);
}

void RingAgreement::Impl::on_announce(NodeId from, const AgreementMessage& m) {
    if (adopt(*m.ring, m.at.fork)) return;
    // Both took a step alone: whoever announced must hear of the ring that stands.
    if (m.cluster_id == ring().cluster_id && m.at.epoch == ring().epoch && m.at < acceptor.position())
        announce(from);
}

void RingAgreement::Impl::on_ask(NodeId from, const AgreementMessage& m, int64_t now_ms) {
    if (ring().cluster_id == 0) return;
    if (m.cluster_id == 0) {
        if (ring().member(from) != nullptr) announce(from);
        return;
    }
    if (m.cluster_id != ring().cluster_id) return;
    if (m.at > acceptor.position()) return ask(from, now_ms);
    if (m.at < acceptor.position()) announce(from);
    // Perhaps it asks because it couldn't answer a proposal of ours.
    if (round && m.at < acceptor.position() && round->is_voter(from)) send_phase();
}

void RingAgreement::Impl::answer(NodeId to, const AgreementMessage& request, AgreementKind kind) {
    AgreementMessage m{kind, request.cluster_id, request.at, request.ballot};
    if (kind == AgreementKind::refuse) m.other = acceptor.promised();
    if (kind == AgreementKind::promise && acceptor.accepted()) {
        m.other = acceptor.accepted()->ballot;
        m.ring = acceptor.accepted()->ring;
    }
    send(to, m);
}

void RingAgreement::Impl::send(NodeId to, const AgreementMessage& m) {
    // Holding `accept` back also keeps the proposer's own vote from counting before it is durable.
    if (acceptor.is_synced() || m.kind == AgreementKind::ask || m.kind == AgreementKind::announce)
        outgoing.push_back({to, encode_agreement_message(m)});
    else
        unsynced[{to, m.kind}] = encode_agreement_message(m);
}

void RingAgreement::Impl::announce(NodeId to) {
    if (to == self) return;
    AgreementMessage m = message(AgreementKind::announce);
    m.ring = ring();
    send(to, m);
}

void RingAgreement::Impl::ask(NodeId to, int64_t now_ms) {
    auto [at, is_new] = asked_ms.try_emplace(to, now_ms);
    if (!is_new && now_ms - at->second < settings.round_timeout_ms) return;
    at->second = now_ms;
    send(to, message(AgreementKind::ask));
}

// ---- the public face

RingAgreement::RingAgreement(NodeId self, Storage& storage, Settings settings, uint64_t seed)
    : impl_(std::make_unique<Impl>(self, storage, settings, seed)) {}

RingAgreement::~RingAgreement() = default;

Result<void> RingAgreement::open() {
    return impl_->acceptor.open();
}

Result<void> RingAgreement::found(const RingMember& self, uint32_t replication_factor,
                                  Coordinators coordinators, bool is_linearizable,
                                  const DatabaseNumbers& databases) {
    if (ring().cluster_id != 0) return fail(ErrorKind::refused, "this node belongs to a ring already");
    if (self.id != impl_->self || self.vnodes == 0 || self.vnodes > kMaxVnodes ||
        self.datacenter.size() > kMaxPlaceName || self.rack.size() > kMaxPlaceName)
        return fail(ErrorKind::invalid,
                    "this node can't create a ring: its id, vnodes, rack or datacenter is invalid");
    if (replication_factor == 0 || replication_factor > kMaxReplicationFactor)
        return fail(ErrorKind::invalid,
                    fmt::format("the replication factor must be between 1 and {}", kMaxReplicationFactor));
    uint64_t cluster_id = 0;
    while (cluster_id == 0) cluster_id = impl_->rng.next();
    const auto make_ring = is_linearizable ? found_linearizable_ring : found_ring;
    RingState founded = make_ring(cluster_id, replication_factor, self, coordinators);
    founded.databases = databases;
    return impl_->adopt(std::move(founded), {});
}

Result<void> RingAgreement::dissolve() {
    const RingState& ring = impl_->ring();
    if (ring.cluster_id == 0) return {};
    const bool alone = ring.members.size() == 1 && !ring.move;
    if (ring.member(impl_->self) != nullptr && !alone)
        return fail(ErrorKind::refused, "this node shares its ring with others; it has to leave first");
    if (auto left = impl_->acceptor.leave_cluster(); !left) return left;
    impl_->round.reset();
    impl_->highest_round = 0;
    impl_->asked_ms.clear();
    impl_->events.push_back({Event::Kind::adopted, 0, describe(ring)});
    return {};
}

Result<void> RingAgreement::force(const RingStep& step) {
    const RingState before = impl_->ring();
    if (before.member(impl_->self) == nullptr)
        return fail(ErrorKind::refused, "this node is not a member of a ring");
    if (step.kind != RingStep::Kind::force_remove && step.kind != RingStep::Kind::abort)
        return fail(ErrorKind::invalid, "only a removal or the end of a move can be forced");
    if (step.kind == RingStep::Kind::force_remove && step.node == impl_->self)
        return fail(ErrorKind::invalid, "a node can't remove itself by force");
    WishMemory memory;
    memory.note(before, step);
    StepVerdict verdict = judge_step(before, step, memory);
    if (verdict.kind == StepVerdict::Kind::done) return {};
    if (verdict.kind == StepVerdict::Kind::refused) return fail(ErrorKind::refused, std::move(verdict.text));
    const Fork fork{verdict.next.epoch, impl_->self};
    if (auto adopted = impl_->adopt(std::move(verdict.next), fork); !adopted) return adopted;
    for (const RingMember& member : before.members) impl_->announce(member.id);
    return {};
}

uint64_t RingAgreement::propose(const RingStep& step, int64_t now_ms) {
    const uint64_t wish = impl_->add_wish(step, now_ms);
    impl_->pursue(now_ms);
    return wish;
}

void RingAgreement::on_message(NodeId from, std::string_view payload, int64_t now_ms) {
    const auto message = decode_agreement_message(payload);
    if (!message || from == impl_->self) return;
    impl_->receive(from, *message, now_ms);
    impl_->pursue(now_ms);
}

void RingAgreement::on_tick(int64_t now_ms) {
    Impl& impl = *impl_;
    // The sync of this node's own ballot doesn't count against the round.
    const bool has_expired = !impl.wishes.empty() && now_ms >= impl.wishes.front().deadline_ms;
    if (impl.round && impl.round_deadline_ms == 0 && (impl.acceptor.is_synced() || has_expired))
        impl.round_deadline_ms = now_ms + impl.round_ms();
    if (impl.round && impl.round_deadline_ms != 0 && now_ms >= impl.round_deadline_ms) impl.fail_round(now_ms);
    if (impl.round && now_ms >= impl.resend_at_ms) {
        impl.resend_at_ms = now_ms + impl.settings.round_timeout_ms / 3;
        impl.send_phase();
        impl.advance_round();
    }
    impl.expire_wishes(now_ms);
    impl.pursue(now_ms);
    impl.complete(now_ms);
}

void RingAgreement::on_epoch_heard(NodeId peer, uint64_t cluster_id, uint64_t epoch, int64_t now_ms) {
    const RingState& ring = impl_->ring();
    if (cluster_id == 0 || (ring.cluster_id != 0 && ring.cluster_id != cluster_id)) return;
    // Where somebody took a step alone, equal epochs may be different rings.
    const bool forked = epoch == ring.epoch && impl_->acceptor.position().fork != Fork{};
    if (epoch <= ring.epoch && !forked) return;
    if (impl_->asked_ms.size() >= kMaxAsked) impl_->asked_ms.clear();
    impl_->ask(peer, now_ms);
}

std::vector<Outgoing> RingAgreement::take_outgoing() {
    if (impl_->acceptor.is_synced())
        for (auto& [key, payload] : std::exchange(impl_->unsynced, {}))
            impl_->outgoing.push_back({key.first, std::move(payload)});
    return std::exchange(impl_->outgoing, {});
}

std::vector<RingAgreement::Event> RingAgreement::take_events() {
    return std::exchange(impl_->events, {});
}

const RingState& RingAgreement::ring() const {
    return impl_->ring();
}

bool RingAgreement::has_left(uint64_t cluster_id) const {
    const std::vector<LeftCluster>& left = impl_->acceptor.left();
    return std::ranges::find(left, cluster_id, &LeftCluster::cluster_id) != left.end();
}

}  // namespace torc
