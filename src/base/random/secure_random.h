// Random bytes that nobody can foretell, from the kernel: nonces and passwords. Everything else draws from an
// Rng (rng.h), which a test can seed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace torc {

void fill_secure_random(std::span<std::byte> bytes);

/// Returns a seed for an Rng that should differ from run to run.
uint64_t secure_random_seed();

/// Returns that many random bytes, each as two hexadecimal digits in lower case.
std::string secure_random_hex(size_t bytes);

}  // namespace torc
