#include "repl/cell/cell_patch.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <vector>

#include "base/random/rng.h"
#include "tests/repl/cell_fixture.h"
#include "types/elements.h"

namespace torc {
namespace {

std::string as_sent(const std::string& cell) {
    std::string sent;
    append_replicated(sent, cell);
    return sent;
}

/// Bytes of the patch that makes `after` of `before`; 0: there's none.
size_t cost(const std::string& before, const std::string& after) {
    std::string patch, made;
    if (!append_patch(patch, before, after)) {
        EXPECT_EQ(patch, "");
        return 0;
    }
    EXPECT_TRUE(is_patch(patch));
    for (const std::string& here : {before, as_sent(before)}) {
        EXPECT_TRUE(apply_patch(made, here, patch));
        EXPECT_EQ(made, as_sent(after));
    }
    EXPECT_FALSE(apply_patch(made, "", patch));
    return patch.size();
}

struct Patched : ::testing::Test {
    void put(const std::vector<Element>& elements) {
        std::string out;
        write_record(out, replica.cell, replica.next(), type, record_of_elements(type, elements, false),
                     kNoExpiry);
        before = std::exchange(replica.cell, out);
    }
    /// A large collection; its elements' texts stay in `texts`.
    std::vector<Element> fill(ValueType of, size_t count) {
        type = of;
        std::vector<Element> elements;
        for (size_t i = 0; i < count; ++i) texts.push_back(fmt::format("element:{:07}", i));
        for (size_t i = 0; i < count; ++i) {
            Element element{texts[i], {}, 0};
            if (of == ValueType::hash) element = {texts[i], "a value", static_cast<uint64_t>(kNoExpiry)};
            if (of == ValueType::list) element = {{}, texts[i], 0};
            if (of == ValueType::zset) element.number = std::bit_cast<uint64_t>(static_cast<double>(i) / 2);
            elements.push_back(element);
        }
        put(elements);
        return elements;
    }

    Stamp clock = stamp_now();
    static Stamp stamp_now() { return Stamp{1'700'000'000'000} << 16; }
    TestReplica replica{7, {}, &clock};
    std::string before;
    ValueType type = ValueType::hash;
    std::vector<std::string> texts;
};

TEST_F(Patched, OneElementOfAnyCollectionIsASmallPatch) {
    for (const ValueType of : {ValueType::hash, ValueType::set, ValueType::zset, ValueType::list}) {
        replica.cell.clear();
        texts.clear();
        texts.reserve(50'000);
        std::vector<Element> elements = fill(of, 30'000);
        EXPECT_GT(replica.cell.size(), 500'000u);
        const auto changes_little = [&](const char* what) {
            put(elements);
            const size_t bytes = cost(before, replica.cell);
            EXPECT_TRUE(bytes > 0 && bytes < 400) << what << ' ' << static_cast<int>(of) << ": " << bytes;
        };
        elements.erase(elements.begin() + 15'000);
        changes_little("gone");
        Element another = elements[20'000];
        (of == ValueType::list ? another.value : another.name) = "another one";
        elements.insert(elements.begin() + 20'001, another);
        changes_little("put in");
        elements.erase(elements.begin());
        changes_little("the first gone");
    }
}

TEST_F(Patched, AStringIsWrittenOverOrGrows) {
    std::string value(1'000'000, 'x');
    replica.set(value);
    const auto set = [&] {
        before = replica.cell;
        replica.set(value);
        return cost(before, replica.cell);
    };
    value[500'000] = 'y';
    EXPECT_LE(set(), 60u);
    value += "appended";
    EXPECT_LE(set(), 60u);
    Rng random(1);
    for (char& byte : value) byte = static_cast<char>(random.below(256));
    EXPECT_EQ(set(), 0u);
}

TEST_F(Patched, ExpiryAndDeletion) {
    fill(ValueType::hash, 1000);
    std::string out;
    write_expiry(out, replica.cell, replica.next(), 5'000'000);
    const size_t bytes = cost(replica.cell, out);
    EXPECT_TRUE(bytes > 0 && bytes < 150) << bytes;
    before = replica.cell;
    replica.del();
    EXPECT_EQ(cost(before, replica.cell), 0u) << "the tombstone itself is as small";
}

TEST_F(Patched, AnyOtherCellIsRefused) {
    fill(ValueType::zset, 300);
    const std::string second = replica.cell;
    std::vector<Element> fewer = {{"a", {}, 0}, {"b", {}, 0}};
    put(fewer);
    put(fewer);
    std::string patch, made;
    const std::string old = replica.cell;
    std::string expires;
    write_expiry(expires, second, replica.next(), 5'000'000);
    ASSERT_TRUE(append_patch(patch, second, expires));
    EXPECT_FALSE(apply_patch(made, old, patch));
    EXPECT_FALSE(apply_patch(made, second, second)) << "no patch";
    for (size_t cut = 0; cut < patch.size(); ++cut)
        EXPECT_FALSE(apply_patch(made, second, patch.substr(0, cut)));
    for (size_t at = 0; at < patch.size(); ++at) {
        std::string flipped = patch;
        flipped[at] = static_cast<char>(flipped[at] ^ 4);
        EXPECT_FALSE(apply_patch(made, second, flipped)) << at;
    }
}

}  // namespace
}  // namespace torc
