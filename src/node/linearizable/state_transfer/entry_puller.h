// Copies the leader's new entries into a file for as long as a state transfer lasts, so that the leader's
// backlog never has to hold them all.
//
// Thread rule: the driver's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "node/linearizable/state_transfer/redo_file.h"
#include "node/linearizable/state_transfer/transfer_client.h"

namespace torc {

class EntryPuller {
  public:
    struct Source {
        GroupId group = 0;
        Term term;
        size_t answer_bytes = 0;
    };
    /// `on_progress` is called after each answer or error, once nothing is being written.
    EntryPuller(const TransferContext& context, TransferClient& client, const Source& source,
                std::function<void()> on_progress);

    /// Sets the state from which entries are wanted. `owner` owns this object and the files.
    void begin(std::weak_ptr<void> owner, const LeaderState& leader, RedoFile& file);
    /// Later entries go there. Not while is_writing().
    void write_to(RedoFile& file) { file_ = &file; }
    /// Asks for entries, unless it's at that already or has stopped. It goes on while the answers bring any.
    void pull();
    /// A write that has begun still ends.
    void stop() { is_stopped_ = true; }

    /// The number of the last entry that was written, and the group's time with it.
    uint64_t last() const { return last_; }
    int64_t time_ms() const { return time_ms_; }
    bool is_writing() const { return is_writing_; }
    /// The reason why it has stopped by itself.
    const std::optional<Error>& error() const { return error_; }

  private:
    void take(const LeaderState& leader, std::string answer);
    void give_up(const Error& error);

    const TransferContext& context_;
    TransferClient& client_;
    const Source source_;
    const std::function<void()> on_progress_;
    const uint64_t channel_;
    std::weak_ptr<void> owner_;
    RedoFile* file_ = nullptr;
    uint64_t last_ = 0;
    int64_t time_ms_ = 0;
    bool is_asking_ = false, is_writing_ = false, is_stopped_ = false;
    std::optional<Error> error_;
};

/// Fails with `no_space` if the disk has no room to apply what the file holds. Any thread.
Result<void> check_room_for(const NodeCore& node, const RedoFile& file);

}  // namespace torc
