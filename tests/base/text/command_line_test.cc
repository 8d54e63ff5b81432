#include "base/text/command_line.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

class CommandLineTest : public testing::Test {
  protected:
    /// Returns the operand, or the error's message.
    std::string parse(const std::vector<std::string>& arguments) {
        CommandLine line("see --help");
        line.flag("--replace", replace_);
        line.option("--from", from_);
        line.option("--from-user", [](const std::string& name) -> Result<void> {
            return fail(ErrorKind::invalid, "no user " + name);
        });
        const auto operands = line.parse(arguments, 1);
        if (!operands) return operands.error().message;
        return operands->empty() ? "" : operands->front();
    }

    bool replace_ = false;
    std::string from_;
};

TEST_F(CommandLineTest, TakesOptionsAndOperandsInAnyOrder) {
    EXPECT_EQ(parse({}), "");
    EXPECT_EQ(parse({"--from", "a", "file", "--replace", "--from=b=c"}), "file");
    EXPECT_TRUE(replace_);
    EXPECT_EQ(from_, "b=c");
}

TEST_F(CommandLineTest, AValueMayLookLikeAnOption) {
    EXPECT_EQ(parse({"--from", "--replace"}), "");
    EXPECT_EQ(from_, "--replace");
    EXPECT_FALSE(replace_);
}

TEST_F(CommandLineTest, RefusesAbbreviationsAndUnknownOptions) {
    for (const std::string word : {"--rep", "--replace=no", "-replace", "--other", "-", "--"})
        EXPECT_EQ(parse({word, "file"}), "unknown option " + word + "; see --help");
    EXPECT_FALSE(replace_);
}

TEST_F(CommandLineTest, NamesTheArgumentThatIsWrong) {
    EXPECT_EQ(parse({"--from"}), "--from needs a value; see --help");
    EXPECT_EQ(parse({"a", "b"}), "unexpected argument b; see --help");
    EXPECT_EQ(parse({"--from-user", "x"}), "no user x");
}

}  // namespace
}  // namespace torc
