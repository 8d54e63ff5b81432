#include "rdb/paged_payload.h"

#include <gtest/gtest.h>

#include <string>

#include "base/bytes/coding.h"
#include "base/random/rng.h"
#include "rdb/dump_payload.h"
#include "tests/types/map_pages.h"

namespace torc {
namespace {
namespace paged_payload_test {

constexpr size_t kLongBytes = 4'400'000;

/// Dumps a string that has `bytes` at `at`, and some cold pages.
std::string dumped(uint64_t at, std::string_view bytes) {
    MapPages pages;
    LargeString text(pages);
    text.write(at, bytes);
    pages.commit();
    Rng rng(1);
    pages.cool_some(rng);
    while (true) {
        try {
            return dump_paged_string(pages, text.record(), false);
        } catch (const MapPages::Missing&) {
            pages.fetch();
        }
    }
}

TEST(PagedPayload, ALongSparseStringIsAlwaysCompressed) {
    const std::string payload = dumped(kLongBytes, "end");
    EXPECT_LT(payload.size(), kLongBytes / 50);
    EXPECT_TRUE(read_payload(payload).value().bytes == std::string(kLongBytes, '\0') + "end");
}

TEST(PagedPayload, ShortAndIncompressibleStringsAreWrittenAsTheyAre) {
    Rng rng(2);
    std::string noise;
    while (noise.size() < kLongBytes) append_le(noise, rng.next());
    for (const std::string& bytes : {std::string(9000, 'x'), noise})
        EXPECT_TRUE(dumped(0, bytes) == dump_string(bytes, false));
}

}  // namespace paged_payload_test
}  // namespace
}  // namespace torc
