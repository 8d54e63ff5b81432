#include "control/ring/order_file.h"

#include <gtest/gtest.h>

#include "sim/sim_disk.h"

namespace torc {
namespace order_file_test {

using Orders = std::vector<ClusterOrder>;
constexpr ClusterOrder kDrain{ClusterOrder::Kind::drain, 0, 7};
constexpr ClusterOrder kFirstChoice{ClusterOrder::Kind::set_coordinators, 1, 7};
constexpr ClusterOrder kSecondChoice{ClusterOrder::Kind::set_coordinators, 2, 7};

Orders after_power_loss(SimDisk& disk, NodeId self = 1) {
    disk.clear_faults();
    disk.power_loss(disk.operations());
    OrderFile file(disk, "data", self);
    EXPECT_TRUE(file.open());
    return file.take_restored();
}

TEST(OrderFile, KeepsEachAcknowledgedOrderWhicheverOperationFails) {
    bool is_added = false;
    for (uint64_t failing = 1; !is_added; ++failing) {
        SimDisk disk;
        OrderFile file(disk, "data", 1);
        ASSERT_TRUE(disk.make_directory("data") && file.add(kDrain));
        disk.fail_at(disk.operations() + failing, ErrorKind::io, false);
        is_added = file.add(kFirstChoice).has_value();
        const Orders found = after_power_loss(disk);
        EXPECT_TRUE(found == Orders({kDrain, kFirstChoice}) || (found == Orders{kDrain} && !is_added));
    }
}

TEST(OrderFile, RestoresNoOrderThatIsReplacedOrDoneOrOfAnotherNode) {
    SimDisk disk;
    OrderFile file(disk, "data", 1);
    ASSERT_TRUE(disk.make_directory("data"));
    for (const ClusterOrder& order : {kDrain, kFirstChoice, kDrain, kSecondChoice})
        ASSERT_TRUE(file.add(order));
    EXPECT_EQ(after_power_loss(disk), Orders({kDrain, kSecondChoice}));
    EXPECT_EQ(after_power_loss(disk, 2), Orders());
    ASSERT_TRUE(file.remove(kDrain) && file.remove(kSecondChoice));
    EXPECT_EQ(after_power_loss(disk), Orders());
}

}  // namespace order_file_test
}  // namespace torc
