#include "base/cluster_errors.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(ClusterErrors, SayWhetherTheCommandWasApplied) {
    EXPECT_EQ(not_applied_error(kTryAgain, "it is busy"), "TRYAGAIN it is busy; the command was not applied");
    EXPECT_EQ(not_applied_error(kNoReplicas, "none is up"),
              "NOREPLICAS none is up; the command was not applied");
    EXPECT_EQ(in_doubt_error("acks 1/2"), "INDOUBT write may have been applied (acks 1/2)");
}

TEST(ClusterErrors, AreRecognizedAsRepliesAndAsTexts) {
    EXPECT_TRUE(has_error_code("-INDOUBT why\r\n", kInDoubt));
    EXPECT_TRUE(has_error_code("INDOUBT why", kInDoubt));
    for (const std::string_view other : {"", "-", "-TRYAGAIN why\r\n", "+INDOUBT\r\n", "-ERR INDOUBT\r\n"})
        EXPECT_FALSE(has_error_code(other, kInDoubt)) << other;
}

}  // namespace
}  // namespace torc
