// The unanswered commands of one connection for one consensus group, on the client's node.
//
// An attempt sends them in order to one leader, in one term and over one link. When the term or the link
// ends, a new attempt sends all of them again, and replies to earlier attempts are ignored. If this node
// leads, most commands run directly on their own connection; their replies are held until they are committed,
// and they are resent like any others if the term ends first.
//
// A command joins the stream in two steps: stage() encodes it, and then either send() or ran() adds it.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/cluster_errors.h"
#include "node/linearizable/leader/fifo.h"
#include "node/linearizable/leader/leader_directory.h"
#include "node/linearizable/leader/linearizable_client.h"
#include "node/linearizable/leader/receipts.h"
#include "node/routing/forwarder.h"

namespace torc {

/// A command waits this long for a leader, or for any sign of progress from it.
inline constexpr int64_t kLeaderTimeoutMs = 9'800;
/// A command waits this long for the ring to switch its keys' level or group.
inline constexpr int64_t kLevelSwitchTimeoutMs = 12'000;

inline const std::string kNoMajority =
    not_applied_error(kNoReplicas, "no leader with a majority of this key's replicas can be reached");
inline const std::string kSwitchTakesLong =
    not_applied_error(kTryAgain, "the cluster is changing the level or the group of these keys");

class CommandStream {
  public:
    /// The objects that all streams of a worker share.
    struct Shared {
        PeerLayer& peers;
        const CommandRules& rules;
        Forwarder& forwarder;
        LeaderDirectory& leaders;
        LeaderLinks& links;
        uint64_t last_attempt = 0;
        boost::unordered_flat_map<uint64_t, CommandStream*> by_attempt = {};
        std::vector<CommandStream*> holding = {};  // streams with replies of commands that ran directly
    };
    enum class Kind : uint8_t {
        read,
        write,
        watch,
        replica_wait,  // WAIT or WAITAOF, which may take any time
    };

    CommandStream(Shared& shared, ClientCore& client, GroupId group, StreamName name);
    /// Unanswered commands may still run, unless they wait for elements.
    ~CommandStream();

    ClientCore& client() const { return client_; }
    GroupId group() const { return group_; }
    uint64_t serial() const { return name_.serial; }
    /// 0 between two attempts.
    uint64_t attempt() const { return attempt_; }

    // ---- a new command
    /// Prepares for a command that takes this path. Returns false if earlier commands must be answered first.
    bool admits(const LeaderPath& path, bool runs_directly, bool writes);
    /// `command` is Args or PackedCommands. Returns false if it is too large for the bus.
    template <class Command>
    bool stage(Kind kind, const CommandOptions& options, const Command& command) {
        bodies_.truncate(body_bytes_);
        append_body(bodies_, options, command);
        staged_ = kind;
        staged_keys_.clear();
        return bodies_.size() - body_bytes_ <= shared_.peers.links.size_limits().message_bytes();
    }
    /// The staged command may wait for elements of these keys, so no command follows it until it is answered.
    void stage_as_blocking(std::vector<std::string> keys) { staged_keys_ = std::move(keys); }
    /// Sends the staged command, whose reply becomes that of the client's current command.
    void send();
    /// Sends the staged command, whose reply goes to `sink`.
    void send(BusExecutor::Sink sink);
    /// For the staged command, which runs directly: see EntryWriter::Receipts.
    void write_receipts(std::string_view reply, std::string& into) {
        into.clear();
        if (staged_ == Kind::write) receipts_.take(name_, next_number(), reply, into);
    }
    /// The staged command has run directly. Its reply begins at `mark` of the client's output.
    void ran(const Awaited& awaited, size_t mark);
    /// Ends the WATCH that the leader keeps for this attempt.
    void unwatch();

    // ---- events
    void on_reply(const LeaderReply& reply);
    /// Lets the committed replies of commands that ran directly go. Returns true if some are still held.
    bool release_held();
    /// Begins a new attempt if the present one can't go on.
    void check_attempt();
    /// Returns false if the stream has been idle for so long that it should be destroyed.
    bool on_timer(int64_t elapsed_ms);
    /// True if a command that began before then is unanswered, and doesn't wait for elements or replicas.
    bool has_work_from_before(int64_t ns) const;

  private:
    struct Unanswered {
        Kind kind = Kind::read;
        bool may_have_written = false;  // in an earlier attempt
        bool has_changes = false;       // this and the next two are its Awaited, if it ran directly
        uint64_t entry = 0, round = 0;
        uint64_t since = 0;  // an entry that was committed before its first attempt
        int64_t begun_ns = 0;
        size_t bytes = 0;   // of its body
        uint64_t slot = 0;  // of its reply in the client's ReplyQueue, unless there is a sink
        std::unique_ptr<BusExecutor::Sink> sink = nullptr;
        TraceRoute trace = {kTraced};  // a command that ran directly was counted then
    };
    /// The state of a command that may wait for elements. It is the last of its stream.
    struct Blocking {
        std::vector<std::string> keys;
        bool is_blocked = false;  // it takes nothing unless it is sent again
    };

    uint64_t next_number() const { return first_number_ + unanswered_.size(); }
    Unanswered& add_staged();
    void send_last();
    void transmit(uint64_t number, const Unanswered& command, std::string_view body, bool is_repeated);
    void pop();
    bool advance_blocking();
    void finish(std::string_view reply);
    void fail_first(std::string_view if_not_applied);
    void fail_all(std::string_view if_not_applied);
    void begin_attempt(const LeaderPath& path);
    void end_attempt(uint64_t first_without_effect = UINT64_MAX);
    void resend();
    bool has_no_timeout();
    bool has_timed_out();

    void on_blocked(std::string_view words);
    void on_called();
    bool may_go_on_waiting();
    bool keys_have_moved() const;
    void await_reroute();
    void reroute_if_settled();
    ForwardedRequest first_as_request(const CommandBody& body);

    Shared& shared_;
    ClientCore& client_;
    const GroupId group_;
    const StreamName name_;

    Fifo<Unanswered> unanswered_;
    uint64_t first_number_ = 1;  // of unanswered_.front()
    Buffer bodies_;              // of the unanswered commands, and then of the staged one
    size_t body_bytes_ = 0;      // without the staged one
    Kind staged_ = Kind::read;
    std::vector<std::string> staged_keys_;    // if the staged command may block
    std::optional<Blocking> blocking_;        // of the only command
    std::optional<Blocking> later_blocking_;  // of the last command, while others are before it

    uint64_t attempt_ = 0;
    LeaderPath path_;            // of the latest attempt
    uint64_t groups_since_ = 0;  // RingState::groups_since of that attempt
    bool has_session_ = false;   // the leader was sent the attempt's `begin`
    bool runs_directly_ = false;
    bool is_holding_ = false;      // it stands in Shared::holding
    bool was_refused_ = false;     // by the leader of `path_`, since the last timer tick
    bool awaits_reroute_ = false;  // its commands haven't run, and are rerouted after the ring's switch
    ReceiptWriter receipts_;       // of the commands that run directly
    int64_t quiet_ms_ = 0;         // since the last reply, or since the stream was last empty
};

}  // namespace torc
