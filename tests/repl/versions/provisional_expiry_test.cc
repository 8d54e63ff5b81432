#include "repl/versions/provisional_expiry.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "repl/versions/cell_codec.h"
#include "tests/repl/cell_fixture.h"
#include "types/elements.h"
#include "types/hyperloglog.h"

namespace torc {
namespace {

/// `a` has the acknowledged key, and `b` adds to it blindly at kAddedMs.
struct ProvisionalExpiry : ThreeReplicas {
    static constexpr int64_t kAddedMs = 5000;

    static void write_set(TestReplica& replica, std::string_view member, int64_t at_ms, int64_t blind_at_ms) {
        const Element element{.name = member};
        WriteStamp stamp = replica.next();
        const BlindWrite addition{.at_ms = blind_at_ms, .elements = {member}};
        if (blind_at_ms != 0) stamp.blind = &addition;
        std::string out;
        write_record(out, replica.cell, stamp, ValueType::set,
                     record_of_elements(ValueType::set, {&element, 1}, false), at_ms);
        replica.cell = out;
    }
    static bool has_provisional_expiry(const TestReplica& replica) {
        return std::ranges::any_of(decode_valid_cell(replica.cell).expiries, [](const ExpirySibling& expiry) {
            return AdditionMark::has(expiry.at_ms);
        });
    }
    void add_blindly_and_merge() {
        clock = Stamp{kAddedMs} << 16;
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
    write_set(a, "old", kNoExpiry, 0);
    write_set(a, "new", kNoExpiry, kAddedMs);  // beside an expiry
    write_set(b, "new", kNoExpiry, kAddedMs);  // alone
    c.receive(b);                              // of another writer
    for (TestReplica* const writer : {&a, &b, &c}) {
        EXPECT_TRUE(has_provisional_expiry(*writer));
        write_set(*writer, "next", kNoExpiry, 0);
        EXPECT_FALSE(has_provisional_expiry(*writer));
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
    const BlindWrite addition{.at_ms = kAddedMs};
    write_value(b.cell, {}, {b.actor, ++clock, &addition}, "added", kNoExpiry);
    exchange(a, b);
    a.incr();
    EXPECT_EQ(a.get(), "8");
    EXPECT_EQ(a.view().values(), (std::vector<std::string>{"8", "added"}));
    EXPECT_EQ(a.view().value_types().size(), 2U);
}

TEST_F(ProvisionalExpiry, ItsHyperLogLogShowsUnitedWithTheOrdinaryOne) {
    const auto sketch_of = [](std::string_view item) {
        std::string sketch = hll::empty();
        hll::raise(sketch, hll::mark_of(item), 3000);
        return sketch;
    };
    b.set("hidden");
    a.set(sketch_of("old"));
    exchange(a, b);
    const BlindWrite x{.at_ms = kAddedMs, .elements = {"x"}, .keeps_values = true};
    const BlindWrite y{.at_ms = kAddedMs, .elements = {"y"}, .keeps_values = true};
    std::string first, second, merged, scratch;
    write_value(first, a.cell, {a.actor, ++clock, &x}, sketch_of("x"), kNoExpiry);
    write_value(second, b.cell, {b.actor, ++clock, &y}, sketch_of("y"), kNoExpiry);
    ASSERT_EQ(merge_cells(merged, first, second, 1), Merged::joined);
    EXPECT_EQ(hll::count(CellView::of_valid(merged).value(scratch)), 3U);
}

TEST_F(ProvisionalExpiry, CannotBeSetByAClient) {
    for (const int64_t at_ms : {kFirstProvisionalMs, OverwriteMark::kFirstMs - 1, EndMark::kFirstMs - 1,
                                EndMark::kFirstMs + kProvisionalSpanMs - 1}) {
        a.set("v", at_ms);
        EXPECT_EQ(a.view().expire_at_ms(), kFirstProvisionalMs - 1);
    }
    a.set("v", EndMark::kFirstMs + kProvisionalSpanMs);
    EXPECT_EQ(a.view().expire_at_ms(), EndMark::kFirstMs + kProvisionalSpanMs);
}

/// `b` sets the key without a copy of it.
struct BlindOverwrite : ProvisionalExpiry {
    void set_blindly(std::string_view value, int64_t at_ms) {
        WriteStamp stamp = b.next();
        const BlindWrite overwrite{.adds = false};
        stamp.blind = &overwrite;
        write_value(b.cell, {}, stamp, value, at_ms);
        EXPECT_EQ(b.view().expire_at_ms(), at_ms);
    }
};

TEST_F(BlindOverwrite, HidesOlderIncrementsFromLaterOnes) {
    a.incr(50);
    set_blindly("7", 9000);
    exchange(a, b);
    EXPECT_EQ(a.get(), "7");
    for (const int64_t at_ms : {int64_t{100}, kNoExpiry, int64_t{200}}) {
        a.expire(at_ms);
        EXPECT_EQ(a.view().expire_at_ms(), at_ms);
        EXPECT_EQ(a.get(), "7");
    }
    b.receive(a);
    for (int i = 0; i < 2; ++i) {
        a.incr(1);
        b.incr(10);
    }
    exchange(a, b);
    EXPECT_EQ(a.get(), "29");
    EXPECT_EQ(a.view().expire_at_ms(), 200);
}

TEST_F(BlindOverwrite, CountsLaterIncrements) {
    a.incr(50);
    set_blindly("7", kNoExpiry);
    c.incr(2);
    exchange(a, b);
    exchange(a, c);
    EXPECT_EQ(a.get(), "9");
}

TEST_F(BlindOverwrite, LeavesItsExpiryToNoLaterWrite) {
    write_set(a, "old", kNoExpiry, 0);
    set_blindly("v", 100);
    write_set(a, "later", kNoExpiry, 0);
    exchange(a, b);
    EXPECT_EQ(a.view().type(), ValueType::set);
    EXPECT_EQ(a.view().expire_at_ms(), kNoExpiry);
}

}  // namespace
}  // namespace torc
