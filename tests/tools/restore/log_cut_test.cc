#include "tools/restore/log_cut.h"

#include <gmock/gmock.h>

#include "tests/tools/restore/logged_node.h"

namespace torc {
namespace {

using Kept = OpenedPast::Strings;

TEST(LogCut, NeverSplitsAFrame) {
    LoggedNode node;
    const Lsn first = node.set("a", "1");
    const Lsn last = node.frame([&] {
        node.put("a", "2");
        node.put("b", "2");
        node.put("c", "2");
    });
    node.set("d", "3");
    const PlannedNode backup = node.backup();
    ASSERT_EQ(last, first + 3);
    OpenedPast within(plan_of(last - 1, {backup}));
    EXPECT_EQ(within.strings(), (Kept{{"0:a", "1"}}));
    EXPECT_EQ(within.keys->last_change(), first);
    EXPECT_EQ(OpenedPast(plan_of(last, {backup})).strings(),
              (Kept{{"0:a", "2"}, {"0:b", "2"}, {"0:c", "2"}}));
}

TEST(LogCut, SeparatesAFlushFromTheWritesOfItsMillisecond) {
    LoggedNode node;
    node.set("in the base", "1");
    node.take_base();
    node.set("in the log", "2");
    const Lsn flush = node.frame([&] { node.store->flush_db(node.batch, 0, false); });
    const PlannedNode backup = node.backup();
    EXPECT_EQ(OpenedPast(plan_of(flush - 1, {backup})).strings().size(), 2U);
    EXPECT_EQ(OpenedPast(plan_of(flush, {backup})).strings(), Kept{});
}

TEST(LogCut, PrecedesNoWatermarkOfATable) {
    LoggedNode node;
    const Lsn early = node.set("a", "1");
    node.set("a", "2");
    node.set("b", "2");
    ASSERT_TRUE(node.store->merge_all(false));
    node.take_base();
    const Lsn late = node.frame([&] { node.erase("b"); });
    PlannedNode backup = node.backup();
    ASSERT_FALSE(backup.files.base.manifest.tables.empty());
    EXPECT_EQ(OpenedPast(plan_of(late - 1, {backup})).strings(), (Kept{{"0:a", "2"}, {"0:b", "2"}}));
    EXPECT_EQ(OpenedPast(plan_of(late, {backup})).strings(), (Kept{{"0:a", "2"}}));

    backup.files.base.manifest.sealed_lsn = backup.files.base.manifest.highest_lsn = early;
    const OpenedPast refused(plan_of(early, {backup}));
    ASSERT_FALSE(refused.keys);
    EXPECT_EQ(refused.keys.error().kind, ErrorKind::refused);
}

TEST(LogCut, AppliesDeltasUpToTheCutToAnImageInTheBase) {
    LoggedNode node;
    const PageName name(7, 0);
    const KeyRef key = name.ref(3, node.store->hash_seed());
    std::string page(1000, '-');
    const auto write = [&](size_t at) {
        page[at] = 'x';
        return node.frame([&] {
            node.store->put_page(node.batch, pages_of(0), key, node.store->lookup(pages_of(0), key).record,
                                 page);
        });
    };
    write(0);
    write(1);
    node.take_base();
    const Lsn cut = write(2);
    const std::string expected = page;
    write(3);
    ASSERT_EQ(node.store->checkpoint_stats().dirty_pages, 1U);

    const auto scratch = test_scratch();
    const std::string directory = scratch->path() + "/cut";
    ASSERT_TRUE(cut_log(node.backup().files, cut, directory, 0, [](double) {}));
    const auto copy = NodeCopy::open(directory).value();
    const Record* const record = copy->store().lookup(pages_of(0), key).record;
    ASSERT_NE(record, nullptr);
    EXPECT_EQ(record->value(), expected);
}

TEST(LogCut, TellsTheTimeOfTheLastChangeAfterTheClockWasSetBack) {
    LoggedNode node;
    const int64_t ahead_ms = node.clock.now_ms += 60'000;
    node.set("before", "1");
    node.clock.now_ms -= 50'000;
    node.set("after", "2");
    const PlannedNode backup = node.backup();

    OpenedPast by_the_clock(plan_of(lsn_at_end_of(node.clock.now_ms), {backup}));
    EXPECT_EQ(by_the_clock.strings(), Kept{});
    EXPECT_EQ(by_the_clock.keys->last_change(), 0U);
    OpenedPast latest(plan_of(kEndOfLog, {backup}));
    EXPECT_EQ(latest.strings().size(), 2U);
    EXPECT_EQ(ms_of_lsn(latest.keys->last_change()), ahead_ms);
}

TEST(LogCut, NamesADamagedSegment) {
    LoggedNode node;
    node.set("a", "1");
    const PlannedNode backup = node.backup();
    const std::string path = backup.files.log.at(0).file.path;
    const std::string_view garbage = "xx";
    ASSERT_TRUE(posix_disk().open(path, true).value()->write_at(kSegmentHeaderBytes + 32, {&garbage, 1}));
    const OpenedPast past(plan_of(kEndOfLog, {backup}));
    ASSERT_FALSE(past.keys);
    EXPECT_EQ(past.keys.error().kind, ErrorKind::corrupt);
    EXPECT_THAT(past.keys.error().message, testing::HasSubstr(path));
}

}  // namespace
}  // namespace torc
