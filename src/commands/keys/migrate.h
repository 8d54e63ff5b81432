// MIGRATE's arguments, and TORC.MIGRATE, the commands by which a migration reads and deletes its keys.
//
// A migration never holds a lock while it waits for the target. It reads a key with TAKE, sends the value,
// and calls TAKE again with the digest of what it has sent. That deletes the key only if it is unchanged.
//
// For a value that is too large for memory, TAKE returns an empty payload and the digest of its pieces
// (rdb/value_pieces.h). The migration reads those one by one with PIECE. If they add up to that digest, no
// change has come between them.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "commands/args.h"

namespace torc {

class NodeView;
struct Call;

struct MigrateRequest {
    std::string host;
    int port = 0;
    int64_t target_db = 0;
    int64_t timeout_ms = 0;  // for each wait on the target; positive
    bool copies = false, replaces = false;
    std::vector<std::string> login;  // the arguments of AUTH; empty: no AUTH
    std::vector<std::string> keys;   // each once
};

/// `args` has MIGRATE's arity. Returns the request, or the error reply.
std::expected<MigrateRequest, std::string> parse_migrate(Args args);

/// Only a token that begins with this gets pieces from TAKE. Nodes of release 2e24f33 know no pieces, and
/// would refuse a further argument.
inline constexpr std::string_view kPiecesTokenPrefix = "pieces-";

/// Status replies of TORC.MIGRATE TAKE.
inline constexpr std::string_view kTakeLeased = "LEASED";  // another migration is moving the key
inline constexpr std::string_view kTakeGone = "GONE";      // the key was deleted since this migration read it

/// The digest of the pieces so far, given that of the earlier ones, which is empty at first. TAKE's digest
/// begins with that of all pieces.
std::string digest_with_piece(std::string_view earlier, std::string_view piece);

/// True while a migration has a lease on this key, which the command has locked.
bool is_being_migrated(Call& call, std::string_view key);

/// The reply of TORC.MIGRATE ID: equal on two servers only if they serve the same keys. Any thread.
std::string dataset_id(NodeView& node);

}  // namespace torc
