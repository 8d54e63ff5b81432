#include "node/local/scripting/script_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "base/random/thread_rng.h"
#include "base/script_flags.h"
#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "commands/absent_commands.h"
#include "commands/call.h"
#include "commands/command_table.h"
#include "commands/keys/key_patterns.h"
#include "commands/script/script_scope.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/stored_locks.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "keyspace/cluster_state/deadline_extensions.h"
#include "keyspace/key_refused.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/command_databases.h"
#include "node/local/core/spec_cache.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/dispatch.h"
#include "node/local/dispatch/gates.h"
#include "node/local/dispatch/min_replicas.h"
#include "node/local/dispatch/optimistic_script.h"
#include "node/local/dispatch/script_retry.h"
#include "node/local/dispatch/workspace_run.h"

namespace torc {
namespace {

constexpr const char* kKilled = "ERR Script killed by user with SCRIPT KILL...";
constexpr const char* kRunsAgain = "ERR Script ended: it runs again when all its keys can be used";
constexpr const char* kTooLongForCluster =
    "ERR Script killed: the other nodes of a cluster wait for it for 60 s at most";

const CommandSpec* find_spec(const NodeCore& node, Args words) {
    const CommandSpec* const spec =
        node.renamed.meaning(words[0], SpecCache::of_this_thread().find(words[0]).spec);
    if (spec == nullptr || spec->subcommands.empty() || words.size() < 2) return spec;
    return CommandTable::find_subcommand(*spec, words[1]);
}

}  // namespace

void log_of_script(int level, std::string_view text) {
    constexpr LogLevel kLevels[] = {LogLevel::debug, LogLevel::verbose, LogLevel::notice, LogLevel::warning};
    if (log_enabled(kLevels[level])) log_verbatim(kLevels[level], fmt::format("script: {}", text));
}

ScriptRun::ScriptRun(NodeCore& node, ClientCore& client, const Terms& terms)
    : node_(node),
      client_(client),
      terms_(terms),
      began_ns_(node.environment.clock.monotonic_ns()),
      lacks_replicas_(script_lacks_replicas(client.worker)) {}

void ScriptRun::run(ClientCore& client, Call& call, const Terms& terms,
                    const std::function<void(ScriptHost&, ReplyWriter&)>& body) {
    NodeCore& node = client.worker.node;
    ScriptRun self(node, client, terms);
    if (const std::string why = self.refusal(); !why.empty()) return call.reply.error(why);
    // A script that may exceed maxmemory passes that right on to its commands.
    bool& has_no_room = client.worker.has_no_room;
    const bool had_no_room = std::exchange(has_no_room, has_no_room && (terms.flags & kScriptAllowOom) == 0);
    // As in a transaction, commands don't block. SELECT affects only the script.
    const bool in_multi = std::exchange(call.client.in_multi, true);
    const unsigned db = call.client.db.load();
    Buffer result;
    ReplyWriter reply(result, call.reply.protocol());
    const ReplyBound bound(reply, call.reply.room());
    if (!self.is_optimistic()) node.running_script.begin(self);
    body(self, reply);
    if (!self.is_optimistic()) {
        // Messages for the client, or a request to close it, may have arrived meanwhile.
        if (node.running_script.takes_long()) client.handle->wake();
        node.running_script.end();
    }
    // Until end(), another thread can kill the script and reply OK. The script must not run again then.
    if (WorkspaceRun* const run = client.worker.workspace_run; run != nullptr && self.is_killed()) {
        run->is_killed = true;
        run->workspace.refusal =
            self.duration_ms() < DeadlineExtensions::kLongestMs ? kKilled : kTooLongForCluster;
    }
    call.client.db.store(db);
    call.client.in_multi = in_multi;
    has_no_room = had_no_room;
    if (self.runs_again_ && self.is_killed()) return call.reply.error(kKilled);
    if (self.runs_again_) throw ScriptRunsAgain{};
    if (reply.overflowed()) return call.reply.overflow();
    // Through the reply's own writer, which counts errors.
    if (result.view().starts_with('-'))
        call.reply.error(result.view().substr(1, result.size() - 3));
    else
        call.reply.raw(result.view());
}

std::string ScriptRun::refusal() const {
    const uint32_t flags = terms_.flags;
    if ((flags & kScriptSaysNothing) != 0) return {};
    if ((flags & kScriptNoWrites) == 0) {
        if (terms_.read_only) return "ERR Can not execute a script with write flag using *_ro command.";
        if (node_.log_is_failing()) return log_refusal(node_);
        if (lacks_replicas_) return std::string(kTooFewReplicas);
    }
    if (client_.worker.has_no_room && (flags & (kScriptAllowOom | kScriptNoWrites)) == 0)
        return "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'";
    return {};
}

bool ScriptRun::changes_nothing() const {
    return terms_.read_only || (terms_.flags & kScriptNoWrites) != 0;
}

std::string ScriptRun::refusal_of(const CommandSpec& spec, Args words) {
    if (!arity_fits(spec, words.size())) return "ERR Wrong number of args calling Redis command from script";
    if ((spec.flags & kNoScript) != 0) return "ERR This Redis command is not allowed from script";
    if (const Denial denial = node_.users.check(*client_.state, spec, words)) {
        const std::string_view object[] = {denial.object};
        if (client_.trace == nullptr)
            note_denial(node_, *client_.state, denial, "lua");
        else
            client_.trace->contents.add(TraceRecord::Kind::denial, static_cast<uint64_t>(denial.reason), 0,
                                        object);
        return "ERR ACL failure in script: " + denial_text(denial, client_.state->user);
    }
    if (changes_nothing() && has_effects(spec))
        return "ERR Write commands are not allowed from read-only scripts.";
    if (lacks_replicas_ && (spec.flags & kWrite) != 0) return std::string(kTooFewReplicas);
    std::string why = client_.worker.coordinator == nullptr ? std::string() : refusal_on_cluster(spec, words);
    const GateInput in{node_, client_.worker, *client_.state, spec, words};
    if (!why.empty() || !may_run_inside(in, why)) return why;
    return refusal_by_disks(in);
}

/// A refusal after the first write would leave half of the script's work, so the script goes on in the space
/// that is kept for deletions. One that begins with a deletion could use up that space run by run. It is
/// therefore refused at its deletion from then on.
std::string ScriptRun::refusal_by_disks(const GateInput& in) {
    constexpr uint64_t kMaxBytesPastDiskLimit = 1 << 20;
    const bool counts_as_adding =
        !has_written() && frees_space(in.spec) && node_.scripts_past_disk_limit.may_contain(terms_.name);
    std::string why;
    if (logs_take_inner_command(in, counts_as_adding, why) || !has_written()) return why;
    node_.scripts_past_disk_limit.add(terms_.name);
    bytes_past_disk_limit_ += data_added(in.client, in.spec, in.args);
    return bytes_past_disk_limit_ <= kMaxBytesPastDiskLimit ? std::string() : why;
}

std::string ScriptRun::refusal_on_cluster(const CommandSpec& spec, Args words) {
    constexpr const char* kWalks = "ERR Scripts on a cluster can't use commands that walk the whole keyspace";
    if (client_.worker.workspace_run != nullptr)
        return spans_keyspace(spec) && !walks_keys(spec) ? kWalks : "";
    if (client_.cluster.attempt.is_behind && (is_irreversible(spec) || uses_undeclared_keys(spec, words))) {
        runs_again_ = client_.worker.savepoint.is_open();
        // Only a script that has changed too much to be taken back gets this error, and it must not be
        // resent.
        return "ERR This node is catching up, so the script can use only the keys that it declares";
    }
    const RingTable& ring = *client_.worker.coordinator->topology().ring;
    if (spans_keyspace(spec)) {
        if (!walks_keys(spec)) return kWalks;
        if (ring.state().members.empty()) return std::string(kNotInACluster);
        const bool has_all_keys = client_.worker.run.is_linearizable ? ring.state().has_one_group
                                                                     : ring.traits().has_one_coordinator;
        if (!has_all_keys) return refuse_other_slots(kWalks);
        if (client_.worker.coordinator->mode().is_provisional) node_.cluster->switch_request.make("script");
        return std::string(client_.worker.coordinator->refusal_of_walk(client_, spec, words));
    }
    std::vector<KeyPosition>& positions = client_.worker.key_positions;
    positions.clear();
    if (!find_keys(spec, words, positions)) return {};
    if (ring.state().members.empty()) return std::string(kNotInACluster);
    const std::vector<KeyRef>& declared = client_.worker.run.known;
    const auto key_at = [words](const KeyPosition& position) {
        return words[static_cast<size_t>(position.index)];
    };
    if (std::ranges::any_of(
            positions, [&](std::string_view key) { return ring.state().colocation.is_moving(key); }, key_at))
        return refuse_other_slots("ERR A key that the script doesn't declare is moving to another slot");
    // A script without keys gets its level when it runs again: as a transaction, or after the switch.
    const ModeTraits mode = client_.worker.coordinator->mode();
    const bool gets_level_later =
        declared.empty() && (mode.has_transactions || (mode.may_switch && has_only_linearizable_cells(ring)));
    if (ring.has_levels() && !gets_level_later)
        if (const std::string_view why = refusal_for_level(spec, words); !why.empty())
            return why == kKeyOfOtherGroup ? refuse_other_slots(why) : std::string(why);
    const auto is_with_declared = [&](const KeyPosition& position) {
        return !declared.empty() && ring.slot_of(key_at(position)) == declared.front().slot;
    };
    if (mode.is_provisional &&
        (patterns_leave_slot(spec, words) || !std::ranges::all_of(positions, is_with_declared)))
        node_.cluster->switch_request.make("script");  // the script relies on the one coordinator
    if (ring.traits().has_one_coordinator) return {};
    if (patterns_leave_slot(spec, words) && mode.reaches_other_slots())
        return refuse_other_slots("ERR A BY or GET pattern of SORT names keys of other slots");
    if (std::ranges::all_of(positions, is_with_declared)) return {};
    return refuse_other_slots(
        "ERR Scripts on a cluster can only use keys in the slot of those that they are given as KEYS");
}

bool ScriptRun::uses_undeclared_keys(const CommandSpec& spec, Args words) const {
    if (walks_keys(spec) || spec.key_pattern != nullptr) return true;
    const RunningCommand& run = client_.worker.run;
    return holds_for_any_key(client_.worker, client_, spec, words, [&](DbId db, std::string_view key) {
        return std::ranges::count(run.known, run.name_of(db, key).view(), &KeyRef::bytes) == 0;
    });
}

/// The worker's key_positions are those of the command.
std::string_view ScriptRun::refusal_for_level(const CommandSpec& spec, Args words) const {
    const auto& cells = static_cast<const CellKeyspace&>(*client_.worker.keyspaces[0]);
    for (const KeyPosition& position : client_.worker.key_positions) {
        const CellName name = client_.worker.run.name_of(0, words[static_cast<size_t>(position.index)]);
        const std::string_view why = cells.refusal_of_undeclared(name.view(), (spec.flags & kWrite) != 0);
        if (!why.empty()) return why;
    }
    return {};
}

std::string ScriptRun::refuse_other_slots(std::string_view why) {
    const ClusterHooks& cluster = *client_.worker.coordinator;
    if (const ModeTraits mode = cluster.mode(); mode.reaches_other_slots()) {
        if (mode.may_switch) node_.cluster->switch_request.make("script");
        runs_again_ = client_.worker.savepoint.is_open();
        if (!runs_again_) return fmt::format("{}. The script's earlier writes could not be undone", why);
    }
    return fmt::format("{}. {}", why, cluster.several_slots_remedy());
}

static std::string unknown_in_script(std::string_view name) {
    constexpr std::string_view kUnknown = "ERR Unknown Redis command called from script";
    const std::string_view feature = absent_feature(lower_case(name));
    return feature.empty() ? std::string(kUnknown)
                           : fmt::format("{}: Torc doesn't have {}", kUnknown, feature);
}

void ScriptRun::run_command(std::span<const std::string_view> words, int protocol, Buffer& reply) {
    ReplyWriter writer(reply, protocol);
    if (runs_again_ || has_guessed_enough()) return writer.error(kRunsAgain);
    const CommandSpec* const spec = find_spec(node_, words);
    if (spec == nullptr) return writer.error(unknown_in_script(words[0]));
    if (const std::string why = refusal_of(*spec, words); !why.empty()) return writer.error(why);
    if ((spec->flags & kWrite) != 0) {
        // A workspace can drop the changes of a script that is killed.
        if (client_.worker.workspace_run == nullptr && !settle(Fate::written)) return writer.error(kKilled);
        client_.worker.has_no_room = false;  // refusing a later write would leave half of its work
    }
    try {
        // Only a damaged page keeps a script from running again.
        if (!try_take_keys(*spec, words)) return writer.error(runs_again_ ? kRunsAgain : kUnreadableKey);
    } catch (const KeyRefused& refused) {
        if (!refused.damaged) return writer.error(refused.error);
        runs_again_ = takes_back_for_damage(client_.worker, client_, {*refused.damaged});
        if (!runs_again_) client_.worker.coordinator->check_pages(*refused.damaged);
        return writer.error(refused.error);
    }

    const size_t mark = client_.reply.position();
    const int own_protocol = client_.reply.protocol();
    client_.reply.set_protocol(protocol);
    const ScriptScope scope;
    try {
        run_inside(client_.worker, client_, *spec, words);
    } catch (const ScriptRunsAgain&) {
        runs_again_ = true;
        writer.error(kRunsAgain);
    }
    client_.reply.set_protocol(own_protocol);
    reply.append(client_.output.view().substr(mark));
    client_.reply.rewind(mark);
    if (reply.empty()) writer.null();
}

std::optional<bool> ScriptRun::may_run(std::span<const std::string_view> words) {
    const CommandSpec* const spec = find_spec(node_, words);
    if (spec == nullptr) return std::nullopt;
    return !node_.users.check(*client_.state, *spec, words);
}

/// Locks and loads the command's keys, which the script may not have declared.
void ScriptRun::take_keys(const CommandSpec& spec, Args words) {
    HeldLocks& locks = client_.worker.locks;
    if ((spec.flags & kWalksShards) != 0) return locks.widen_to_all();
    std::vector<KeyPosition>& positions = client_.worker.key_positions;
    positions.clear();
    if (!find_keys(spec, words, positions)) return;
    StoreKeyspace& stored = stored_keyspace(client_.worker, *client_.state);
    stored.begin();
    for (const DbId db : databases_of(client_.worker, *client_.state, spec, words)) {
        Keyspace& keys = stored.in_db(db);
        for (const KeyPosition& position : positions) keys.take(words[static_cast<size_t>(position.index)]);
    }
}

bool ScriptRun::try_take_keys(const CommandSpec& spec, Args words) {
    WorkerCore& worker = client_.worker;
    if (worker.workspace_run != nullptr) return true;
    if (is_optimistic() && !try_lock_inner_command(worker, spec, words) && !lock_scripts_or_retry())
        return false;
    take_keys(spec, words);
    if (node_.cluster != nullptr && node_.cluster->has_lock_tables() && meets_locked_key(spec, words)) {
        runs_again_ = worker.savepoint.is_open();
        throw KeyRefused{"ERR A transaction has locked a key that the script doesn't declare"};
    }
    return !is_optimistic() || record_inner_command(worker, client_, spec, words) || lock_scripts_or_retry();
}

bool ScriptRun::meets_locked_key(const CommandSpec& spec, Args words) const {
    const RunningCommand& run = client_.worker.run;
    return holds_for_any_key(client_.worker, client_, spec, words, [&](DbId db, std::string_view key) {
        return is_locked_cell(run, run.name_of(db, key).view(), spec.key_pattern != nullptr);
    });
}

bool ScriptRun::has_guessed_enough() const {
    WorkspaceRun* const run = client_.worker.workspace_run;
    return run != nullptr && run->workspace.has_guessed_enough();
}

std::optional<uint64_t> ScriptRun::random_seed() {
    // The thread's generator is seeded alike for each run in a workspace.
    return client_.worker.workspace_run != nullptr ? std::optional(thread_rng().next()) : std::nullopt;
}

bool ScriptRun::is_optimistic() const {
    return client_.worker.locks.is_optimistic();
}

bool ScriptRun::try_lock_scripts() {
    if (!try_take_script_lock(client_.worker, client_)) return false;
    node_.running_script.begin(*this);
    return true;
}

bool ScriptRun::lock_scripts_or_retry() {
    if (try_lock_scripts()) return true;
    runs_again_ = client_.needs_script_lock = client_.worker.savepoint.is_open();
    if (runs_again_) node_.running_script.conflicts.fetch_add(1, std::memory_order_relaxed);
    return false;
}

int64_t ScriptRun::duration_ms() const {
    return (node_.environment.clock.monotonic_ns() - began_ns_) / 1'000'000;
}

const char* ScriptRun::look_around() {
    if (is_killed()) return kKilled;
    if (runs_again_ || has_guessed_enough()) return kRunsAgain;
    if (busy_threshold_ms_ < 0) busy_threshold_ms_ = std::stoll(node_.config.text("busy-reply-threshold"));
    const bool is_slow = duration_ms() >= busy_threshold_ms_;
    // SCRIPT KILL and the BUSY error know only the script that has the lock.
    if (is_optimistic() && !try_lock_scripts()) {
        if (is_slow || client_.worker.locks.is_demanded()) lock_scripts_or_retry();
        return runs_again_ ? kRunsAgain : nullptr;
    }
    if (!is_slow) return nullptr;
    if (!node_.running_script.takes_long()) begin_taking_long();
    const bool is_clustered = client_.worker.coordinator != nullptr;
    // A planned stop waits for this thread before it ends the loop.
    const bool must_end =
        !client_.worker.serve_meanwhile(client_) || (is_clustered && node_.is_stopping.load());
    if (must_end && !kill()) leave();
    if (is_killed()) return kKilled;
    // From then on the commands of other nodes' clients fail.
    if (is_clustered && duration_ms() >= DeadlineExtensions::kLongestMs && kill()) return kTooLongForCluster;
    return nullptr;
}

void ScriptRun::begin_taking_long() {
    node_.running_script.set_takes_long();
    log_warning("Slow script: {} is still running after {} ms. {} stops it, unless it has written data",
                terms_.name, duration_ms(),
                terms_.kind == Scripts::Kind::script ? "SCRIPT KILL" : "FUNCTION KILL");
}

/// Shuts down during a script. Its partial changes are in memory and must not be saved, so the process exits
/// as in a crash. The log then has everything but this script.
void ScriptRun::leave() {
    if (!node_.environment.leave) return;
    log_warning("Script {} is still running: its writes are discarded", terms_.name);
    if (node_.store->log_enabled() && !node_.leaves_unsaved.load()) (void)node_.store->log().sync();
    node_.environment.leave();
}

void ScriptRun::log(int level, std::string_view text) {
    if (WorkspaceRun* const run = client_.worker.workspace_run) {
        run->workspace.add_changed_bytes(sizeof(std::string) + text.size());
        return void(run->result.log_lines.emplace_back(level, text));
    }
    if (!runs_again_ && is_optimistic()) lock_scripts_or_retry();  // a line can't be taken back
    if (!runs_again_) log_of_script(level, text);
}

}  // namespace torc
