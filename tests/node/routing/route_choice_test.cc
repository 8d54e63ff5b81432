// The table of routes: each row is a command, and each column a mode of the ring.
#include "node/routing/route_choice.h"

#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <ranges>

#include "commands/command_table.h"
#include "node/local/core/spec_cache.h"
#include "node/local/dispatch/gates.h"

namespace torc {
namespace {
namespace route_choice_test {

using enum Route;
using Keys = RingFacts::Keys;

constexpr RingMode kModes[] = {RingMode::undecided, RingMode::one, RingMode::sharded,
                               RingMode::grown,     RingMode::all, RingMode::provisional};

/// What the ring and the connection add to the words of a command.
using Circumstances = std::function<void(RingFacts&, CommandFacts&)>;

struct Row {
    /// The keys `a` and `b` have different slots. EXEC is followed by the keys of its queue.
    std::string_view line;
    std::array<Route, 5> routes;
    Circumstances circumstances = [](RingFacts&, CommandFacts&) {};

    /// A provisional ring routes as mode `one`, but a client's command switches it as it does an undecided
    /// one.
    Route route_in(RingMode mode, const CommandFacts& command) const {
        if (mode != RingMode::provisional) return routes[static_cast<size_t>(mode)];
        const bool switches =
            command.is_from_client && route_in(RingMode::undecided, command) == need_one_coordinator;
        return switches ? need_one_coordinator : route_in(RingMode::one, command);
    }
};

constexpr std::array<Route, 5> always(Route route) {
    return {route, route, route, route, route};
}
/// The sharded and the grown ring route alike.
constexpr std::array<Route, 5> by_mode(Route undecided, Route one, Route sharded, Route all) {
    return {undecided, one, sharded, sharded, all};
}

Circumstances with(bool CommandFacts::* fact, bool value = true) {
    return [=](RingFacts&, CommandFacts& command) { command.*fact = value; };
}
Circumstances with(bool RingFacts::* fact) {
    return [=](RingFacts& ring, CommandFacts&) { ring.*fact = true; };
}
Circumstances with(bool KeyFacts::* fact) {
    return [=](RingFacts&, CommandFacts& command) { command.keys.*fact = true; };
}
template <class... Facts>
Circumstances with_all(Facts... facts) {
    return [=](RingFacts& ring, CommandFacts& command) { (with(facts)(ring, command), ...); };
}

CommandFacts facts_of(const RingTable& ring, const CommandSpec& spec, Args words) {
    std::vector<KeyPosition> positions;
    EXPECT_TRUE(runs_queue(spec) || find_keys(spec, words, positions));
    for (size_t i = 1; runs_queue(spec) && i < words.size(); ++i) positions.push_back({static_cast<int>(i)});
    CommandFacts command;
    for (const auto& [index, flags] : positions) {
        const std::string_view key = words[static_cast<size_t>(index)];
        command.keys.add_named(ring, key,
                               {ring.slot_of(key), may_change_data(spec) && may_change_key(flags)});
    }
    command.may_touch_any_key = runs_script(spec);
    return command;
}

/// With Keys::some, the keys that begin with "lin" are linearizable.
void expect_routes(Keys linearizable, const std::vector<Row>& rows) {
    RingState state;
    if (linearizable != Keys::none) state.linearizable.prefixes = {linearizable == Keys::all ? "" : "lin"};
    const RingTable table(state);
    for (size_t number = 0; number < rows.size(); ++number) {
        const Row& row = rows[number];
        std::vector<std::string_view> words;
        for (const auto word : std::views::split(row.line, ' ')) words.emplace_back(word.begin(), word.end());
        const CommandSpec* const spec = CommandTable::instance().find(words.front());
        ASSERT_NE(spec, nullptr) << row.line;
        for (const RingMode mode : kModes) {
            if (mode == RingMode::provisional && linearizable != Keys::none) continue;
            RingFacts ring{.mode = mode_row(mode).traits, .linearizable = linearizable};
            ring.has_one_group = linearizable != Keys::none && mode == RingMode::one;
            ring.lacks_keys = ring.mode.has_transactions;
            CommandFacts command = facts_of(table, *spec, words);
            row.circumstances(ring, command);
            EXPECT_EQ(choose_route(ring, *spec, command), row.route_in(mode, command))
                << "row " << number << ", " << row.line << ", in mode " << mode_row(mode).name;
        }
    }
}

constexpr auto kAnyKey = &CommandFacts::may_touch_any_key;
constexpr auto kWalk = &CommandFacts::queues_walk;
constexpr auto kNeedsAll = by_mode(need_one_coordinator, one_coordinator, transaction, need_one_coordinator);
constexpr auto kWritesOne = by_mode(written_slot, one_coordinator, written_slot, written_slot);

TEST(RouteChoice, LeaderlessKeys) {
    expect_routes(Keys::none,
                  {
                      {"SET a 1", always(coordinator)},
                      {"RENAME a {a}b", always(coordinator)},
                      {"EVAL script 1 a", always(coordinator)},
                      {"EXEC a {a}b", always(coordinator)},
                      {"MGET a b", by_mode(read, one_coordinator, read, read)},
                      {"MSET a 1 b 2", by_mode(split, one_coordinator, split, split)},
                      {"SINTER a b", by_mode(read, one_coordinator, transaction, read)},
                      {"SINTERSTORE a b", by_mode(written_slot, one_coordinator, transaction, written_slot)},
                      {"RENAME a b", kNeedsAll},
                      {"BLPOP a b 0", kNeedsAll},
                      {"XREADGROUP GROUP g c STREAMS a b > >", kNeedsAll},
                      {"EVAL script 2 a b", kNeedsAll},
                      {"EXEC a b", kNeedsAll},
                  });
}

TEST(RouteChoice, ACommandThatWritesOneSlotPrefersAvailabilityToATransaction) {
    expect_routes(Keys::none, {
                                  {"SINTERSTORE a b", kWritesOne, with(&CommandFacts::is_level_one)},
                                  {"SINTERSTORE a b", kWritesOne, with(&CommandFacts::lacks_quorum)},
                                  {"SINTERSTORE a b", kWritesOne, with(&CommandFacts::is_from_client, false)},
                                  {"SINTERSTORE a b", kWritesOne, with(&CommandFacts::is_from_primary)},
                                  {"RENAME a b", kNeedsAll,
                                   with_all(&CommandFacts::is_level_one, &CommandFacts::lacks_quorum)},
                              });
}

TEST(RouteChoice, KeysThatACommandDoesNotName) {
    constexpr auto kAfterRetry =
        by_mode(need_one_coordinator, coordinator, transaction, need_one_coordinator);
    const Circumstances sorts = with_all(&CommandFacts::sorts_across_slots, &CommandFacts::must_switch_first);
    const Circumstances sorts_on_sharded_ring = [&](RingFacts& ring, CommandFacts& command) {
        sorts(ring, command);
        ring.lacks_keys = !ring.mode.may_switch;
    };
    expect_routes(
        Keys::none,
        {
            {"EVAL script 0", by_mode(here_in_order, one_coordinator, here_in_order, here_in_order)},
            {"EVAL script 0", kNeedsAll, with(&CommandFacts::needs_all_slots)},
            {"EVAL script 1 a", kAfterRetry, with(&CommandFacts::needs_all_slots)},
            {"EXEC", by_mode(here, one_coordinator, here, here), with(kAnyKey)},
            {"EXEC", kNeedsAll, with_all(kAnyKey, kWalk)},
            {"SORT a BY w*", by_mode(need_one_coordinator, coordinator, transaction, coordinator), sorts},
            {"SORT a BY w* STORE b",
             by_mode(need_one_coordinator, one_coordinator, transaction, refuse_pattern),
             sorts_on_sharded_ring},
        });
}

TEST(RouteChoice, CommandsWithoutKeys) {
    expect_routes(Keys::none,
                  {
                      {"PING", always(here)},
                      {"SUBSCRIBE a", always(here)},
                      {"SPUBLISH a 1", always(here)},
                      {"EXEC", always(here)},
                      {"BGSAVE", always(here_in_order)},
                      {"INFO", always(key_counts)},
                      {"WAIT 1 0", always(wait)},
                      {"TORC.ON node PING", always(named_node)},
                      {"KEYS *", always(whole_keyspace)},
                      {"SCAN 0", always(whole_keyspace)},
                      {"FLUSHALL", always(flush)},
                      {"FLUSHALL", always(whole_keyspace), with(&CommandFacts::is_from_client, false)},
                  });
}

TEST(RouteChoice, Watches) {
    constexpr auto kRead = &CommandFacts::has_read_versions;
    constexpr auto kVersions = &CommandFacts::watches_versions;
    constexpr auto kTwoSlots =
        by_mode(need_one_coordinator, one_coordinator, watch_versions, need_one_coordinator);
    expect_routes(
        Keys::none,
        {
            {"WATCH a", by_mode(coordinator, coordinator, watch_versions, coordinator)},
            {"WATCH a", always(coordinator), with(kRead)},
            {"WATCH a b", kTwoSlots},
            {"WATCH a b", kTwoSlots, with(kRead)},
            {"WATCH a b", always(coordinator), with(&CommandFacts::is_from_client, false)},
            {"EXEC", always(coordinator), with(&CommandFacts::watches_on_coordinator)},
            {"EXEC a", always(coordinator), with(kVersions)},
            {"EXEC a", by_mode(coordinator, coordinator, transaction, coordinator),
             with_all(kVersions, kAnyKey)},
            {"EXEC a", always(coordinator), with_all(kVersions, kAnyKey, &CommandFacts::lacks_quorum)},
            {"EXEC a b", always(Route::abort), with(&CommandFacts::watch_is_lost)},
        });
}

TEST(RouteChoice, KeysThatMoveForColocation) {
    constexpr auto kMoving = &KeyFacts::has_moving;
    constexpr auto kMove = &RingFacts::moves_keys;
    constexpr auto kLocked = by_mode(coordinator, coordinator, transaction, coordinator);
    expect_routes(Keys::none,
                  {
                      {"SET a 1", kLocked, with(kMoving)},
                      {"SET a 1", kLocked, with_all(kMoving, &CommandFacts::is_from_primary)},
                      {"MSET a 1 b 2", by_mode(split, one_coordinator, transaction, split), with(kMoving)},
                      {"KEYS *", always(walk_after_move), with(kMove)},
                      {"FLUSHALL", always(walk_after_move), with(kMove)},
                      {"KEYS *", always(whole_keyspace), with_all(kMove, &CommandFacts::walks_own_share)},
                      {"SCAN 0", always(whole_keyspace), with(kMove)},
                      {"RANDOMKEY", always(whole_keyspace), with(kMove)},
                  });
}

TEST(RouteChoice, LinearizableKeys) {
    constexpr auto kNeedsOneGroup = by_mode(need_one_group, leader, transaction, need_one_group);
    constexpr auto kSplit = by_mode(need_one_group, leader, transaction, split_with_leaders);
    expect_routes(
        Keys::all,
        {
            {"SET a 1", always(leader)},
            {"EXEC a {a}b", always(leader)},
            {"WATCH a", always(leader), with(&CommandFacts::has_read_versions)},
            {"MGET a b", kSplit},
            {"MSET a 1 b 2", kSplit},
            {"SINTER a b", kNeedsOneGroup, with(&CommandFacts::is_level_one)},
            {"RENAME a b", kNeedsOneGroup},
            {"EXEC a b", kNeedsOneGroup},
            {"EVAL script 0", by_mode(here_in_order, leader, here_in_order, here_in_order)},
            {"EVAL script 0", kNeedsOneGroup, with(&CommandFacts::needs_all_slots)},
            {"EXEC", kNeedsOneGroup, with_all(kAnyKey, kWalk)},
            {"KEYS *", by_mode(whole_keyspace, leader, whole_keyspace, whole_keyspace)},
            {"KEYS *", always(whole_keyspace), with(&CommandFacts::walks_own_share)},
            {"FLUSHALL", by_mode(flush_with_leaders, leader, flush_with_leaders, flush_with_leaders)},
            {"FLUSHALL", always(flush_part), with(&CommandFacts::is_flush_part)},
            {"WAIT 1 0", always(wait)},
            {"WAIT 1 0", always(wait_with_leaders), with(&CommandFacts::wrote_linearizable)},
        });
}

TEST(RouteChoice, KeysOfBothLevels) {
    constexpr auto kSplit =
        by_mode(split_with_leaders, refuse_levels, split_with_leaders, split_with_leaders);
    constexpr auto kSwitch = &RingFacts::switches_levels;
    expect_routes(Keys::some,
                  {
                      {"SET a 1", always(coordinator)},
                      {"SET lin 1", always(leader)},
                      {"MSET a 1 lin 2", kSplit},
                      {"MSET {lin} 1 lin 2", always(refuse_levels)},
                      {"RENAME a lin", always(refuse_levels)},
                      {"EXEC a lin", always(refuse_levels)},
                      {"EXEC", by_mode(refuse_levels, refuse_levels, transaction, refuse_levels),
                       with_all(kAnyKey, kWalk, &CommandFacts::queues_flush)},
                      {"KEYS *", always(whole_keyspace)},
                      {"FLUSHALL", always(flush_with_leaders)},
                      {"SET a 1", always(coordinator), with(kSwitch)},
                      {"SET a 1", always(await_levels), with_all(kSwitch, &KeyFacts::has_switching)},
                      {"FLUSHALL", always(await_levels), with(kSwitch)},
                      {"EVAL script 0", always(await_levels), with(kSwitch)},
                  });
}

/// The Router takes this route without asking.
TEST(RouteChoice, EveryCommandOnOneLeaderlessKeyGoesToItsCoordinator) {
    const RingTable table{RingState()};
    size_t commands = 0;
    for (const CommandSpec* const spec : CommandTable::instance().all()) {
        if (one_key_position(*spec) == 0) continue;
        ++commands;
        CommandFacts command;
        command.keys.add_named(table, "a", {table.slot_of("a"), may_change_data(*spec)});
        command.may_touch_any_key = runs_script(*spec);
        for (const RingMode mode : kModes)
            EXPECT_EQ(choose_route({.mode = mode_row(mode).traits}, *spec, command), coordinator)
                << spec->name;
    }
    EXPECT_GT(commands, 100U);
}

}  // namespace route_choice_test
}  // namespace
}  // namespace torc
