// The listing of a slot, the cache of listings, and the handoff's walk through them.
#include "node/leaderless/transfer/slot_listings.h"

#include <gmock/gmock.h>

#include <map>
#include <mutex>

#include "engine/table/table.h"
#include "keyspace/cells/shard_tally.h"
#include "node/leaderless/repair/handoff_walk.h"
#include "node/linearizable/state_transfer/slot_keys.h"
#include "tests/node/leaderless/transfer/stored_cells_fixture.h"

namespace torc {
namespace {
namespace slot_listings_test {

using ::testing::ElementsAre;

class Listings : public StoredCellsFixture {
  protected:
    void SetUp() override {
        StoredCellsFixture::SetUp();
        listings_ = std::make_unique<SlotListings>(*hosts[0], store(), core());
        tick(0);
    }
    void TearDown() override { listings_ = nullptr; }
    void tick(int64_t ms) { listings_->age(now_ms_ += ms); }

    SlotListing note(SlotListing::Filter filter = nullptr) {
        const std::lock_guard lock(store().shard_lock(shard_of(slot_)));
        return {store(), slot_, std::move(filter)};
    }
    static Digests digests_in(const SlotListing& listing) {
        Digests digests;
        for (const auto& [hash, listed] : listing.keys())
            EXPECT_TRUE(digests.emplace(listed.key, listed.digest).second) << listed.key;
        return digests;
    }
    void read_disk() {
        listings_->read_on();
        run_blocking(0);
    }
    const SlotListing* find_and_read(SlotId slot) {
        EXPECT_EQ(listings_->find(slot), nullptr);
        read_disk();
        return listings_->find(slot);
    }
    /// A hash tag for each slot of the shard of {t}.
    std::map<SlotId, std::string> tags_of_shard() {
        std::map<SlotId, std::string> tags;
        for (int i = 0; tags.size() < kSlotsPerShard; ++i)
            if (const std::string tag = "{" + std::to_string(i) + "}"; shard_of_key(tag) == shard_of(slot_))
                tags.emplace(key_slot(tag), tag);
        return tags;
    }

    std::unique_ptr<SlotListings> listings_;
    int64_t now_ms_ = 100'000;
};

// ---- one listing

TEST_F(Listings, ShowOneMomentOfMemoryLogAndTable) {
    fill();
    const Digests at_that_moment = written_;
    const uint64_t reads = disk->read_operations();
    SlotListing listing = note();
    EXPECT_EQ(disk->read_operations(), reads) << "under the lock";
    write_to_log({"{t}table", "{t}log", "{t}memory", "{t}late"});
    ASSERT_TRUE(store().merge_all(true));
    const uint64_t resident = store().stats().resident_keys;
    ASSERT_TRUE(listing.read());
    EXPECT_EQ(digests_in(listing), at_that_moment);
    EXPECT_EQ(store().stats().resident_keys, resident);
}

TEST_F(Listings, ResumeAtAnyKeyInTheOrderOfHashes) {
    fill();
    SlotListing listing = note();
    ASSERT_TRUE(listing.read());
    const auto all = listing.keys();
    ASSERT_EQ(all.size(), written_.size());
    EXPECT_TRUE(std::ranges::is_sorted(all, {}, &SlotListing::Entry::hash));
    for (size_t i = 0; i < all.size(); ++i) {
        EXPECT_EQ(listing.keys(all[i].hash, all[i].key.key).size(), all.size() - i);
        EXPECT_EQ(listing.keys(all[i].hash + 1).size(), all.size() - i - 1);
    }
}

TEST_F(Listings, ShowEachKeyToTheFilterOnce) {
    fill();
    Digests seen;
    SlotListing listing = note([&](std::string_view key, uint64_t digest) {
        EXPECT_TRUE(seen.emplace(key, digest).second) << key;
        return key == "{t}log";
    });
    ASSERT_TRUE(listing.read());
    EXPECT_EQ(seen, written_);
    EXPECT_THAT(digests_in(listing), ElementsAre(testing::Key("{t}log")));
}

TEST_F(Listings, ReportEachKindOfDamage) {
    write_to_log({"{t}in table"});
    ASSERT_TRUE(store().merge_all(true));
    write_to_log({"{t}bad value"}, "rotten value");
    write_to_log({"{t}bad name", "{t}sound"});
    rot("rotten value");
    rot("{t}bad name");
    SlotListing listing = note();
    ASSERT_TRUE(listing.read());
    EXPECT_THAT(digests_in(listing), ElementsAre(testing::Key("{t}in table"), testing::Key("{t}sound")));
    EXPECT_THAT(listing.damage().keys, ElementsAre("{t}bad value"));
    EXPECT_TRUE(listing.damage().has_lost_record);
    EXPECT_FALSE(listing.damage().has_lost_block);

    const std::string table = table_file_name(store().table_reader(shard_of(slot_))->id());
    const auto file = disk->open(config->text("dir") + "/" + table, false);
    for (uint64_t at = 0; at < *(*file)->size(); ++at)
        disk->flip_bit(config->text("dir") + "/" + table, at, 0);
    listing = note();
    ASSERT_TRUE(listing.read());
    EXPECT_THAT(digests_in(listing), ElementsAre(testing::Key("{t}sound")));
    EXPECT_TRUE(listing.damage().has_lost_block);
}

TEST_F(Listings, AreWholeOrMissingWhicheverReadFails) {
    RingState linearizable = ring;
    linearizable.linearizable.prefixes = {"{t}"};
    const GroupCopy copy{store(), core(), std::make_shared<const RingTable>(linearizable),
                         [] { ADD_FAILURE() << "a failed read was taken for a lost key"; }};
    // Each returns nothing if it has no listing.
    using List = std::function<std::optional<Digests>()>;
    const List for_repair = [&]() -> std::optional<Digests> {
        const SlotListing* const listing = find_and_read(slot_);
        if (listing == nullptr) return std::nullopt;
        EXPECT_TRUE(listing->damage().keys.empty() && !listing->damage().has_lost_block);
        return digests_in(*listing);
    };
    const List for_state_transfer = [&]() -> std::optional<Digests> {
        const auto keys = list_slot_keys(copy, slot_, kAllLeaves);
        if (!keys) return std::nullopt;
        EXPECT_TRUE(std::ranges::is_sorted(*keys, {}, &SlotKey::name));
        Digests digests;
        for (const SlotKey& key : *keys) digests.emplace(key.name, key.digest);
        return digests;
    };
    for (const List& list : {for_repair, for_state_transfer}) {
        unsigned failures = 0;
        for (const bool fails_later_reads : {false, true}) {
            for (uint64_t n = 1;; ++n) {
                SCOPED_TRACE(n);
                fill();
                listings_->outdate(slot_);
                const uint64_t hash = core().forest.slot_hash(slot_);
                std::optional<FailingRead> read(std::in_place, *disk, n, fails_later_reads);
                std::optional<Digests> digests = list();
                const bool has_failed = read->has_failed();
                read.reset();
                ASSERT_TRUE(digests || has_failed);
                failures += digests ? 0 : 1;
                tick(100);
                EXPECT_EQ(digests ? digests : list(), written_);
                EXPECT_EQ(core().forest.slot_hash(slot_), hash);
                if (!has_failed) break;
            }
        }
        EXPECT_GE(failures, 3u) << "the log's heads, the long record and the table";
    }
}

// ---- the cache

TEST_F(Listings, OfSmallSlotsInMemoryNeedNeitherRoomNorTime) {
    listings_->set_bound(0);
    write_to_log({"{u}takes all room"});
    ASSERT_NE(find_and_read(key_slot("{u}")), nullptr);
    written_.clear();
    for (const std::string key : {"{t}1", "{t}2"}) {
        write({key});
        listings_->outdate(slot_);
        const SlotListing* const listing = listings_->find(slot_);
        ASSERT_NE(listing, nullptr);
        EXPECT_EQ(digests_in(*listing), written_);
    }
    write({"{t}3"});
    EXPECT_EQ(listings_->find(slot_)->keys().size(), 2u) << "a write made the slot be listed again";
}

TEST_F(Listings, AreNotReusedWhenSpoiledLeavesHideAWrite) {
    write_to_log({"{t}1"});
    spoil_all_leaves(core(), shard_of(slot_));
    ASSERT_NE(find_and_read(slot_), nullptr);
    write({"{t}2"});
    spoil_all_leaves(core(), shard_of(slot_));
    listings_->outdate(slot_);
    const SlotListing* const listing = find_and_read(slot_);
    ASSERT_NE(listing, nullptr);
    EXPECT_EQ(digests_in(*listing), written_);
}

TEST_F(Listings, TakeTheRecordsOfARemovedFileForLost) {
    write_to_log({"{t}1"});
    SlotListing listing = note();
    disk->fail_read_at(disk->read_operations() + 1, ErrorKind::not_found, true);
    ASSERT_TRUE(listing.read());
    EXPECT_TRUE(listing.damage().has_lost_record);
}

TEST_F(Listings, AreCompletedAlthoughKeysKeepLeavingMemory) {
    write_to_log({"{t}early"});
    const Digests early = written_;
    EXPECT_EQ(listings_->find(slot_), nullptr);
    write_to_log({"{t}late"});
    read_disk();
    ASSERT_NE(listings_->find(slot_), nullptr);
    EXPECT_EQ(digests_in(*listings_->find(slot_)), early);
    EXPECT_FALSE(listings_->is_current(slot_));
}

TEST_F(Listings, ShowAllWritesBeforeTheyWereOutdated) {
    write_to_log({"{t}1"});
    EXPECT_EQ(listings_->find(slot_), nullptr);
    write({"{t}while it is read"});
    listings_->outdate(slot_);
    read_disk();
    const SlotListing* listing = find_and_read(slot_);
    ASSERT_NE(listing, nullptr);
    EXPECT_EQ(digests_in(*listing), written_);

    write({"{t}after it was read"});
    listings_->outdate(slot_);
    listing = find_and_read(slot_);
    ASSERT_NE(listing, nullptr);
    EXPECT_EQ(digests_in(*listing), written_);
}

TEST_F(Listings, OfAnUnchangedSlotAreReusedButNotForEver) {
    write_to_log({"{t}1"}, "rotten value");
    ASSERT_NE(find_and_read(slot_), nullptr);
    rot("rotten value");
    for (int second = 0; second < 10; ++second, tick(1000)) {
        listings_->outdate(slot_);
        ASSERT_NE(listings_->find(slot_), nullptr);
    }
    listings_->outdate(slot_);
    const SlotListing* const listing = find_and_read(slot_);
    ASSERT_NE(listing, nullptr);
    EXPECT_THAT(listing->damage().keys, ElementsAre("{t}1"));
}

TEST_F(Listings, OfSmallSlotsShareOneTaskAtATime) {
    write_to_log({"{t}", "{u}", "{v}", "{w}"});
    for (const char* const key : {"{t}", "{u}", "{v}", "{w}"}) {
        listings_->prepare(key_slot(key));
        listings_->read_on();
    }
    EXPECT_EQ(hosts[0]->blocking.size(), 1u);
    EXPECT_TRUE(listings_->is_reading(shard_of(slot_)));
    run_blocking(0);
    EXPECT_FALSE(listings_->is_reading(shard_of(slot_)));
    read_disk();
    for (const char* const key : {"{t}", "{u}", "{v}", "{w}"})
        EXPECT_NE(listings_->find(key_slot(key)), nullptr);
}

TEST_F(Listings, WaitAtTheBoundUntilOneHasBeenUsed) {
    write_to_log(numbered("{t}", 20));
    write_to_log({"{u}"});
    listings_->set_bound(1000);
    listings_->prepare(slot_);
    EXPECT_EQ(find_and_read(key_slot("{u}")), nullptr);
    EXPECT_EQ(find_and_read(key_slot("{u}")), nullptr);
    EXPECT_NE(listings_->find(slot_), nullptr);
    EXPECT_NE(find_and_read(key_slot("{u}")), nullptr);
    EXPECT_EQ(listings_->find(slot_), nullptr);
}

TEST_F(Listings, OfKeysOutsideTablesLeaveTheTableUnread) {
    fill();
    listings_ = std::make_unique<SlotListings>(*hosts[0], store(), core(), Among::outside_table);
    const SlotListing* const listing = find_and_read(slot_);
    ASSERT_NE(listing, nullptr);
    written_.erase("{t}table");
    written_.erase("{t}merged from memory");
    EXPECT_EQ(digests_in(*listing), written_);
}

TEST_F(Listings, OfALargeSlotAreTakenOnceAndCountAsMemoryUntilIdle) {
    write(numbered("{t}", SlotListings::kLargeSlotKeys));
    const Digests large = written_;
    write_to_log({"{u}"});
    listings_->set_bound(1000);
    const uint64_t before = store().used_bytes();
    ASSERT_NE(find_and_read(slot_), nullptr);
    EXPECT_GT(store().used_bytes(), before + 300'000);
    EXPECT_NE(find_and_read(key_slot("{u}")), nullptr) << "it takes no room from small slots";
    write({"{t}late"});
    ASSERT_NE(listings_->find(slot_), nullptr);
    EXPECT_EQ(digests_in(*listings_->find(slot_)), large);
    tick(60'000);
    EXPECT_LT(store().used_bytes(), before + 100'000);
}

TEST_F(Listings, MayBeDestroyedWhileTheDiskIsBeingRead) {
    write_to_log(numbered("{t}", 1000));
    const uint64_t before = store().used_bytes();
    EXPECT_EQ(listings_->find(slot_), nullptr);
    listings_->read_on();
    listings_ = nullptr;
    EXPECT_TRUE(run_blocking(0));
    EXPECT_EQ(store().used_bytes(), before);
}

// ---- the handoff's walk

TEST_F(Listings, AWalkShowsEachKeyOnceOfAShardBeyondTheBound) {
    for (const auto& [slot, tag] : tags_of_shard()) write_to_log(numbered(tag, 10));
    listings_->set_bound(1500);
    HandoffWalk walk(*listings_, shard_of(slot_));
    Digests seen;
    for (int step = 0; step < 500 && !walk.is_over(); ++step) {
        size_t room = 3;
        walk.go_on([&](const KeyDigest& listed) {
            if (room == 0) return false;
            --room;
            EXPECT_TRUE(seen.emplace(listed.key, listed.digest).second) << listed.key;
            return true;
        });
        walk.release_passed();
        tick(step % 5 == 4 ? 5000 : 100);  // a long pause loses the listings, but not the position
        run_blocking(0);
    }
    EXPECT_TRUE(walk.is_over());
    EXPECT_EQ(seen, written_);
}

TEST_F(Listings, AWalkSkipsASlotThatCannotBeRead) {
    for (const auto& [slot, tag] : tags_of_shard()) write_to_log({tag});
    for (uint64_t n = 1; n <= kSlotsPerShard; ++n, tick(5000)) {
        HandoffWalk walk(*listings_, shard_of(slot_));
        const FailingRead read(*disk, n);
        size_t seen = 0;
        for (int step = 0; step < 2; ++step, read_disk())
            walk.go_on([&](const KeyDigest&) { return ++seen != 0; });
        EXPECT_TRUE(walk.is_over() && walk.has_skipped()) << n;
        EXPECT_EQ(seen, written_.size() - 1) << n;
    }
}

TEST_F(Listings, AWalkGoesBackWithoutReadingAgain) {
    for (const auto& [slot, tag] : tags_of_shard()) write_to_log(numbered(tag, 2));
    HandoffWalk walk(*listings_, shard_of(slot_));
    const auto go_on = [&] {
        std::vector<std::string> keys;
        walk.go_on([&](const KeyDigest& listed) {
            keys.push_back(listed.key);
            return true;
        });
        read_disk();
        return keys;
    };
    EXPECT_TRUE(go_on().empty());
    const uint64_t reads = disk->read_operations();
    const std::vector<std::string> all = go_on();
    ASSERT_EQ(all.size(), written_.size());
    walk.resume_at(all[5]);
    walk.release_passed();
    EXPECT_EQ(go_on(), std::vector(all.begin() + 5, all.end()));
    EXPECT_EQ(disk->read_operations(), reads);
}

}  // namespace slot_listings_test
}  // namespace
}  // namespace torc
