// The messages of a consensus group and their bytes (docs/internals/bus-protocol.md). Each travels with the
// sender's ring epoch, and a receiver at another epoch drops it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "consensus/position.h"

namespace torc::consensus {

/// A voter without a leader describes itself to the others, and they answer in kind. It binds nobody.
struct PreVote {
    Term promised;
    Position last;
    bool is_answer = false;
    bool is_willing = false;  // the sender has no reachable leader
    bool is_amnesiac = false;
    bool may_lead = false;
};

struct VoteRequest {
    Term term;
};

/// The sender has synced its promise of the term. The candidate compares the positions.
struct Vote {
    Term term;
    Position last;
    bool is_amnesiac = false;
};

/// Answers a request of a term below the sender's promise.
struct Refusal {
    Term promised;
};

/// Entries from the leader. Without any, it tells who leads and what is committed, or asks for a Report.
struct Append {
    Term term;
    uint64_t committed = 0;     // 0 until the term's first entry is committed
    uint64_t confirmation = 0;  // the leader's latest round of ReadIndex
    uint64_t attempt = 0;       // counts the times that the leader went back for this follower
    bool wants_report = false;  // at once, without waiting for the log
    Position previous;
    Term entry_term;
    uint64_t entry_size = 0;  // 0: `bytes` are whole entries, each behind its length. Else a piece of one
    uint64_t offset = 0;      // bytes of the entry after `previous` that were sent before
    std::string_view bytes;
};

/// A follower's state, which is also its acknowledgement.
struct Report {
    Term term;
    Position received;
    uint64_t partial = 0;  // bytes that it has of the entry after `received`
    uint64_t logged = 0;   // its log has the entries up to this number
    uint64_t confirmation = 0;
    uint64_t gap_attempt = 0;  // of an Append that didn't follow `received`; 0: there was none
    uint64_t nonce = 0;        // not 0: it is amnesiac and asks for a RecoveryTarget
    bool is_busy = false;      // it takes no entries now, as during a state transfer
    bool may_lead = false;
};

/// The leader's backlog can't help a copy at this position.
struct TransferOrder {
    Term term;
    Position position;
};

/// The leader's last number when it got the nonce. An amnesiac that has logged it may vote again.
struct RecoveryTarget {
    Term term;
    uint64_t nonce = 0;
    uint64_t number = 0;
};

/// States what the sender believes. It is answered only if that is out of date.
struct Inquiry {
    Term term;  // zero: it knows no leader
    uint64_t committed = 0;
};

/// The sender neither leads in this term nor campaigns for it.
struct Resignation {
    Term term;
};

/// The leader asks its successor to campaign at once.
struct CampaignOrder {
    Term term;
};

/// The leader asks a voter to cast no vote for a while (LeaderLease).
struct LeaderLeaseRequest {
    Term term;
    uint64_t ends_ms = 0;  // by the leader's clock
};

/// Repeats the request that the sender has agreed to.
struct LeaderLeaseGrant {
    Term term;
    uint64_t ends_ms = 0;
};

/// The index is the first byte on the wire: add at the end only.
using Message =
    std::variant<PreVote, VoteRequest, Vote, Refusal, Append, Report, TransferOrder, RecoveryTarget, Inquiry,
                 Resignation, CampaignOrder, LeaderLeaseRequest, LeaderLeaseGrant>;

struct Envelope {
    uint64_t epoch = 0;
    Message message;
};

/// Appends to `to`.
void encode_message(std::string& to, uint64_t epoch, const Message& message);
/// Nothing if the bytes are malformed or contradict themselves. Append::bytes points into them.
std::optional<Envelope> decode_message(std::string_view bytes);

}  // namespace torc::consensus
