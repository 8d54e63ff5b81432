// What a command is: one small function plus one declarative row. A family's file ends with its rows and
// hands them out through a function `std::span<const CommandSpec> <family>_commands()` that command_table.cc
// lists. Whatever the server does differently for a command is stated in its row, as a flag, a value or a
// function: no other code compares a command's name.
//
// Names of flags, categories and key specs are those of COMMAND INFO in Redis 7.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace torc {

class NodeView;
struct Call;
struct ClientState;
struct Lookahead;
class KeyEvents;
class ReplicaFeed;
using CommandFn = void (*)(Call&);
/// Emits the keyspace events of a command that has run (effects/key_events.h).
using EventFn = void (*)(const KeyEvents&);
/// Sends Redis replicas the commands that repeat what a command has done (effects/replica_feed.h).
using ReplicateFn = void (*)(ReplicaFeed&);
/// Returns an argument from which the command builds the names of further keys, or an empty view.
using KeyPatternFn = std::string_view (*)(std::span<const std::string_view> args);
/// Names the pages of a large value that a command will need (lookahead.h). Returns true for another round.
using PrefetchFn = bool (*)(const Lookahead&);
/// Begins work that a queued command needs, and that it can't wait for inside EXEC. Until this returns true, EXEC
/// waits without locks and calls it again. The transaction may still be discarded afterwards.
using PrepareExecFn = bool (*)(NodeView& node, ClientState& client, std::span<const std::string> words);

/// A blind write has the right effect whatever its node has missed (docs/internals/backing.md).
enum class Blindness : uint8_t {
    none,
    overwrites,
    adds,  // blind unless the key looks expired
};
using BlindnessFn = Blindness (*)(std::span<const std::string_view> args);

enum CommandFlag : uint64_t {
    kWrite = 1ull << 0,
    kReadonly = 1ull << 1,
    kDenyOom = 1ull << 2,
    kAdmin = 1ull << 3,
    kPubsub = 1ull << 4,
    kNoScript = 1ull << 5,
    kBlocking = 1ull << 6,
    kLoading = 1ull << 7,  // allowed while loading
    kStale = 1ull << 8,
    kSkipMonitor = 1ull << 9,
    kSkipSlowlog = 1ull << 10,
    kAsking = 1ull << 11,
    kFast = 1ull << 12,
    kNoAuth = 1ull << 13,  // allowed before AUTH
    kMayReplicate = 1ull << 14,
    kNoMulti = 1ull << 15,
    kMovableKeys = 1ull << 16,
    kAllowBusy = 1ull << 17,
    kNoAsyncLoading = 1ull << 18,
    kNoMandatoryKeys = 1ull << 19,
    kProtected = 1ull << 20,
    // Ours; not shown to clients.
    kLocksAll = 1ull << 40,        // runs with every shard locked
    kLocksScan = 1ull << 41,       // args[1] is a scan cursor: runs with the shards ahead of it locked
    kLocksRandom = 1ull << 42,     // runs with one shard locked that has keys
    kInternal = 1ull << 45,        // between nodes only: in no table, and not counted
    kOtherDb = 1ull << 44,         // looks at its keys in other databases than the client's, too
    kShowsSiblings = 1ull << 48,   // so `sibling-policy ask` has nothing to ask
    kRunsCommands = 1ull << 47,    // whose keys nobody may have named
    kWhileListening = 1ull << 46,  // a RESP2 client that listens to channels may send it
    kControl =
        1ull << 43,  // handled by the dispatcher even inside MULTI (EXEC, DISCARD, MULTI, WATCH, QUIT, RESET)
    // The flags below are Torc's own, too. First, those for the dispatcher and its checks.
    kRunsQueue = 1ull << 32,      // runs the transaction's queue, whose commands are checked and locked for
    kSetsLevels = 1ull << 33,     // a prefix that sets the consistency levels of the command behind it
    kMonitorAfter = 1ull << 34,   // MONITOR shows it after it has run, not before
    kEndsMonitor = 1ull << 35,    // takes its client out of MONITOR mode
    kHealthCheck = 1ull << 36,    // fails while the log refuses writes, and waits during CLIENT PAUSE ALL
    kAlwaysTouches = 1ull << 37,  // counts as a use of its keys even under CLIENT NO-TOUCH
    kTakesPayload = 1ull << 38,   // unless args[3] is a dumped string, it needs peers that know collections
    kShutsDown = 1ull << 39,      // saves first unless NOSAVE or ABORT is given, so a busy script prevents it
    kKeepsCaching = 1ull << 49,   // doesn't use up a preceding CLIENT CACHING
    kShowsUse = 1ull << 29,       // tells when or how often its key was used
    kCountsKeys = 1ull << 31,     // after a start it waits until the keys in tables are counted
    kChangesConnection = 1ull << 30,  // in a way that affects later commands: it is never forwarded
    kRunsOnNamedNode = 1ull << 50,    // TORC.ON may send it; it must not ask whether its client is local
    kAlwaysReplicated = 1ull << 51,   // `replicate` is called although no key has changed
    // Channels, for ACL checks.
    kPublishes = 1ull << 52,      // sends a message to the channel args[1]
    kSubscribes = 1ull << 53,     // subscribes to the channels from args[1] on
    kTakesPatterns = 1ull << 54,  // with kSubscribes: the arguments are patterns
    // Scripts. A command that runs Lua and has neither flag takes a function's name.
    kScriptBySource = 1ull << 55,  // args[1] is the script
    kScriptBySha1 = 1ull << 56,    // args[1] is the script's SHA-1
    // Commands between nodes, when the local copy of their key is corrupt.
    kNeedsOwnCopy = 1ull << 57,  // fails although it writes: its result stands for the local copy, too
    kHeals = 1ull << 58,         // brings the other replicas' copy, so the shard stays in sync
    // The steps of cross-shard transactions (keyspace/cells/step_commands.h).
    kTransactionStep = 1ull << 59,   // an internal command that is routed, and counts no fallback replicas
    kReadsQuorumFirst = 1ull << 60,  // even on a coordinator that trusts its copy
    // Search (commands/search).
    kSearches = 1ull << 28,            // a query of the index in args[1], which a search thread runs
    kMayDeleteDocuments = 1ull << 27,  // with DD it runs as MIGRATE does, and deletes keys by ordinary writes
    // MIGRATE (node/local/dispatch/migration.h).
    kMigrates = 1ull << 62,     // the dispatcher hands it to a thread that may wait for another server
    kPassesHolds = 1ull << 63,  // a step of a migration: it doesn't wait for the keys that migrations hold
};

/// The flags of the commands that may look at keys of any shard.
inline constexpr uint64_t kWalksShards = kLocksAll | kLocksScan | kLocksRandom | kSearches;

enum CommandCategory : uint64_t {
    kCatKeyspace = 1ull << 0,
    kCatRead = 1ull << 1,
    kCatWrite = 1ull << 2,
    kCatSet = 1ull << 3,
    kCatSortedSet = 1ull << 4,
    kCatList = 1ull << 5,
    kCatHash = 1ull << 6,
    kCatString = 1ull << 7,
    kCatBitmap = 1ull << 8,
    kCatHyperLogLog = 1ull << 9,
    kCatGeo = 1ull << 10,
    kCatStream = 1ull << 11,
    kCatPubsub = 1ull << 12,
    kCatAdmin = 1ull << 13,
    kCatFast = 1ull << 14,
    kCatSlow = 1ull << 15,
    kCatBlocking = 1ull << 16,
    kCatDangerous = 1ull << 17,
    kCatConnection = 1ull << 18,
    kCatTransaction = 1ull << 19,
    kCatScripting = 1ull << 20,
    kCatSearch = 1ull << 21,
    kCatFirstModule = 1ull << 22,  // this bit and the higher ones: server/built_in_modules.h
};
/// The categories of most commands for operators.
inline constexpr uint64_t kAdminSlow = kCatAdmin | kCatSlow | kCatDangerous;

enum KeySpecFlag : uint32_t {
    kKeyRO = 1u << 0,
    kKeyRW = 1u << 1,
    kKeyOW = 1u << 2,
    kKeyRM = 1u << 3,
    kKeyAccess = 1u << 4,
    kKeyUpdate = 1u << 5,
    kKeyInsert = 1u << 6,
    kKeyDelete = 1u << 7,
    kKeyNotKey = 1u << 8,
    kKeyIncomplete = 1u << 9,
    kKeyVariableFlags = 1u << 10,
    /// A stream that Redis calls RO, although its consumer groups change. COMMAND doesn't show this flag.
    kKeyChangesGroups = 1u << 11,
};

/// True if a command that writes may change a key with these KeySpecFlags.
constexpr bool may_change_key(uint32_t flags) {
    return (flags & kKeyRO) == 0 || (flags & kKeyChangesGroups) != 0;
}

/// Where keys stand among the arguments (https://redis.io/docs/reference/key-specs).
struct KeySpec {
    uint32_t flags = 0;
    enum class Begin : uint8_t { index, keyword, unknown } begin = Begin::index;
    int begin_index = 1;  // index: position; keyword: where the search starts (negative: from the end)
    std::string_view begin_keyword = {};
    enum class Find : uint8_t { range, keynum, unknown } find = Find::range;
    int last_key = 0;  // range: relative to the first key; negative from the end
    int step = 1;
    int limit = 0;
    int keynum_index = 0;  // keynum: position of the count relative to begin
    int keynum_first = 0;  // first key relative to begin
    std::string_view notes = {};
};

/// For commands whose keys the specs can't tell (e.g. SET key value GET changes flags, SORT): positions of
/// the keys in args, at most `room`; returns how many, or -1 when the arguments make no sense.
using GetKeysFn = int (*)(std::span<const std::string_view> args, struct KeyPosition* out, int room);
struct KeyPosition {
    int index = 0;
    uint32_t flags = 0;
};

/// Where a cluster runs a command that no single slot can answer.
enum class Spread : uint8_t {
    none,       // whole: where its keys are decided about, or on the node that was asked
    by_keys,    // a part for each slot of its keys, which are all of its arguments
    to_nodes,   // on each node that answers for some slots
    by_cursor,  // on the node that answers for the slot in args[1]
    flush,      // as a flush of each shard
    this_node,  // where it was asked, also before that node has joined
    ring_step,  // as a change of the ring, on the node that was asked and outside transactions (SWAPDB)
    transaction,  // where the keys of the queued commands are coordinated (EXEC)
    watch,        // where the transaction will run, which keeps the watch (WATCH)
    wait,         // on each node that has coordinated this client's writes (WAIT)
    named_node,   // on the node in args[1] (TORC.ON)
    index_change,  // on the one node that changes the definitions of search indexes
    index_cursor,  // on the node that has the cursor in args[3] (FT.CURSOR)
};

/// How the replies of its parts become one.
enum class GatherKind : uint8_t {
    elements,  // arrays, their elements put back at their places (MGET)
    sum,       // integers (DEL, EXISTS, DBSIZE ...)
    ok,        // all +OK (MSET, FLUSHALL)
    together,  // arrays of names, each name once (KEYS)
    pages,     // cursors with their keys, up to the lowest cursor (SCAN)
    key_counts,  // the first text, with the sum of the others as its keyspace section (INFO)
    any,       // one that isn't null, by chance (RANDOMKEY)
    least,     // integers, or arrays of as many: the least of each (WAIT)
};

/// Which arguments of a command SLOWLOG and MONITOR must not show.
enum class Secrets : uint8_t {
    none,
    all,                // AUTH, ACL SETUSER
    user_and_password,  // of the option AUTH user password
    auth_or_auth2,      // of the options AUTH password and AUTH2 user password
    directive_values,   // in pairs of name and value, as the directives' rows say
    inner_command,      // its arguments hold another command, whose row says
};

/// The events of a key that a command removes.
enum OnRemoval : uint8_t {
    kOnlyDel,  // "del" alone
    kThenDel,  // the command's event and then "del": the command took the last element
};

/// The event name of a command that has no event of its own. Its keys still get "new" and "del".
inline constexpr std::string_view kNoEvent;

/// The keyspace events of a command: one name for every key that it changes, or a function that chooses them.
struct EventRule {
    constexpr EventRule(char letter, std::string_view event, OnRemoval removal = kOnlyDel)
        : kind(letter), on_removal(removal), name(event) {}
    constexpr EventRule(char letter, EventFn function, OnRemoval removal = kOnlyDel)
        : kind(letter), on_removal(removal), emit(function) {}

    char kind;  // the events' letter in notify-keyspace-events
    OnRemoval on_removal;
    bool overwrites = false;
    std::string_view name;
    EventFn emit = nullptr;
};

/// Completes the rule of a command that replaces whole values, which "overwritten" and "type_changed" report.
constexpr EventRule overwriting(EventRule rule) {
    rule.overwrites = true;
    return rule;
}

struct CommandSpec {
    std::string_view name;  // lower case; a subcommand's own word only
    int arity = 0;          // as in Redis: negative means at least
    uint64_t flags = 0;
    uint64_t categories = 0;
    std::span<const KeySpec> keys = {};
    CommandFn run = nullptr;
    std::span<const CommandSpec> subcommands = {};
    GetKeysFn get_keys = nullptr;
    Spread spread = Spread::none;
    GatherKind gather = GatherKind::any;
    Secrets secrets = Secrets::none;
    uint8_t first_secret = 0;  // the position from which `secrets` applies
    EventRule events = {'g', kNoEvent};
    ReplicateFn replicate = nullptr;  // null, as in reads and commands between nodes: replicate_values
    KeyPatternFn key_pattern = nullptr;
    PrefetchFn prefetch = nullptr;
    PrepareExecFn prepare_exec = nullptr;
    /// Repeats the command's changes as commands on one key each, for a cross-shard transaction. Without it, a
    /// command with one key is repeated as it is, and any other sends the keys that it has changed whole.
    ReplicateFn restate = nullptr;
    BlindnessFn blindness = nullptr;  // null: it is never blind
};

/// Completes the row of a write that is blind with some arguments.
constexpr CommandSpec blind_if(BlindnessFn blindness, CommandSpec row) {
    row.blindness = blindness;
    return row;
}

/// Completes the row of a write that is blind with any arguments.
template <Blindness kKind>
constexpr CommandSpec blind(CommandSpec row) {
    return blind_if([](std::span<const std::string_view>) { return kKind; }, row);
}

/// For an addition whose options are words that precede its first number.
constexpr Blindness adds_without_options(std::span<const std::string_view> args) {
    const char first = args[2].empty() ? '\0' : static_cast<char>(args[2].front() | 0x20);
    return first >= 'a' && first <= 'z' ? Blindness::none : Blindness::adds;
}

/// Completes the row of a write that depends on chance or on the layout of pages, or that takes or moves elements.
constexpr CommandSpec restated(CommandSpec row, ReplicateFn restate) {
    row.restate = restate;
    return row;
}

/// Completes the row of a command that writes. A test fails for a row with kWrite that lacks it.
constexpr CommandSpec on_write(CommandSpec row, EventRule events, ReplicateFn replicate) {
    row.events = events;
    row.replicate = replicate;
    return row;
}

constexpr CommandSpec before_exec(CommandSpec row, PrepareExecFn prepare) {
    row.prepare_exec = prepare;
    return row;
}

/// Completes the row of a command that Redis replicas receive although it changes no key.
constexpr CommandSpec always_replicated(CommandSpec row, ReplicateFn replicate) {
    row.flags |= kAlwaysReplicated;
    row.replicate = replicate;
    return row;
}

/// Completes the row of a read whose keyspace events differ from those of other reads.
constexpr CommandSpec with_events(CommandSpec row, EventRule events) {
    row.events = events;
    return row;
}

/// Completes the row of a command that reads keys by a pattern. ACLs allow that only with access to all keys.
constexpr CommandSpec with_key_pattern(CommandSpec row, KeyPatternFn key_pattern) {
    row.key_pattern = key_pattern;
    return row;
}

/// Completes the row of a command with one key that can tell from its arguments which pages it will need.
constexpr CommandSpec with_prefetch(CommandSpec row, PrefetchFn prefetch) {
    row.prefetch = prefetch;
    return row;
}

/// For a row of a table.
constexpr CommandSpec on_cluster(CommandSpec row, Spread spread, GatherKind gather = GatherKind::any) {
    row.spread = spread;
    row.gather = gather;
    return row;
}

/// For a row of a table.
constexpr CommandSpec with_secrets(CommandSpec row, Secrets secrets, uint8_t first = 1) {
    row.secrets = secrets;
    row.first_secret = first;
    return row;
}

constexpr bool runs_queue(const CommandSpec& spec) {
    return (spec.flags & kRunsQueue) != 0;
}

/// It's about keys that it doesn't name, of any slots.
constexpr bool spans_keyspace(const CommandSpec& spec) {
    return (spec.flags & kWalksShards) != 0 || spec.spread == Spread::to_nodes;
}

constexpr bool searches(const CommandSpec& spec) {
    return (spec.flags & kSearches) != 0;
}

/// True for a node's own commands, such as merges and expiry. A transaction's steps are internal too, but
/// they are routed and replicated like the commands of clients.
constexpr bool is_housekeeping(const CommandSpec& spec) {
    return (spec.flags & (kInternal | kTransactionStep)) == kInternal;
}

/// True for DEBUG, which locks all shards but is about the node that runs it.
constexpr bool debugs_node(const CommandSpec& spec) {
    return (spec.flags & (kProtected | kLocksAll)) == (kProtected | kLocksAll);
}

/// True for commands that concern the node that runs them or a connection, and not the data.
constexpr bool is_about_node(const CommandSpec& spec) {
    return spec.keys.empty() && (!spans_keyspace(spec) || debugs_node(spec));
}

/// A script or function, which may do to its keys whatever commands do; or SORT, which finds keys as they do.
constexpr bool runs_script(const CommandSpec& spec) {
    return (spec.flags & (kRunsCommands | kControl)) == kRunsCommands && !spec.keys.empty();
}

/// EVAL, FCALL and their kin alone.
constexpr bool runs_lua(const CommandSpec& spec) {
    return runs_script(spec) && (spec.categories & kCatScripting) != 0;
}

}  // namespace torc
