#include "types/large_string.h"

#include <gtest/gtest.h>

#include <string>

#include "base/random/rng.h"
#include "tests/types/map_pages.h"

namespace torc {
namespace {

constexpr size_t kPageBytes = 7;

TEST(LargeString, DoesWhatAStringDoes) {
    for (uint64_t seed = 1; seed <= 5; ++seed) {
        Rng random(seed);
        MapPages pages;
        std::string record = LargeString(pages, kPageBytes).record();
        std::string model;
        const auto run = [&](auto&& change) {
            for (;;) {
                try {
                    LargeString text(pages, record, kPageBytes);
                    change(text);
                    record = text.record();
                    pages.commit();
                    return;
                } catch (const MapPages::Missing&) {
                    pages.fetch();
                }
            }
        };
        for (unsigned step = 0; step < 2000; ++step) {
            if (random.one_in(20)) pages.cool_some(random);
            const uint64_t at =
                random.one_in(3) ? model.size() + random.below(20) : random.below(model.size() + 1);
            const std::string bytes(random.below(random.one_in(9) ? 50 : 4),
                                    static_cast<char>('a' + step % 26));
            run([&](LargeString& text) { text.write(at, bytes); });
            if (!bytes.empty()) {
                if (model.size() < at + bytes.size()) model.resize(at + bytes.size());
                model.replace(at, bytes.size(), bytes);
            }
            const uint64_t first = random.below(model.size() + 1);
            const uint64_t end = first + random.below(model.size() - first + 1);
            run([&](LargeString& text) {
                ASSERT_EQ(text.size(), model.size());
                ASSERT_EQ(text.copy(first, end), model.substr(first, end - first));
            });
            if (HasFatalFailure()) FAIL() << "seed " << seed << ", step " << step;
        }
    }
}

TEST(LargeString, TheFetchesOfACopyGrowWithIt) {
    MapPages pages;
    Rng random(1);
    const std::string bytes(10'000 * kPageBytes, 'x');
    LargeString text(pages, kPageBytes);
    text.write(0, bytes);
    pages.commit();
    pages.cool_some(random);
    int fetches = 0;
    for (bool is_done = false; !is_done;) {
        try {
            EXPECT_EQ(text.copy(0, text.size()), bytes);
            is_done = true;
        } catch (const MapPages::Missing&) {
            pages.fetch();
            ++fetches;
        }
    }
    EXPECT_GT(fetches, 5);
    EXPECT_LT(fetches, 20);  // 256 pages at a time would need 39
}

}  // namespace
}  // namespace torc
