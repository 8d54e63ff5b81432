// Two stores without a node: comparing them and applying the redo file makes their linearizable keys equal.
#include "node/linearizable/state_transfer/copy_comparison.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>

#include "base/random/rng.h"
#include "bus/bus_message.h"
#include "cluster/wire/slots.h"
#include "keyspace/keyspace.h"
#include "keyspace/load_in_place.h"
#include "node/linearizable/state_transfer/redo_applier.h"
#include "repl/cell/cell.h"
#include "sim/sim_clock.h"
#include "sim/sim_disk.h"

namespace torc {
namespace {

/// Keys that begin with "l" are linearizable.
struct ComparedStore {
    explicit ComparedStore(NodeId id) : cluster(id, id, "dc") {
        store = std::move(*Store::open(disk, clock, {.directory = "/d", .log = {}, .random_seed = id}));
        EXPECT_TRUE(store->load());
        RingState state;
        state.linearizable.prefixes = {"l"};
        ring = std::make_shared<const RingTable>(state);
    }
    GroupCopy copy() {
        return {*store, cluster, ring, [this] { ++lost_keys; }};
    }
    /// Version 0 deletes the key.
    void write(const std::string& key, uint64_t version, size_t bytes = 8) {
        std::string cell, changes;
        if (version != 0) write_value(cell, {}, {1, version}, key + std::string(bytes, '='), kNoExpiry);
        append_patched_change(changes, key, cell);
        ASSERT_EQ(EntryApplier(*store, cluster).apply(changes, std::nullopt, {.may_block = true}, 0).status,
                  EntryApplier::Status::done);
    }
    void unload(const std::string& key) {
        store->log().flush();
        const KeyRef ref = make_key_ref(key, store->hash_seed());
        if (Record* const record = store->lookup(0, ref).record) {
            ASSERT_TRUE(store->unload(0, ref.slot, record));
        }
    }
    /// Flips a bit so far from the start of the key's name on the disk.
    void damage(const std::string& key, size_t distance) {
        unload(key);
        const auto names = disk.list("/d");
        for (const std::string& name : *names)
            if (const size_t at = read_file(disk, "/d/" + name)->find(key); at != std::string::npos)
                disk.flip_bit("/d/" + name, at + distance, 0);
    }
    uint64_t digest(const std::string& key) {
        const auto cell = copy_of_value(*store, 0, make_key_ref(key, store->hash_seed()));
        return cell ? CellView::of_valid(*cell).digest() : 0;
    }

    SimDisk disk;
    SimClock clock;
    std::unique_ptr<Store> store;
    ClusterCore cluster;
    WatchTable watches;
    std::shared_ptr<const RingTable> ring;
    unsigned lost_keys = 0;
};

class CopyComparisons : public testing::Test {
  protected:
    static std::string key_of(uint64_t number, char level = 'l') {
        return fmt::format("{}{{t}}{}", level, number);
    }
    static ShardId shard() { return shard_of(key_slot("t")); }

    /// Returns the number of keys that were fetched.
    Result<uint64_t> transfer(size_t answer_bytes = 4096) {
        RedoFile file(follower_->disk, "/d", shard(), RedoFile::Use::redo, 2000);
        CopyComparison comparison(follower_->copy(), {shard()}, file);
        CopyReader reader(leader_->copy());
        uint64_t keys = 0;
        questions_.clear();
        for (Result<std::string> answer;;) {
            const auto step = comparison.step(*answer, answer_bytes);
            if (!step) return fail(step.error());
            keys += step->keys;
            if (step->question.empty()) break;
            questions_.push_back(step->question);
            if (answer = reader.answer(step->question, 0); !answer) return fail(answer.error());
        }
        RedoApplier applier(*follower_->store, follower_->cluster, follower_->watches, shard(), {});
        while (!applier.step(file, 0).value()) continue;
        return keys;
    }
    bool have_equal_trees() {
        return leader_->cluster.forest.root(shard()) == follower_->cluster.forest.root(shard());
    }

    const std::unique_ptr<ComparedStore> leader_ = std::make_unique<ComparedStore>(1);
    const std::unique_ptr<ComparedStore> follower_ = std::make_unique<ComparedStore>(2);
    std::vector<std::string> questions_;
};

TEST_F(CopyComparisons, ExactlyTheDifferingLinearizableKeysAreFetched) {
    Rng rng(5);
    for (const size_t answer_bytes : {size_t{1}, size_t{300}, size_t{5000}, size_t{1} << 20}) {
        std::map<std::string, uint64_t> expected;
        uint64_t differing = 0;
        for (uint64_t i = 0; i < 300; ++i) {
            const std::string key = key_of(i, i % 5 == 0 ? 'x' : 'l');
            for (ComparedStore* const node : {leader_.get(), follower_.get()}) {
                node->write(key, rng.below(3), i % 7 * 40);
                if (rng.below(2) == 0) node->unload(key);
            }
            expected[key] = (key[0] == 'l' ? leader_ : follower_)->digest(key);
            differing += expected[key] != follower_->digest(key) ? 1 : 0;
        }
        EXPECT_EQ(transfer(answer_bytes).value(), differing) << answer_bytes;
        for (const auto& [key, digest] : expected) ASSERT_EQ(follower_->digest(key), digest) << key;
    }
}

TEST_F(CopyComparisons, EqualTreesCostOneQuestionAndAnEmptyCopyNamesNoKeys) {
    for (uint64_t i = 0; i < 100; ++i) leader_->write(key_of(i), 1);
    EXPECT_EQ(transfer(1 << 20).value(), 100u);
    ASSERT_EQ(questions_.size(), 2u);
    EXPECT_LT(questions_[1].size(), 16u);
    EXPECT_EQ(transfer().value(), 0u);
    EXPECT_EQ(questions_.size(), 1u);
}

TEST_F(CopyComparisons, TheLeadersColdKeysStayOnDisk) {
    for (uint64_t i = 0; i < 50; ++i) {
        leader_->write(key_of(i), 1);
        leader_->unload(key_of(i));
    }
    EXPECT_EQ(transfer().value(), 50u);
    EXPECT_EQ(leader_->store->stats().resident_keys, 0u);
    EXPECT_TRUE(have_equal_trees());
}

TEST_F(CopyComparisons, TheFollowersDamagedKeysAreReplacedOrRemoved) {
    for (uint64_t i = 10; i < 12; ++i) {
        follower_->write(key_of(i), 1, 100);
        follower_->damage(key_of(i), 60);
        follower_->cluster.forest.spoil(key_slot("t"), key_of(i));
    }
    leader_->write(key_of(10), 1, 100);
    EXPECT_EQ(transfer().value(), 2u);
    EXPECT_EQ(follower_->digest(key_of(10)), leader_->digest(key_of(10)));
    EXPECT_EQ(follower_->store->shard_size(0, shard()), 1u);
    EXPECT_EQ(transfer().value(), 0u);
    EXPECT_TRUE(have_equal_trees());
}

TEST_F(CopyComparisons, AKeyThatTheLeaderCannotReadIsNeverCalledAbsent) {
    follower_->write(key_of(10), 1, 100);
    leader_->write(key_of(10), 2, 100);
    leader_->damage(key_of(10), 60);
    const auto refused = transfer();
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().kind, ErrorKind::corrupt);
    EXPECT_EQ(leader_->lost_keys, 0u);
}

TEST_F(CopyComparisons, ARecordWithoutANameIsReportedOnce) {
    leader_->write(key_of(10), 2, 100);
    leader_->damage(key_of(10), 0);
    for (int i = 0; i < 2; ++i) {
        EXPECT_TRUE(list_slot_keys(leader_->copy(), key_slot("t"), kAllLeaves)->empty());
        EXPECT_EQ(leader_->lost_keys, 1u);
    }
}

TEST_F(CopyComparisons, DamagedQuestionsAndAnswersChangeNothing) {
    for (uint64_t i = 0; i < 20; ++i) (i % 2 == 0 ? leader_ : follower_)->write(key_of(i), 1);
    const uint64_t before = follower_->cluster.forest.root(shard());
    Rng rng(9);
    const auto spoil = [&](std::string bytes) {
        if (bytes.empty() || rng.below(3) != 0) return bytes;
        bytes[rng.below(bytes.size())] = static_cast<char>(rng.next());
        return bytes.substr(0, rng.below(2) == 0 ? bytes.size() : rng.below(bytes.size()));
    };
    unsigned refusals = 0;
    for (int round = 0; round < 500; ++round) {
        RedoFile file(follower_->disk, "/d", shard(), RedoFile::Use::redo);
        CopyComparison comparison(follower_->copy(), {shard()}, file);
        CopyReader reader(leader_->copy());
        Result<std::string> answer;
        for (int steps = 0; answer && steps < 20; ++steps) {
            const auto step = comparison.step(spoil(*answer), 200);
            if (step && step->question.empty()) break;
            answer = step ? reader.answer(spoil(step->question), 0) : fail(step.error());
        }
        refusals += answer ? 0 : 1;
    }
    EXPECT_GT(refusals, 100u);
    EXPECT_EQ(follower_->cluster.forest.root(shard()), before);
}

}  // namespace
}  // namespace torc
