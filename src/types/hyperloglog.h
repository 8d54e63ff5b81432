// HyperLogLog in redis-server's string format: how many different elements were added, to within about 0.8 %.
//
//   "HYLL", encoding 1 (0: dense, 1: sparse), 0 0 0, cached count 8 (little-endian; top bit: it's out of
//   date), registers
//
// There are 16384 registers of 6 bits. An element's hash (MurmurHash64A, Austin Appleby) chooses one, and
// says how long a run of zeros it ends with; a register keeps the longest. Dense: packed, from the lowest
// bit. Sparse: runs in one or two bytes each:
//
//   00LLLLLL            L + 1 registers of 0
//   01LLLLLL LLLLLLLL   the same
//   1VVVVVLL            L + 1 registers of V + 1
//
// The estimate is Ertl's (Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches",
// 2017), as in redis-server, digit for digit.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc::hll {

inline constexpr size_t kRegisters = 16384;
using Registers = std::array<uint8_t, kRegisters>;

/// Checks only the outline: sparse registers may still be corrupt.
bool is_hyperloglog(std::string_view bytes);
/// All registers are 0.
std::string empty();
bool is_dense(std::string_view hll);

/// The register that an element chooses, and the value to which it raises it.
struct Mark {
    size_t index;
    uint8_t value;
};
Mark mark_of(std::string_view element);

/// The value of one register; null when the registers are broken.
std::optional<uint8_t> register_at(std::string_view hll, size_t index);
/// Raises a register that is lower. Sparse registers become dense when they would take more than
/// `sparse_max_bytes`.
void raise(std::string& hll, Mark mark, size_t sparse_max_bytes);

/// The count that redis-server has left in the value; null when that is out of date.
std::optional<uint64_t> stored_count(std::string_view hll);
/// The number of different elements; null when the registers are broken.
std::optional<uint64_t> count(std::string_view hll);
uint64_t count(const Registers& registers);

/// Raises each register to that of `hll`. False when it's broken.
bool merge(Registers& into, std::string_view hll);
/// Sparse if that takes at most `sparse_max_bytes` and dense isn't asked for.
std::string pack(const Registers& registers, bool dense, size_t sparse_max_bytes);

}  // namespace torc::hll
