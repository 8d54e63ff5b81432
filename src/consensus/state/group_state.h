// The state that a group's roles share, and their way to the outside.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/random/rng.h"
#include "consensus/group.h"
#include "consensus/state/group_quorum.h"
#include "consensus/state/local_copy.h"
#include "consensus/state/messages.h"

namespace torc::consensus {

struct GroupState {
    GroupState(GroupId group, NodeId node, const Promise& found, const Position& last, uint64_t random_seed)
        : id(group), self(node), rng(random_seed), promise(found), stored(found), copy(last) {}

    bool can_vote(int64_t now_ms) const {
        return promise == stored && copy.has_firm_position() && now_ms >= no_vote_before_ms;
    }
    /// True if entries of the promised term may be logged.
    bool is_promise_stored() const {
        return promise.term == stored.term && promise.generation == stored.generation;
    }

    /// A later term's number replaces an earlier one's. It is lower only if a majority has lost entries.
    void learn_committed(const Term& term, uint64_t number) {
        if (number == 0 || term < committed_term) return;
        committed = term == committed_term ? std::max(committed, number) : number;
        committed_term = term;
    }

    const GroupId id;
    const NodeId self;
    Rng rng;
    GroupQuorum quorum;
    Promise promise;  // in force at once
    Promise stored;   // on disk; others may rely on this one only
    LocalCopy copy;
    uint64_t committed = 0;
    Term committed_term;  // of the leader that named `committed`
    bool may_lead = true;
    int64_t ranks_low_until_ms = INT64_MIN;  // a restart or a state transfer has taken the receipts
    int64_t no_vote_before_ms = INT64_MIN;   // a leader may hold a lease until then, under any ring
};

/// The host and the time, for the length of one call of the driver.
class Outlet {
  public:
    Outlet(const GroupState& state, GroupHost& host, int64_t now_ms)
        : state_(state), host_(host), now_ms_(now_ms) {}

    int64_t now_ms() const { return now_ms_; }
    bool reaches(NodeId node) const { return node == state_.self || host_.is_reachable(node); }
    bool reaches_majority() const {
        return state_.quorum.has_majority([this](NodeId node) { return reaches(node); });
    }
    bool is_delayed(NodeId node) const { return host_.is_delayed(node); }
    void on_entry_progress(int64_t elapsed_ms) const { host_.on_entry_progress(elapsed_ms); }
    void request(NodeId to, const Message& message) const { send(to, message, false); }
    void reply(NodeId to, const Message& message) const { send(to, message, true); }
    void store(const Promise& promise) const { host_.store(state_.id, promise); }

  private:
    void send(NodeId to, const Message& message, bool is_reply) const {
        thread_local std::string bytes;  // shared, so that an idle group holds no buffer
        bytes.clear();
        encode_message(bytes, state_.quorum.epoch(), message);
        host_.send(state_.id, to, bytes, is_reply);
    }

    const GroupState& state_;
    GroupHost& host_;
    const int64_t now_ms_;
};

}  // namespace torc::consensus
