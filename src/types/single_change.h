// Most commands add, remove or replace one element of a record. This class finds such a change by comparing
// the records without decoding them. Its description lets another node repeat the change on its own copy:
//
//   [1: an element goes, plus 2: one comes][varint: index of the one that goes][varint: of the one that
//   comes] [the element that comes: its entry in the record, or of a sorted set its score 8 and its member]
//
// Pure; thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes/byte_writer.h"
#include "base/types.h"

namespace torc {

class SingleChange {
  public:
    /// A peer's record may be any bytes. If a change is found, it's sound (record_check.h).
    enum class Source : uint8_t { own, peer };
    /// `before` is sound. Both must outlive this.
    SingleChange(ValueType type, std::string_view before, std::string_view after, Source of_after);
    /// Repeats a peer's change, and replaces `after` by the result, which is sound. No change is found if the
    /// description is malformed or doesn't fit. `before` is sound; it and `description` must outlive this.
    SingleChange(std::string& after, ValueType type, std::string_view before, std::string_view description);
    SingleChange(const SingleChange&) = delete;
    SingleChange& operator=(const SingleChange&) = delete;

    /// False unless exactly one element has changed. Also false for streams and for hashes with expiring
    /// fields.
    bool is_found() const { return gone || come; }

    /// False for sets of integers, whose members have no entries.
    bool has_description() const { return is_found() && is_describable_; }
    size_t max_description_bytes() const { return 1 + 2 * kLongestVarint + sizeof(double) + added_.size(); }
    void describe(ByteWriter& to) const;

    struct Place {
        size_t index = 0;       // in its record
        std::string_view name;  // as in elements.h
    };
    std::optional<Place> gone, come;

  private:
    void compare_entries(ValueType type, std::string_view before, std::string_view after, Source of_after);
    void compare_integers(std::string_view before, std::string_view after);
    void compare_ranks(std::string_view before, std::string_view after);
    bool repeat_in_entries(std::string& after, ValueType type, std::string_view before);
    bool repeat_in_ranks(std::string& after, std::string_view before);

    bool is_describable_ = true;
    std::string_view added_;         // the entry that comes, or the member of a sorted set
    std::optional<double> score_;    // of that member
    std::array<char, 20> digits_{};  // the name, in a set of integers
};

}  // namespace torc
