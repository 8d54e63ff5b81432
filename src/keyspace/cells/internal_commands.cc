#include "keyspace/cells/internal_commands.h"

#include <algorithm>
#include <charconv>
#include <vector>

#include "base/bytes/coding.h"
#include "base/config/config.h"
#include "base/hashing/hash.h"
#include "bus/bus_message.h"
#include "bus/patched_changes.h"
#include "commands/call.h"
#include "commands/client_state.h"
#include "commands/hash/field_removal.h"
#include "commands/node_view.h"
#include "commands/search/index_changes.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/merge_guard.h"
#include "keyspace/cells/step_commands.h"
#include "repl/cell/cell_trim.h"
#include "repl/cell/unseen_writes.h"
#include "repl/versions/stamp_clock.h"

namespace torc {
namespace {

CellKeyspace& cells_of(Call& call) {
    return static_cast<CellKeyspace&>(call.keys);
}

/// True if a key among the pairs of a key and a cell is linearizable.
bool names_linearizable_key(Call& call) {
    const MergeGuard guard = cells_of(call).merge_guard();
    for (size_t i = 1; i < call.args.size(); i += 2)
        if (guard.refuses(call.args[i])) return true;
    return false;
}

/// Why the pairs of a key and a cell can't be joined; empty when they can. `gaps`: some cells may be empty.
std::string_view refusal_of(const Call& call, bool gaps) {
    if (call.args.size() % 2 == 0) return "ERR a key without a cell";
    for (size_t i = 2; i < call.args.size(); i += 2) {
        if (gaps && call.args[i].empty()) continue;
        if (const std::string_view refusal = change_refusal(call.args[i], call.now_ms); !refusal.empty())
            return refusal;
    }
    return {};
}

void merge(Call& call) {
    const bool has_gaps = (call.spec.flags & kHeals) != 0;
    if (const std::string_view refusal = refusal_of(call, has_gaps); !refusal.empty())
        return call.reply.error(refusal);
    if (names_linearizable_key(call)) return call.reply.error(kLinearizableIsNotMerged);
    if (has_gaps)
        for (size_t i = 1; i < call.args.size(); i += 2) (void)cells_of(call).sound_or_lost(call.args[i]);
    if (!cells_of(call).merge_all(call.args.subspan(1))) return call.reply.error("UNLIKE a delta of another cell");
    if (&call.spec != &kMergeCommand && &call.spec != &kMergeAnywayCommand) return;
    std::string unseen;
    for (size_t i = 1; i < call.args.size(); i += 2)
        append_unseen_writes(unseen, cells_of(call).cell(call.args[i]), call.args[i + 1], 0);
    if (!unseen.empty()) call.reply.raw("+" + unseen);
}

void patch(Call& call) {
    if (names_linearizable_key(call)) return call.reply.error(kLinearizableIsNotMerged);
    std::string patched, whole;
    for (size_t i = 1; i + 1 < call.args.size(); i += 2)
        append_patched_change(patched, call.args[i], call.args[i + 1]);
    if (!apply_patches(whole, patched, [&call](std::string_view key) { return cells_of(call).cell(key); }))
        return call.reply.error("ERR a patch of another cell");
    for (std::string_view rest = whole; const auto change = next_change(rest);)
        if (const std::string_view refusal = cell_refusal(CellView::parse(change->cell), call.now_ms);
            !refusal.empty())
            return call.reply.error(refusal);
    std::string unseen;
    for (std::string_view rest = whole; const auto change = next_change(rest);) {
        (void)cells_of(call).merge(change->key, change->cell);
        append_unseen_writes(unseen, cells_of(call).cell(change->key), change->cell, 0);
    }
    if (!unseen.empty()) call.reply.raw("+" + unseen);
}

bool has_seen_all(std::string_view local, const CellView& incoming) {
    if (local.empty()) return false;
    const Context seen = CellView::of_valid(local).context();
    return std::ranges::all_of(incoming.context().entries, [&](const Dot& dot) { return seen.covers(dot); });
}

/// May the key have been deleted, and the tombstone reaped, since this was written?
bool may_be_deleted(Call& call, const MergeGuard& guard, std::string_view key, std::string_view cell) {
    const int64_t horizon_ms = call.node.config().live.tombstone_horizon_seconds.load() * 1000;
    const auto view = CellView::parse(cell);
    if (&call.spec == &kFencedOfferCommand || stamp_ms(view->newest()) < guard.released_ms())
        return view->exists() && !has_seen_all(cells_of(call).cell(key), *view);
    return view->exists() && stamp_ms(view->newest()) < call.now_ms - horizon_ms &&
           cells_of(call).cell(key).empty();
}

void offer(Call& call) {
    // Nothing is fetched from a stranger: it keeps what is too heavy to be sent, unless all of it is here.
    if (call.args.size() == 3 && is_heavy_collection(call.args[2], 0)) {
        const bool is_kept = !has_all_of(cells_of(call).cell(call.args[1]), call.args[2]);
        return call.reply.raw(std::string{'+', static_cast<char>(is_kept)});
    }
    if (const std::string_view refusal = refusal_of(call, false); !refusal.empty())
        return call.reply.error(refusal);
    for (size_t i = 2; i < call.args.size(); i += 2)
        if (is_delta(call.args[i])) return call.reply.error("ERR only whole cells are offered");
    const size_t pairs = call.args.size() / 2;
    std::string reply(1 + (pairs + 7) / 8, '\0');
    reply[0] = '+';
    const MergeGuard guard = cells_of(call).merge_guard();
    for (size_t n = 0; n < pairs; ++n) {
        const std::string_view key = call.args[1 + 2 * n], cell = call.args[2 + 2 * n];
        if (guard.refuses(key) || may_be_deleted(call, guard, key, cell) ||
            hides_live_parts(cells_of(call).cell(key), cell))
            reply[1 + n / 8] = static_cast<char>(reply[1 + n / 8] | 1 << n % 8);
        else
            (void)cells_of(call).merge(key, cell);
    }
    call.reply.raw(reply);
}

void digest(Call& call) {
    std::vector<uint64_t> digests;
    for (const std::string_view key : call.args.subspan(1))
        digests.push_back(cell_digest(cells_of(call).cell(key)));
    char bytes[9] = {'+'};
    store_le<uint64_t>(bytes + 1, combined_digest(digests));
    call.reply.raw({bytes, sizeof bytes});
}

void cells(Call& call) {
    std::string changes = "+";
    for (const std::string_view key : call.args.subspan(1)) {
        const std::string_view cell = cells_of(call).cell(key);
        if (!cell.empty()) append_change(changes, key, cell);
    }
    call.reply.raw(changes);
}

void flush_shard(Call& call) {
    const std::string_view word = call.args[1];
    const std::optional<ShardId> shard = flushed_shard(word);
    if (!shard) return call.reply.error("ERR no such shard");
    const DbId db = cells_of(call).stored_db(call.client.db.load(std::memory_order_relaxed));
    cells_of(call).flush_shard(*shard, word.ends_with(kAllDatabases) ? std::nullopt : std::optional(db));
}

void expire(Call& call) {
    for (const std::string_view key : call.args.subspan(1)) (void)cells_of(call).expire(key);
}

void evict(Call& call) {
    (void)cells_of(call).evict(call.args[1], call.args[2]);
}

void used(Call& call) {
    cells_of(call).note_remote_use(call.args[1]);
}

EndedBefore unpack_ended(std::string_view bytes) {
    EndedBefore ended{{}, load_le<int64_t>(bytes.data())};
    for (size_t at = 8; at + 8 <= bytes.size(); at += 8)
        ended.at_work.push_back(load_le<uint64_t>(bytes.data() + at));
    return ended;
}

void trim(Call& call) {
    std::vector<CellKeyspace::OthersCell> others;
    for (size_t i = 3; i + 1 < call.args.size(); i += 2) {
        const auto cell = CellView::parse(call.args[i + 1]);
        const bool is_head = cell && is_paged_cell(cell->bytes());
        if (!call.args[i + 1].empty() && !is_head && !cell_refusal(cell, call.now_ms).empty()) return;
        others.push_back({call.args[i + 1], call.args[i] == "owner"});
    }
    (void)cells_of(call).trim(call.args[1], others, unpack_ended(call.args[2]));
}

void forget(Call& call) {
    const MergeGuard guard = cells_of(call).merge_guard();
    for (size_t i = 1; i + 1 < call.args.size(); i += 2) {
        const std::string_view cell = cells_of(call).cell(call.args[i]);
        if (!cell.empty() && !guard.keeps(call.args[i], cell) && call.args[i + 1].size() == 8 &&
            cell_digest(cell) == load_le<uint64_t>(call.args[i + 1].data()))
            cells_of(call).forget(call.args[i]);
    }
}

void relog(Call& call) {
    for (const std::string_view key : call.args.subspan(1)) cells_of(call).log_again(key);
}

}  // namespace

std::string pack_ended(const EndedBefore& ended) {
    std::string bytes;
    append_le<int64_t>(bytes, ended.before_ms);
    for (const ActorId actor : ended.at_work) append_le<uint64_t>(bytes, actor);
    return bytes;
}

std::optional<std::string_view> raw_reply(std::string_view reply) {
    if (reply.empty() || reply.front() != '+') return std::nullopt;
    return reply.substr(1);
}

namespace {

constexpr uint64_t kQuiet = kInternal | kSkipMonitor | kSkipSlowlog;
constexpr KeySpec kPairs[] = {{.flags = kKeyRW | kKeyUpdate, .last_key = -1, .step = 2}};
// A copy that can't be read any more is replaced by what is merged.
constexpr KeySpec kMerges[] = {{.flags = kKeyOW | kKeyUpdate, .last_key = -1, .step = 2}};
constexpr KeySpec kReads[] = {{.flags = kKeyRO | kKeyAccess, .last_key = -1}};
constexpr KeySpec kChanges[] = {{.flags = kKeyRW | kKeyDelete, .last_key = -1}};
constexpr KeySpec kOne[] = {{.flags = kKeyRW | kKeyDelete}};

}  // namespace

constexpr CommandSpec kMergeCommand{"merge", -3, kWrite | kDenyOom | kQuiet, 0, kMerges, merge};
constexpr CommandSpec kMergeAnywayCommand{"merge", -3, kWrite | kQuiet, 0, kMerges, merge};
constexpr CommandSpec kPatchCommand{"patch", -3, kWrite | kDenyOom | kQuiet, 0, kPairs, patch};
constexpr CommandSpec kPatchAnywayCommand{"patch", -3, kWrite | kQuiet, 0, kPairs, patch};
constexpr CommandSpec kJoinCommand{"join", -3, kWrite | kNeedsOwnCopy | kQuiet, 0, kPairs, merge};
constexpr CommandSpec kHealCommand{"heal", -3, kWrite | kHeals | kQuiet, 0, kMerges, merge};
constexpr CommandSpec kOfferCommand{"offer", -3, kWrite | kDenyOom | kQuiet, 0, kMerges, offer};
constexpr CommandSpec kOfferAnywayCommand{"offer", -3, kWrite | kQuiet, 0, kMerges, offer};
constexpr CommandSpec kFencedOfferCommand{"offer", -3, kWrite | kQuiet, 0, kMerges, offer};
constexpr CommandSpec kDigestCommand{"digest", -2, kReadonly | kQuiet, 0, kReads, digest};
constexpr CommandSpec kCellsCommand{"cells", -2, kReadonly | kQuiet, 0, kReads, cells};
constexpr CommandSpec kFlushShardCommand{"flushshard", 2, kWrite | kLocksScan | kQuiet, 0, {}, flush_shard};
constexpr CommandSpec kExpireCommand{"expire", -2, kWrite | kQuiet, 0, kChanges, expire};
constexpr CommandSpec kEvictCommand{"evict", 3, kWrite | kQuiet, 0, kOne, evict};
constexpr CommandSpec kUsedCommand{"used", 2, kReadonly | kQuiet, 0, kReads, used};
constexpr CommandSpec kTrimCommand{"trim", -3, kWrite | kQuiet, 0, kOne, trim};
constexpr CommandSpec kForgetCommand{"forget", -3, kWrite | kQuiet, 0, kPairs, forget};
constexpr CommandSpec kRelogCommand{"relog", -2, kWrite | kQuiet, 0, kChanges, relog};

bool is_replicated(const CommandSpec& spec) {
    return !is_housekeeping(spec) || &spec == &kFlushShardCommand || &spec == &kExpireCommand ||
           &spec == &kEvictCommand || &spec == &kTrimCommand || &spec == &kRemoveFieldsCommand;
}

const CommandSpec* errand_command(std::string_view name) {
    if (name == kMergeIndexesCommand.name) return &kMergeIndexesCommand;
    return name == kFlushShardCommand.name ? &kFlushShardCommand : find_step_command(name);
}

std::string_view cell_refusal(const std::optional<CellView>& cell, int64_t now_ms, std::string_view local) {
    if (!cell || !cell->is_sound(local)) return "ERR malformed cell";
    if (!StampClock::acceptable(cell->newest(), now_ms))
        return "ERR a cell from the far future: check the clocks";
    return {};
}

std::string_view change_refusal(std::string_view cell, int64_t now_ms) {
    if (!is_delta(cell)) return cell_refusal(CellView::parse(cell), now_ms);
    const auto delta = read_delta(cell);
    if (!delta) return "ERR malformed delta";
    return StampClock::acceptable(delta->dot.stamp, now_ms) ? "" : "ERR a delta from the far future: check the clocks";
}

uint64_t cell_digest(std::string_view cell) {
    return cell.empty() ? 0 : CellView::parse(cell)->digest();
}

uint64_t combined_digest(std::span<const uint64_t> digests) {
    if (digests.size() == 1) return digests[0];
    return hash64({reinterpret_cast<const char*>(digests.data()), digests.size_bytes()}, 0);
}

std::optional<ShardId> flushed_shard(std::string_view argument) {
    ShardId shard = kShards;
    std::from_chars(argument.begin(), argument.end(), shard);
    return shard < kShards ? std::optional(shard) : std::nullopt;
}

}  // namespace torc
