#include "consensus/election/leader_watch.h"

#include <algorithm>

namespace torc::consensus {
namespace {

constexpr int64_t kLeaderInquiryMs = 5000;
constexpr int64_t kCandidateInquiryMs = 300;
constexpr int64_t kFirstSearchMs = 125;
constexpr unsigned kSearchDoublings = 3;

}  // namespace

void LeaderWatch::on_candidate(const Term& term, const Outlet& out) {
    if (term < term_ || (term == term_ && trust_ == Trust::leader)) return;
    term_ = term;
    trust_ = Trust::candidate;
    inquire_at_ms_ = out.now_ms() + kCandidateInquiryMs;
}

void LeaderWatch::on_leader(const Term& term, const Outlet& out) {
    if (term < term_) return;
    if (leader() != term) {
        term_ = term;
        if (!out.reaches(term.node)) return distrust();
        trust_ = Trust::leader;
    }
    inquire_at_ms_ = out.now_ms() + kLeaderInquiryMs;
}

void LeaderWatch::distrust() {
    if (trust_ == Trust::none) return;
    trust_ = Trust::none;
    inquire_at_ms_ = INT64_MIN;
    searches_ = 0;
}

void LeaderWatch::on_resigned(NodeId node, const Term& term) {
    if (node == term_.node && term >= term_) distrust();
}

void LeaderWatch::on_link_lost(NodeId node) {
    if (node == term_.node) distrust();
}

void LeaderWatch::check_reachability(const Outlet& out) {
    if (is_trusting() && !out.reaches(term_.node)) distrust();
}

void LeaderWatch::inquire(const GroupState& state, const Outlet& out) {
    if (out.now_ms() < inquire_at_ms_) return;
    if (is_trusting()) {
        inquire_at_ms_ = out.now_ms() + (trust_ == Trust::leader ? kLeaderInquiryMs : kCandidateInquiryMs);
        out.request(term_.node, Inquiry{term_, state.committed});
    } else if (!state.quorum.is_voter(state.self)) {
        inquire_at_ms_ = out.now_ms() + (kFirstSearchMs << std::min(searches_++, kSearchDoublings));
        for (const NodeId node : state.quorum.voters()) {
            if (out.reaches(node)) out.request(node, Inquiry{});
        }
    }
}

}  // namespace torc::consensus
