#include "search/aggregate/cursor_table.h"

#include <gtest/gtest.h>

#include "search/aggregate/result_rows.h"

namespace torc {
namespace {

class CursorTableTest : public testing::Test {
  protected:
    static constexpr uint32_t kTag = (1 << 20) - 1;

    /// Opens a cursor over rows whose property `n` counts from 0, and returns the reply or the error.
    std::string open(int size, CursorTable::Options options, int64_t now_ms = 0) {
        aggregate::ResultRows rows;
        rows.set_total(static_cast<uint64_t>(size));
        for (int i = 0; i < size; ++i) {
            const aggregate::RowValue value(i);
            rows.add({{{"n", &value}}});
        }
        return reply_of(table_.open("idx", std::move(rows), options, now_ms, reply_));
    }
    std::string read(uint64_t id, std::optional<uint64_t> count = {}, int64_t now_ms = 0) {
        return reply_of(table_.read({id, "idx"}, count, now_ms, reply_));
    }
    std::string reply_of(const auto& result) {
        std::string text = result ? std::string(buffer_.view()) : result.error().message;
        reply_.rewind(0);
        return text;
    }
    static uint64_t id_in(const std::string& reply) {
        return std::stoull(reply.substr(reply.rfind(':') + 1));
    }
    static std::string row(int n) { return "*2\r\n$1\r\nn\r\n$1\r\n" + std::to_string(n) + "\r\n"; }

    CursorTable table_{kTag, 1};
    Buffer buffer_;
    ReplyWriter reply_{buffer_};
};

TEST_F(CursorTableTest, GivesEachRowOnceAndEndsWithZero) {
    const std::string first = open(6, {.count = 1});
    const uint64_t id = id_in(first);
    const std::string tail = ":" + std::to_string(id) + "\r\n";
    EXPECT_EQ(first, "*2\r\n*2\r\n:6\r\n" + row(0) + tail);
    EXPECT_EQ(CursorTable::node_tag_of(id), kTag);
    EXPECT_LT(id, uint64_t{1} << 53);
    EXPECT_GT(table_.bytes(), 0u);

    EXPECT_EQ(read(id, 2), "*2\r\n*3\r\n:6\r\n" + row(1) + row(2) + tail);
    EXPECT_EQ(read(id), "*2\r\n*3\r\n:6\r\n" + row(3) + row(4) + tail);
    EXPECT_EQ(read(id, UINT64_MAX), "*2\r\n*2\r\n:6\r\n" + row(5) + ":0\r\n");
    EXPECT_TRUE(read(id).starts_with("Cursor not found"));
    EXPECT_EQ(table_.size(), 0u);
    EXPECT_EQ(table_.bytes(), 0u);
}

TEST_F(CursorTableTest, KeepsNothingIfTheFirstReplyHoldsAll) {
    EXPECT_EQ(id_in(open(2, {.count = 2})), 0u);
    EXPECT_EQ(table_.size(), 0u);
}

TEST_F(CursorTableTest, RepliesInTheProtocolOfTheReader) {
    const uint64_t id = id_in(open(2, {.count = 1}));
    reply_.set_protocol(3);
    EXPECT_EQ(read(id),
              "*2\r\n%5\r\n+attributes\r\n*0\r\n+format\r\n+STRING\r\n+results\r\n*1\r\n"
              "%2\r\n+extra_attributes\r\n%1\r\n$1\r\nn\r\n$1\r\n1\r\n+values\r\n*0\r\n"
              "+total_results\r\n:2\r\n+warning\r\n*0\r\n:0\r\n");
}

TEST_F(CursorTableTest, BelongsToItsIndex) {
    const uint64_t id = id_in(open(2, {.count = 1}));
    EXPECT_FALSE(table_.read({id, "other"}, {}, 0, reply_));
    EXPECT_FALSE(table_.erase({id, "other"}));
    table_.erase_all_of("other");
    EXPECT_EQ(table_.size(), 1u);
    table_.erase_all_of("idx");
    EXPECT_EQ(table_.size(), 0u);
}

TEST_F(CursorTableTest, AReadRestartsTheIdleTime) {
    const uint64_t id = id_in(open(9, {.count = 1, .idle_ms = 100}));
    EXPECT_EQ(id_in(read(id, {}, 100)), id);
    table_.erase_idle(200);
    EXPECT_EQ(table_.size(), 1u);
    EXPECT_TRUE(read(id, {}, 201).starts_with("Cursor not found"));

    open(2, {.count = 1, .idle_ms = UINT64_MAX});
    table_.erase_idle(CursorTable::kMaxIdleMs);
    EXPECT_EQ(table_.size(), 1u);
    table_.erase_idle(CursorTable::kMaxIdleMs + 1);
    EXPECT_EQ(table_.size(), 0u);
}

TEST_F(CursorTableTest, RefusesOneTooManyUntilOthersAreIdle) {
    for (uint64_t i = 0; i < CursorTable::kMaxCursors; ++i) open(2, {.count = 1, .idle_ms = 5});
    EXPECT_TRUE(open(2, {.count = 1}).starts_with("ERR Too many cursors"));
    EXPECT_NE(id_in(open(2, {.count = 1}, 6)), 0u);
}

}  // namespace
}  // namespace torc
