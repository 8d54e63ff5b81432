#include "import/append_only_manifest.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(AppendOnlyManifest, ListsTheBaseFirstAndNoHistory) {
    const auto names = parse_append_only_manifest(
        "# a comment\nfile old seq 1 type h\nfile one seq 2 type i startoffset 7\n"
        "type b seq 2 file \"the base\"\r\nfile two seq 3 type i\n");
    EXPECT_EQ(names.value(), (std::vector<std::string>{"the base", "one", "two"}));
}

TEST(AppendOnlyManifest, RefusesWhatRedisRefuses) {
    for (const char* text :
         {"", "file a seq 1 type b", "file a seq 1\n", "file a type b\n", "file a seq 1 type x\n",
          "file ../a seq 1 type b\n", "file \"a seq 1 type b\n", "file a seq 1 type b\nfile b seq 2 type b\n",
          "file a seq 2 type i\nfile b seq 1 type i\n"}) {
        const auto names = parse_append_only_manifest(text);
        ASSERT_FALSE(names) << text;
        EXPECT_EQ(names.error().kind, ErrorKind::corrupt);
    }
}

}  // namespace
}  // namespace torc
