#include "node/routing/command_rules.h"

#include "commands/command_table.h"
#include "commands/keys/key_patterns.h"
#include "commands/server/debug.h"
#include "node/local/dispatch/script_retry.h"

namespace torc {

std::span<const KeyPosition> CommandRules::key_positions(const CommandSpec& spec, Args args) const {
    std::vector<KeyPosition>& positions = worker_.key_positions;
    positions.clear();
    if (!find_keys(spec, args, positions)) positions.clear();
    return positions;
}

std::vector<std::string> CommandRules::transaction_keys(const ClientState& client) const {
    std::vector<std::string> keys;
    for (const QueuedCommand& queued : client.queue) {
        const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
        for (const KeyPosition& key : key_positions(*queued.spec, words))
            keys.emplace_back(words[static_cast<size_t>(key.index)]);
    }
    if (client.watch != nullptr)
        for (const WatchState::Key& key : client.watch->keys) keys.push_back(key.name);
    return keys;
}

Blindness CommandRules::blindness_of_queue(const ClientState& client) {
    if (client.watch != nullptr) return Blindness::none;
    Blindness whole = Blindness::overwrites;
    for (const QueuedCommand& queued : client.queue) {
        if (queued.spec->blindness == nullptr) return Blindness::none;
        const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
        const Blindness own = queued.spec->blindness(words);
        if (own == Blindness::none) return own;
        if (own == Blindness::adds) whole = own;
    }
    return whole;
}

TouchedKeys CommandRules::touched_keys(const RouteInput& in) const {
    TouchedKeys keys;
    for_each_key(in, [&](std::string_view key) { keys.add(key); });
    if (may_touch_any_key(in)) keys.add_any();
    return keys;
}

bool CommandRules::sorts_across_slots(const RouteInput& in) {
    if (!runs_queue(in.spec())) return patterns_leave_slot(in.spec(), in.args);
    const ClientState& client = *in.client.state;
    return !client.multi_failed && std::ranges::any_of(client.queue, [](const QueuedCommand& queued) {
        if (queued.spec->key_pattern == nullptr) return false;
        const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
        return patterns_leave_slot(*queued.spec, words);
    });
}

void CommandRules::add_facts(const RouteInput& in, const RingTable& ring, CommandFacts& command) const {
    const CommandSpec& spec = in.spec();
    ClusterClient& state = in.client.cluster;
    KeyFacts& keys = command.keys;
    if (in.command.one_key) {
        keys.add_named(ring, in.command.key.bytes, {in.command.key.slot, may_change_data(spec)});
    } else if (runs_queue(spec)) {
        for_each_key(in, [&](std::string_view key) { keys.add_named(ring, key, {slot_of(in, key)}); });
    } else {
        for (const KeyPosition& position : key_positions(spec, in.args)) {
            const std::string_view key = in.args[static_cast<size_t>(position.index)];
            keys.add_named(ring, key,
                           {slot_of(in, key), may_change_data(spec) && may_change_key(position.flags)});
        }
    }
    command.is_from_client = in.is_from_client();
    command.is_from_primary = in.client.state->source_epoch != 0;
    command.is_flush_part = flushes_keys(spec) && state.request.walked_shards != nullptr;
    command.watches_on_coordinator = state.watch.slot >= 0;
    if (spec.spread == Spread::watch && command.watches_on_coordinator && !keys.has_linearizable)
        keys.add_slot(static_cast<SlotId>(state.watch.slot));

    command.may_touch_any_key = may_touch_any_key(in);
    if (!command.may_touch_any_key) return;
    state.command.needs_all_slots |= state.request.scripts_cross_slots && has_scripts(in);
    command.needs_all_slots = state.command.needs_all_slots;
    command.queues_walk = queues_walk(in);
    command.queues_flush = command.queues_walk && holds_for_any(in.client, spec, flushes_keys);
    command.sorts_across_slots = sorts_across_slots(in);
    command.must_switch_first =
        command.sorts_across_slots || (runs_queue(spec) && has_irreversible_script(*in.client.state));
}

bool CommandRules::may_debug(const ClientState& client) const {
    return may_send_debug(worker_.node.config, client);
}

bool CommandRules::is_permitted(ClientState& client, const CommandSpec& spec, Args args) const {
    return !worker_.node.users.check(client, spec, args);
}

std::optional<std::string> CommandRules::check_permission(ClientState& client, const CommandSpec& spec,
                                                          Args args) const {
    const Denial denial = worker_.node.users.check(client, spec, args);
    if (!denial) return std::nullopt;
    note_denial(worker_.node, client, denial, "toplevel");
    return "NOPERM " + denial_text(denial, client.user);
}

std::optional<std::string> CommandRules::check_again(ClientState& client, const CommandSpec& spec,
                                                     Args args) const {
    std::string why;
    if (is_still_permitted({worker_.node, worker_, client, spec, args}, why)) return std::nullopt;
    return why;
}

}  // namespace torc
