// One connection to a followed server, from the greeting to its end: what comes over it becomes this node's
// data.
//
//   source socket -> ReplicaProtocol -> commands -> a connection inside of the process -> the node, as for a
//   client
//
// What has come is applied whole before more is read, so the position is exact whenever nothing is under way.
// A snapshot is kept in a file, and looked through, before anything of the old data goes.
//
// For a thread of its own, since it waits for the node, the disk and the source. Only break_off() may come
// from another one.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/io/repeated_warning.h"
#include "client/command_pipe.h"
#include "import/left_out_keys.h"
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
        EventLoop& loop;  // that runs what comes
        Alarm& alarm;     // rings when there's another wish
        const std::atomic<bool>& stopping;
        RepeatedWarning& trouble;               // with the connection
        RepeatedWarning& refusals;              // of what the source sent
        std::shared_ptr<const TlsContext> tls;  // null: a plain connection
    };

    /// `position`: where the node's data are; unknown while something is under way, and after it went wrong.
    SourceLink(const Place& place, FollowBoard::Wish wish, SourcePosition& position);
    ~SourceLink();

    /// Until the connection is lost, or not wanted any more. Tells why.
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
    Result<void> hear();
    Result<void> take_steps();
    Result<void> take_step(ReplicaProtocol::Step step);
    Result<void> settle();
    Result<void> go_on();
    void acknowledge();
    void keep_in_touch();

    Result<void> connect_inside();
    void on_refusal(std::string_view text);
    void leave_out(std::string_view key, std::string_view command);
    Result<void> apply(const std::vector<std::string_view>& words);

    Result<void> begin_snapshot();
    Result<void> keep_snapshot_bytes(std::string_view bytes);
    Result<void> look_through_snapshot();
    Result<void> replace_data();
    Result<void> read_snapshot();

    Place place_;
    const FollowBoard::Wish wish_;
    SourcePosition& position_;
    ReplicaProtocol protocol_;
    std::optional<ServerSocket> source_;
    std::vector<char> buffer_;
    int64_t heard_ms_ = 0, told_ms_ = 0;  // monotonic
    bool was_up_ = false, had_snapshot_ = false;
    bool step_failed_ = false;  // the link ended over what had come, not because the connection did
    SyncedOffset synced_;
    LeftOutKeys named_;  // in the log, of the stream

    std::mutex inside_mutex_;  // for break_off()
    std::unique_ptr<CommandPipe> pipe_;
    std::string lost_;  // why something the source sent is lost here; empty: nothing is

    const std::string snapshot_path_;
    std::unique_ptr<File> snapshot_;
    uint64_t snapshot_bytes_ = 0;
    unsigned stream_db_ = 0;
};

}  // namespace torc
