#include "base/hashing/hash.h"

#include <gtest/gtest.h>
#include <xxhash.h>

#include <string>

#include "base/random/rng.h"

namespace torc {
namespace {

TEST(Hash, IsTheLibrarysAtEveryLengthWhateverTheProcessor) {
    Rng rng(1);
    std::string bytes;
    while (bytes.size() < 2500) {
        bytes += static_cast<char>(rng.next());
        const std::string_view unaligned = std::string_view(bytes).substr(1);
        for (const uint64_t seed : {uint64_t{0}, rng.next()})
            ASSERT_EQ(hash64(unaligned, seed),
                      XXH3_64bits_withSeed(unaligned.data(), unaligned.size(), seed));
    }
}

}  // namespace
}  // namespace torc
