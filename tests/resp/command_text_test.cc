#include "resp/command_text.h"

#include <gtest/gtest.h>

#include <vector>

namespace torc {
namespace {

TEST(CommandText, EachWordIsABulkStringWhateverItsBytes) {
    std::string text = "earlier";
    append_command(text, {"SET", "", "a\r\n$1\r\nb c"});
    EXPECT_EQ(text, "earlier*3\r\n$3\r\nSET\r\n$0\r\n\r\n$10\r\na\r\n$1\r\nb c\r\n");
}

TEST(CommandText, TakesOwnedWords) {
    std::string text;
    append_command(text, std::vector<std::string>{"GET", std::string(1, '\0')});
    EXPECT_EQ(text, std::string("*2\r\n$3\r\nGET\r\n$1\r\n") + '\0' + "\r\n");
}

}  // namespace
}  // namespace torc
