// What most commands do to a collection in one record: one element comes, goes, or takes the place of
// another. It's found by comparing the records, without taking them apart.
//
// Pure; thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/types.h"

namespace torc {

class SingleChange {
  public:
    /// A peer's record may be any bytes. If a change is found, it's sound (record_check.h).
    enum class Source : uint8_t { own, peer };
    /// `before` is sound. Both must outlive this.
    SingleChange(ValueType type, std::string_view before, std::string_view after, Source of_after);
    SingleChange(const SingleChange&) = delete;
    SingleChange& operator=(const SingleChange&) = delete;

    /// False when nothing or more has changed; also for streams, and for hashes whose fields expire.
    bool is_found() const { return gone || come; }

    struct Place {
        size_t index = 0;       // in its record
        std::string_view name;  // as in elements.h
    };
    std::optional<Place> gone, come;

  private:
    void compare_entries(ValueType type, std::string_view before, std::string_view after, Source of_after);
    void compare_integers(std::string_view before, std::string_view after);
    void compare_ranks(std::string_view before, std::string_view after);

    std::array<char, 20> digits_{};  // the name, in a set of integers
};

}  // namespace torc
