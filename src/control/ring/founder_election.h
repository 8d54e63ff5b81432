// Lets at most one node act on TORC.RING CREATE, by the mutual exclusion of Ricart and Agrawala (1981).
//
// A candidate needs the consent of every node that it knows. A node refuses if it has a cluster, or is a
// candidate with a lower id. Otherwise it ends its own attempt and consents. So of two candidates that ask
// each other, only one can win. A consent names the candidates that its sender has consented to before, and
// they must consent too. That covers two candidates that only have a peer in common.
//
// Thread rule: the control thread, except outcome() and await_outcome().
#pragma once

#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "cluster/wire/node_id.h"

namespace torc {

class FounderElection {
  public:
    struct Peers {
        std::set<NodeId> up;      // those that take part in elections
        bool are_enough = false;  // for the seeds. A forced attempt waits for that only briefly
    };

    explicit FounderElection(NodeId self) : self_(self) {}

    /// Begins the attempt with that number, which fails at once if another is running. Times are monotonic.
    /// A trial collects the consents but founds nothing. If it succeeds, an attempt that begins within a
    /// second inherits them.
    void begin(uint64_t number, bool is_forced, int64_t now_ms, bool is_trial = false);
    bool is_running() const { return attempt_.has_value(); }
    /// Returns true if this node has won. It must then found the cluster and call end(), before any message.
    bool on_tick(const Peers& peers, int64_t now_ms);
    /// A malformed message is ignored. `has_cluster`: this node has one.
    void on_message(NodeId from, std::string_view payload, bool has_cluster);
    /// Ends the running attempt, if any.
    void end(Result<void> outcome);
    std::vector<Outgoing> take_outgoing() { return std::exchange(outgoing_, {}); }

    /// Nothing until the attempt has ended. The message of an error is a sentence without a code.
    std::optional<Result<void>> outcome(uint64_t number) const;
    /// Blocks until the attempt has ended, or should have timed out.
    void await_outcome(uint64_t number) const;

  private:
    enum class Kind : uint8_t { request = 1, consent = 2, refusal = 3 };
    struct Attempt {
        uint64_t number = 0;
        bool is_forced = false;
        bool is_trial = false;
        int64_t begun_ms = 0;
        std::optional<int64_t> expires_ms = {};  // set when a trial has succeeded
        std::set<NodeId> consenting = {};
    };

    void send(NodeId to, Kind kind, uint64_t number);
    void note_candidate(NodeId node);
    void record(uint64_t number, Result<void> outcome);

    const NodeId self_;
    std::optional<Attempt> attempt_;
    std::set<NodeId> candidates_;  // other nodes that may have won
    std::vector<Outgoing> outgoing_;
    mutable std::mutex mutex_;  // guards outcomes_
    mutable std::condition_variable recorded_;
    std::map<uint64_t, Result<void>> outcomes_;
};

}  // namespace torc
