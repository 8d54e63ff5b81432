// The functions of a Bloom filter's AdditionLog (types/table/type_table.h). Pure; thread-safe.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace torc {

inline constexpr size_t kLoggedBloomHashBytes = 16;
std::string logged_bloom_hash(std::string_view item);
/// The result begins with the first layer of `model`. It takes every item, since each was acknowledged.
std::string bloom_filter_of_log(std::string_view model, std::span<const std::string_view> hashes);

}  // namespace torc
