// A ring's co-location rules, and the change of them that is under way (docs/internals/colocation.md).
//
//   settled --> announced --> moving --> settled
//                  |             \--> returning --> settled, with the earlier rules
//                  \--> settled, with the earlier rules
//
// During a change, a key whose slot differs under the two sets of rules is *moving*. Its value is in either
// slot, so its commands run as transactions that lock both.
//
// Thread rule: values.
#pragma once

#include <boost/container/static_vector.hpp>
#include <optional>

#include "cluster/wire/colocation_rules.h"

namespace torc {

/// The reason for refusing some other ring steps during a change.
inline constexpr std::string_view kKeysAreMoving = "keys are being co-located";
/// The error of a command that can't run on moving keys.
inline constexpr std::string_view kTryAfterMove =
    "TRYAGAIN keys are being co-located; the command was not applied";

/// A requested change. Applying it a second time changes nothing more.
struct ColocationEdit {
    std::vector<ColocationRule> added = {};
    std::vector<RulePattern> removed = {};
    std::optional<bool> learns = std::nullopt;
};

struct Colocation {
    enum class Phase : uint8_t {
        settled,
        announced,  // `other` has the coming rules. Some members may not know them yet, so no key moves
        moving,     // `other` has the earlier rules
        returning,  // a key couldn't move, and all go back. `other` has the rules that have failed
    };

    ColocationRules rules;  // they say where a new key is stored
    ColocationRules other;
    Phase phase = Phase::settled;
    /// Rises whenever keys begin or cease to move.
    uint64_t generation = 0;
    /// The last generation of a move that took keys out of a rule's slot; 0: none.
    uint64_t released_in = 0;
    bool learns = true;

    bool is_changing() const { return phase != Phase::settled; }
    bool moves_keys() const { return phase >= Phase::moving; }
    bool has_rules() const { return !rules.empty() || is_changing(); }
    bool has_had_rules() const { return generation != 0 || is_changing(); }

    /// The second slot of a moving key; nothing for any other key.
    std::optional<SlotId> other_slot_of(std::string_view key) const;
    bool is_moving(std::string_view key) const {
        return __builtin_expect(is_changing(), 0) && other_slot_of(key);
    }
    /// The slots that may have the key's value: its usual one, and the second one of a moving key.
    boost::container::static_vector<SlotId, 2> slots_of(std::string_view key) const;
    /// Visits the key's cell name, and the second one of a moving key.
    template <class Visit>
    void for_each_name(DbId stored_db, std::string_view key, const Visit& visit) const {
        visit(rules.name_of(stored_db, key).view());
        if (const auto slot = other_slot_of(key)) visit(CellName(stored_db, key, *slot).view());
    }

    /// Fails as ColocationRules::add() does.
    Result<ColocationRules> rules_after(const ColocationEdit& edit) const;
    /// For a settled state. The result is announced if the rules change.
    Result<Colocation> edited(const ColocationEdit& edit) const;
    /// The next state of a change that goes well, and of one that has failed. Returning can't fail.
    Colocation advanced() const;
    Colocation reversed() const;

    void write(WireWriter& out) const;
    static Colocation read(WireReader& in);

    friend bool operator==(const Colocation&, const Colocation&) = default;
};

}  // namespace torc
