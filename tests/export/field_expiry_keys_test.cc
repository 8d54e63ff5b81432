#include "export/field_expiry_keys.h"

#include <gmock/gmock.h>

#include "tests/node/follower_fixture.h"

namespace torc {
namespace {

using FieldExpiryInSnapshots = FollowedNode;

TEST_F(FieldExpiryInSnapshots, IsAppliedBeforeTheHashChanges) {
    start();
    Connection& client = connect();
    for (const int others : {0, 1000}) {  // in one record, and in pages
        for (int i = 0; i < others; ++i) client("HSET h other" + std::to_string(i) + " value");
        client("HSETEX h PX 100000 FIELDS 1 f value");
        Connection& follower = connect();
        follower.send_only("PSYNC ? -1\r\n");  // and no thread has begun with the file
        client.send_only("HPERSIST h FIELDS 1 f\r\n");
        settle();
        client.take();
        const std::string received = follower.take();
        const size_t stream = received.find("*4\r\n$4\r\nEVAL");
        ASSERT_NE(stream, std::string::npos);
        EXPECT_LT(received.find("torc:field-expiry:"), stream);
        EXPECT_THAT(commands_of(received.substr(stream)),
                    testing::ElementsAre(testing::HasSubstr("struct.unpack"), "SELECT 0",
                                         testing::EndsWith("HSET h f value")));
    }
}

}  // namespace
}  // namespace torc
