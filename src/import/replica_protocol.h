// A replica's side of Redis' replication protocol, without a socket: the source's bytes in; steps, and bytes
// for the source, out.
//
//   PING, AUTH, REPLCONF, PSYNC history offset+1
//     +FULLRESYNC -> snapshot_begins, snapshot_bytes..., snapshot_ends -> command, command, ...
//     +CONTINUE   -> continues                                         -> command, command, ...
//
// Use: take_output() to the source; what it answers into feed(); next() until it says `wait`; and so on. What
// a step shows stays until the next call of next() or feed().
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/command_pipe.h"
#include "resp/parser.h"

namespace torc {

/// A Valkey primary sends hashes with expiring fields only to a replica that announces version 9 or
/// later (REPLCONF version).
inline constexpr const char* kAnnouncedValkeyVersion = "9.1.0";

/// How far a node has followed: all of the history before `offset` is in its data.
struct SourcePosition {
    std::string history;  // the source's replication id, 40 characters; empty: nothing is known
    int64_t offset = 0;
    unsigned db = 0;  // that the stream has selected there

    bool is_known() const { return !history.empty(); }
    bool operator==(const SourcePosition&) const = default;
};

/// Encodes a position for a file, as the line "1 HISTORY OFFSET DB CHECKSUM".
std::string position_text(const SourcePosition& position);
/// Returns nothing if the text is damaged.
std::optional<SourcePosition> parse_position(std::string_view text);

class ReplicaProtocol {
  public:
    /// How this node introduces itself.
    struct Introduction {
        Login login;       // it sends no AUTH if the password is empty
        int port = 0;      // where clients reach it
        std::string host;  // likewise; empty: as the source sees it
    };

    enum class Step : uint8_t {
        wait,             // for more bytes
        snapshot_begins,  // from position() on all is sent anew: an RDB file of snapshot_size() bytes
        snapshot_bytes,   // bytes() of it
        snapshot_ends,
        continues,  // nothing was missed since the position that was asked for
        command,    // words()
        /// A command that is left out: it writes a type that Torc lacks to the key words()[1].
        lacking_type,
        /// The source asks how far we are: acknowledge(), once all before has been applied.
        asks,
        refused,  // reason(): this talk is over
    };

    /// `from`: where to go on, if the source can.
    ReplicaProtocol(Introduction introduction, SourcePosition from);

    void feed(std::string_view bytes);
    Step next();

    const std::vector<std::string_view>& words() const { return words_; }
    std::string_view bytes() const { return bytes_; }
    const std::string& reason() const { return reason_; }
    /// 0: the source doesn't say.
    uint64_t snapshot_size() const { return snapshot_size_; }
    /// Behind what the steps so far have shown, but for a transaction whose end hasn't come.
    const SourcePosition& position() const { return position_; }
    /// For the log, when the connection ends: what was going on. Empty once the stream runs.
    std::string_view unfinished_step() const;
    /// Which database the stream goes on with, where a snapshot says so.
    void select(unsigned db) { position_.db = stream_db_ = db; }

    /// What has to be sent now; it's forgotten here.
    std::string take_output();
    /// Tells the source that all before position() has been applied, and all before `synced_offset` is on
    /// the disk (for its WAITAOF).
    void acknowledge(std::optional<int64_t> synced_offset = std::nullopt);
    /// Tells it that we're alive, while a snapshot is read.
    void keep_alive() { output_ += '\n'; }

  private:
    enum class Stage : uint8_t {
        greeting,
        login,
        introduction,
        answer,
        snapshot_head,
        sized,
        marked,
        stream,
        over
    };

    void send(const std::vector<std::string_view>& words);
    void introduce();
    void ask_for_stream();
    std::string_view rest() const { return std::string_view(input_).substr(at_); }
    bool take_line(std::string_view& line);
    Step refuse(std::string reason);
    Step read_lines();
    Step on_line(std::string_view line);
    Step on_answer(std::string_view line);
    Step on_snapshot_head(std::string_view line);
    Step read_sized();
    Step read_marked();
    Step show_snapshot_bytes();
    Step read_command();
    /// False: it's for us, and nothing to show.
    bool note_command();

    Introduction introduction_;
    SourcePosition position_;
    Stage stage_ = Stage::greeting;
    unsigned answers_due_ = 0;  // of REPLCONF
    std::string output_, input_;
    size_t at_ = 0;     // what of the input is unread begins here
    size_t shown_ = 0;  // bytes from there that the last step shows
    std::string reason_;

    uint64_t snapshot_size_ = 0, snapshot_left_ = 0;
    std::string mark_;  // that ends a snapshot of unknown size
    std::string snapshot_head_;
    unsigned source_version_ = 0;  // 0 unless this talk has brought a snapshot
    std::string_view bytes_;

    RequestParser parser_;
    std::vector<std::string_view> words_;
    int64_t read_offset_ = 0;
    unsigned stream_db_ = 0;
    bool in_transaction_ = false;
};

}  // namespace torc
