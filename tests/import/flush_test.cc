#include "import/flush.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <ranges>
#include <string>

namespace torc {
namespace {

/// Each command of the log follows the digit of its database. Returns those that are sent, or "linked".
std::string without_flushed(std::string_view log) {
    std::vector<std::pair<unsigned, std::vector<std::string_view>>> commands;
    for (const auto line : std::views::split(log, ';')) {
        auto& [db, words] = commands.emplace_back();
        db = static_cast<unsigned>(line.front() - '0');
        for (const auto word : std::views::split(line, ' ') | std::views::drop(1)) words.emplace_back(word);
    }
    LoggedFlushes flushes;
    uint64_t position = 0;
    for (const auto& [db, words] : commands) flushes.find_flush(words, db, ++position);
    std::string sent;
    position = 0;
    for (auto& [db, words] : commands) {
        if (flushes.links_flushed_data(words, db, ++position)) return "linked";
        if (flushes.filter(words, db, position)) sent += fmt::format("{};", fmt::join(words, " "));
    }
    return sent;
}

TEST(LoggedFlushes, LeaveOutWhatTheyDelete) {
    EXPECT_EQ(without_flushed("0 SET a 1;1 MOVE a 0;0 SCRIPT LOAD s;1 flushall;0 SET b 1"),
              "SCRIPT LOAD s;SET b 1;");
    EXPECT_EQ(without_flushed("0 SET a 1;1 SET b 1;1 SWAPDB 0 2;1 FLUSHDB;1 SET c 1"),
              "SET a 1;SWAPDB 0 2;SET c 1;");
    EXPECT_EQ(without_flushed("0 FUNCTION LOAD a;0 FLUSHALL"), "FUNCTION LOAD REPLACE a;");
    EXPECT_EQ(without_flushed("0 FUNCTION LOAD a;0 SET a 1;0 FUNCTION RESTORE b FLUSH"),
              "SET a 1;FUNCTION RESTORE b REPLACE;");
}

TEST(LoggedFlushes, NoticeDataThatCrossesDatabases) {
    for (const char* link : {"0 MOVE a 1", "1 MOVE a 0", "0 COPY a db DB 1", "2 SWAPDB 1 0", "1 EVAL s 0"})
        EXPECT_EQ(without_flushed(fmt::format("{};0 FLUSHDB", link)), "linked") << link;
    EXPECT_EQ(without_flushed("0 MOVE a 1;0 FLUSHDB;1 FLUSHDB;0 MOVE b 1"), "MOVE b 1;");
}

}  // namespace
}  // namespace torc
