// Loops over many bytes, each in a portable form, one for AVX2 and one for NEON. Every ARM64 processor has
// NEON. On x86-64 the processor decides at run time, so one binary runs on every machine.
//
// Thread rule: any thread.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace torc {

enum class Instructions : uint8_t { portable, avx2, neon };

/// The fastest that this processor has. Only tests pass `portable` instead to the functions below.
Instructions best_instructions();

/// Returns the number of bits that are set.
uint64_t count_set_bits(std::string_view bytes, Instructions instructions = best_instructions());

enum class BitRule : uint8_t { both, either, exactly_one, first_only };

/// Combines each of the first `with.size()` bytes of `into` with that byte of `with`. `into` must not be
/// shorter.
void combine_bits(std::span<char> into, std::string_view with, BitRule rule,
                  Instructions instructions = best_instructions());

/// Raises each byte of `into` to the corresponding number of `packed`, which holds four numbers of six bits
/// in every three bytes, lowest bit first. The size of `into` must be a multiple of four, and `packed` three
/// quarters of it.
void raise_to_six_bit_numbers(std::span<uint8_t> into, std::string_view packed,
                              Instructions instructions = best_instructions());

}  // namespace torc
