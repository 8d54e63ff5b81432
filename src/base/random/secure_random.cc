#include "base/random/secure_random.h"

#include <fmt/format.h>
#include <sys/random.h>

#include <cerrno>
#include <vector>

#include "base/check.h"

namespace torc {

void fill_secure_random(std::span<std::byte> bytes) {
    while (!bytes.empty()) {
        const ssize_t filled = ::getrandom(bytes.data(), bytes.size(), 0);
        TORC_CHECK(filled >= 0 || errno == EINTR);
        if (filled > 0) bytes = bytes.subspan(static_cast<size_t>(filled));
    }
}

uint64_t secure_random_seed() {
    uint64_t seed = 0;
    fill_secure_random(std::as_writable_bytes(std::span(&seed, 1)));
    return seed;
}

std::string secure_random_hex(size_t bytes) {
    std::vector<uint8_t> drawn(bytes);
    fill_secure_random(std::as_writable_bytes(std::span(drawn)));
    return fmt::format("{:02x}", fmt::join(drawn, ""));
}

}  // namespace torc
