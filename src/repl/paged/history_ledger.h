// The totals of a history (element_history.h): its sum for the digest, its weight, and its writers. The
// ledger also encodes the entries, because they refer to writers by its numbers.
//
//   entry    [write][varint: bytes of the element][of a list: name and place]
//            [of a stream: its part of the sum 8][what stands beside it]...     (see collection_parts.h)
//   ledger   for each writer, in the order of the collection's: [varint number][varint: its atoms]
//
// One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "repl/collection/collection.h"
#include "repl/versions/varint.h"

namespace torc {

/// Each element weighs this much beyond its bytes, because decoding takes time per element.
inline constexpr uint64_t kElementWeight = 32;

/// The metadata of one element, without its visible value.
struct HistoryEntry {
    Atom shown;
    uint64_t bytes = 0;
    std::vector<Atom> beside = {};
};

class HistoryLedger {
  public:
    explicit HistoryLedger(ValueType type) : type_(type) {}
    /// `from`: what save() has written.
    HistoryLedger(const CollectionHead& head, uint64_t weight, ByteReader& from);

    /// Counts the entry, and replaces `out` by its bytes.
    void enter(std::string& out, const HistoryEntry& entry);
    /// `name` is the element's name. The result's atoms beside the record point into `bytes`.
    HistoryEntry read(std::string_view bytes, std::string_view name) {
        uint64_t unused = 0;
        return read(bytes, name, unused);
    }
    /// Like read(), and subtracts the entry from the totals. A stream's entries need no name.
    HistoryEntry remove(std::string_view bytes, std::string_view name);

    /// False once bytes were met that enter() can't have written.
    bool is_sound() const { return is_sound_; }
    uint64_t sum() const { return sum_; }
    uint64_t weight() const { return weight_; }
    /// The writers that have an atom here, sorted by (actor, birth), each with the latest dot that it ever
    /// had here.
    DotList writers() const;
    void save(std::string& to, const DotList& writers) const;

  private:
    HistoryEntry read(std::string_view bytes, std::string_view name, uint64_t& sum_of_shown);
    /// Returns an index past the end for an unknown writer.
    size_t number_of(const Dot& dot) const;
    size_t enroll(const Dot& dot);

    ValueType type_;
    uint64_t sum_ = 0, weight_ = 0;
    DotList latest_;          // by number; all zero: the number is free
    Few<uint64_t, 4> atoms_;  // by number
    bool is_sound_ = true;
};

}  // namespace torc
