#include "node/leaderless/transfer/cell_stream.h"

#include <gmock/gmock.h>

#include "tests/node/leaderless/transfer/stored_cells_fixture.h"

namespace torc {
namespace {

class CellStream : public StoredCellsFixture {
  protected:
    Digests read_all() {
        Digests digests;
        StreamRequest request{shard_of(slot_), 0};
        do {
            const std::string bytes = read_stream_page(store(), core(), request, kAllOwners);
            EXPECT_LT(bytes.size(), 2 * Exchange::kPageBytes);
            const StreamReply reply = parse_reply(request, bytes).value();
            for (const auto& [key, cell] : reply.cells)
                digests[std::string(key)] = CellView::parse(cell)->digest();
            request.cursor = reply.next_cursor;
            ++pages_;
        } while (request.cursor != 0);
        return digests;
    }

    int pages_ = 0;
};

TEST_F(CellStream, HasEveryKeyOfTheShardAndLoadsNone) {
    write(numbered("{t}", 8000), std::string(100, 'v'));
    fill();
    const Digests of_shard = written_;
    write({"{u}"});
    const uint64_t resident = store().stats().resident_keys;
    EXPECT_EQ(read_all(), of_shard);
    EXPECT_GT(pages_, 3);
    EXPECT_EQ(store().stats().resident_keys, resident);
}

TEST_F(CellStream, KeepsToItsPageSizeWithLargeValues) {
    for (const std::string& key : numbered("{t}", 300)) write({key}, std::string(10'000, 'v'));
    EXPECT_EQ(read_all(), written_);
    ASSERT_TRUE(store().merge_all(true));
    EXPECT_EQ(read_all(), written_);
}

TEST_F(CellStream, EndsWithSoundCellsWhicheverReadFails) {
    fill();
    for (uint64_t n = 1;; ++n) {
        const FailingRead failing(*disk, n);
        const Digests digests = read_all();
        EXPECT_THAT(digests, testing::IsSubsetOf(written_)) << n;
        if (failing.has_failed()) continue;
        EXPECT_EQ(digests, written_);
        break;
    }
}

TEST_F(CellStream, EndsAtACursorOfAnotherShard) {
    fill();
    const StreamRequest request{shard_of_key("{u}"), Store::first_scan_cursor(shard_of(slot_))};
    EXPECT_EQ(read_stream_page(store(), core(), request, kAllOwners), encode(StreamReply{}));
}

}  // namespace
}  // namespace torc
