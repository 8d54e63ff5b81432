// Slow name servers are the subject of tests/integration/server/slow_names_test.py.
#include "client/name_lookup.h"

#include <gtest/gtest.h>
#include <netdb.h>
#include <poll.h>

namespace torc {
namespace {

TEST(NameLookup, AnIpAddressIsDoneAtOnce) {
    for (const auto& [host, family] : {std::pair("127.0.0.1", AF_INET), std::pair("::1", AF_INET6)}) {
        const auto lookup = NameLookup::start(host, "6379");
        ASSERT_TRUE(lookup->is_done());
        EXPECT_EQ(lookup->addresses().value()->ai_family, family);
    }
}

TEST(NameLookup, AWrongPortIsAnError) {
    const auto lookup = NameLookup::start("127.0.0.1", "no port");
    ASSERT_FALSE(lookup->addresses());
    EXPECT_EQ(lookup->addresses().error().kind, ErrorKind::not_found);
}

TEST(NameLookup, ItsDescriptorSaysWhenANameIsKnown) {
    const auto lookup = NameLookup::start("localhost", "6379");
    pollfd done{lookup->fd(), POLLIN, 0};
    ASSERT_EQ(::poll(&done, 1, 60'000), 1);
    ASSERT_TRUE(lookup->is_done());
    EXPECT_EQ(lookup->addresses().value()->ai_socktype, SOCK_STREAM);
}

}  // namespace
}  // namespace torc
