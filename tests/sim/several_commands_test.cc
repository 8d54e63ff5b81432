// Transactions and commands that are split by slot keep the promises of single commands.
#include <gmock/gmock.h>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class SeveralCommands : public SimClusterFixture {
  protected:
    SeveralCommands() : SimClusterFixture({.anti_entropy_seconds = 600}) {}

    std::string call(unsigned machine, const std::string& lines) {
        const Reply reply = send(machine, 1, lines);
        cluster_.run_for(3 * kS);
        return *reply;
    }
    void crash(unsigned machine) {
        cluster_.crash(machine);
        cluster_.run_for(8 * kS);
    }
};

TEST_F(SeveralCommands, ATransactionReadsFromAQuorum) {
    do_without_backing();  // or machine 1 fetches the key as soon as it takes over
    form(3);
    const std::string key = keys_of({0, 1, 2}, 1)[0], read = "MULTI\r\nGET " + key + "\r\nEXEC";
    call(0, "SET " + key + " old");
    cluster_.net.cut(0, 1, true);
    const Reply written = send(0, 1, "SET " + key + " new");
    cluster_.run_for(50 * kMs);
    ASSERT_EQ(*written, "+OK\r\n");
    crash(0);
    ASSERT_EQ(call(1, "TORC.WITH R one GET " + key), "$3\r\nold\r\n");
    EXPECT_THAT(call(1, read), testing::EndsWith("new\r\n"));
    crash(2);
    EXPECT_THAT(call(1, read), testing::HasSubstr("NOREPLICAS"));
}

TEST_F(SeveralCommands, AWriteOfWhichAPartWasAppliedIsInDoubt) {
    form(4);
    const std::string served = keys_of({0, 1, 2}, 1)[0], lacking = keys_of({0, 3}, 1)[0];
    call(0, "CONFIG SET sloppy-quorum no");
    crash(3);
    EXPECT_THAT(call(0, "TORC.WITH W all MSET " + served + " 1 " + lacking + " 1"),
                testing::StartsWith("-INDOUBT"));
    EXPECT_THAT(call(0, "TORC.WITH R all MGET " + served + " " + lacking),
                testing::StartsWith("-NOREPLICAS"));
}

}  // namespace
}  // namespace torc
