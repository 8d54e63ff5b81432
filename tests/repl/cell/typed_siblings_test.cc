// Cells whose values are JSON documents or Bloom filters. A cell looks only at their prefix.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "repl/cell/cell.h"
#include "repl/paged/paged_cell.h"
#include "tests/types/map_pages.h"
#include "types/large_string.h"
#include "types/table/type_table.h"

namespace torc {
namespace {
namespace typed_siblings_test {

std::string written(ActorId actor, Stamp stamp, ValueType type, const std::string& text,
                    std::string_view old = {}) {
    std::string cell, sent;
    const std::string value =
        type == ValueType::string ? text : std::string(ModulePrefix(type).bytes()) + text;
    write_value(cell, old, {actor, stamp}, value, kNoExpiry, type);
    append_replicated(sent, cell);
    return sent;
}

std::string merged(const std::vector<std::string>& cells, size_t most_siblings) {
    std::string all, next;
    for (const std::string& cell : cells)
        if (merge_cells(next, all, cell, most_siblings) != Merged::unchanged) all = next;
    return all;
}

TEST(TypedSiblings, RacingFiltersAllStayAndShowAsOneInAnyOrderOfMerging) {
    std::vector<std::string> cells = {
        written(1, 10, ValueType::bloom, "a"), written(2, 11, ValueType::string, "s"),
        written(3, 12, ValueType::json, "j"), written(4, 13, ValueType::bloom, "b")};
    for (const size_t most_siblings : {size_t{1}, size_t{100}}) {
        std::ranges::sort(cells);
        const std::string first = merged(cells, most_siblings);
        const CellView view = CellView::parse(first).value();
        EXPECT_EQ(view.type(), ValueType::bloom);
        EXPECT_EQ(view.plain_value(), (std::string{kBloomLayout, 'a', kBloomLayout, 'b'}));
        while (std::ranges::next_permutation(cells).found) EXPECT_EQ(merged(cells, most_siblings), first);
    }
}

TEST(TypedSiblings, TheLatestWriteChoosesTheTypeAndTheNextOneReplacesAll) {
    const std::string raced =
        merged({written(1, 10, ValueType::bloom, "a"), written(2, 11, ValueType::string, "s")}, 9);
    const CellView view = CellView::parse(raced).value();
    EXPECT_EQ(view.plain_value(), "s");
    EXPECT_EQ(view.value_types(), (std::vector{ValueType::string, ValueType::bloom}));
    const std::string next = merged({raced, written(1, 12, ValueType::json, "j", raced)}, 9);
    EXPECT_EQ(CellView::parse(next).value().value_types(), std::vector{ValueType::json});
}

TEST(TypedSiblings, AValueMustBeginWithTheLayoutOfItsType) {
    std::string cell = written(1, 10, ValueType::bloom, "");
    for (const char layout : {'\0', kJsonLayout, static_cast<char>(kBloomLayout | 1)}) {
        cell.back() = layout;
        EXPECT_FALSE(CellView::parse(cell));
    }
}

TEST(TypedSiblings, EachModuleTypeIsKeptBesideAllOthers) {
    std::vector<std::string> cells = {written(1, 1, ValueType::string, "s")};
    for (const TypeRow& row : module_type_rows()) {
        cells.push_back(written(cells.size() + 1, cells.size() + 1, row.type, "value"));
        const std::string all = merged(cells, 100);
        const CellView view = CellView::parse(all).value();
        EXPECT_EQ(view.siblings(), cells.size());
        EXPECT_EQ(view.type(), row.type);
        EXPECT_EQ(view.plain_value(), std::string(ModulePrefix(row.type).bytes()) + "value");
    }
}

TEST(TypedSiblings, ACellWithATypeOfALaterReleaseIsRefused) {
    const std::string filter = written(1, 10, ValueType::bloom, "x"),
                      document = written(1, 10, ValueType::json, "x");
    const auto type_at = std::ranges::mismatch(filter, document).in1 - filter.begin();
    const auto with_type = [&](ValueType type, std::string_view value) {
        std::string cell = filter;
        cell[type_at] = static_cast<char>(type);
        return cell.replace(cell.size() - 2, 2, value);
    };
    ASSERT_EQ(with_type(ValueType::json, "@x"), document);
    const ModulePrefix later(ValueType{kMaxTypeNumber});
    for (const ValueType type : {ValueType{kMaxTypeNumber}, ValueType::bloom, kLargeString, ValueType::list})
        EXPECT_FALSE(CellView::parse(with_type(type, later.bytes())));
}

TEST(TypedSiblings, AHeadHasTheTypeAndDigestOfTheWholeCell) {
    const std::string whole = written(1, 10, ValueType::bloom, std::string(5000, 'x'));
    ASSERT_TRUE(wants_pages(CellView::of_valid(whole), 2048));
    MapPages pages;
    std::string head;
    ASSERT_TRUE(move_to_pages(head, "key", whole, pages));
    const CellView view = CellView::parse(head).value();
    EXPECT_EQ(view.type(), ValueType::bloom);
    EXPECT_EQ(view.digest(), CellView::of_valid(whole).digest());
    EXPECT_FALSE(is_heavy_collection(head, 0));
    EXPECT_EQ(whole_cell(head, pages), whole);
}

}  // namespace typed_siblings_test
}  // namespace
}  // namespace torc
