// What becomes of collections when replicas change them without knowing of each other.
#include "repl/collection/collection.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <map>
#include <vector>

#include "base/random/rng.h"
#include "repl/cell/cell_trim.h"
#include "repl/versions/decimal.h"
#include "tests/repl/cell_fixture.h"
#include "types/elements.h"

namespace torc {
namespace {

using Fields = std::map<std::string, std::string>;
using List = std::vector<std::string>;

/// None where the key is of another type. Views of the cell.
Elements elements_of(const TestReplica& replica, ValueType type) {
    if (replica.cell.empty()) return {ValueType::list, {}};
    const CellView view = replica.view();
    if (!view.exists() || view.type() != type) return {ValueType::list, {}};
    return {type, *view.plain_value()};
}

void put(TestReplica& replica, ValueType type, const std::vector<Element>& elements, int64_t expire_at_ms) {
    std::string out;
    if (elements.empty())
        write_delete(out, replica.cell, replica.next());
    else
        write_record(out, replica.cell, replica.next(), type, record_of_elements(type, elements, false),
                     expire_at_ms);
    replica.cell = out;
    EXPECT_TRUE(view_of(out).is_sound());
}

int64_t expiry_of(const TestReplica& replica) {
    return replica.cell.empty() ? kNoExpiry : replica.view().key_expire_at_ms();
}

Fields fields(const TestReplica& replica) {
    Fields all;
    const Elements elements = elements_of(replica, ValueType::hash);
    for (const Element& field : elements.all()) all[std::string(field.name)] = field.value;
    return all;
}
/// The hash without the field, and with it where there's a value.
void hput(TestReplica& replica, std::string_view name, std::optional<std::string_view> value) {
    const Elements elements = elements_of(replica, ValueType::hash);
    std::vector<Element> all;
    for (const Element& field : elements.all())
        if (field.name != name) all.push_back(field);
    if (value) all.push_back({name, *value, static_cast<uint64_t>(kNoExpiry)});
    put(replica, ValueType::hash, all, expiry_of(replica));
}
void hset(TestReplica& replica, std::string_view name, std::string_view value) {
    hput(replica, name, value);
}
void hdel(TestReplica& replica, std::string_view name) {
    hput(replica, name, std::nullopt);
}

List list(const TestReplica& replica) {
    List all;
    const Elements elements = elements_of(replica, ValueType::list);
    for (const Element& element : elements.all()) all.emplace_back(element.value);
    return all;
}
void set_list(TestReplica& replica, const List& values) {
    std::vector<Element> all;
    for (const std::string& value : values) all.push_back({{}, value});
    put(replica, ValueType::list, all, expiry_of(replica));
}
void push(TestReplica& replica, std::string_view value, bool in_front = false) {
    List values = list(replica);
    values.insert(in_front ? values.begin() : values.end(), std::string(value));
    set_list(replica, values);
}
void pop(TestReplica& replica) {
    List values = list(replica);
    values.erase(values.begin());
    set_list(replica, values);
}

WriteStamp next(TestReplica& replica, const WriteIntent& intent) {
    WriteStamp stamp = replica.next();
    stamp.intent = intent;
    return stamp;
}

/// HINCRBY and HINCRBYFLOAT, with the sum that the command makes of what it finds.
void hincrby(TestReplica& replica, std::string_view name, long double amount) {
    const Elements elements = elements_of(replica, ValueType::hash);
    std::vector<Element> all(elements.all().begin(), elements.all().end());
    auto field = std::ranges::find(all, name, &Element::name);
    if (field == all.end()) field = all.insert(field, {name, "0", static_cast<uint64_t>(kNoExpiry)});
    Decimal sum = *parse_decimal(field->value);
    ASSERT_TRUE(add_decimal(sum, *decimal_of(amount)));
    std::string text, out;
    append_decimal(text, sum);
    field->value = text;
    write_record(out, replica.cell, next(replica, {Intent::increment, name}), ValueType::hash,
                 record_of_elements(ValueType::hash, all, false), expiry_of(replica));
    replica.cell = out;
    EXPECT_TRUE(view_of(out).is_sound());
    EXPECT_EQ(fields(replica)[std::string(name)], text);
}
void zincrby(TestReplica& replica, std::string_view member, double amount) {
    const Elements elements = elements_of(replica, ValueType::zset);
    std::vector<Element> all(elements.all().begin(), elements.all().end());
    auto found = std::ranges::find(all, member, &Element::name);
    if (found == all.end()) found = all.insert(found, {member, {}, 0});
    found->number = std::bit_cast<uint64_t>(std::bit_cast<double>(found->number) + amount);
    std::string out;
    write_record(out, replica.cell, next(replica, {Intent::increment, member}), ValueType::zset,
                 record_of_elements(ValueType::zset, all, false), kNoExpiry);
    replica.cell = out;
    EXPECT_TRUE(view_of(out).is_sound());
}
/// Does nothing if the field is missing.
void hexpire(TestReplica& replica, std::string_view name, int64_t at_ms) {
    const Elements elements = elements_of(replica, ValueType::hash);
    std::vector<Element> all(elements.all().begin(), elements.all().end());
    const auto field = std::ranges::find(all, name, &Element::name);
    if (field == all.end()) return;
    field->number = static_cast<uint64_t>(at_ms);
    std::string out;
    write_record(out, replica.cell, next(replica, {Intent::set_expiry}), ValueType::hash,
                 record_of_elements(ValueType::hash, all, false), expiry_of(replica));
    replica.cell = out;
    EXPECT_TRUE(view_of(out).is_sound());
}
/// 0 if the field is missing.
int64_t field_expiry(const TestReplica& replica, std::string_view name) {
    const Elements elements = elements_of(replica, ValueType::hash);
    const auto field = std::ranges::find(elements.all(), name, &Element::name);
    return field == elements.all().end() ? 0 : static_cast<int64_t>(field->number);
}
bool fold(TestReplica& replica, const FoldTests& tests) {
    std::string out;
    const bool folded = write_fold(out, replica.cell, replica.next(), tests);
    if (folded) replica.cell = out;
    EXPECT_TRUE(replica.view().is_sound());
    return folded;
}
double score(const TestReplica& replica, std::string_view member) {
    const Elements elements = elements_of(replica, ValueType::zset);
    for (const Element& element : elements.all())
        if (element.name == member) return std::bit_cast<double>(element.number);
    return std::nan("");
}

struct RacingCollections : ThreeReplicas {
    void expect_same(TestReplica& x, TestReplica& y) {
        x.receive(y);
        y.receive(x);
        EXPECT_EQ(x.view().digest(), y.view().digest());
        EXPECT_TRUE(x.view().is_sound());
    }
};

TEST_F(RacingCollections, History01ADelLeavesWhatItHasNotSeen) {
    hset(a, "x", "1");
    b.receive(a);
    hset(b, "y", "2");
    a.del();
    expect_same(a, b);
    EXPECT_EQ(fields(a), (Fields{{"y", "2"}}));
    EXPECT_EQ(fields(b), fields(a));
}

TEST_F(RacingCollections, IncrementsOfAnElementAddUp) {
    hset(a, "f", "10");
    hset(a, "text", "x");
    b.receive(a);
    c.receive(a);
    hincrby(a, "f", 1);
    hincrby(b, "f", 20);
    hincrby(b, "f", 0.5);
    hincrby(c, "f", 300);
    hincrby(b, "new", 1);
    hincrby(c, "new", 2);
    expect_same(a, b);
    expect_same(b, c);
    expect_same(a, c);
    EXPECT_EQ(fields(a), (Fields{{"f", "331.5"}, {"text", "x"}, {"new", "3"}}));
    EXPECT_EQ(fields(c), fields(a));
    // They go on, know of each other or not, and another field changes beside them.
    hincrby(a, "f", 1);
    hset(a, "text", "y");
    hincrby(c, "f", 1);
    hincrby(c, "new", -3);
    expect_same(a, b);
    expect_same(b, c);
    EXPECT_EQ(fields(c), (Fields{{"f", "333.5"}, {"text", "y"}, {"new", "0"}}));
    // A value that's stored takes the place of all that its writer knew.
    hset(b, "f", "7");
    hincrby(b, "f", 1);
    c.receive(b);
    EXPECT_EQ(fields(c)["f"], "8");
}

TEST_F(RacingCollections, History03DeletedIncrementsStayAway) {
    hset(a, "stays", "x");
    hincrby(a, "by another", 5);
    hincrby(a, "by the same", 5);
    b.receive(a);
    c.receive(a);
    hdel(b, "by another");
    hdel(b, "by the same");
    hincrby(c, "by another", 1);
    hincrby(a, "by the same", 1);
    expect_same(a, b);
    expect_same(a, c);
    EXPECT_EQ(fields(a), (Fields{{"stays", "x"}, {"by another", "1"}}));
}

/// Each increment is a bit of its own, so a value shows which of them it includes.
TEST_F(RacingCollections, NoIncrementOutlivesAWriteThatHasSeenItAndNoneThatFollowsAllIsLost) {
    constexpr int kSteps = 24;
    struct Seen {
        uint64_t increments = 0, writes = 0;
    };
    Rng rng(5);
    for (int round = 0; round < 2000; ++round) {
        const size_t max_siblings = round % 2 == 0 ? 1 : 100;
        const std::array<TestReplica*, 3> replicas = {&a, &b, &c};
        std::array<Seen, 3> seen;
        const auto receive = [&](size_t to, size_t from) {
            replicas[to]->cell = merged(replicas[to]->cell, replicas[from]->cell, max_siblings);
            seen[to] = {seen[to].increments | seen[from].increments, seen[to].writes | seen[from].writes};
        };
        for (TestReplica* const replica : replicas) {
            replica->cell.clear();
            hset(*replica, "stays", "x");
        }
        uint64_t replaced = 0;
        std::map<uint64_t, uint64_t> writes_before;  // by increment
        for (int step = 0; step < kSteps; ++step) {
            const size_t at = rng.below(3), dice = rng.below(12);
            const uint64_t bit = uint64_t{1} << step;
            if (dice < 4) {
                receive(at, rng.below(3));
            } else if (dice < 8) {
                hincrby(*replicas[at], "n", static_cast<int64_t>(bit));
                seen[at].increments |= bit;
                writes_before[bit] = seen[at].writes;
            } else if (dice >= 10) {
                hexpire(*replicas[at], "n", dice == 10 ? kNoExpiry : 1 + static_cast<int64_t>(rng.below(9)));
            } else {
                dice == 8 ? hdel(*replicas[at], "n")
                          : hset(*replicas[at], "n", std::to_string(bit << kSteps));
                replaced |= seen[at].increments;
                seen[at].writes |= bit;
            }
        }
        const TestReplica other_order{.cell =
                                          merged(merged(c.cell, b.cell, max_siblings), a.cell, max_siblings)};
        for (const size_t from : {1, 2}) receive(0, from);
        // Under a cap, the order decides whether a beaten value is dropped before its rival is removed.
        ASSERT_TRUE(max_siblings == 1 || a.view().digest() == other_order.view().digest()) << round;
        ASSERT_TRUE(max_siblings == 1 || field_expiry(a, "n") == field_expiry(other_order, "n")) << round;
        ASSERT_TRUE(a.view().is_sound());
        const uint64_t value = std::stoull("0" + fields(a)["n"]);
        ASSERT_EQ(value & replaced, 0U) << round;
        for (const auto& [bit, writes] : writes_before)
            ASSERT_TRUE(writes != seen[0].writes || (value & bit) != 0) << round;
    }
}

TEST_F(RacingCollections, AValueThatIsIncrementedLaterBeatsARacingOneUnlessOnlyOneIsKept) {
    hset(a, "n", "10");
    hset(b, "n", "100");
    c.cell = merged(b.cell, a.cell, 1);
    hincrby(a, "n", 1);
    c.cell = merged(c.cell, merged(a.cell, b.cell, 1), 1);
    EXPECT_EQ(fields(c)["n"], "100");
    expect_same(a, b);
    EXPECT_EQ(fields(a)["n"], "11");
}

TEST_F(RacingCollections, AnIncrementStoresNoOriginWhileAMemberMayBeOlder) {
    for (const bool may_use_origins : {false, true}) {
        a.cell.clear();
        hincrby(a, "n", 1);
        const WriteStamp stamp =
            next(a, {may_use_origins ? Intent::increment : Intent::increment_without_origin, "n"});
        const Element raised{"n", "2", static_cast<uint64_t>(kNoExpiry)};
        std::string out;
        write_record(out, a.cell, stamp, ValueType::hash,
                     record_of_elements(ValueType::hash, {&raised, 1}, false), kNoExpiry);
        visit_atoms(decode_valid_cell(out).collections[0],
                    [&](const Atom& atom) { EXPECT_EQ(atom.origin != 0, may_use_origins); });
    }
}

TEST_F(RacingCollections, History09TheCapOnSiblingsCountsForEachElement) {
    for (TestReplica* replica : {&a, &b, &c}) {
        hset(*replica, "of " + std::to_string(replica->actor), "x");
        hset(*replica, "of all", std::to_string(replica->actor));
    }
    std::string all;
    size_t dropped = 0;
    merge_cells(all, merged(a.cell, b.cell, 2), c.cell, 2, &dropped);
    a.cell = all;
    EXPECT_EQ(dropped, 1U);
    EXPECT_EQ(fields(a), (Fields{{"of 1", "x"}, {"of 2", "x"}, {"of 3", "x"}, {"of all", "3"}}));
}

TEST_F(RacingCollections, IncrementsOfAScoreAddUp) {
    zincrby(a, "m", 0.1);
    b.receive(a);
    zincrby(a, "m", 0.2);
    zincrby(b, "m", 1);
    zincrby(b, "n", 2);
    zincrby(c, "n", 3);
    expect_same(a, b);
    expect_same(b, c);
    expect_same(a, c);
    EXPECT_DOUBLE_EQ(score(a, "m"), 1.3);
    EXPECT_EQ(score(a, "n"), 5);
    EXPECT_EQ(score(c, "m"), score(a, "m"));
}

TEST_F(RacingCollections, AScoreThatNoAmountReachesStaysExactUntilAnIncrementRaces) {
    Rng rng(9);
    double expected = 0;
    for (int i = 0; i < 2000; ++i) {
        TestReplica &writer = i % 2 == 0 ? a : b, &other = i % 2 == 0 ? b : a;
        const double amount = (static_cast<double>(rng.below(2001)) - 1000) / 7;
        zincrby(writer, "m", amount);
        zincrby(other, "beside", 1);  // so that the merge adds the parts up again
        expect_same(a, b);
        ASSERT_EQ(score(other, "m"), expected += amount) << i;
        if (i % 3 != 0) continue;
        zincrby(a, "m", 0.1);
        zincrby(b, "m", amount);
        expect_same(a, b);
        ASSERT_NEAR(score(a, "m"), expected + 0.1 + amount, 1e-9) << i;
        ASSERT_EQ(score(b, "m"), expected = score(a, "m"));
    }
}

TEST_F(RacingCollections, OfTwoFieldExpiriesTheLaterTimeWinsUnlessOneHasSeenTheOther) {
    hset(a, "f", "v");
    b.receive(a);
    hexpire(a, "f", 900);
    hexpire(b, "f", 500);
    expect_same(a, b);
    EXPECT_EQ(field_expiry(b, "f"), 900);
    hexpire(b, "f", 300);
    a.receive(b);
    EXPECT_EQ(field_expiry(a, "f"), 300);
    hexpire(a, "f", kNoExpiry);
    hexpire(b, "f", 700);
    expect_same(a, b);
    EXPECT_EQ(field_expiry(b, "f"), kNoExpiry);
    EXPECT_EQ(fields(b), (Fields{{"f", "v"}}));
}

TEST_F(RacingCollections, AFieldExpiryGoesWithTheValueThatItHasSeen) {
    hset(a, "f", "old");
    b.receive(a);
    c.receive(a);
    hset(b, "f", "new");
    c.del();
    hexpire(a, "f", 500);
    EXPECT_FALSE(view_of(merged(a.cell, c.cell)).exists());
    expect_same(a, b);
    EXPECT_EQ(fields(a)["f"], "new");
    EXPECT_EQ(field_expiry(a, "f"), kNoExpiry);
    EXPECT_EQ(read_collection(decode_valid_cell(a.cell).collections[0])->beside, 0U);
}

TEST_F(RacingCollections, WhatIsNoNumberIsntAddedTo) {
    hset(a, "f", "1");
    b.receive(a);
    hset(a, "f", "text");
    hincrby(b, "f", 1);
    expect_same(a, b);
    EXPECT_EQ(fields(a)["f"], "text");
    hset(a, "f", "5");
    b.receive(a);
    EXPECT_EQ(fields(b)["f"], "5");
}

TEST_F(RacingCollections, PartsOfEndedWritersAreFoldedIntoTheOwnPart) {
    hset(a, "f", "10");
    hexpire(a, "f", 500);
    b.receive(a);
    hincrby(b, "f", 1);
    const EntryTest has_ended = [&](const Dot& dot) { return dot.actor == a.actor; };
    const EntryTest none = [](const Dot&) { return false; }, all = [](const Dot&) { return true; };
    EXPECT_FALSE(fold(b, {none, all})) << "the stored value's writer may store another";
    EXPECT_FALSE(fold(b, {has_ended, none})) << "a removal may not have seen the own part";
    c.receive(b);
    EXPECT_FALSE(fold(c, {all, all})) << "it has no part of its own";
    const size_t before = b.cell.size();
    ASSERT_TRUE(fold(b, {has_ended, all}));
    EXPECT_LT(b.cell.size(), before);
    EXPECT_FALSE(fold(b, {has_ended, all}));
    TestReplica removed = c, overwritten = c;
    hdel(removed, "f");
    hset(overwritten, "f", "3");
    hincrby(c, "f", 5);
    for (TestReplica* const other : {&removed, &overwritten, &c}) other->receive(b);
    EXPECT_EQ(fields(removed), Fields{});
    EXPECT_EQ(fields(overwritten)["f"], "3");
    EXPECT_EQ(fields(c)["f"], "16");
    EXPECT_EQ(field_expiry(c, "f"), 500);
}

TEST_F(RacingCollections, History02PushesToOneEndStayBothInOneOrder) {
    set_list(a, {"m"});
    b.receive(a);
    c.receive(a);
    push(a, "from a");
    push(b, "from b");
    push(c, "front of c", true);
    push(a, "front of a", true);
    expect_same(a, b);
    expect_same(b, c);
    expect_same(a, c);
    EXPECT_EQ(list(a).size(), 5u);
    EXPECT_EQ(list(a)[2], "m");
    EXPECT_EQ(list(b), list(a));
    EXPECT_EQ(list(c), list(a));
}

TEST_F(RacingCollections, History02InsertionsAtOnePointGoOnForEver) {
    set_list(a, {"first", "last"});
    for (int i = 0; i < 100; ++i) {
        List values = list(a);
        values.insert(values.begin() + 1, std::to_string(i));
        set_list(a, values);
        b.receive(a);
        ASSERT_EQ(list(b), values);
    }
    push(b, "behind");
    pop(a);
    expect_same(a, b);
    EXPECT_EQ(list(a).front(), "99");
    EXPECT_EQ(list(a).back(), "behind");
}

TEST_F(RacingCollections, History04NoElementOutlivesAnExpiryThatItsWriterDidNotKnow) {
    hset(a, "x", "1");
    b.receive(a);
    a.expire(5000);
    hset(b, "y", "2");
    std::string out;
    write_delete(out, a.cell, a.next(), true);  // its time has come
    a.cell = out;
    expect_same(a, b);
    EXPECT_TRUE(a.view().exists());
    EXPECT_EQ(a.view().expire_at_ms(), 5000);
    // A key that is made anew has its own.
    put(a, ValueType::hash, {{"z", "3", static_cast<uint64_t>(kNoExpiry)}}, kNoExpiry);
    expect_same(a, b);
    EXPECT_EQ(b.view().expire_at_ms(), kNoExpiry);
}

TEST_F(RacingCollections, History05OfTwoTypesTheLaterIsShownAndNothingMixed) {
    a.set("text");
    b.receive(a);
    c.receive(a);
    a.del();
    push(a, "element");
    put(b, ValueType::set, {{"member"}}, kNoExpiry);
    expect_same(a, b);
    EXPECT_EQ(a.view().type(), ValueType::set);
    EXPECT_EQ(list(a), List());
    c.receive(a);
    c.set("all of it");
    expect_same(a, c);
    EXPECT_EQ(a.get(), "all of it");
    EXPECT_EQ(a.view().siblings(), 1u);
}

TEST_F(RacingCollections, AnElementWrittenTwiceShowsTheLaterUntilItIsWrittenAgain) {
    hset(a, "x", "0");
    hset(a, "y", "0");
    b.receive(a);
    hset(a, "x", "1");
    hset(b, "x", "2");
    expect_same(a, b);
    EXPECT_EQ(fields(a), (Fields{{"x", "2"}, {"y", "0"}}));
    c.receive(a);
    hset(c, "y", "3");
    hdel(a, "x");  // has seen both
    expect_same(a, c);
    EXPECT_EQ(fields(a), (Fields{{"y", "3"}}));
}

TEST_F(RacingCollections, WhatWasRemovedAndSeenStaysAway) {
    for (const char* name : {"x", "y", "z"}) hset(a, name, "1");
    b.receive(a);
    c.receive(a);
    hdel(b, "y");
    hset(a, "w", "1");
    expect_same(a, b);
    expect_same(a, c);  // who had it still
    EXPECT_EQ(fields(c), (Fields{{"w", "1"}, {"x", "1"}, {"z", "1"}}));
}

TEST_F(RacingCollections, AQueueIsAsSmallAsItIsLong) {
    for (int i = 0; i < 1000; ++i) {
        push(i % 3 == 0 ? b : a, std::to_string(i));
        a.receive(b);
        b.receive(a);
        if (i >= 3) pop(a);
        b.receive(a);
    }
    EXPECT_EQ(list(b).size(), 3u);
    EXPECT_LT(b.cell.size(), 300u);
}

TEST_F(RacingCollections, AnExpiryIsKeptByWhoWritesElements) {
    hset(a, "x", "1");
    b.receive(a);
    a.expire(5000);
    hset(b, "y", "2");
    expect_same(a, b);
    EXPECT_EQ(b.view().key_expire_at_ms(), 5000);
    hset(b, "z", "3");
    EXPECT_EQ(b.view().key_expire_at_ms(), 5000);
}

TEST_F(RacingCollections, TrimmingKeepsTheWritersOfElements) {
    hset(a, "x", "1");
    b.receive(a);
    a.actor = 4;  // began anew
    hset(a, "y", "2");
    hset(a, "z", "2");
    a.actor = 5;
    hset(a, "y", "3");
    std::string out;
    EXPECT_FALSE(trim_cell(out, a.cell, [](const Dot&) { return true; }));
    hdel(a, "x");
    a.expire(kNoExpiry);  // was the first writer's
    ASSERT_TRUE(trim_cell(out, a.cell, [](const Dot&) { return true; }));
    a.cell = out;
    expect_same(a, b);
    EXPECT_EQ(fields(b), (Fields{{"y", "3"}, {"z", "2"}}));
}

TEST_F(RacingCollections, BytesOfOthersAreChecked) {
    hset(a, "x", "1");
    b.receive(a);
    hset(a, "x", "2");
    hset(b, "x", "3");
    expect_same(a, b);
    for (size_t at = 0; at < a.cell.size(); ++at) {
        std::string changed = a.cell;
        changed[at] = static_cast<char>(changed[at] ^ 0x41);
        const auto view = CellView::parse(changed);
        if (view && view->is_sound() && view->exists() && view->type() == ValueType::hash) {
            const Elements elements(ValueType::hash, *view->plain_value());
            EXPECT_EQ(elements.size(), 1u);
        }
        EXPECT_FALSE(CellView::parse(std::string_view(a.cell).substr(0, at)));
    }
}

}  // namespace
}  // namespace torc
