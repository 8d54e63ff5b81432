#include "sim/availability_check.h"

#include <gtest/gtest.h>

#include "sim/sim_units.h"

namespace torc {
namespace {

/// Returns an operation that was sent to machine 0 after one second.
verify::RecordedOperation operation_that_waited(int64_t us, const std::string& error = "") {
    verify::RecordedOperation operation;
    operation.request.kind = verify::kRegisterModel.find("set");
    operation.result = {.effect = error.empty() ? verify::Effect::applied : verify::Effect::unknown,
                        .error = error};
    operation.invoked_us = kSecond;
    operation.completed_us = kSecond + us;
    return operation;
}

TEST(AvailabilityCheck, OnlyAMachineInTroubleMayGiveErrors) {
    AvailabilityCheck check(false);
    check.excuse(0, kSecond);
    check.check(operation_that_waited(9 * kSecond, "INDOUBT"));
    EXPECT_EQ(check.wrong().size(), 0U);
    check.excuse(0, kSecond - 1);
    check.excuse(1, kSecond);
    check.check(operation_that_waited(kMs, "INDOUBT"));
    EXPECT_EQ(check.wrong().size(), 1U);
}

TEST(AvailabilityCheck, NoFaultExcusesAnUnexpectedError) {
    AvailabilityCheck check(false);
    check.excuse(0, kSecond);
    check.check(operation_that_waited(kMs, "CROSSSLOT"));
    check.check(operation_that_waited(kMs, "ERR unknown command"));
    EXPECT_EQ(check.wrong().size(), 2U);
}

TEST(AvailabilityCheck, ASilentFaultAllowsTheLongerPause) {
    AvailabilityCheck check(false);
    check.check(operation_that_waited(2 * kSecond));
    EXPECT_EQ(check.wrong().size(), 1U);
    check.note_silent_fault(kSecond);
    check.check(operation_that_waited(3 * kSecond));
    EXPECT_EQ(check.wrong().size(), 1U);
    check.check(operation_that_waited(3 * kSecond + 1));
    EXPECT_EQ(check.wrong().size(), 2U);
}

}  // namespace
}  // namespace torc
