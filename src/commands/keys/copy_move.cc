// Values that change their database, and databases that change their number.
#include "commands/call.h"
#include "commands/cluster/ring_change.h"
#include "commands/db_argument.h"
#include "commands/effects/key_events.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/large_values.h"
#include "commands/node_view.h"

namespace torc {
namespace {
namespace copy_move_cc {

void copy(Call& call) {
    bool replace = false;
    unsigned target_db = call.keys.db();
    for (size_t i = 3; i < call.args.size(); ++i) {
        if (word_is(call.args[i], "replace")) {
            replace = true;
        } else if (word_is(call.args[i], "db") && i + 1 < call.args.size()) {
            ++i;
            const auto db = db_argument(call, call.args[i]);
            if (!db) return;
            target_db = *db;
        } else {
            return call.reply.error(errors::kSyntax);
        }
    }
    const std::string_view from = call.args[1];
    const std::string_view to = call.args[2];
    if (target_db == call.keys.db() && from == to) return call.reply.error(errors::kSameObject);

    if (!has_key(call.keys, from, Keyspace::kCounted | Keyspace::kUsed)) return call.reply.integer(0);
    Keyspace& target = call.keys.in_db(target_db);
    if (!replace && has_key(target, to)) return call.reply.integer(0);
    copy_value(call.keys, from, target, to);
    call.reply.integer(1);
}

/// MOVE key db [REPLACE]. The option is from Valkey 9.2.
void move(Call& call) {
    const bool replaces = call.args.size() == 4 && word_is(call.args[3], "replace");
    if (call.args.size() > 3 && !replaces) return call.reply.error(errors::kSyntax);
    const auto db = db_argument(call, call.args[2]);
    if (!db) return;
    if (*db == call.keys.db()) return call.reply.error(errors::kSameObject);

    const std::string_view key = call.args[1];
    if (!has_key(call.keys, key, Keyspace::kUsed)) return call.reply.integer(0);
    Keyspace& target = call.keys.in_db(*db);
    if (!replaces && has_key(target, key)) return call.reply.integer(0);
    move_value(call.keys, key, target);
    call.reply.integer(1);
}

void swap_on_cluster(Call& call, ClusterView& cluster, DbId first, DbId second) {
    // The router refuses that only for clients, and a peer may forward anything.
    if (call.client.in_multi) return call.reply.error("ERR SWAPDB is not allowed in a cluster's transaction");
    await_ring_change(call, cluster, {.kind = LevelChange::Kind::swap_databases, .first_db = first, .second_db = second});
}

void swapdb(Call& call) {
    const auto first = int_argument(call, call.args[1], "ERR invalid first DB index");
    if (!first) return;
    const auto second = int_argument(call, call.args[2], "ERR invalid second DB index");
    if (!second) return;
    const auto count = static_cast<int>(call.keys.databases());
    if (*first < 0 || *first >= count || *second < 0 || *second >= count)
        return call.reply.error(errors::kDbIndex);
    if (*first == *second) return call.reply.ok();
    if (ClusterView* const cluster = call.node.cluster())
        return swap_on_cluster(call, *cluster, static_cast<DbId>(*first), static_cast<DbId>(*second));
    call.keys.swap(static_cast<unsigned>(*first), static_cast<unsigned>(*second));
    call.reply.ok();
}

void copy_events(const KeyEvents& events) {
    events.emit_move(kNoEvent, "copy_to");
}

void move_events(const KeyEvents& events) {
    events.emit_move("move_from", "move_to");
}

/// Redis doesn't know REPLACE.
void replicate_move(ReplicaFeed& feed) {
    const Args args = feed.args();
    if (args.size() == 3) return replicate_verbatim(feed);
    feed.send({"copy", args[1], args[1], "DB", args[2], "REPLACE"});
    feed.send({"del", args[1]});
}

constexpr KeySpec kCopies[] = {{.flags = kKeyRO | kKeyAccess},
                               {.flags = kKeyOW | kKeyUpdate, .begin_index = 2}};
constexpr KeySpec kMoves[] = {{.flags = kKeyRW | kKeyAccess | kKeyUpdate}};

constexpr uint64_t kWriteFast = kCatKeyspace | kCatWrite | kCatFast;
constexpr uint64_t kWriteSlow = kCatKeyspace | kCatWrite | kCatSlow;

constexpr CommandSpec kCommands[] = {
    on_write({"copy", -3, kWrite | kDenyOom | kOtherDb, kWriteSlow, kCopies, copy}, {'g', copy_events},
             replicate_verbatim),
    on_write({"move", -3, kWrite | kFast | kOtherDb, kWriteFast, kMoves, move}, {'g', move_events},
             replicate_move),
    on_cluster(on_write({"swapdb", 3, kWrite | kFast | kLocksAll, kWriteFast | kCatDangerous, {}, swapdb},
                        {'g', kNoEvent}, replicate_verbatim),
               Spread::ring_step),
};

}  // namespace copy_move_cc
}  // namespace

std::span<const CommandSpec> copy_move_commands() {
    return copy_move_cc::kCommands;
}

}  // namespace torc
