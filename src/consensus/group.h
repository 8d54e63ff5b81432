// One node's part in one consensus group: elections, the order of entries, and what is committed. The rules
// are Raft's (Ongaro and Ousterhout 2014), but the leader changes its store at once, and the store takes the
// place of Raft's log. docs/internals/linearizable.md has the protocol.
//
// The class has no sockets, threads, clocks or disk. Entries are opaque bytes to it. Every member of the ring
// has an object for each group; on a node that owns none of the group's shards it only tracks the leader.
//
// Thread rule: one thread at a time (GroupTable has the mutex). Only the calls under "the driver" use the
// GroupHost. Times are monotonic milliseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "consensus/position.h"

namespace torc {

/// The nodes of a group under one epoch of the ring.
struct GroupMembers {
    uint64_t epoch = 0;               // 0: the group isn't in use
    uint64_t since_epoch = 0;         // positions of terms before this epoch are void
    std::vector<NodeId> owners;       // they vote; the first is the preferred leader
    std::vector<NodeId> next_owners;  // after the ring's move; empty without one. They get all entries
    bool is_joint = false;            // a majority of `next_owners` is needed as well
    std::vector<NodeId> others;       // the remaining members, which are told who leads
    /// This process took part in the switch that began the group, so its copy had all keys at that time.
    bool has_prepared = true;
};

/// The group's effects. The calls must not call back into the group.
class GroupHost {
  public:
    virtual ~GroupHost() = default;
    /// May be lost. Requests to one node keep their order while the link lasts; a reply may take another.
    virtual void send(GroupId group, NodeId to, std::string_view message, bool is_reply) = 0;
    /// True if a link to the node is up, and the failure detector doesn't suspect it.
    virtual bool is_reachable(NodeId node) const = 0;
    /// True if messages to or from the node may be waiting behind a large one that is making progress.
    virtual bool is_delayed(NodeId /*node*/) const { return false; }
    /// A replica has received another piece of an entry, whose first piece it had so long ago.
    virtual void on_entry_progress(int64_t /*elapsed_ms*/) {}
    /// Has the promise synced. Group::on_promise_stored() follows for this one, or for a later one.
    virtual void store(GroupId group, const Promise& promise) = 0;
};

/// The leader as one node knows it.
struct Leadership {
    Term term;                // term.node leads; 0 while no leader is known
    bool is_serving = false;  // this node leads, has committed an entry of its term, and isn't handing over
    /// True if this node and the leader form a majority, and this node has promised no later term. A command
    /// that it forwards then needs no confirmation.
    bool confirms = false;
    friend bool operator==(const Leadership&, const Leadership&) = default;
};

/// For INFO, metrics and the ring's steps.
struct GroupStatus {
    enum class Role : uint8_t { none, learner, follower, candidate, leader };
    Role role = Role::none;
    Term term;      // of the known leader
    Position last;  // of this node's copy
    uint64_t committed = 0;
    bool is_amnesiac = false;
    bool is_transferring = false;  // this node's copy needs or is getting a state transfer
    struct Follower {
        NodeId node = 0;
        uint64_t lag = 0;         // entries that it hasn't acknowledged
        bool is_in_sync = false;  // it has acknowledged an entry of this term, and the backlog reaches it
    };
    std::vector<Follower> followers;  // on the leader: the other owners and next owners
    uint64_t elections_won = 0;
    size_t backlog_bytes = 0;
};

class Group {
  public:
    /// The view is valid until the group is changed.
    struct Entry {
        Position position;
        std::string_view payload;  // empty: the first entry of a term
    };
    /// Returns false to stop.
    using VisitEntry = std::function<bool(const Entry&)>;

    /// `promise` and `last`, the position of this node's copy, are as found at the start, and must be
    /// durable. `random_seed` must differ from run to run.
    Group(GroupId id, NodeId self, const Promise& promise, const Position& last, uint64_t random_seed);
    ~Group();

    Leadership leadership() const;
    GroupStatus status() const;
    Position last() const;
    size_t backlog_bytes() const;
    /// True if this node leads, and a follower hasn't acknowledged the entry with that number.
    bool has_follower_before(uint64_t number) const;
    /// The generation that positions are to be stored with.
    uint32_t generation() const;
    /// The highest number that this node knows to be committed. It falls only if a majority has lost
    /// entries, or `since_epoch` rises.
    uint64_t committed() const;

    // ---- commands on the leader
    /// Admits a command that holds its locks. False unless this node is serving in that term. Until
    /// end_change() the group doesn't vote, campaign, hand over or apply anything.
    bool begin_change(const Term& term);
    /// The position that the next append() will take. Only between begin_change() and end_change().
    Position next_position() const;
    /// Adds an entry made of these parts, which this node's log has at `lsn`. Also after the term has ended.
    void append(std::initializer_list<std::string_view> parts, Lsn lsn);
    void end_change();
    /// Asks for a confirmation that this node still leads (ReadIndex). It has one once confirmed() is at
    /// least the result. Only between begin_change() and end_change().
    uint64_t want_confirmation();
    /// A voter casts no vote for so long after it has granted a lease.
    static constexpr int64_t kLeaseMs = 200;
    struct LeaseUse {
        bool is_valid = false;  // the command needs no confirmation
        bool needs_flush = false;
    };
    /// Uses and renews the leader's lease, which trusts clocks. `now_ms` must be read after the command has
    /// arrived, and no voter may be of an older release.
    LeaseUse use_lease(int64_t now_ms);
    /// The highest confirmed round of the term in which this node leads; 0 if it doesn't lead.
    uint64_t confirmed() const;
    /// True if so much is uncommitted that further writes should wait.
    bool is_congested() const;
    /// Visits the entries after that number, oldest first. False if the backlog doesn't reach back so far.
    bool read_backlog(uint64_t after, const VisitEntry& visit) const;

    // ---- entries that this node has to log: the leader's on a follower, a term's first one on a new leader
    /// The next such entry, if there is one. The caller then calls finish_apply() or cancel_apply(); the
    /// entry's view stays valid, and the group doesn't vote or campaign, until then.
    std::optional<Entry> begin_apply();
    /// Appends up to `max_count` entries that begin_apply() will return next, if nothing else is called but
    /// it and finish_apply(). Only right after it has returned an entry.
    void peek(std::vector<Entry>& into, size_t max_count) const;
    void finish_apply(Lsn lsn);
    void cancel_apply();

    // ---- state transfer, on the node that is behind
    /// The term of the leader that this node must copy from, if the leader's backlog can't help it.
    std::optional<Term> wanted_transfer() const;
    /// Called before a redo file of that term's entries is sealed. False unless that transfer is wanted.
    /// Otherwise nothing is applied and this node doesn't campaign until finish_transfer(). It still votes.
    bool begin_seal(const Term& term);
    /// The copy counts as being at this position, because a sealed redo file leads there. Also at the start,
    /// without begin_seal(), for a file that was found. It may be called again with later positions.
    void sealed(const Position& position);
    /// The copy is at the last sealed() position, and the log has it at `lsn`. Without sealed(): unchanged.
    void finish_transfer(Lsn lsn);
    /// The copy is damaged or can't follow: this node stops leading, becomes amnesiac at the zero position of
    /// a new generation, and asks for a state transfer. The position and the generation change only once no
    /// change, entry or sealed transfer is under way.
    void give_up_copy();

    // ---- the driver
    /// A node that is no owner any more gives up its copy, but isn't amnesiac. Only a new epoch counts.
    void set_members(const GroupMembers& members, GroupHost& host, int64_t now_ms);
    /// Returns false if the message is malformed.
    bool receive(NodeId from, std::string_view message, GroupHost& host, int64_t now_ms);
    void on_promise_stored(const Promise& promise, GroupHost& host, int64_t now_ms);
    /// Messages to or from that node may have been lost.
    void on_link_lost(NodeId node, GroupHost& host, int64_t now_ms);
    /// A node that is stopping or can't write its log hands over if it leads, and doesn't campaign.
    void set_may_lead(bool may_lead);
    /// Sends what is due: entries, confirmations, acknowledgements of what the log has up to `durable`.
    /// Called in each loop iteration in which anything happened to the group.
    void flush(Lsn durable, GroupHost& host, int64_t now_ms);
    /// True if flush() would do something once more of the log is durable.
    bool waits_for_log() const;
    /// Committed entries leave the backlog when they are 15 s old, or beyond one of these limits.
    struct BacklogLimits {
        size_t bytes = 0;
        int64_t horizon_ms = INT64_MIN;  // nobody needs the entries that were appended before
    };
    /// Timeouts, every 25 to 100 ms.
    void on_tick(const BacklogLimits& limits, GroupHost& host, int64_t now_ms);

  private:
    struct Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace torc
