// The names of fields that a stream's entries have in common, kept once instead of in each entry. A set of
// names has a number, from 1 on.
//
//   [how many][length, name]...     for each set; numbers as in base/bytes/varint.h
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace torc::stream_names {

/// The number of the set that these words have, which are names and values in turn.
std::optional<size_t> find(std::string_view sets, std::span<const std::string_view> words);
/// Returns the new set's number, or nothing if the limits are reached.
std::optional<size_t> add(std::string& sets, std::span<const std::string_view> words);
/// Where the set with this number begins.
const char* begin_of(std::string_view sets, size_t number);

}  // namespace torc::stream_names
