#include "types/list/list_value.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>

#include "base/random/rng.h"
#include "tests/types/map_pages.h"
#include "types/record_check.h"

namespace torc {
namespace {
namespace list_value_test {

using Model = std::deque<std::string>;

Model contents(const ListValue& list, bool backwards = false) {
    Model all;
    if (list.size() == 0) return all;
    for (ListCursor cursor = list.from(backwards ? list.size() - 1 : 0, backwards); !cursor.at_end();
         cursor.next()) {
        if (backwards)
            all.emplace_front(cursor.element());
        else
            all.emplace_back(cursor.element());
    }
    return all;
}

std::string element(Rng& rng) {
    if (rng.below(4) == 0) return std::to_string(rng.next() >> rng.below(64));
    constexpr size_t kSizes[] = {0, 1, 2, 8, 252, 253, 254, 255, 300, 70000};
    const size_t size = kSizes[rng.below(rng.below(10) == 0 ? 10 : 4)];
    return std::string(size, static_cast<char>('a' + rng.below(3)));
}

void expect_a_deque(bool in_pages) {
    Rng rng(1);
    MapPages pages;
    std::string stored;
    Model model;
    for (int step = 0; step < 20'000; ++step) {
        ListValue list(stored, &pages);
        if (in_pages && !list.is_paged() && list.size() > 30) list.move_to_pages(pages);
        if (in_pages && rng.below(100) == 0) list.leave_pages(3000);
        const size_t size = model.size();
        const size_t at = size == 0 ? 0 : rng.below(size);
        const std::string word = element(rng);
        switch (rng.below(size > (in_pages ? 500 : 60) ? 9 : 7)) {
            case 0:
            case 1:
                list.push_back(word);
                model.push_back(word);
                break;
            case 2:
                list.push_front(word);
                model.push_front(word);
                break;
            case 3:
            case 4:
                list.insert(at, word);
                model.insert(model.begin() + static_cast<std::ptrdiff_t>(at), word);
                break;
            case 5:
                if (size == 0) break;
                list.replace(at, word);
                model[at] = word;
                break;
            case 6: {
                const bool backwards = rng.below(2) == 1;
                const size_t most = rng.below(4);
                size_t removed = 0;
                for (size_t i = 0; i < size && (most == 0 || removed < most); ++i) {
                    const size_t index = backwards ? size - 1 - i : i - removed;
                    if (model[index] != word) continue;
                    model.erase(model.begin() + static_cast<std::ptrdiff_t>(index));
                    ++removed;
                }
                EXPECT_EQ(list.remove({word, most, backwards}), removed);
                break;
            }
            default: {
                const size_t count = rng.below(size - at + 1);
                list.erase(at, count);
                const auto first = model.begin() + static_cast<std::ptrdiff_t>(at);
                model.erase(first, first + static_cast<std::ptrdiff_t>(count));
            }
        }
        ASSERT_EQ(list.size(), model.size()) << step;
        stored = std::string(list.bytes());
        if (in_pages) {
            pages.commit();
            if (step % 50 != 0) continue;
        }
        ASSERT_EQ(contents(ListValue(stored, &pages)), model) << step;
        ASSERT_EQ(contents(ListValue(stored, &pages), true), model) << step;
        if (!model.empty()) {
            const size_t index = rng.below(model.size());
            ASSERT_EQ(ListValue(stored, &pages).at(index), model[index]);
        }
    }
}

TEST(ListValue, IsWhatADequeIsAfterAnyChanges) {
    expect_a_deque(false);
}

TEST(ListValue, InPagesItIsTheSame) {
    expect_a_deque(true);
}

TEST(ListValue, NumbersStayPackedInPagesAndBack) {
    MapPages pages;
    ListValue list;
    Model model;
    for (int i = 0; i < 600; ++i) list.push_back(model.emplace_back(std::to_string(i % 100 * 1'000'003)));
    const size_t listpack_bytes = list.listpack_bytes();
    list.pack_numbers();
    EXPECT_LE(list.bytes().size(), 600 * 4U);
    EXPECT_EQ(list.listpack_bytes(), listpack_bytes);
    EXPECT_EQ(list.remove({"1000003", 0, false}), std::erase(model, "1000003"));
    list.move_to_pages(pages);
    for (int i = 0; i < 1200; ++i) {
        list.push_front(model.emplace_front(std::to_string(10'000'000 + i)));
        list.push_back(model.emplace_back(std::to_string(20'000'000 + i)));
    }
    EXPECT_LE(pages.changed_bytes(), model.size() * 4 + 100);
    list.push_back(model.emplace_back("no number"));
    EXPECT_EQ(contents(list), model);
    EXPECT_EQ(contents(list, true), model);
    list.erase(10, model.size() - 10);
    model.resize(10);
    list.leave_pages(3000);
    EXPECT_EQ(list.bytes().size(), 5 + 2 + 10 * 4U);
    EXPECT_EQ(contents(list), model);
}

TEST(ListValue, RemembersThatItIsLarge) {
    ListValue list;
    list.push_back("a");
    EXPECT_FALSE(list.is_large());
    list.set_large(true);
    const std::string stored(list.bytes());
    ListValue again(stored);
    EXPECT_TRUE(again.is_large());
    again.push_back("b");
    EXPECT_TRUE(again.is_large());
    again.set_large(false);
    EXPECT_FALSE(again.is_large());
    EXPECT_EQ(contents(again), (Model{"a", "b"}));
}

TEST(ListValue, GivesNumbersBackAsTheyWereWritten) {
    const std::string words[] = {"999",
                                 "1000",
                                 "0999",
                                 "01000",
                                 "1048575",
                                 "1048576",
                                 "268435455",
                                 "268435456",
                                 "68719476735",
                                 "68719476736",
                                 "4294967296",
                                 "999999999999999999",
                                 "-1000",
                                 "+1000",
                                 "1000 ",
                                 "18446744073709551616",
                                 "12345678901a",
                                 "1e10",
                                 "1000000000000000000",
                                 "0"};
    ListValue list;
    for (const std::string& word : words) list.push_back(word);
    for (size_t i = 0; i < std::size(words); ++i) {
        EXPECT_EQ(list.at(i), words[i]);
        EXPECT_EQ(list.from(i, true).element(), words[i]);
        EXPECT_TRUE(is_sound_record(ValueType::list, list.bytes()));
    }
    ListValue numbers;
    for (int i = 0; i < 100; ++i) numbers.push_back("12345678");
    EXPECT_LE(numbers.bytes().size(), 100 * 6 + 5U);
}

TEST(ListValue, KnowsTheSizeOfItsListpack) {
    ListValue list;
    list.push_back("12");
    list.push_back("abc");
    EXPECT_EQ(list.listpack_bytes(), 7u + 2u + 5u);
}

}  // namespace list_value_test
}  // namespace
}  // namespace torc
