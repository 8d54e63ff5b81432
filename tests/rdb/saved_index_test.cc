#include "rdb/saved_index.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "rdb/function_payload.h"

namespace torc {
namespace {
namespace saved_index_test_cc {

using Indexes = std::vector<SavedIndex>;

std::string changes(const Indexes& from, const Indexes& to) {
    std::string text;
    for (const auto& words : commands_between(from, to)) text += fmt::format("{};", fmt::join(words, " "));
    return text;
}

TEST(SavedIndex, FieldsAreTakenFromBeforeTheFunctions) {
    const Indexes indexes = {{{"a", "", "12", std::string(3, '\0')}, {"x", "y"}}, {{"b"}}};
    const std::string functions = dump_functions({"source"}, false);
    const std::string note = encode_saved_indexes(indexes) + functions;
    std::string_view rest = note;
    EXPECT_EQ(take_saved_indexes(rest), indexes);
    EXPECT_EQ(rest, functions);
    EXPECT_EQ(take_saved_indexes(rest), Indexes());
    EXPECT_EQ(rest, functions);
}

TEST(SavedIndex, ACutFieldIsLeft) {
    const std::string whole = encode_saved_indexes(Indexes{{{"a", "SCHEMA"}, {"x"}}});
    for (size_t size = 0; size < whole.size(); ++size) {
        std::string_view cut(whole.data(), size);
        EXPECT_EQ(take_saved_indexes(cut), Indexes());
        EXPECT_EQ(cut.size(), size);
    }
    EXPECT_FALSE(decode_saved_index(std::string(2, '\0')));  // it has no name
}

TEST(SavedIndex, OnlyWhatDiffersIsChanged) {
    const Indexes old = {{{"a", "1"}, {"x", "y"}}, {{"b", "1"}, {"z"}}};
    EXPECT_EQ(changes(old, old), "");
    EXPECT_EQ(changes(old, {}), "FT._DROPINDEXIFX a;FT._DROPINDEXIFX b;");
    EXPECT_EQ(
        changes(old, {{{"a", "1"}, {"x"}}, {{"b", "2"}, {"y", "z"}}}),
        "FT._ALIASDELIFX y;FT._DROPINDEXIFX b;FT._CREATEIFNX b 2;FT.ALIASUPDATE y b;FT.ALIASUPDATE z b;");
}

}  // namespace saved_index_test_cc
}  // namespace
}  // namespace torc
