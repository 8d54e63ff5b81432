#include "rdb/payload_codec.h"

#include <gtest/gtest.h>

#include "base/random/rng.h"

namespace torc {
namespace {

void expect_parts_as_whole(std::string_view encoded) {
    const auto whole = PayloadReader(encoded).string();
    std::string joined;
    const auto size = PayloadReader(encoded).string_in_parts([&](std::string_view part) { joined += part; });
    EXPECT_EQ(PayloadReader(encoded).string_in_parts({}), size);
    ASSERT_EQ(size.has_value(), whole.has_value());
    EXPECT_TRUE(!whole || (*whole == joined && size == joined.size()));
}

TEST(PayloadCodec, AStringInPartsEqualsTheWholeOne) {
    Rng rng(1);
    std::string repeating(9000, '\0');
    while (repeating.size() < 600'000) {
        append_le(repeating, rng.next());
        repeating += repeating.substr(repeating.size() - 1 - rng.below(8200), rng.below(300));
    }
    for (const std::string& bytes :
         {std::string(), std::string("12345678"), std::string("text"), repeating}) {
        std::string encoded;
        append_string(encoded, bytes, true);
        expect_parts_as_whole(encoded);
    }
}

TEST(PayloadCodec, AStringInPartsIsRefusedWhereTheWholeOneIs) {
    std::string sound;
    append_string(sound, "abcabcabcabc" + std::string(300, 'x') + "abcd", true);
    for (size_t at = 0; at < sound.size(); ++at) {
        expect_parts_as_whole(sound.substr(0, at));
        std::string damaged = sound;
        for (int byte = 0; byte < 256; ++byte) {
            damaged[at] = static_cast<char>(byte);
            expect_parts_as_whole(damaged);
        }
    }
}

}  // namespace
}  // namespace torc
