// Cells in pages beside whole ones: the same writes come to the same digests, by commands and by deltas.
#include "repl/paged/paged_cell.h"

#include "tests/repl/paged_fixture.h"
#include "types/large_string.h"

namespace torc::paged_test {
namespace {

using PagedCells = PagedFixture;

TEST_P(PagedCells, WritesAndTheirDeltasComeToWhatAWholeCellDoes) {
    std::string whole = grown("", 1, 50);
    for (int round = 0; round < 30; ++round) {
        const std::string racing = grown(whole, 4 + rng_.below(2), 15);
        PagedCopy writer(whole), replica(whole);
        for (int i = 0; i < 15; ++i) {
            const Step next = step();
            const ActorId actor = 1 + static_cast<ActorId>(round % 3);
            whole = written_whole(whole, actor, next);
            const std::string delta = writer.write(next.stamp(actor), next);
            ASSERT_EQ(view_of(writer.head).digest(), view_of(whole).digest()) << round << " " << i;
            replica.pages.cool_some(rng_);
            ASSERT_TRUE(replica.take(delta));
            EXPECT_EQ(fit_of(*read_delta(delta), view_of(replica.head)), DeltaFit::known);
            EXPECT_EQ(fit_of(*read_delta(delta), view_of(racing)), DeltaFit::unlike);
        }
        replica.pages.warm();
        const std::string made = replica.whole();
        ASSERT_TRUE(view_of(made).is_sound());
        ASSERT_EQ(contents(made), contents(whole));
        ASSERT_EQ(contents(merged(made, racing)), contents(merged(whole, racing)));
        whole = merged(made, racing);
    }
}

TEST_P(PagedCells, DeltasAppliedTogetherComeToTheSameCell) {
    PagedCopy writer(grown("", 1, 3)), replica = writer;
    for (int round = 0; round < 60; ++round) {
        std::vector<std::string> sent(1 + rng_.below(16));
        std::vector<CellDelta> deltas;
        for (std::string& bytes : sent) {
            const Step next = step();
            bytes = writer.write(next.stamp(1 + rng_.below(3)), next);
            deltas.push_back(*read_delta(bytes));
        }
        std::string head;
        ASSERT_TRUE(apply_deltas(head, view_of(replica.head), replica.pages, deltas)) << round;
        ASSERT_EQ(contents(replica.become(head)), contents(writer.whole()));
    }
}

TEST_P(PagedCells, ASpoiledDeltaIsRefusedOrLeavesASoundCell) {
    PagedCopy writer(grown("", 1, 30));
    for (int i = 0; i < 8; ++i) {
        const PagedCopy before = writer;
        const Step next = step();
        const std::string delta = writer.write(next.stamp(2), next);
        for (size_t at = 0; at < delta.size(); ++at) {
            std::string flipped = delta;
            flipped[at] = static_cast<char>(flipped[at] ^ (1 << rng_.below(8)));
            for (const std::string& spoiled : {flipped, delta.substr(0, at)}) {
                PagedCopy replica = before;
                ASSERT_TRUE(replica.take(spoiled) ? view_of(replica.whole()).is_sound() : replica.take(delta))
                    << at;
            }
        }
    }
}

TEST_P(PagedCells, AHeadIsNoCellToBeJoinedAndTellsWhoIsBehind) {
    const std::string older = grown("", 1, 20), present = grown(older, 1, 5), newer = grown(present, 2, 5);
    const PagedCopy copy(present);
    EXPECT_FALSE(view_of(copy.head).is_sound());
    EXPECT_GT(page_owner(ValueType::cell, copy.head)->bound, copy.pages.highest());
    std::string out;
    EXPECT_EQ(merge_by_contexts(out, copy.head, view_of(older)), Merged::unchanged);
    EXPECT_EQ(merge_by_contexts(out, copy.head, view_of(present)), Merged::unchanged);
    EXPECT_EQ(merge_by_contexts(out, copy.head, view_of(grown(older, 3, 1))), std::nullopt);
    EXPECT_EQ(merge_by_contexts(out, copy.head, view_of(newer)), Merged::taken);
    EXPECT_EQ(out, newer);
}

INSTANTIATE_TEST_SUITE_P(Types, PagedCells, all_types());

TEST(PagedHash, ANewExpiryTravelsWithoutTheValueAndComesToTheSameCell) {
    const std::string value(20'000, 'v');
    HashValue hash("");
    hash.put("large", value);
    hash.put("small", "1");
    std::string whole;
    write_record(whole, {}, {1, 1}, ValueType::hash, hash.bytes(), kNoExpiry);
    PagedCopy writer(whole), replica(whole), older(whole);
    Stamp stamp = 1;
    for (const int64_t at_ms : {int64_t{5000}, int64_t{7000}, kNoExpiry}) {
        const auto expire = [at_ms](std::string_view record, PageSet* pages) {
            HashValue paged(record, 0, pages);
            paged.set_expiry("large", at_ms);
            return std::string(paged.bytes());
        };
        writer.writes = 1;  // with all kinds of changes
        older.writes = 0;
        const std::string delta = writer.write({1, ++stamp}, expire);
        EXPECT_LT(delta.size(), 100U);
        EXPECT_GT(older.write({1, stamp}, expire).size(), value.size());
        ASSERT_TRUE(replica.take(delta));
        EXPECT_EQ(cell_weight(replica.head), cell_weight(older.head));
        expect_same(replica.whole(), older.whole());
        EXPECT_EQ(HashValue(*view_of(replica.whole()).plain_value()).find("large")->expire_at_ms, at_ms);
    }
}

TEST(PagedHash, ASingleLargeFieldMovesIntoPagesOnceItHasAnExpiry) {
    HashValue hash("");
    hash.put("large", std::string(20'000, 'v'));
    hash.outgrow();
    std::string lasting, expiring;
    write_record(lasting, {}, {1, 1}, ValueType::hash, hash.bytes(), kNoExpiry);
    EXPECT_FALSE(wants_pages(view_of(lasting), 2048));
    hash.set_expiry("large", 5000);
    write_record(expiring, lasting, {1, 2}, ValueType::hash, hash.bytes(), kNoExpiry);
    ASSERT_TRUE(wants_pages(view_of(expiring), 2048));
    PagedCopy paged(expiring);
    EXPECT_EQ(view_of(paged.head).expire_at_ms(), 5000);
    expect_same(paged.whole(), expiring);
}

/// Removes 1,500 of 2,000 elements, which is enough for a sweep of all pages.
template <class Remove>
void expect_same_after_removal(ValueType type, const Remove& remove) {
    std::vector<std::string> names(2000);
    std::vector<Element> elements;
    for (size_t i = 0; i < names.size(); ++i) {
        const uint64_t number = type == ValueType::zset
                                    ? std::bit_cast<uint64_t>(static_cast<double>(i - i % 3))
                                    : static_cast<uint64_t>(kNoExpiry);
        elements.push_back({names[i] = "name:" + std::to_string(10'000 + i), {}, number});
    }
    std::string before, after;
    write_record(before, {}, {1, 1}, type, record_of_elements(type, elements, true), kNoExpiry);
    elements.erase(elements.begin() + 100, elements.begin() + 1600);
    write_record(after, before, {1, 2}, type, record_of_elements(type, elements, true), kNoExpiry);

    PagedCopy writer(before), replica(before);
    const std::vector<std::string_view> gone(names.begin() + 100, names.begin() + 1600);
    const std::string delta = writer.write(
        {1, 2}, [&](std::string_view record, PageSet* pages) { return remove(record, pages, gone); });
    EXPECT_EQ(view_of(writer.head).digest(), view_of(after).digest());
    EXPECT_FALSE(replica.take(delta.substr(0, delta.size() - 1)));
    Rng rng(1);
    replica.pages.cool_some(rng);
    ASSERT_TRUE(replica.take(delta));
    replica.pages.warm();
    expect_same(replica.whole(), after);
    expect_same(writer.whole(), after);
}

TEST(PagedRemovals, ManyElementsGoFromBothCopiesWithTheirDots) {
    const auto erase_all = [](auto value, std::span<const std::string_view> names) {
        EXPECT_EQ(value.erase_all(names), names.size());
        return std::string(value.bytes());
    };
    expect_same_after_removal(ValueType::zset,
                              [&](std::string_view record, PageSet* pages, const auto& names) {
                                  return erase_all(ZsetValue(record, pages), names);
                              });
    expect_same_after_removal(ValueType::set,
                              [&](std::string_view record, PageSet* pages, const auto& names) {
                                  return erase_all(SetValue(record, pages), names);
                              });
    expect_same_after_removal(ValueType::hash,
                              [&](std::string_view record, PageSet* pages, const auto& names) {
                                  return erase_all(HashValue(record, 0, pages), names);
                              });
}

TEST(PagedString, WritesAndTheirDeltasComeToWhatAWholeCellDoes) {
    std::string value(5000, 'x'), whole, next;
    write_value(whole, {}, {1, 1}, value, kNoExpiry);
    PagedCopy writer(whole), replica(whole);
    for (Stamp stamp = 2; stamp < 40; ++stamp) {
        const WriteStamp by{1 + stamp / 15, stamp};  // of the plain form at first
        const std::string bytes(stamp % 4, 'y');     // none: as PERSIST
        ASSERT_TRUE(replica.take(writer.write(by, [&](std::string_view record, PageSet* pages) {
            LargeString text(*pages, record);
            text.write(stamp * 999, bytes);
            return text.record();
        })));
        if (bytes.empty()) {
            write_expiry(next, whole, by, kNoExpiry);
        } else {
            value.resize(std::max(value.size(), stamp * 999));
            write_value(next, whole, by, value.replace(stamp * 999, bytes.size(), bytes), kNoExpiry);
        }
        whole = next;
        ASSERT_EQ(view_of(replica.head).digest(), view_of(whole).digest());
        ASSERT_TRUE(replica.whole() == whole);
    }
}

TEST(PagedList, History02InsertionsAtOnePointGiveOnlyTheirSurroundingsNewPlaces) {
    const std::vector<Element> elements(20'000, {{}, "old"});
    std::string whole;
    write_record(whole, {}, {1, 1}, ValueType::list, record_of_elements(ValueType::list, elements, true),
                 kNoExpiry);
    PagedCopy writer(whole), replica(whole);
    for (Stamp stamp = 2; stamp < 502; ++stamp) {
        ASSERT_TRUE(replica.take(writer.write({1, stamp}, [&](std::string_view record, PageSet* pages) {
            ListValue list(record, pages);
            list.insert(10'000, std::to_string(stamp));
            return std::string(list.bytes());
        })));
        ASSERT_LT(writer.logged, 30'000U);
    }
    whole = replica.whole();
    const CollectionHead head = *read_collection(decode_valid_cell(whole).collections[0]);
    const Elements now(ValueType::list, head.record);
    const std::vector<Atom> atoms = read_shown(head, now.all());
    EXPECT_EQ(std::ranges::adjacent_find(atoms, std::greater_equal(), &Atom::place), atoms.end());
    EXPECT_GT(std::ranges::count(atoms, Dot{1, 1, 1}, &Atom::dot), 19'900);
}

}  // namespace
}  // namespace torc::paged_test
