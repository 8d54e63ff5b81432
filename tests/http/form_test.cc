#include <gtest/gtest.h>

#include "http/request_parts.h"

namespace torc {
namespace {

TEST(Form, NamesAndValuesAreDecoded) {
    const Form form = parse_form("host=10.0.0.1&name=a%20b+c%26%3D&empty=&alone");
    EXPECT_EQ(form, (Form{{"host", "10.0.0.1"}, {"name", "a b c&="}, {"empty", ""}, {"alone", ""}}));
}

TEST(Form, NonsenseIsTakenAsItIs) {
    EXPECT_EQ(parse_form("a=%&b=%4&c=%zz&&=x&a=2"), (Form{{"a", "2"}, {"b", "%4"}, {"c", "%zz"}, {"", "x"}}));
    EXPECT_TRUE(parse_form("").empty());
}

}  // namespace
}  // namespace torc
