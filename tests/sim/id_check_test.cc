#include "sim/id_check.h"

#include <gtest/gtest.h>

#include "requests_fixture.h"

namespace torc {
namespace {

bool are_ids_right(const std::vector<SimRequest>& increments, const Exemptions& exemptions = {}) {
    GuaranteeFindings findings;
    judge_ids(increments, exemptions, findings);
    return findings.wrong.empty();
}

TEST(IdCheck, OnlyConcurrentIdsMayBeOutOfOrder) {
    EXPECT_TRUE(are_ids_right({acknowledged_request(0, 10, "2"), acknowledged_request(5, 20, "1")}));
    EXPECT_FALSE(are_ids_right({acknowledged_request(0, 10, "2"), acknowledged_request(15, 20, "1")}));
}

TEST(IdCheck, NoIdIsGivenTwiceUnlessDataWasLost) {
    const std::vector<SimRequest> twice = {acknowledged_request(0, 10, "1"),
                                           acknowledged_request(5, 20, "1")};
    EXPECT_FALSE(are_ids_right(twice));
    Exemptions exemptions;
    exemptions.note_data_loss(12 * kMs);
    EXPECT_TRUE(are_ids_right(twice, exemptions));
}

}  // namespace
}  // namespace torc
