#include "repl/versions/provisional_expiry.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/repl/cell_fixture.h"
#include "types/elements.h"

namespace torc {
namespace {

/// `a` has the acknowledged key, and `b` adds to it blindly at kAddedMs.
struct ProvisionalExpiry : ThreeReplicas {
    static constexpr int64_t kAddedMs = 5000;

    static void write_set(TestReplica& replica, std::string_view member, int64_t at_ms, int64_t blind_at_ms) {
        const Element element{.name = member};
        WriteStamp stamp = replica.next();
        stamp.provisional_at_ms = blind_at_ms;
        std::string out;
        write_record(out, replica.cell, stamp, ValueType::set,
                     record_of_elements(ValueType::set, {&element, 1}, false), at_ms);
        replica.cell = out;
    }
    void add_blindly_and_merge() {
        write_set(b, "new", kNoExpiry, kAddedMs);
        EXPECT_EQ(b.view().expire_at_ms(), kNoExpiry);
        exchange(a, b);
    }
};

TEST_F(ProvisionalExpiry, GivesWayToAnExpiryThatFollowsTheAddition) {
    write_set(a, "old", kAddedMs + 1, 0);
    add_blindly_and_merge();
    EXPECT_EQ(a.view().expire_at_ms(), kAddedMs + 1);
}

TEST_F(ProvisionalExpiry, KeepsAnAdditionToAKeyThatHadExpired) {
    write_set(a, "old", kAddedMs, 0);
    std::string out;
    write_delete(out, a.cell, a.next(), true);
    a.cell = out;
    add_blindly_and_merge();
    EXPECT_TRUE(a.view().exists());
    EXPECT_EQ(a.view().expire_at_ms(), kNoExpiry);
}

TEST_F(ProvisionalExpiry, EndsWithTheNextWriteThatIsNotBlind) {
    write_set(b, "new", kNoExpiry, kAddedMs);
    c.receive(b);
    for (TestReplica* const writer : {&b, &c}) {  // only the first continues its entry of the context
        EXPECT_TRUE(writer->view().has_provisional_expiry());
        write_set(*writer, "next", kNoExpiry, 0);
        EXPECT_FALSE(writer->view().has_provisional_expiry());
    }
}

TEST_F(ProvisionalExpiry, KeepsItsCollectionBehindAStringWhoseExpiryChanges) {
    a.set("precious");
    add_blindly_and_merge();
    for (const int64_t at_ms : {2 * kAddedMs, kNoExpiry}) {
        EXPECT_EQ(a.get(), "precious");
        a.expire(at_ms);
        EXPECT_EQ(a.view().expire_at_ms(), at_ms);
    }
    EXPECT_EQ(a.get(), "precious");
}

TEST_F(ProvisionalExpiry, NeverLetsAnExpiredStringShowAgain) {
    a.set("expired", kAddedMs - 1);
    add_blindly_and_merge();
    EXPECT_EQ(a.view().type(), ValueType::set);
    a.expire(2 * kAddedMs);
    EXPECT_EQ(a.view().type(), ValueType::set);
}

TEST_F(ProvisionalExpiry, KeepsItsValueBehindACounter) {
    a.incr(7);
    write_value(b.cell, {}, {b.actor, ++clock, kAddedMs}, "added", kNoExpiry);
    exchange(a, b);
    a.incr();
    EXPECT_EQ(a.get(), "8");
    EXPECT_EQ(a.view().values(), (std::vector<std::string>{"8", "added"}));
    EXPECT_EQ(a.view().value_types().size(), 2U);
}

TEST_F(ProvisionalExpiry, CannotBeSetByAClient) {
    for (const int64_t at_ms : {kFirstProvisionalMs, kFirstProvisionalMs + kProvisionalSpanMs - 1}) {
        a.set("v", at_ms);
        EXPECT_EQ(a.view().expire_at_ms(), kFirstProvisionalMs - 1);
    }
    a.set("v", kFirstProvisionalMs + kProvisionalSpanMs);
    EXPECT_EQ(a.view().expire_at_ms(), kFirstProvisionalMs + kProvisionalSpanMs);
}

}  // namespace
}  // namespace torc
