// One connection to this node's primary, from the handshake to its end.
//
//   socket -> ReplicaProtocol -> commands -> a connection inside the process -> the node
//
// All received commands are applied before more are read, so the position is exact while none is in flight. A
// snapshot is stored in a file and verified before the old data are dropped.
//
// It needs a thread of its own, since it waits for the node, the disk and the primary. Only break_off() may
// be called from another.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/io/repeated_warning.h"
#include "client/command_pipe.h"
#include "import/left_out.h"
#include "import/replica_protocol.h"
#include "import/synced_offset.h"
#include "node/local/psync/follow_board.h"

namespace torc {

class EventLoop;
class File;
class Node;

class SourceLink {
  public:
    struct Place {
        Node& node;
        EventLoop& loop;  // runs the primary's commands
        Alarm& alarm;     // rings when REPLICAOF changes
        const std::atomic<bool>& stopping;
        RepeatedWarning& trouble;               // logs connection errors
        RepeatedWarning& refusals;              // logs commands that the node refuses
        std::shared_ptr<const TlsContext> tls;  // null: a plain connection
    };

    /// `position` is kept at that of the node's data. It is unknown while commands are in flight or have
    /// failed.
    SourceLink(const Place& place, FollowBoard::Primary primary, SourcePosition& position);
    ~SourceLink();

    /// Runs until the connection is lost or no longer wanted, and returns the reason.
    Error run();
    /// Any thread: ends a wait for the node.
    void break_off();
    bool was_up() const { return was_up_; }
    /// The source has sent all its data.
    bool had_snapshot() const { return had_snapshot_; }

  private:
    bool is_wanted() const;
    int64_t now_ms() const;
    ReplicaProtocol::Introduction introduction() const;
    Result<void> connect();
    Result<void> receive();
    Result<void> take_steps();
    Result<void> take_step(ReplicaProtocol::Step step);
    Result<void> flush();
    Result<void> begin_stream();
    void acknowledge();
    void send_keepalive();

    Result<void> connect_inside();
    Result<void> change_indexes();
    bool note_loss(std::string_view error);
    void on_refusal(std::string_view text);
    bool leave_out(const LeftOutItem& item);
    Result<void> apply(const std::vector<std::string_view>& words);

    Result<void> begin_snapshot();
    Result<void> keep_snapshot_bytes(std::string_view bytes);
    Result<void> verify_snapshot();
    Result<void> replace_data();
    Result<void> read_snapshot();

    Place place_;
    const FollowBoard::Primary primary_;
    SourcePosition& position_;
    ReplicaProtocol protocol_;
    std::optional<ServerSocket> source_;
    std::vector<char> buffer_;
    int64_t heard_ms_ = 0, acknowledged_ms_ = 0;  // monotonic
    bool was_up_ = false, had_snapshot_ = false;
    bool step_failed_ = false;  // the received data ended the link, and not a lost connection
    SyncedOffset synced_;
    bool in_transaction_ = false;
    std::vector<std::vector<std::string>> index_changes_;  // that wait for its end
    LeftOut named_;  // the stream's skipped items that have been recorded

    std::mutex inside_mutex_;  // for break_off()
    std::unique_ptr<CommandPipe> pipe_;
    std::string lost_;  // the error with which the node lost a change, or empty

    const std::string snapshot_path_;
    std::unique_ptr<File> snapshot_;
    uint64_t snapshot_bytes_ = 0;
    unsigned stream_db_ = 0;
};

}  // namespace torc
