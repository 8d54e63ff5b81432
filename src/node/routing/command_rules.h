// Describes a command to the routers, using the single server's code: its keys, whether it writes,
// and whether it is permitted. It is the adapter that keeps WorkerCore and NodeCore out of the routers.
//
// Thread rule: the worker's thread.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "node/local/core/command_databases.h"
#include "node/local/dispatch/command_keys.h"
#include "node/local/dispatch/gates.h"
#include "node/routing/retry_order.h"
#include "node/routing/route_choice.h"
#include "node/routing/route_input.h"

namespace torc {

class CommandRules {
  public:
    explicit CommandRules(WorkerCore& worker) : worker_(worker) {}

    // ---- For EXEC, these look at the whole transaction.
    bool is_write(const RouteInput& in) const { return holds_for_any(in.client, in.spec(), may_change_data); }
    bool has_scripts(const RouteInput& in) const { return holds_for_any(in.client, in.spec(), runs_script); }
    /// Whether a write has the right effect whatever this node has missed.
    static Blindness blindness(const RouteInput& in) {
        if (in.spec().blindness != nullptr) return in.spec().blindness(in.args);
        return runs_queue(in.spec()) ? blindness_of_queue(*in.client.state) : Blindness::none;
    }
    /// True for a transaction with KEYS, FLUSHDB or the like.
    bool queues_walk(const RouteInput& in) const {
        return runs_queue(in.spec()) && !in.client.state->multi_failed &&
               holds_for_any(in.client, in.spec(), walks_keys);
    }
    /// True if it may touch keys that it doesn't name.
    bool may_touch_any_key(const RouteInput& in) const { return has_scripts(in) || queues_walk(in); }
    /// True if a pattern of SORT may name keys of other slots.
    static bool sorts_across_slots(const RouteInput& in);
    /// True if this node's `enable-debug-command` admits the client.
    bool may_debug(const ClientState& client) const;
    /// The bytes that the command would add to the log.
    uint64_t bytes_added(const RouteInput& in) const {
        return data_added(*in.client.state, in.spec(), in.args);
    }
    /// Visits the cell names of the keys, in each database that the command may use.
    template <class Visit>
    void for_each_cell_name(const RouteInput& in, Visit visit) const {
        if ((in.spec().flags & kInternal) != 0) return for_each_key(in, visit);
        for (const DbId db : databases_of(worker_, *in.client.state, in.spec(), in.args))
            for_each_key(in, [&](std::string_view key) { visit(worker_.run.name_of(db, key).view()); });
    }
    template <class Visit>
    void for_each_key(const RouteInput& in, Visit visit) const {
        if (in.command.one_key) return visit(in.command.key.bytes);
        if (runs_queue(in.spec())) {
            for (const std::string& key : transaction_keys(*in.client.state)) visit(std::string_view(key));
            return;
        }
        for (const KeyPosition& key : key_positions(in.spec(), in.args))
            visit(in.args[static_cast<size_t>(key.index)]);
    }

    TouchedKeys touched_keys(const RouteInput& in) const;
    /// Adds the command's keys, and the other facts that need neither the peers nor a layer above this one.
    void add_facts(const RouteInput& in, const RingTable& ring, CommandFacts& command) const;

    /// The slot of one of the command's keys. Those of internal commands are cell names.
    SlotId slot_of(const RouteInput& in, std::string_view key) const {
        return (in.spec().flags & kInternal) != 0 ? key_slot(key) : worker_.run.slot_of(key);
    }
    /// Empty if the command has no keys or is malformed. The result is valid until the next call.
    std::span<const KeyPosition> key_positions(const CommandSpec& spec, Args args) const;

    /// True if the command may only run on another node, because this one is above `maxmemory`.
    bool is_out_of_memory() const { return worker_.out_of_memory; }
    /// The error of a write that the log refuses.
    std::string log_error() const { return log_refusal(worker_.node); }

    /// True if a command may cause a keyspace event or an invalidation on any node.
    bool may_notify() const {
        return worker_.node.notifier.reports_commands() ||
               (worker_.node.news_wishes.load(std::memory_order_relaxed) & KeyNews::kChanges) != 0;
    }
    HeldMessages& held_messages() const { return worker_.node.held_messages; }

    // ---- permissions
    bool is_permitted(ClientState& client, const CommandSpec& spec, Args args) const;
    /// The NOPERM error, if any. A denial is also noted in ACL LOG.
    std::optional<std::string> check_permission(ClientState& client, const CommandSpec& spec,
                                                Args args) const;
    /// The error, if any, of a command that has waited while its user's rules may have changed.
    std::optional<std::string> check_again(ClientState& client, const CommandSpec& spec, Args args) const;

  private:
    static Blindness blindness_of_queue(const ClientState& client);
    /// The keys of the queued commands, and the keys that are watched on this node.
    std::vector<std::string> transaction_keys(const ClientState& client) const;

    WorkerCore& worker_;
};

}  // namespace torc
