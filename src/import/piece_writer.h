// Builds one key on Torc, Redis or Valkey from the pieces of its value (rdb/value_pieces.h).
//
// The value grows under a temporary name in the key's slot and is renamed at the end, so clients never see a
// part of it, and a failure leaves their key alone. The unfinished key expires ten minutes after its last
// piece. Each piece is a transaction that checks that this key is still there, so an eviction or a flush in
// between can't leave a value without its beginning.
//
// One thread, which waits for the server. An error reply is ErrorKind::refused, with the reply as its
// message.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "resp/reply_tree.h"

namespace torc {

/// Returns "KEY:torc-partial-ID", with the first id from `min_id` on that keeps the name in the key's slot.
/// The name begins with the key, so that ACL patterns and key policies cover it too.
std::string unfinished_name_of(std::string_view key, uint64_t min_id);

class PieceWriter {
  public:
    using Words = std::vector<std::string_view>;
    /// Sends the commands once, and returns a reply for each.
    using Exchange = std::function<Result<std::vector<ReplyTree>>(const std::vector<Words>&)>;
    struct Options {
        bool replaces = false;
        bool is_cluster = false;
    };

    PieceWriter(Exchange exchange, std::string_view key, Options options);

    /// Fails wherever RESTORE of the key would, as with BUSYKEY.
    Result<void> begin();
    /// Small pieces are collected, so an error may be that of an earlier one.
    Result<void> add(std::string_view commands);
    /// `expiry` is PERSIST, or PEXPIRE or PEXPIREAT with its time.
    Result<void> finish(Words expiry);
    /// Deletes the unfinished key, if the server can still be reached.
    void abandon();

  private:
    Result<void> flush();
    /// Returns the replies within that of EXEC, including errors.
    Result<std::vector<ReplyTree>> transact(std::vector<Words> commands);
    /// Fails once the value has outgrown what a Torc cluster renames.
    Result<void> check_rename();
    std::string_view rename_command() const { return options_.replaces ? "RENAME" : "RENAMENX"; }
    /// Runs commands on the unfinished key, and returns the last reply.
    Result<ReplyTree> change(std::vector<Words> commands);

    const Exchange exchange_;
    const Options options_;
    const std::string key_, unfinished_key_;
    std::string unsent_;
    bool has_created_ = false;
};

}  // namespace torc
