// The mode of a ring says how it runs commands on several slots (docs/internals/routing.md). It follows from
// the setting `cluster-coordinators` and from whether every owner holds every shard: see RingState::mode().
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace torc {

enum class RingMode : uint8_t { undecided, one, sharded, grown, all, provisional };

struct ModeTraits {
    bool has_one_coordinator = false;  // one node coordinates all keys, and the next takes them all over
    bool may_switch = false;           // the first command that needs several slots makes the mode `one`
    bool has_transactions = false;     // such a command runs as a cross-shard transaction
    bool acts_as_one_server = false;   // every node counts all subscribers, and gives each of them all events
    /// The one coordinator doesn't last, unless a command that needs several slots makes the mode `one`.
    bool is_provisional = false;

    /// True if a script that needs another slot gets it by running again.
    bool reaches_other_slots() const { return may_switch || has_transactions; }
};

struct ModeRow {
    std::string_view name;  // as TORC.RING shows it
    ModeTraits traits;
};

constexpr ModeRow mode_row(RingMode mode) {
    constexpr ModeRow kRows[] = {
        {"undecided", {.may_switch = true}},
        {"one", {.has_one_coordinator = true, .acts_as_one_server = true}},
        {"sharded", {.has_transactions = true}},
        {"grown", {.has_transactions = true, .acts_as_one_server = true}},
        {"all", {}},
        {"provisional", {.has_one_coordinator = true, .acts_as_one_server = true, .is_provisional = true}},
    };
    return kRows[static_cast<size_t>(mode)];
}

}  // namespace torc
