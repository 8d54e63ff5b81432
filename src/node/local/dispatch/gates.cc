#include "node/local/dispatch/gates.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/script_flags.h"
#include "bus/bus_message.h"
#include "bus/size_limits.h"
#include "commands/connection/client_info.h"
#include "commands/functions.h"
#include "commands/node_view.h"
#include "commands/script/expanded_evalsha.h"
#include "commands/script/shebang.h"
#include "commands/scripts.h"
#include "commands/server/built_in_modules.h"
#include "commands/transactions.h"
#include "control/control_plane.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "keyspace/cluster_state/replica_disks.h"
#include "keyspace/indexing/indexer.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/disk_faults.h"
#include "node/local/dispatch/index_gate.h"
#include "node/local/dispatch/min_replicas.h"
#include "rdb/module_data.h"
#include "rdb/module_payload.h"
#include "rdb/rdb_mark.h"
#include "repl/paged/paged_cell.h"
#include "types/table/type_table.h"

namespace torc {
namespace {

bool has(const GateInput& in, uint64_t flags) {
    return (in.spec.flags & flags) != 0;
}

bool authenticated(const GateInput& in, std::string& why) {
    if (in.client.authenticated || has(in, kNoAuth)) return true;
    why = "NOAUTH Authentication required.";
    return false;
}

[[gnu::noinline]] bool is_permitted_as_evalsha(const GateInput& in) {
    if (!in.client.origin_user || !is_expanded_evalsha(in.spec, in.args)) return false;
    const OriginalEvalsha original(in.spec, in.args);
    return !in.node.users.check(in.client, original.spec, original.words);
}

bool permitted(const GateInput& in, std::string& why) {
    const Denial denial = in.node.users.check(in.client, in.spec, in.args);
    if (!denial || is_permitted_as_evalsha(in)) return true;
    note_denial(in.node, in.client, denial, in.client.in_multi ? "multi" : "toplevel");
    why = "NOPERM " + denial_text(denial, in.client.user);
    return false;
}

/// In RESP2 a client couldn't tell replies from messages.
bool allowed_while_listening(const GateInput& in, std::string& why) {
    if (__builtin_expect(!is_listening(in.client), 1) || in.client.protocol == 3 || has(in, kWhileListening))
        return true;
    why = fmt::format(
        "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in "
        "this context",
        in.spec.name);
    return false;
}

bool allowed_in_transactions(const GateInput& in, std::string& why) {
    if (!in.client.in_multi || !has(in, kNoMulti)) return true;
    why = "ERR Command not allowed inside a transaction";
    return false;
}

constexpr uint64_t kCollections = kCatHash | kCatList | kCatSet | kCatSortedSet | kCatGeo | kCatStream;

/// RESTORE's payload begins with its type, of which 0 is a string.
bool may_make_collection(const GateInput& in) {
    if ((in.spec.categories & kCollections) != 0) return true;
    return has(in, kTakesPayload) && in.args.size() > 3 && !in.args[3].starts_with('\0');
}

/// Behind a key's metadata a payload may have any type.
bool uses_module_value(const GateInput& in) {
    if (in.spec.categories >= kCatFirstModule) return true;
    if (!has(in, kTakesPayload) || in.args.size() <= 3 || in.args[3].empty()) return false;
    const auto first = static_cast<uint8_t>(in.args[3][0]);
    return first == kModuleType || first == rdb_mark::kKeyMetadata;
}

/// A payload of an unknown module waits for the oldest type, and is then refused by its command.
uint16_t needed_bus_version(const GateInput& in) {
    for (const TypeRow& row : module_type_rows())
        if ((in.spec.categories & module_category(row.type)) != 0) return row.first_bus_version;
    const ModuleFormat* const format = module_format_in(in.args[3]);
    return (format != nullptr ? type_row(format->type) : module_type_rows().front()).first_bus_version;
}

bool members_know_module_values(const GateInput& in, std::string& why) {
    const uint16_t needed = needed_bus_version(in);
    if (in.worker.run.cells->cluster().common_bus_version.load(std::memory_order_relaxed) >= needed)
        return true;
    std::string types;
    for (const TypeRow& row : module_type_rows())
        if (row.first_bus_version == needed) types.append(types.empty() ? "" : " and ").append(row.plural);
    why = fmt::format("ERR {} need a release that has them on every node of the cluster", types);
    return false;
}

bool fits_cluster(const GateInput& in, std::string& why) {
    if (__builtin_expect(in.worker.coordinator == nullptr, 1)) return true;
    if (uses_module_value(in)) return members_know_module_values(in, why);
    if (!may_make_collection(in)) return true;
    const Peer* const older = in.worker.coordinator->knows_strings_only();
    if (__builtin_expect(older == nullptr, 1)) return true;
    why = fmt::format("ERR the node {}:{} runs a version that knows strings only: upgrade it before this cluster can hold "
                      "lists, sets, sorted sets, hashes and streams",
                      older->bus.host, older->bus.port);
    return false;
}

/// What a followed server sends is taken whatever the limit (replica-ignore-maxmemory): refusing it would lose it.
bool comes_from_source(const GateInput& in) {
    return in.client.source_epoch != 0;
}

/// Only the leader of a consensus group judges whether a write fits, since its followers take all entries.
bool may_go_to_leader(const GateInput& in) {
    const bool uses_keys_now = runs_queue(in.spec) || (!in.spec.keys.empty() && !in.client.in_multi);
    return uses_keys_now && in.worker.coordinator->topology().ring->has_levels();
}

bool fits_memory(const GateInput& in, std::string& why) {
    in.worker.out_of_memory = in.worker.has_no_room = false;
    const int64_t limit = in.node.config.live.maxmemory_bytes.load(std::memory_order_relaxed);
    if (__builtin_expect(limit == 0, 1) || in.node.loading.load(std::memory_order_acquire)) return true;
    if (__builtin_expect(in.node.indexer->is_full(), 0) && !spares_full_indexes(in, why)) return false;
    // Commands that free memory, and reads, go on; the attempt to make room is for those that need it.
    bool needs_room = has(in, kDenyOom);
    if (in.client.in_multi && runs_queue(in.spec))
        for (const QueuedCommand& queued : in.client.queue)
            needs_room |= (queued.spec->flags & kDenyOom) != 0;
    if (in.node.store->used_bytes() <= static_cast<uint64_t>(limit)) return true;
    if (in.worker.make_room()) return true;
    if (comes_from_source(in)) return true;
    in.worker.has_no_room = true;
    if (!needs_room) return true;
    // Where each node deletes what it decides about, there may be room on the one where this runs: the
    // coordinator looks again.
    in.worker.out_of_memory =
        in.worker.coordinator != nullptr && !has(in, kInternal) && (in.node.evicts() || may_go_to_leader(in));
    if (in.worker.out_of_memory) return true;
    why = kOutOfMemory;
    return false;
}

bool ends_writing_transaction(const GateInput& in) {
    return in.client.in_multi && runs_queue(in.spec) &&
           std::ranges::any_of(in.client.queue, [](const QueuedCommand& queued) {
               return (queued.spec->flags & kWrite) != 0;
           });
}

bool cluster_is_replica(const GateInput& in) {
    return in.worker.coordinator != nullptr && in.node.control->follower_claim().holder() != 0;
}

bool replica_allows(const GateInput& in, std::string& why) {
    if (!in.node.config.live.replica_read_only.load(std::memory_order_relaxed)) return true;
    if (!has(in, kWrite) && !ends_writing_transaction(in)) return true;
    why = "READONLY You can't write against a read only replica.";
    return false;
}

/// A node that has just resumed may forward its clients' writes before it has heard of the claim. And a
/// blocking command may have waited since before the claim; a primary sends none.
bool is_forwarded_for_client(const GateInput& in) {
    if (!cluster_is_replica(in) || has(in, kInternal)) return false;
    if (may_wait_for_elements(in.spec)) return true;
    const ForwardSource& source = in.node.clients.core_of(in.client).cluster.request.source;
    return source.origin != 0 && source.origin != in.node.control->follower_claim().holder() &&
           (source.op & ForwardSource::kRelayBit) == 0;
}

/// A server or cluster that follows a primary has its data, and no other.
bool may_write_here(const GateInput& in, std::string& why) {
    if (__builtin_expect(in.node.follow.epoch() == 0 && !cluster_is_replica(in), 1)) return true;
    return (in.client.user == kPeerUser && !is_forwarded_for_client(in)) || replica_allows(in, why);
}

/// The client's node can't tell whether a script will write, so the node that runs it judges for any client.
bool script_may_write_here(const GateInput& in, std::string& why) {
    return cluster_is_replica(in) && !comes_from_source(in) ? replica_allows(in, why) : may_write_here(in, why);
}

/// Not checked again inside a transaction, which would then be applied in part.
bool has_enough_replicas(const GateInput& in, std::string& why) {
    if (__builtin_expect(in.node.config.live.min_replicas_to_write.load(std::memory_order_relaxed) == 0, 1))
        return true;
    if ((!has(in, kWrite) && !ends_writing_transaction(in)) || !command_lacks_replicas(in)) return true;
    why = kTooFewReplicas;
    return false;
}

/// A node on its own asks under the command's locks; one of a cluster may send it on without taking any.
bool source_is_followed(const GateInput& in, std::string& why) {
    if (__builtin_expect(!comes_from_source(in), 1) || in.worker.coordinator == nullptr) return true;
    if (in.client.source_epoch == in.node.follow.epoch()) return true;
    why = "ERR This node no longer replicates from that primary";
    return false;
}

bool has_fresh_data(const GateInput& in, std::string& why) {
    if (__builtin_expect(in.node.follow.epoch() == 0, 1) || has(in, kStale) || in.node.follow.is_linked()) return true;
    if (in.node.config.live.replica_serves_stale.load(std::memory_order_relaxed) || in.client.user == kPeerUser)
        return true;
    why = "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
    return false;
}

/// SHUTDOWN but with NOSAVE (or ABORT): half a script can't be saved.
bool ends_with_saving(const GateInput& in) {
    if (!has(in, kShutsDown)) return false;
    return std::ranges::none_of(in.args.subspan(1), [](std::string_view word) {
        return word_is(word, "nosave") || word_is(word, "abort");
    });
}

/// A cell without a value is another node's deletion.
bool merges_deletions_only(const GateInput& in) {
    if (!has(in, kInternal) || in.spec.keys.empty() || in.spec.keys[0].step != 2) return false;
    for (size_t i = 2; i < in.args.size(); i += 2) {
        const auto cell = CellView::parse(in.args[i]);
        if (!cell || cell->exists()) return false;
    }
    return true;
}

bool own_log_works(const GateInput& in, std::string& why) {
    // As in Redis, so that who asks by it learns of the trouble: an entry of usual size wouldn't be taken.
    constexpr uint64_t kUsualEntry = 10 << 10;
    const bool asks = has(in, kHealthCheck);
    if (!has(in, kWrite) && !asks && !ends_writing_transaction(in)) return true;
    const uint64_t added = asks ? kUsualEntry : data_added(in.client, in.spec, in.args);
    if (__builtin_expect(!in.node.log_is_failing(), 1) &&
        (added == 0 ||
         __builtin_expect(in.node.log_growth(added + in.worker.batch.byte_size()) != Log::Growth::refused, 1) ||
         has(in, kNeedsOwnCopy) || merges_deletions_only(in)))  // JoinOp has borrowed the space
        return true;
    if (has(in, kNeedsOwnCopy) && in.node.may_merge_unlogged(added)) return true;
    why = log_refusal(in.node);
    return false;
}

/// On a cluster another node may run the command: the coordinator looks again (ClusterHooks::route).
bool log_works(const GateInput& in, std::string& why) {
    const bool is_routed = !has(in, kInternal) || has(in, kTransactionStep);
    return (in.worker.coordinator != nullptr && is_routed) || own_log_works(in, why);
}

/// Returns false if a script on linearizable keys must add no data, because too few replicas could store it.
bool replicas_have_room(const GateInput& in, std::string& why) {
    const RunningCommand& run = in.worker.run;
    if (!run.is_linearizable) return true;
    const ShardId shard = run.known.empty() ? 0 : run.known.front().shard();
    if (!ReplicaDisks(*run.topology, *in.node.cluster).lacks_room(shard)) return true;
    why = kReplicasLackRoom;
    return false;
}

bool fits_entry_limit(const GateInput& in, std::string& why) {
    // A cell or a transaction's step may hold many entries, which their coordinator has accepted.
    if (!has(in, kWrite) || has(in, kInternal)) return true;
    const auto limit =
        static_cast<uint64_t>(in.node.config.live.max_entry_bytes.load(std::memory_order_relaxed));
    for (const std::string_view arg : in.args)
        if (__builtin_expect(arg.size() > limit, 0)) {
            why = "ERR entry is larger than max-entry-size";
            return false;
        }
    return true;
}

bool saves_no_half_script(const GateInput& in, std::string& why) {
    if (__builtin_expect(!has(in, kAdmin), 1) || !in.node.running_script.takes_long() || !ends_with_saving(in))
        return true;
    why = in.node.running_script.busy_error();
    return false;
}

/// Beyond what Redis allows, whoever looks into the trouble is answered.
bool allowed_meanwhile(const GateInput& in, std::string& why) {
    const bool needs_data = !in.spec.keys.empty() || has(in, kWalksShards | kRunsCommands | kWrite);
    const bool is_of_use = has(in, kAllowBusy) || (in.spec.categories & kCatConnection) != 0;
    const bool needs_peers = in.worker.coordinator != nullptr && in.spec.spread != Spread::none;
    if (is_of_use && !needs_data && !needs_peers) return true;
    why = in.node.running_script.busy_error();
    return false;
}

bool loaded(const GateInput& in, std::string& why) {
    const bool is_served = !in.node.loading.load(std::memory_order_acquire) &&
                           (!in.node.importing.load(std::memory_order_relaxed) || in.client.user == kPeerUser);
    if (__builtin_expect(is_served, 1) || has(in, kLoading)) return true;
    why = "LOADING Redis is loading the dataset in memory";
    return false;
}

/// The order is the one in which redis-server looks.
template <auto... kGates>
bool pass_all(const GateInput& in, std::string& why) {
    return (kGates(in, why) && ...);
}

/// Empty if the script is unknown. A forwarded one may be known only to its link so far.
std::string source_of(const GateInput& in, std::string_view sha1) {
    if (auto cached = in.node.view->scripts().source(sha1)) return std::move(*cached);
    const ClientCore& client = in.node.clients.core_of(in.client);
    if (client.feeder == nullptr) return {};
    return std::string(in.worker.coordinator->forwarded_script(client, lower_case(sha1)).value_or(""));
}

/// What the script or function that this command runs says of itself.
uint32_t declared_flags(const GateInput& in, const CommandSpec& spec, std::string_view script) {
    if ((spec.flags & (kScriptBySource | kScriptBySha1)) == 0) {
        for (const auto& library : in.node.view->functions().libraries())
            for (const Functions::Function& function : library->functions)
                if (function.name == script) return function.flags;
        return 0;
    }
    const std::string source = (spec.flags & kScriptBySource) != 0 ? std::string(script) : source_of(in, script);
    const auto head = read_script_head(source);
    return head ? head->flags : 0;
}

template <class Words>
bool may_have_effects(const GateInput& in, const CommandSpec& spec, const Words& words) {
    if ((spec.flags & kMayReplicate) != 0) return true;  // Redis pauses it, since it may write there
    if (!runs_lua(spec) || (spec.flags & kReadonly) != 0) return has_effects(spec);
    return (declared_flags(in, spec, words[1]) & kScriptNoWrites) == 0;
}

}  // namespace

bool is_still_permitted(const GateInput& in, std::string& why) {
    return permitted(in, why);
}

bool has_effects(const CommandSpec& spec) {
    return (spec.flags & (kWrite | kPublishes)) != 0;
}

bool is_paused(const GateInput& in) {
    if (has(in, kAdmin)) return false;
    const bool is_about_data = !in.spec.keys.empty() || has(in, kControl | kWalksShards);
    const bool is_clients_ping = has(in, kHealthCheck) && in.client.user != kPeerUser;
    if ((is_about_data || is_clients_ping) && in.node.pause.holds(false, in.worker.now_ms)) return true;
    if (!is_replicated(in.spec)) return false;  // a read may have to merge what other nodes have written
    if (!runs_queue(in.spec)) return may_have_effects(in, in.spec, in.args);
    return std::ranges::any_of(in.client.queue, [&](const QueuedCommand& queued) {
        return may_have_effects(in, *queued.spec, queued.words);
    });
}

void note_denial(NodeCore& node, ClientState& client, const Denial& denial, std::string_view context) {
    constexpr std::string_view kReasons[] = {"", "command", "key", "channel"};
    const int64_t now_ms = node.environment.clock.wall_ms();
    RefusedAccess refused;
    refused.reason = kReasons[static_cast<size_t>(denial.reason)];
    refused.context = context;
    refused.object = denial.object;
    refused.user = client.user;
    refused.client = client_line(client, *node.transactions, now_ms);
    refused.client.pop_back();
    refused.first_ms = refused.last_ms = now_ms;
    node.users.note(std::move(refused), static_cast<size_t>(std::stoll(node.config.text("acllog-max-len"))));
}

bool frees_space(const CommandSpec& spec) {
    if ((spec.flags & kWrite) == 0) return false;
    if (spec.keys.empty()) return (spec.flags & (kLocksAll | kLocksScan)) != 0;  // flushes
    const uint32_t removes = (spec.flags & kInternal) != 0 ? kKeyDelete : kKeyRM;
    return std::ranges::all_of(spec.keys, [&](const KeySpec& key) { return (key.flags & removes) != 0; });
}

uint64_t data_added(const ClientState& client, const CommandSpec& spec, Args args) {
    const auto adds = [](const CommandSpec& one) { return (one.flags & kWrite) != 0 && !frees_space(one); };
    uint64_t bytes = 0;
    if (runs_queue(spec)) {
        for (const QueuedCommand& queued : client.queue)
            if (adds(*queued.spec))
                for (const std::string& word : queued.words) bytes += word.size();
    } else if (adds(spec)) {
        for (const std::string_view word : args) bytes += word.size();
    }
    return bytes;
}

std::string log_refusal(const NodeCore& node) {
    if (!node.log_is_failing())
        return "MISCONF The disk is full. Commands that add data are refused until there's room again; "
               "deletions still work.";
    const std::string cause = node.log_is_abandoned ? "a disk call does not return" : node.store->log().state_message();
    return "MISCONF Torc can't write its log (" + cause +
           "). Commands that change data are refused until it can; see the server's log.";
}

bool fits_one_cell(const WorkerCore& worker, DbId db, const CommandSpec& spec, Args args, std::string& why) {
    const bool copies_first_key =
        (spec.categories & kCatKeyspace) != 0 && (spec.flags & kMovableKeys) == 0 &&
        (spec.keys.size() == 2 || (spec.keys.size() == 1 && (spec.flags & kOtherDb) != 0));
    if (!copies_first_key) return true;
    Store& store = worker.run.store;
    const CellName name = worker.run.name_of(db, args[1]);
    const Record* const source = store.lookup(0, make_key_ref(name.view(), store.hash_seed())).record;
    const size_t limit = std::clamp(static_cast<size_t>(worker.node.config.live.proto_max_bulk_bytes.load()),
                                    kOneFrameLimits.collection_bytes, worker.run.cells->size_limits->collection_bytes);
    if (source == nullptr || !is_heavy_collection(source->value(), limit)) return true;
    why = fmt::format("ERR a collection above {} MB can't be copied or renamed on a cluster", limit >> 20);
    return false;
}

/// A script's changes stay in memory until it ends, and are copied on their way into the log. They may exceed
/// maxmemory, as in Redis. A third above the automatic limit, though, the machine's memory ends.
static bool script_exhausts_machine(const GateInput& in) {
    const LiveSettings& live = in.node.config.live;
    if (!live.has_automatic_limit()) return false;
    const auto limit = static_cast<uint64_t>(live.maxmemory_bytes.load());
    return in.node.store->used_bytes() + 3 * in.worker.batch.byte_size() > limit + limit / 3;
}

bool may_run_inside(const GateInput& in, std::string& why) {
    if (has(in, kDenyOom) && (in.worker.has_no_room || script_exhausts_machine(in))) {
        why = kOutOfMemory;
        return false;
    }
    return pass_all<fits_cluster, script_may_write_here, fits_entry_limit>(in, why);
}

bool logs_take_inner_command(const GateInput& in, bool counts_as_adding, std::string& why) {
    if (in.worker.coordinator != nullptr && (!has(in, kWrite) || in.worker.workspace_run != nullptr)) return true;
    if (counts_as_adding && in.node.log_refuses_data()) {
        why = log_refusal(in.node);
        return false;
    }
    return own_log_works(in, why) && ((frees_space(in.spec) && !counts_as_adding) || replicas_have_room(in, why));
}

bool may_run_meanwhile(const GateInput& in, std::string& why) {
    return pass_all<authenticated, permitted, allowed_while_listening, allowed_in_transactions, saves_no_half_script,
                    allowed_meanwhile>(in, why);
}

bool waits_for_flush(const GateInput& in) {
    if (in.worker.run.walk.flush_steps == 0 || in.node.running_script.takes_long()) return false;
    std::string why;
    return has(in, kAdmin) || !allowed_meanwhile(in, why);
}

bool lasting_gates_are_open(const NodeCore& node, const ClientState& client) {
    return client.authenticated && client.access != nullptr && client.access->is_unrestricted() &&
           !node.indexer->is_full() &&
           !is_listening(client) && !client.in_multi && client.source_epoch == 0 &&
           node.config.live.min_replicas_to_write.load(std::memory_order_relaxed) == 0 &&
           !node.loading.load(std::memory_order_acquire) && !node.importing.load(std::memory_order_relaxed);
}

bool may_run(const GateInput& in, std::string& why) {
    return pass_all<authenticated, permitted, allowed_while_listening, allowed_in_transactions, fits_cluster, fits_memory, log_works,
                    has_enough_replicas, may_write_here, source_is_followed, fits_entry_limit, has_fresh_data, loaded,
                    saves_no_half_script>(in, why);
}

}  // namespace torc
