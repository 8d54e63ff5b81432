#include "commands/keys/migrate.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/check.h"
#include "base/config/config.h"
#include "base/hashing/sha.h"
#include "cluster/wire/colocation.h"
#include "commands/call.h"
#include "commands/clients.h"
#include "commands/cluster_view.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/keys/collection_payload.h"
#include "commands/keys/migrating_keys.h"
#include "commands/large_values.h"
#include "commands/node_view.h"
#include "rdb/value_pieces.h"
#include "resp/number.h"
#include "types/common/page_stream.h"
#include "types/table/type_table.h"

namespace torc {
namespace {
namespace migrate_cc {

constexpr size_t kKeyAt = 3, kFirstOption = 6;
constexpr int64_t kDefaultTimeoutMs = 1000, kLongestTimeoutMs = 86'400'000;
constexpr int64_t kShortestLeaseMs = 30'000, kLongestLeaseMs = 600'000, kLongestHoldMs = 10'000;

/// The number of values that follow this option.
size_t values_of_option(std::string_view word) {
    return word_is(word, "auth2") ? 2 : word_is(word, "auth") ? 1 : 0;
}

/// The position of the option KEYS, or the number of words. A password may be spelt "keys", too.
size_t keys_option_at(Args args) {
    size_t at = kFirstOption;
    while (at < args.size() && !word_is(args[at], "keys")) at += 1 + values_of_option(args[at]);
    return std::min(at, args.size());
}

int migrated_keys(Args args, KeyPosition* out, int room) {
    if (args.size() < kFirstOption) return -1;
    const size_t option = keys_option_at(args);
    const bool has_list = option != args.size();
    if (has_list && !args[kKeyAt].empty()) return -1;
    const size_t end = has_list ? args.size() : kKeyAt + 1;
    int count = 0;
    for (size_t at = has_list ? option + 1 : kKeyAt; at < end && count < room; ++at)
        out[count++] = {static_cast<int>(at), kKeyRW | kKeyAccess | kKeyDelete};
    return count;
}

/// The dispatcher takes MIGRATE from clients and from their transactions, so only a script gets here.
void migrate(Call& call) {
    call.reply.error("ERR MIGRATE is not allowed in a script, which can't wait for another server");
}

MigratingKeys* migrating_keys(Call& call) {
    // A lease is kept by the key's coordinator, but the commands of a moving key run on any node.
    if (const Colocation* const colocation = call.keys.colocation();
        colocation != nullptr && colocation->is_moving(call.args[2])) {
        call.reply.error(kTryAfterMove);
        return nullptr;
    }
    MigratingKeys* const keys = call.node.clients().migrating_keys();
    if (keys == nullptr) call.reply.error("ERR this server can't migrate keys");
    return keys;
}

/// Commands that other nodes have forwarded must not be held until they time out.
int64_t longest_hold_ms(Call& call) {
    if (call.node.cluster() == nullptr) return kLongestHoldMs;
    return std::min(kLongestHoldMs, call.node.config().live.cluster_request_timeout_ms.load() / 4);
}

/// Replies with an error if the timeout is out of range.
std::optional<int64_t> step_timeout_ms(Call& call) {
    const auto timeout_ms = parse_integer(call.args[5]);
    if (timeout_ms && *timeout_ms > 0 && *timeout_ms <= kLongestTimeoutMs) return timeout_ms;
    return call.refuse(errors::kNotInteger);
}

int64_t lease_end_ms(const Call& call, int64_t timeout_ms) {
    return call.now_ms + std::clamp(4 * timeout_ms, kShortestLeaseMs, kLongestLeaseMs);
}

/// Returns nothing if the key is missing, or its value can only be read whole.
std::optional<PieceSource> find_paged(Call& call, std::string_view key) {
    const auto value = call.keys.look(key, kInParts);
    if (!value || value->type == ValueType::string || !has_type_row(value->type)) return std::nullopt;
    if (value->type == kLargeString && LargeString::is_in_one_page(value->bytes)) return std::nullopt;
    PageSet* const pages = named_pages(call.keys, key, value->bytes);
    if (pages == nullptr) return std::nullopt;
    return PieceSource{value->type, value->bytes, pages, call.now_ms};
}

/// A payload must fit into memory, into a reply, and into the target's default proto-max-bulk-len.
uint64_t max_payload_bytes(Call& call) {
    const LiveSettings& live = call.node.config().live;
    int64_t bytes =
        std::min<int64_t>(call.node.cluster() != nullptr ? 32 << 20 : 256 << 20, live.max_reply_bytes / 2);
    if (const int64_t limit = live.maxmemory_bytes; limit != 0) bytes = std::min(bytes, limit / 4);
    return static_cast<uint64_t>(bytes);
}

struct Taken {
    std::string digest;
    std::string payload;  // empty if the value goes in pieces
};

/// The key exists.
Taken read_for_transfer(Call& call, std::string_view key, bool is_whole) {
    if (const auto paged = is_whole ? std::nullopt : find_paged(call, key)) {
        const PageStream stream(paged->pages);
        Taken taken;
        uint64_t bytes = 0;
        ValuePiece piece;
        do {
            paged->pages->pass();
            piece = value_piece(*paged, piece.next_cursor);
            taken.digest = digest_with_piece(taken.digest, piece.bytes);
            bytes += piece.bytes.size();
        } while (piece.next_cursor != 0);
        if (bytes > max_payload_bytes(call)) return taken;
    }
    const auto value = call.keys.peek(key);
    TORC_CHECK(value.has_value());
    std::string payload = dump_key(call, key, *value);
    return {sha1_hex(payload), std::move(payload)};
}

// TORC.MIGRATE TAKE key token digest timeout [WHOLE]
void take(Call& call) {
    const std::string_view key = call.args[2], token = call.args[3], sent = call.args[4];
    const bool is_whole = call.args.size() == 7 && word_is(call.args[6], "whole");
    if (call.args.size() > 6 && !is_whole) return call.reply.error(errors::kSyntax);
    const auto timeout_ms = step_timeout_ms(call);
    if (!timeout_ms) return;
    MigratingKeys* const migrating = migrating_keys(call);
    if (migrating == nullptr) return;
    const auto db = static_cast<DbId>(call.keys.db());
    const auto value = look_without_bytes(call.keys, key, Keyspace::kUsed);
    // Without the lease, another migration may have moved the key, and the target's copy has to stay.
    if (!value) return migrating->release(db, key, token) ? call.reply.simple(kTakeGone) : call.reply.null();

    const Taken taken = read_for_transfer(call, key, is_whole || !token.starts_with(kPiecesTokenPrefix));
    const int64_t expire_at_ms = value->expire_at_ms;
    const std::string digest = fmt::format("{}:{}", taken.digest, expire_at_ms);
    const bool has_changed = !sent.empty() && sent != digest;
    const MigratingKeys::Lease lease{
        std::string(token), lease_end_ms(call, *timeout_ms),
        has_changed ? call.now_ms + std::min(*timeout_ms, longest_hold_ms(call)) : 0};
    if (!migrating->lease(db, key, lease, call.now_ms)) return call.reply.simple(kTakeLeased);
    if (sent == digest) {
        call.keys.erase(key);
        migrating->release(db, key, token);
        return call.reply.integer(1);
    }
    call.reply.array(3);
    call.reply.bulk(digest);
    call.reply.integer(expire_at_ms == kNoExpiry ? 0 : std::max<int64_t>(expire_at_ms - call.now_ms, 1));
    call.reply.bulk(taken.payload);
}

// TORC.MIGRATE PIECE key token cursor timeout
void read_piece(Call& call) {
    const std::string_view key = call.args[2];
    const auto cursor = parse_integer(call.args[4]);
    if (!cursor || *cursor < 0) return call.reply.error(errors::kNotInteger);
    const auto timeout_ms = step_timeout_ms(call);
    if (!timeout_ms) return;
    MigratingKeys* const migrating = migrating_keys(call);
    if (migrating == nullptr) return;
    const auto paged = find_paged(call, key);
    const MigratingKeys::Lease lease{std::string(call.args[3]), lease_end_ms(call, *timeout_ms), 0};
    if (!paged || !migrating->lease(static_cast<DbId>(call.keys.db()), key, lease, call.now_ms))
        return call.reply.null();
    const PageStream stream(paged->pages);
    const ValuePiece piece = value_piece(*paged, static_cast<uint64_t>(*cursor));
    call.reply.array(3);
    call.reply.integer(static_cast<int64_t>(piece.next_cursor));
    call.reply.integer(has_stored_pieces(paged->type) ? 1 : 0);
    call.reply.bulk(piece.bytes);
}

// TORC.MIGRATE RELEASE key token
void release(Call& call) {
    if (MigratingKeys* const migrating = migrating_keys(call))
        call.reply.integer(
            migrating->release(static_cast<DbId>(call.keys.db()), call.args[2], call.args[3]) ? 1 : 0);
}

/// Its row has kNoAuth so that every user may ask, whatever the ACL says.
void id(Call& call) {
    if (!call.client.authenticated) return call.reply.error("NOAUTH Authentication required.");
    call.reply.bulk(dataset_id(call.node));
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "ID",
        "    Return an id that all nodes with this data share.",
        "TAKE <key> <token> <digest> <timeout> [WHOLE]",
        "    Delete the key if it has this digest. Otherwise lease it, and return digest, TTL and payload.",
        "    Without WHOLE, a token that begins with 'pieces-' gets an empty payload for a large value.",
        "PIECE <key> <token> <cursor> <timeout>",
        "    Renew the lease, and return the next cursor, 1 for JSON, and a piece of a large value.",
        "RELEASE <key> <token>",
        "    End the lease.",
    };
    reply_help(call, "TORC.MIGRATE", kLines);
}

constexpr uint32_t kMoved = kKeyRW | kKeyAccess | kKeyDelete;
constexpr KeySpec kMigrated[] = {{.flags = kMoved, .begin_index = 3},
                                 {.flags = kMoved | kKeyIncomplete,
                                  .begin = KeySpec::Begin::keyword,
                                  .begin_index = -2,
                                  .begin_keyword = "KEYS",
                                  .last_key = -1}};
constexpr KeySpec kTaken[] = {{.flags = kKeyRM | kKeyAccess | kKeyDelete, .begin_index = 2}};
constexpr uint64_t kMoving = kCatKeyspace | kCatWrite | kCatSlow | kCatDangerous;
/// The steps are writes, so that a cluster runs them all on the key's coordinator.
constexpr uint64_t kStep = kWrite | kNoScript | kSkipMonitor | kPassesHolds;

constexpr CommandSpec kSubcommands[] = {
    {"help", 2, kLoading | kStale, kCatSlow, {}, help},
    {"id", 2, kNoAuth | kNoScript | kLoading | kStale | kAllowBusy, kCatSlow | kCatConnection, {}, id},
    on_write({"piece", 6, kStep, kMoving, kTaken, read_piece}, {'g', kNoEvent}, replicate_values),
    on_write({"release", 4, kStep, kMoving, kTaken, release}, {'g', kNoEvent}, replicate_values),
    on_write({"take", -6, kStep, kMoving, kTaken, take}, {'g', kNoEvent}, replicate_values),
};

constexpr CommandSpec kCommands[] = {
    with_secrets(on_write({"migrate",
                           -6,
                           kWrite | kMovableKeys | kMigrates,
                           kMoving,
                           kMigrated,
                           migrate,
                           {},
                           migrated_keys},
                          {'g', kNoEvent}, replicate_values),
                 Secrets::auth_or_auth2, 4),
    {"torc.migrate", -2, 0, kCatSlow, {}, nullptr, kSubcommands},
};

}  // namespace migrate_cc
}  // namespace

std::expected<MigrateRequest, std::string> parse_migrate(Args args) {
    using namespace migrate_cc;
    const auto refuse = [](std::string_view why) { return std::unexpected(std::string(why)); };
    MigrateRequest request;
    const size_t keys_at = keys_option_at(args);
    for (size_t at = kFirstOption; at < keys_at; ++at) {
        const size_t values = values_of_option(args[at]);
        if (word_is(args[at], "copy")) {
            request.copies = true;
        } else if (word_is(args[at], "replace")) {
            request.replaces = true;
        } else if (values != 0 && at + values < args.size()) {
            const Args login = args.subspan(at + 1, values);
            request.login.assign(login.begin(), login.end());
            at += values;
        } else {
            return refuse(errors::kSyntax);
        }
    }
    const bool has_list = keys_at != args.size();
    if (has_list && !args[kKeyAt].empty())
        return refuse("ERR When using MIGRATE KEYS option, the key argument must be set to the empty string");
    const auto db = parse_integer(args[4]), timeout_ms = parse_integer(args[5]);
    if (!db || !timeout_ms) return refuse(errors::kNotInteger);
    const auto port = parse_integer(args[2]);
    request.host = args[1];
    request.port = port && *port > 0 && *port <= UINT16_MAX ? static_cast<int>(*port) : 0;
    request.target_db = *db;
    request.timeout_ms = *timeout_ms <= 0 ? kDefaultTimeoutMs : std::min(*timeout_ms, kLongestTimeoutMs);
    std::set<std::string_view> seen;
    for (const std::string_view key : has_list ? args.subspan(keys_at + 1) : args.subspan(kKeyAt, 1))
        if (seen.insert(key).second) request.keys.emplace_back(key);
    return request;
}

std::string digest_with_piece(std::string_view earlier, std::string_view piece) {
    return sha1_hex(sha1_hex(piece).append(earlier));
}

bool is_being_migrated(Call& call, std::string_view key) {
    MigratingKeys* const migrating = call.node.clients().migrating_keys();
    if (migrating == nullptr) return false;
    // Only a key without a lease can get one.
    const auto db = static_cast<DbId>(call.keys.db());
    if (!migrating->lease(db, key, {}, call.now_ms)) return true;
    migrating->release(db, key, {});
    return false;
}

std::string dataset_id(NodeView& node) {
    if (const ClusterView* const cluster = node.cluster())
        return fmt::format("{:016x}", cluster->picture().cluster_id);
    return node.facts().server.run_id;
}

std::span<const CommandSpec> migrate_commands() {
    return migrate_cc::kCommands;
}

}  // namespace torc
