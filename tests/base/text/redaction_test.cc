#include "base/text/redaction.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

namespace torc {
namespace {

TEST(RedactionTest, OnlyQuotationsAreHidden) {
    EXPECT_EQ(without_quotations("Torc can't read the nodes' keys"), "Torc can't read the nodes' keys");
    EXPECT_EQ(without_quotations(R"(The key "a" isn't "b", and save "" stays)"),
              R"(The key *redacted* isn't *redacted*, and save "" stays)");
    EXPECT_EQ(without_quotations("ERR no group 'g' of 'k' here"), "ERR no group *redacted* here");
}

TEST(RedactionTest, NoKeyEndsItsQuotationEarly) {
    for (const std::string key : {"x\"secret", "x\\\"secret", "x'secret", "' secret", "'secret", "secret\\"})
        for (const std::string& message :
             {fmt::format("the key {:?} and {:?} fail", key, key), fmt::format("NOGROUP '{}' here", key),
              fmt::format("NOGROUP 'k' (XACK {:?})", key)})
            EXPECT_THAT(without_quotations(message), testing::Not(testing::HasSubstr("secret"))) << message;
}

TEST(RedactionTest, AQuotationWithoutAnEndTakesTheRest) {
    EXPECT_EQ(without_quotations("the key \"sec ret\\"), "the key *redacted*");
    EXPECT_EQ(without_quotations("the key 'sec ret"), "the key *redacted*");
}

}  // namespace
}  // namespace torc
