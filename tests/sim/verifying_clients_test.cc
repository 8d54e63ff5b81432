#include "sim/verifying_clients.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/io/log.h"
#include "verify/linearizability.h"

namespace torc {
namespace {

/// Runs the workload without hash tags on three healthy nodes, and counts the violations among the accounts.
int violations_across_slots(const std::string& coordinators) {
    SimCluster cluster({.waits_for_groups = true,
                        .directives = {"--cluster-coordinators", coordinators},
                        .founder_directives = {"--cluster-linearizable", "yes"}});
    for (unsigned i = 0; i < 3; ++i) {
        cluster.add_machine();
        if (i != 0) cluster.machine(i).seeds = {fmt::format("{}:{}", SimNet::host_of(0), SimNet::kBusPort)};
        EXPECT_TRUE(cluster.start(i));
    }
    for (int i = 0; i < 120 && !cluster.is_quiet(); ++i) cluster.run_for(kSecond);
    EXPECT_TRUE(cluster.is_quiet());

    verify::KeyRotation rotation({.hash_tags = false}, 1);
    VerifyingClients clients(cluster, rotation, 1, [](const auto& /*operation*/) {});
    clients.hurry();
    clients.start(48);
    cluster.run_for(2 * kSecond);
    clients.disconnect_all();
    rotation.abandon();

    int violations = 0;
    for (const verify::KeyHistory& history : rotation.take_finished())
        if (&history.model() == &verify::kAccountsModel)
            violations += verify::check_linearizable(history).verdict == verify::Verdict::violation ? 1 : 0;
    return violations;
}

TEST(VerifyingClients, FindThatCommandsSplitAmongCoordinatorsAreNotAtomic) {
    set_log_level(LogLevel::nothing);
    EXPECT_GT(violations_across_slots("all"), 0);
    EXPECT_EQ(violations_across_slots("one"), 0);
    set_log_level(LogLevel::notice);
}

}  // namespace
}  // namespace torc
