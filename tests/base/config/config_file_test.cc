#include "base/config/config_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace torc {
namespace {

using testing::ElementsAre;

TEST(WithoutSecrets, HidesEachValueOfASecretDirective) {
    EXPECT_THAT(
        without_secrets({"torc.conf", "--REQUIREPASS", "tiger", "--port", "1", "--user", "bob", ">x"}),
        ElementsAre("torc.conf", "--REQUIREPASS", "*", "--port", "1", "--user", "*", "*"));
    EXPECT_THAT(without_secrets({"--primaryauth tiger", "--cluster-secret=tiger", "x"}),
                ElementsAre("--primaryauth *", "--cluster-secret *", "*"));
}

TEST(WithoutSecrets, TellsValuesFromDirectivesAsTheParserDoes) {
    EXPECT_THAT(without_secrets({"--requirepass", "--port", "--hz", "1"}),
                ElementsAre("--requirepass", "*", "--hz", "1"));
    EXPECT_THAT(without_secrets({"--save", "--requirepass", "tiger", "-"}),
                ElementsAre("--save", "--requirepass", "*", "-"));
}

TEST(WithoutSecrets, MakesNoArgumentLonger) {
    EXPECT_THAT(without_secrets({"--requirepass", "", "--masterauth "}),
                ElementsAre("--requirepass", "", "--masterauth "));
}

}  // namespace
}  // namespace torc
