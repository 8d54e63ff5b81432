// A cell: all that a replica knows of one key. It's what a cluster's node keeps as the record's value, sends
// to the other replicas and hashes into its Merkle tree. Dotted version vector sets (Preguica et al. 2010,
// Almeida et al. 2014) for values and expiry, running totals for counters.
//
//   context     dots of every write this copy has seen
//   values      siblings {dot, bytes}: values of writes that none of the others saw. A plain write covers all
//   nil         a sibling without bytes: a DEL of a key that has totals; it carries the totals it saw
//   expiry      siblings {dot, at}: each write of a value brings one (infinite for none), EXPIRE and PERSIST
//               bring one alone; the effective expiry is the largest. A provisional one
//               (provisional_expiry.h) gives way to the others
//   collections of each type the elements that racing writes left, each with the dot of its own write
//               (collection.h). Commands see one type, or a string: what was written last
//   totals      for each (actor, birth): running total of its increments (exact, 17 decimals) and the stamp
//               of the last one. A value (or nil) carries the totals its writer saw, so that concurrent
//               increments survive it and none counts twice
//
// Merging two copies: a sibling stays when both hold it, or when the side without it doesn't cover its dot;
// contexts join; of totals the later stamp. Commutative, associative, idempotent.
//
// What plain commands see: the winner among the values (highest stamp, then actor, then birth; any value
// before nil), plus the increments that neither it nor a nil beside it has seen. The key exists when there's
// a value, or an increment that no nil has seen: a racing write never brings back what a DEL removed. A value
// that is no number shows as it is, whatever increments raced with it. Racing HyperLogLogs show as their
// union.
//
// A value is a string or has a module type. Racing values of a type that unites (types/table/type_table.h)
// stay while they fit, and show as their concatenation. For Bloom filters that has the items of all.
//
// Bytes: docs/internals/cell-formats.md. Byte 0 is the form and flags. The usual cell, one value of
// one writer whose dot is the whole context, is a fixed prefix of 25 bytes before the value (33 with an
// expiry, 41 after EXPIRE). One flag is local to the node: `own`, "the context's entry of my actor may be
// continued": set by own writes, kept by merges into an existing copy, cleared in what is sent and by what is
// received anew. Digests ignore it.
//
// Everything here is a pure function of bytes; thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "repl/versions/dot.h"
#include "repl/versions/provisional_expiry.h"
#include "repl/versions/write_stamp.h"

namespace torc {

struct CollectedCell;

class CellView {
  public:
    /// Validates all of it (bounds, order, counts) but the elements of collections: bytes from the disk or a peer. Nothing
    /// when malformed.
    static std::optional<CellView> parse(std::string_view bytes);
    /// Of bytes that were validated before, or are of our own making.
    static CellView of_valid(std::string_view bytes);
    /// `parts` were read from `bytes`.
    static CellView of_parts(std::string_view bytes, const CollectedCell& parts);
    std::string_view bytes() const { return bytes_; }
    /// Validates the elements of collections as well: for a peer's bytes. A head (paged_cell.h) has none, and isn't.
    /// `local`: this node's cell of the key, if it's at hand; what the two share may go unchecked.
    bool is_sound(std::string_view local = {}) const;

    /// Expiry not looked at: the caller compares expire_at_ms() with the time.
    bool exists() const { return exists_; }
    /// The type that clients see: a string, a module value, or a collection, whose record is its value.
    ValueType type() const { return type_; }
    /// The winner's bytes; a sum or a union is made in `scratch`. Only when exists().
    std::string_view value(std::string& scratch) const;
    /// The winner's bytes in place, when they can be shown as they are; else nothing.
    std::optional<std::string_view> plain_value() const {
        return plain_ ? std::optional(winner_) : std::nullopt;
    }
    int64_t expire_at_ms() const { return shown_expiry(expire_at_ms_); }  // kNoExpiry: never
    /// What was set for the key. A hash may go before, with the last of its fields.
    int64_t key_expire_at_ms() const { return shown_expiry(key_expire_at_ms_); }
    bool has_late_additions() const { return has_late_additions_; }  // see cell_value.h
    size_t siblings() const { return siblings_; }  // values, nil not counted
    /// The elements of a cell that is one collection and nothing else (collected_cell.h); 0 for other cells.
    size_t elements() const { return elements_; }
    std::vector<std::string> values() const;  // of all siblings, the winner first; a counter's as its sum
    std::vector<ValueType> value_types() const;  // in the order of values()
    Context context() const;
    /// Highest stamp in the context.
    Stamp newest() const { return newest_; }
    /// Hash of everything that replicas must agree on (values by their dots).
    uint64_t digest() const;
    /// Computes digest() once for all later calls.
    void keep_digest() { digest_ = digest(); }

  private:
    bool read(std::string_view bytes, bool is_valid);
    bool read_one_collection(bool is_valid);
    void take_parts(const CollectedCell& cell);
    bool read_general();
    bool read_collections(const struct Cell& cell);
    void add_collection(ValueType type, uint64_t sum);
    void show(ValueType type, std::string_view record);

    std::string_view bytes_;
    std::string_view winner_;  // of the values; empty when there is none
    size_t head_size_ = 0;     // where the values begin
    size_t siblings_ = 0;
    size_t elements_ = 0;
    int64_t expire_at_ms_ = kNoExpiry;
    int64_t key_expire_at_ms_ = kNoExpiry;
    uint64_t collections_ = 0;  // hash of them all
    uint64_t digest_ = 0;       // 0: not kept
    ValueType type_ = ValueType::string;
    Stamp newest_ = 0;
    bool plain_ = false;  // the winner's bytes are what is shown
    bool exists_ = false;
    bool has_late_additions_ = false;
};

// ---- writes. `old`: the present cell's bytes, empty when there is none; never a view into `out`. Each
// replaces `out` and covers everything in `old` unless it says otherwise.

void write_value(std::string& out, std::string_view old, WriteStamp stamp, std::string_view value,
                 int64_t expire_at_ms, ValueType type = ValueType::string);
/// The key becomes this collection. Elements that the old one has too stay what they are; so does the expiry,
/// if it's the same. The stamp's intent says how the changed ones merge. `edit`, if given, is replaced by the
/// write's edit (cell_edit.h), or stays as it is if the write has none.
void write_record(std::string& out, std::string_view old, WriteStamp stamp, ValueType type,
                  std::string_view record, int64_t expire_at_ms, std::string* edit = nullptr);
/// Leaves a tombstone (or nil). `has_expired`: its time had come, and has for what others have written to it meanwhile
/// without knowing.
void write_delete(std::string& out, std::string_view old, WriteStamp stamp, bool has_expired = false);
/// Deletes an expired key that has_late_additions() (cell_value.h), except for those. `old` is no head.
void write_end_of_key(std::string& out, std::string_view old, WriteStamp stamp);
/// The values stay as they are; kNoExpiry: PERSIST.
void write_expiry(std::string& out, std::string_view old, WriteStamp stamp, int64_t expire_at_ms);
/// Values and expiry stay. False, and `out` is unspecified, when the actor's running total would overflow, or
/// the stamp is behind that of a blind SET. The caller then writes the sum as a value.
bool write_add(std::string& out, std::string_view old, WriteStamp stamp, int64_t amount);
/// The same for INCRBYFLOAT, exact to 17 decimals. False, too, for an amount of 10^37 or more: the caller may
/// write the sum as a value instead.
bool write_add_decimal(std::string& out, std::string_view old, WriteStamp stamp, long double amount);
/// Adds the amount after which the cell shows exactly `sum`. Returns false if no Decimal does that.
bool write_sum(std::string& out, std::string_view old, WriteStamp stamp, std::string_view sum);
/// TORC.SET: covers exactly what `seen` covers; other siblings stay beside the new one, up to `max_siblings`.
/// A floor of `seen` at or above the stamp is a forger's, and ignored.
void write_resolved(std::string& out, std::string_view old, WriteStamp stamp, std::string_view value,
                    int64_t expire_at_ms, Context seen, size_t max_siblings = SIZE_MAX,
                    ValueType type = ValueType::string);

// ---- merging

enum class Merged : uint8_t {
    unchanged,  // `local` already has it all: `out` isn't touched
    taken,      // the result is `incoming`
    joined,     // something new
};
/// Both valid; `local` empty when there is none. `out`: the new cell, with the local flag as it must be.
/// More than `max_siblings` values, or values of one element: the lowest ranked are dropped (`dropped` counts them), deterministically.
Merged merge_cells(std::string& out, std::string_view local, std::string_view incoming, size_t max_siblings,
                   size_t* dropped = nullptr);

/// A copy without the local flag: what is sent to others.
void append_replicated(std::string& to, std::string_view cell);

/// TORC.GET's context token: printable, and back. Tokens of others' making are refused, not trusted.
std::string context_token(const Context& context);
std::optional<Context> parse_context_token(std::string_view token);

}  // namespace torc
