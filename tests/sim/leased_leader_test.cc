// Reads on a linearizable leader that holds a lease.
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

using LeasedLeader = LeaderClientsFixture;

TEST_F(LeasedLeader, AnswersAloneUnlessTheClientNamesALevel) {
    find_roles();
    const Connection plain = connect(a_), careful = connect(a_);
    ask(plain, {"CONFIG SET linearizable-read-leases yes", "SET k v"});
    for (int reads = 0; reads < 6; ++reads) ask(plain, {"GET k"});
    isolate(a_);
    write(plain, {"GET k"});
    write(careful, {"TORC.WITH R quorum GET k"});
    EXPECT_EQ(read(plain, 20 * kMs), bulk("v"));
    write(plain, {"GET k"});
    EXPECT_EQ(read(plain, 100 * kMs), "") << "the lease has ended";
    EXPECT_EQ(*careful.received, "");
}

}  // namespace
}  // namespace torc
