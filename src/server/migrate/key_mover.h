// Runs one MIGRATE: reads its keys, restores them on the target, and deletes those that haven't changed
// meanwhile (commands/keys/migrate.h). A key that has changed is sent again, and one that a client has
// deleted is deleted on the target too. So a key leaves this server only when the target has its last value.
//
// Thread rule: one thread, which may wait.
#pragma once

#include <chrono>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "client/command_pipe.h"
#include "commands/keys/migrate.h"
#include "import/piece_writer.h"
#include "server/migrate/target_pool.h"

namespace torc {

class KeyMover {
  public:
    struct Source {
        CommandPipe& commands;  // a connection to this node
        DbId db = 0;
        std::string_view write_level;  // empty for the default
        bool is_cluster = false;
    };

    KeyMover(const MigrateRequest& request, Source source, TargetPool& targets);

    /// Returns the encoded reply. Call it once.
    std::string run();

  private:
    struct Key {
        std::string_view name;
        std::string digest = {};  // of the value that was sent last; empty before the first transfer
        unsigned transfers = 0;
        bool is_on_target = false;
        bool goes_whole = false;  // the user on the target may not run the commands of pieces
        bool is_gone = false;     // the command that is on its way to the target deletes it
    };

    void move_batch(std::span<const std::string> names);
    void move_keys(std::vector<Key> keys);
    /// One TAKE for each key, and then one command to the target for each key that needs it. Returns the keys
    /// that need another round.
    std::vector<Key> run_round(std::vector<Key> keys);
    /// Adds the command for a reply of TAKE that has a value or is GONE. Returns false if it can't be sent.
    bool add_transfer(Key& key, const ReplyTree& taken);
    void finish_transfers(std::vector<Key>& sent, std::vector<Key>& again);
    /// Adapts the payload in a reply of TAKE. No command may be on its way to the target.
    void fit_to_target(ReplyTree& taken);
    /// Counts a transfer of the key. Returns false if there is no target, or the key has had too many.
    bool begin_transfer(Key& key);
    /// Sends a value for which TAKE gave no payload. Returns true if the key needs another round.
    bool transfer_pieces(Key& key, const ReplyTree& taken);
    /// Returns false if either side refuses the value as one payload.
    bool try_transfer_whole(Key& key);
    PieceWriter::Words restore_command(const Key& key, const ReplyTree& taken) const;
    /// Returns false if the value has changed since TAKE.
    Result<bool> copy_pieces(const Key& key, const ReplyTree& taken, PieceWriter& writer);
    Result<std::vector<ReplyTree>> ask_target(const std::vector<PieceWriter::Words>& commands);
    bool has_target();
    void add_step(std::initializer_list<std::string_view> words);
    std::vector<ReplyTree> run_steps();
    void note_error(std::string error);

    const MigrateRequest& request_;
    const Source source_;
    TargetPool& targets_;
    const std::string token_, timeout_;
    std::optional<TargetConnection> target_;
    bool target_has_failed_ = false, found_any_ = false;
    std::chrono::milliseconds waited_for_leases_{0};
    std::vector<std::string_view> to_release_;
    std::vector<Key> large_keys_;  // each moves alone after its batch, whose leases would run out meanwhile
    std::string error_;            // the first one
};

}  // namespace torc
