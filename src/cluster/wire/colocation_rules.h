// Rules that store keys in another slot than their own, as if they had a hash tag
// (docs/internals/colocation.md). A rule matches the hashed_part() of a key, so keys with one tag stay
// together. It applies in all databases.
//
// Bytes: varint n, then n times { text, u8 is_prefix, varint slot, varint learned_in }, by ascending text.
//
// Thread rule: values. Copying a set of rules copies only a pointer.
#pragma once

#include <bitset>
#include <memory>
#include <span>
#include <vector>

#include "base/result.h"
#include "cluster/wire/cell_name.h"
#include "cluster/wire/wire.h"

namespace torc {

/// One key, or all keys with a prefix.
struct RulePattern {
    static constexpr size_t kMaxBytes = 256;

    std::string text;
    bool is_prefix = false;

    /// Operators write a prefix with a `*` at its end.
    static RulePattern parse(std::string_view written);
    std::string written() const { return is_prefix ? text + '*' : text; }

    /// False if it is empty, too long, or has a `{` or a `*`.
    bool is_valid() const;
    bool matches(std::string_view hashed) const {
        return is_prefix ? hashed.starts_with(text) : hashed == text;
    }
    bool covers(const RulePattern& other) const {
        return matches(other.text) && (is_prefix || !other.is_prefix);
    }

    friend auto operator<=>(const RulePattern&, const RulePattern&) = default;
};

struct ColocationRule {
    RulePattern keys;
    SlotId slot = 0;
    uint64_t learned_in = 0;  // a Colocation::generation; 0: an operator has added the rule

    friend bool operator==(const ColocationRule&, const ColocationRule&) = default;
};

/// No two rules match the same key.
class ColocationRules {
  public:
    static constexpr size_t kMaxRules = 1024;

    bool empty() const { return table_ == nullptr; }
    std::span<const ColocationRule> all() const;

    // ---- These take a key as clients name it, and never a cell name.
    const ColocationRule* find(std::string_view key) const {
        return __builtin_expect(empty(), 1) ? nullptr : search(key);
    }
    SlotId slot_of(std::string_view key) const {
        const ColocationRule* const rule = find(key);
        return rule != nullptr ? rule->slot : key_slot(key);
    }
    CellName name_of(DbId stored_db, std::string_view key) const {
        const ColocationRule* const rule = find(key);
        return rule != nullptr ? CellName(stored_db, key, rule->slot) : CellName(stored_db, key);
    }

    /// True if these rules give the cell's key another name.
    bool is_misplaced(std::string_view name) const;
    /// The rule that matches all keys of the pattern, or null.
    const ColocationRule* covering(const RulePattern& keys) const;

    /// The rule replaces those that it covers, and in a full set the oldest learned one. Fails if its pattern
    /// is invalid, if a shorter prefix has another slot, or if there is no room.
    Result<void> add(ColocationRule rule);
    /// Removes the rules that the pattern covers.
    void remove(const RulePattern& keys);

    void write(WireWriter& out) const;
    /// Fails the reader unless the rules are valid, in order, and don't overlap.
    static ColocationRules read(WireReader& in);

    friend bool operator==(const ColocationRules& a, const ColocationRules& b);

  private:
    struct Table {
        std::vector<ColocationRule> rules;
        std::bitset<256> first_bytes = {};  // of their patterns, which spares most other keys the search
    };

    const ColocationRule* search(std::string_view key) const;
    void assign(std::vector<ColocationRule> sorted);

    std::shared_ptr<const Table> table_;
};

}  // namespace torc
