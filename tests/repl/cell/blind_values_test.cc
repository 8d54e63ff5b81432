#include "repl/cell/blind_values.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/repl/cell_fixture.h"
#include "types/bloom/bloom_filter.h"
#include "types/bloom/bloom_sizing.h"
#include "types/hyperloglog.h"

namespace torc {
namespace {

/// `b` adds item i blindly at millisecond i. The key of `a` expires meanwhile.
class BlindValues : public ThreeReplicas, public testing::WithParamInterface<ValueType> {
  protected:
    static constexpr int kItems = 300, kExpiryMs = 101;

    static std::string with_item(std::string_view value, const std::string& item) {
        if (GetParam() == ValueType::string) {
            std::string sketch = value.empty() ? hll::empty() : std::string(value);
            if (const hll::Mark mark = hll::mark_of(item); *hll::register_at(sketch, mark.index) < mark.value)
                hll::raise(sketch, mark, 3000);
            return sketch;
        }
        const BloomLayer layer = first_bloom_layer(50, 1e-9);
        BloomFilter filter = value.empty() ? BloomFilter(2, true) : *BloomFilter::open({value, nullptr});
        if (value.empty()) filter.add_layers({&layer, 1});
        while (filter.add(item) == BloomFilter::Added::full) filter.add_layers({&layer, 1});
        return std::string(filter.finish());
    }
    void add_blindly(const std::string& item, int64_t at_ms) {
        const Cell cell = decode_valid_cell(b.cell);
        const Sibling* const own = own_blind_value(cell, b.actor, 0, GetParam());
        const BlindWrite addition{.at_ms = at_ms,
                                  .elements = {item},
                                  .keeps_values = true,
                                  .replaced_stamp = own == nullptr ? 0 : own->dot.stamp};
        std::string out;
        write_value(out, b.cell, {b.actor, static_cast<Stamp>(at_ms) << 16, &addition},
                    with_item(own == nullptr ? "" : own->bytes, item), kNoExpiry, GetParam());
        b.cell = out;
    }
    void expire_during_split() {
        std::string written;
        write_value(written, "", a.next(), with_item("", "old"), kExpiryMs, GetParam());
        write_delete(a.cell, written, {.actor = a.actor, .stamp = ++clock, .split_began = 1}, true);
    }
    static void expect_items_from(const TestReplica& replica, int first) {
        const std::string value = replica.get();
        if (GetParam() == ValueType::bloom) {
            const auto filter = BloomFilter::open({value, nullptr});
            for (int i = 1; i <= kItems; ++i) EXPECT_EQ(filter->contains(std::to_string(i)), i >= first) << i;
            return;
        }
        std::string sketch;
        for (int i = first; i <= kItems; ++i) sketch = with_item(sketch, std::to_string(i));
        hll::Registers expected{}, found{};
        ASSERT_TRUE(hll::merge(expected, sketch) && hll::merge(found, value));
        EXPECT_TRUE(found == expected);
    }
};

TEST_P(BlindValues, KeepExactlyTheItemsFromTheExpiryOn) {
    for (int i = 1; i <= kItems; ++i) add_blindly(std::to_string(i), i);
    expect_items_from(b, 1);
    c.receive(b);
    expire_during_split();
    exchange(a, b);
    expect_items_from(a, kExpiryMs);
    std::string out;
    write_expiry(out, a.cell, a.next(), 5000);  // after that, the cell no longer tells when the key ended
    a.cell = out;
    exchange(a, c);
    expect_items_from(c, kExpiryMs);
}

TEST_P(BlindValues, ARepeatedItemCountsAtItsLatestTimeAndTakesNoMoreRoom) {
    for (int i = 1; i <= kItems; ++i) add_blindly(std::to_string(i), i);
    const size_t bytes = logged_bytes(decode_valid_cell(b.cell));
    for (int i = 1; i <= kItems; ++i) add_blindly(std::to_string(i), kItems + i);
    EXPECT_EQ(logged_bytes(decode_valid_cell(b.cell)), bytes);
    expire_during_split();
    exchange(a, b);
    expect_items_from(a, 1);
}

INSTANTIATE_TEST_SUITE_P(Types, BlindValues, testing::Values(ValueType::string, ValueType::bloom));

}  // namespace
}  // namespace torc
