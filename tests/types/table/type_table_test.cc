// The table's rows, and the bytes that name a type. tests/integration/types/every_type_test.py tests the
// values.
#include "types/table/type_table.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/types/map_pages.h"
#include "types/large_string.h"

namespace torc {
namespace {
namespace type_table_test {

std::string root_of(ValueType type) {
    MapPages pages;
    LargeString text = LargeString::of_type(pages, type);
    text.write(0, "contents");
    return text.record();
}

TEST(TypeTable, EachModuleTypeHasItsNamesAndABusVersion) {
    for (const TypeRow& row : module_type_rows()) {
        EXPECT_EQ(row.name.size(), 9U) << "a module's type id has nine characters";
        for (const std::string_view word : {row.encoding, row.plural, row.acl_category, row.command_prefix})
            EXPECT_FALSE(word.empty()) << row.name;
        EXPECT_NE(row.first_bus_version, 0) << row.name;
        EXPECT_TRUE(row.additions == nullptr || row.unites) << row.name;
    }
}

TEST(TypeTable, ReleasedTypesKeepTheirBytes) {
    const std::string fields("\x88\x77\x66\x55\x44\x33\x22\x11\1\0\0\0\x08\0\0\0\0\0\0\0", 20);
    EXPECT_EQ(root_of(ValueType::string), "\x01" + fields);
    EXPECT_EQ(root_of(ValueType::json), "\x41" + fields);
    EXPECT_EQ(root_of(ValueType::bloom), "\x81" + fields);
    EXPECT_EQ(root_of(ValueType{10}), "\xc1" + fields + "\x0a");
    EXPECT_EQ(ModulePrefix(ValueType::json).bytes(), "\x40");
    EXPECT_EQ(ModulePrefix(ValueType::bloom).bytes(), "\x80");
    EXPECT_EQ(ModulePrefix(ValueType{10}).bytes(), "\xc0\x0a");
}

TEST(TypeTable, ARootKeepsItsTypeThroughAChange) {
    for (uint8_t number = kFirstModuleType; number <= kMaxTypeNumber; ++number) {
        MapPages pages;
        LargeString text(pages, LargeString::of_type(pages, ValueType{number}).record());
        text.write(0, "contents");
        EXPECT_EQ(type_by_layout(text.record()), ValueType{number});
        EXPECT_EQ(LargeString(pages, text.record()).copy(0, 8), "contents");
    }
}

TEST(TypeTable, AMalformedEscapeNamesNoType) {
    std::string root = root_of(ValueType{kFirstEscapedType});
    for (char number = 0; number < char{kFirstEscapedType}; ++number) {
        root.back() = number;
        EXPECT_EQ(type_by_layout(root), kNoType);
        EXPECT_EQ(type_by_layout(std::string{'\xc0', number}), kNoType);
    }
    root.pop_back();
    EXPECT_EQ(type_by_layout(root), kNoType);
    EXPECT_EQ(type_by_layout("\xc0"), kNoType);
    EXPECT_FALSE(has_type_row(kNoType));
    EXPECT_FALSE(type_row(kNoType).shows_siblings());
}

}  // namespace type_table_test
}  // namespace
}  // namespace torc
