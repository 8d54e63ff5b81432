// A delta lists one write's changes to a paged cell (paged_cell.h), element by element. It names its base
// version, and applies only to that. So a context never covers a write whose predecessors are missing (the
// causal delta-merging condition of Almeida, Shoker and Baquero 2018).
//
//   [form 1][dot 24][digest before 8][digest after 8][varint: the key's expiry plus one][changes]
//
// A change is its kind and then, with texts as a varint length and bytes:
//
//   0 put        [name][value][number 8]
//   1 increment  the same, then [1][value][number 8] of what was there, or [0]
//   2 erase      [name]
//   3 insert     [varint index][name][value]
//   4 erase_run  [varint index][varint count]
//   5 groups     [varint: their bytes][text, see group_changes.h]
//   6 group_edits [varint: their bytes][text, see group_edits.h]
//   7 expiry     [name][varint: bytes of the value][number 8], a put that leaves a field's value as it is
//
// Pure functions of bytes; thread-safe. A recorder belongs to one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "repl/cell/group_changes.h"
#include "repl/cell/group_edits.h"
#include "repl/versions/cell_codec.h"
#include "repl/versions/dot.h"
#include "repl/versions/varint.h"
#include "types/common/element_journal.h"
#include "types/elements.h"

namespace torc {

/// The first byte of a delta, and its flags. No cell begins with them.
inline constexpr uint8_t kDeltaForm = 0x50, kDeltaInSplit = 0x01, kDeltaNewForms = 0x02;
inline bool is_delta(std::string_view cell) {
    return !cell.empty() &&
           (static_cast<uint8_t>(cell.front()) & ~(kDeltaInSplit | kDeltaNewForms)) == kDeltaForm;
}

struct CellDelta {
    Dot dot;
    uint64_t digest_before = 0, digest_after = 0;
    int64_t expire_at_ms = kNoExpiry;
    std::string_view changes;
    // Both need bus version 11.
    bool is_in_split = false;     // see WriteStamp::split_began
    bool uses_new_forms = false;  // it may write origins, expiry atoms and names in a list
};
/// Returns nothing if the header is malformed. The changes aren't checked.
std::optional<CellDelta> read_delta(std::string_view bytes);
/// Replaces `out`.
void write_delta(std::string& out, const CellDelta& delta);

struct ElementChange {
    enum class Kind : uint8_t { put, increment, erase, insert, erase_run, groups, group_edits, expiry };
    Kind kind = Kind::put;
    uint64_t index = 0;
    uint64_t count = 0;  // of groups: their bytes; of an expiry: those of the value
    Element element;     // of groups: their changes are its value
    std::optional<Element> before;

    bool is_of_groups() const { return kind == Kind::groups || kind == Kind::group_edits; }
};
/// Returns false at the end or for malformed bytes; `from` tells which.
bool read_change(ByteReader& from, ElementChange& change);
/// After read_change() has returned the erasure of `first`: reads those that directly follow, and returns all
/// their names.
Few<std::string_view, 4> read_erased_names(ByteReader& from, std::string_view first);

/// Encodes a command's changes for a delta.
class DeltaRecorder final : public ElementJournal {
  public:
    void put(const Element& element, const std::optional<Element>& before) override;
    void set_expiry(const Element& field) override;
    void erase(std::string_view name) override;
    void insert(size_t index, const Element& element) override;
    void erase_run(size_t index, size_t count) override;
    GroupJournal& groups() override;

    /// True if all replicas know the kinds group_edits and expiry. It must not change while a write is being
    /// recorded.
    bool uses_all_kinds = false;

    /// Marks the last put, if there is one, as an increment.
    void mark_increment();
    /// Ends a write to a stream: adds its counters if they differ, and the changes of its groups.
    void compare_streams(const StreamValue& before, const StreamValue& now);

    std::string_view changes() const { return changes_; }
    void clear();

  private:
    std::string changes_;
    GroupChanges group_changes_;
    GroupEdits group_edits_;
    size_t put_begin_ = 0, put_end_ = 0;  // the last put's bytes, if it may be an increment
    std::string replaced_;                // the previous value, which an increment carries
};

}  // namespace torc
