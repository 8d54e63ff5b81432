#include "keyspace/cluster_state/changed_keys.h"

#include <gmock/gmock.h>

namespace torc {
namespace {

TEST(ChangedKeys, AMergeIsReportedOnlyAfterAReadOfItsHashAndItsShard) {
    constexpr int64_t kReadAtMs = 100'000;
    ChangedKeys changed;
    changed.want(true);
    changed.on_tick(kReadAtMs, false);
    changed.note_read({"read", 7, 0}, kReadAtMs);
    changed.note_merge({"read", 7, 0}, kReadAtMs);
    changed.note_merge({"same hash", 7, kSlotsPerShard}, kReadAtMs);
    changed.note_merge({"same shard", 8, 0}, kReadAtMs);
    EXPECT_THAT(changed.take(), testing::ElementsAre(testing::Field(&ChangedKeys::Report::key, "read")));
}

}  // namespace
}  // namespace torc
