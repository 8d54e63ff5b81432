#include "control/peers/control_links.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(HostToAnnounce, AnAddressThatIsNotBoundGivesWay) {
    EXPECT_EQ(host_to_announce("127.0.0.1", "127.0.0.2"), "127.0.0.2");
    EXPECT_EQ(host_to_announce("10.0.0.1", "10.1.0.1"), "10.1.0.1");
    EXPECT_EQ(host_to_announce("10.0.0.1", "127.0.0.1 -10.2.0.1 10.1.0.1 -::1"), "10.1.0.1");
    EXPECT_EQ(host_to_announce("fd00::1", "FD00:0::2"), "fd00::2");
}

TEST(HostToAnnounce, AnAddressThatMayWorkStays) {
    for (const char* bind : {"* -::*", "0.0.0.0", "::", "10.1.0.1 10.0.0.1", "10.1.0.1 -10.0.0.1",
                             "localhost", "10.1.0.1 *", "127.0.0.1 -::1", ""})
        EXPECT_EQ(host_to_announce("10.0.0.1", bind), "10.0.0.1") << bind;
}

}  // namespace
}  // namespace torc
