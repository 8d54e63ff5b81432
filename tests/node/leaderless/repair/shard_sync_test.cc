#include "node/leaderless/repair/shard_sync.h"

#include <gmock/gmock.h>

#include <map>
#include <set>

#include "keyspace/cells/internal_commands.h"
#include "node/local/core/worker_core.h"
#include "repl/merkle/exchange_message.h"
#include "tests/keyspace/walks/failed_reads.h"
#include "tests/node/cell_recount.h"
#include "tests/node/cluster_fixture.h"
#include "tests/repl/fake_exchange_copy.h"

namespace torc {
namespace {

/// Another replica's copy: a map.
class MapCopy final : public ExchangeCopy {
  public:
    const MerkleForest& forest() const override { return forest_; }
    bool list(const KeyRange& range, std::vector<KeyDigest>& out) override {
        out.clear();
        for (const auto& [key, cell] : cells)
            if (range.holds(key)) out.push_back({key, digest(cell)});
        return true;
    }
    Read read(std::string_view key, std::string& cell) override {
        const auto at = cells.find(std::string(key));
        if (at == cells.end()) return Read::absent;
        cell = at->second;
        return Read::found;
    }
    bool merge(std::string_view key, std::string_view cell) override {
        std::string& place = cells[std::string(key)];
        std::string out;
        const uint64_t before = place.empty() ? 0 : entry_hash(key, digest(place));
        if (merge_cells(out, place, cell, SIZE_MAX) == Merged::unchanged) return true;
        place.clear();
        append_replicated(place, out);
        forest_.update(key_slot(key), key, before, entry_hash(key, digest(place)));
        return true;
    }
    static uint64_t digest(std::string_view cell) { return CellView::parse(cell)->digest(); }

    std::map<std::string, std::string> cells;

  private:
    MerkleForest forest_;
};

class Sync : public ClusterFixture {
  protected:
    /// Everybody who is linked answers exchanges, digests and merges from a copy.
    void serve() {
        for (bool moved = true; moved;) {
            moved = false;
            for (const NodeId id : {kB, kC, kD}) {
                if (!silent_.contains(id) && !unheard_.contains(id)) answer_questions(id);
                for (const Sent& sent : sent_to(id)) {
                    moved |= serve_one(id, sent);
                    ++requests_[id];
                }
            }
        }
    }
    bool serve_one(NodeId id, const Sent& sent) {
        if (silent_.contains(id)) return false;
        MapCopy& copy = copies_[id];
        if (sent.kind == BusKind::exchange) {
            const auto message = decode_exchange(sent.body);
            const auto bytes = answer_exchange(copy, message->bytes);
            answer_exchange_with(id, {message->op, BusStatus::done, *bytes});
        } else if (sent.kind == BusKind::read) {
            const auto read = decode_read(sent.body);
            std::vector<uint64_t> digests;
            for (const std::string_view key : read->keys) {
                std::string cell;
                digests.push_back(copy.read(key, cell) == ExchangeCopy::Read::found ? MapCopy::digest(cell)
                                                                                    : 0);
            }
            answer(id, ReadReply{read->op, BusStatus::done, combined_digest(digests), {}});
        } else if (sent.kind == BusKind::sync) {
            ack(id, sent.op(), BusStatus::done);
        } else if (sent.kind == BusKind::merge) {
            const auto merge = decode_merge(sent.body);
            std::string_view rest = merge->changes;
            std::string unknown;
            for (size_t n = 0; const auto change = next_change(rest); ++n) {
                if (n % 8 == 0) unknown.push_back(0);
                if (unknown_.contains(std::string(change->key)))
                    unknown.back() = static_cast<char>(unknown.back() | 1 << n % 8);
                else
                    copy.merge(change->key, change->cell);
            }
            if (unknown.find_first_not_of('\0') != std::string::npos)
                answer(id, AckMessage{merge->op, BusStatus::partly, unknown});
            else
                ack(id, merge->op, refusing_.contains(id) ? BusStatus::refused : BusStatus::done);
        } else {
            return false;
        }
        return true;
    }
    void answer_exchange_with(NodeId id, const ExchangeMessage& message) {
        feed(*link_of(id), frame_of(message, true));
    }
    void run_ms(int64_t ms) {
        for (int64_t passed = 0; passed < ms; passed += 100) {
            pass_ms(100);
            serve();
        }
    }
    unsigned settled() {
        unsigned count = 0;
        for (unsigned shard = 0; shard < kShards; ++shard)
            count += core().settled(static_cast<ShardId>(shard)) ? 1 : 0;
        return count;
    }

    std::map<NodeId, MapCopy> copies_;
    std::map<NodeId, int> requests_;
    std::set<NodeId> silent_, refusing_;
    std::set<NodeId> unheard_;  // their threads don't say that they send to this node
    std::set<std::string> unknown_;  // keys that owners don't take
};

TEST_F(Sync, AShardIsSettledByComparingWithEnoughOthers) {
    start_cluster({kB, kC});
    const std::string key = key_with_owners({kB});
    copies_[kB].merge(key, cell_of("missed", 99, stamp_now()));
    core().unsettle_all();
    for (int i = 0; i < 600 && settled() < kShards; ++i) run_ms(100);
    EXPECT_EQ(settled(), kShards);
    EXPECT_TRUE(recount(*node->core().store).entries.contains(key));
    EXPECT_EQ(core().counters.repaired_in.load(), 1u);
    expect_recount(*node->core().store, core());
}

TEST_F(Sync, ARepairDoesNotCountAComparisonThatBeganEarlier) {
    start_cluster({kB}, {"--anti-entropy-interval", "1"});
    pass_ms(100);
    const std::vector<Sent> asked = sent_to(kB, BusKind::exchange);
    ASSERT_FALSE(asked.empty());
    const ShardId shard = std::get<RootsRequest>(*parse_exchange_request(decode_exchange(asked[0].body)->bytes)).shard;
    bool is_repaired = false;
    coordinator().sync().want_repair(shard, [&](const ShardSync::Repaired&) { is_repaired = true; });
    for (const Sent& sent : asked) serve_one(kB, sent);
    EXPECT_FALSE(is_repaired);
    for (int i = 0; i < 50 && !is_repaired; ++i) run_ms(100);
    EXPECT_TRUE(is_repaired);
}

TEST_F(Sync, AntiEntropyLeavesLinearizableKeysAlone) {
    start_cluster({kB, kC});
    const std::string cell = cell_of("v", 99, stamp_now());
    feed(*link_of(kB, false), frame_of(MergeMessage{1, MergeReason::repair, change_of("lock:{a}mine", cell)}));
    for (const char* key : {"lock:{a}theirs", "plain:{a}"})
        for (const NodeId id : {kB, kC}) copies_[id].merge(key, cell);
    ring.linearizable.prefixes = {"lock:"};
    publish();
    core().unsettle_all();
    for (int i = 0; i < 600 && settled() < kShards; ++i) run_ms(100);
    run_ms(1000);
    EXPECT_EQ(settled(), kShards);
    const auto entries = recount(*node->core().store).entries;
    EXPECT_TRUE(entries.contains("plain:{a}"));
    EXPECT_TRUE(entries.contains("lock:{a}mine"));
    EXPECT_FALSE(entries.contains("lock:{a}theirs"));
    EXPECT_FALSE(copies_[kB].cells.contains("lock:{a}mine"));
}

TEST_F(Sync, NothingIsComparedWhereAllKeysAreLinearizable) {
    start_cluster({kB, kC}, {"--anti-entropy-interval", "1"});
    ring.linearizable.prefixes = {""};
    publish();
    core().unsettle_all();
    bool is_repaired = false;
    coordinator().sync().want_repair(7, [&](const ShardSync::Repaired& result) { is_repaired = result.complete; });
    run_ms(3000);
    EXPECT_EQ(settled(), 0u) << "no leader is known";
    EXPECT_TRUE(is_repaired);
    EXPECT_EQ(core().counters.exchanges.load(), 0u);
    EXPECT_EQ(coordinator().sync().oldest_comparison_ms(), 0);
}

TEST_F(Sync, NoKeyIsDroppedUnderAnUnsyncedRing) {
    start_cluster({kB, kC, kD});
    auto unsynced = std::make_shared<Topology>(*core().topology());
    unsynced->is_ring_synced = false;
    core().publish(std::move(unsynced));
    std::string key = "0";
    for (int i = 1; std::ranges::count(owners_of(key), self) != 0; ++i) key = std::to_string(i);
    feed(*link_of(kB, false),
         frame_of(MergeMessage{1, MergeReason::stand_in, change_of(key, cell_of("v", 99, stamp_now()))}));
    run_ms(5000);
    EXPECT_TRUE(recount(*node->core().store).entries.contains(key));
    publish();
    run_ms(5000);
    EXPECT_FALSE(recount(*node->core().store).entries.contains(key));
}

TEST_F(Sync, LinearizableKeysAreNotHandedOff) {
    start_cluster({kB, kC, kD});
    std::string tag = "0";
    for (int i = 1; std::ranges::count(owners_of(tag), self) != 0; ++i) tag = std::to_string(i);
    const std::string lock = "lock:{" + tag + "}", plain = "plain:{" + tag + "}";
    const std::string cell = cell_of("v", 99, stamp_now());
    feed(*link_of(kB, false),
         frame_of(MergeMessage{1, MergeReason::stand_in, change_of(lock, cell) + change_of(plain, cell)}));
    ASSERT_TRUE(recount(*node->core().store).entries.contains(lock));
    ring.linearizable.prefixes = {"lock:"};
    publish();
    run_ms(5000);
    for (const NodeId id : {kB, kC, kD}) {
        EXPECT_TRUE(copies_[id].cells.contains(plain));
        EXPECT_FALSE(copies_[id].cells.contains(lock));
    }
}

// One thread of B has a link to this node; the other one waits before it dials again, and acknowledges deletions
// with C meanwhile.
TEST_F(Sync, NothingIsSettledBeforeAllThreadsOfAllOwnersSendTheirWrites) {
    start_cluster({kB, kC});
    core().unsettle_all();
    unheard_ = {kB};
    run_ms(100);
    answer_questions(kB, 0, 2);
    run_ms(10'000);
    EXPECT_EQ(requests_[kB], 0);
    EXPECT_GT(requests_[kC], 0);
    EXPECT_EQ(settled(), 0u);
    FakeBusLink second(kB, false);
    workers[0]->bus_user().on_link_up(second);
    feed(second, frame_of(SendingMessage{core().unsettle_count() + 1, 1, 2}));
    for (int i = 0; i < 600 && settled() < kShards; ++i) run_ms(100);
    EXPECT_EQ(settled(), kShards);
    workers[0]->bus_user().on_link_down(second);
}

TEST_F(Sync, WhoDoesntKnowTheQuestionIsGivenTheTimeToDial) {
    start_cluster({kB, kC});
    for (const NodeId id : {kB, kC}) {
        unlink(id, false);
        link(id, false, 0, bus_since::kLinkQuestions - 1);
    }
    core().unsettle_all();
    run_ms(WriteSources::kLongestRedialMs - 100);
    EXPECT_EQ(requests_[kB] + requests_[kC], 0);
    for (int i = 0; i < 600 && settled() < kShards; ++i) run_ms(100);
    EXPECT_EQ(settled(), kShards);
}

TEST_F(Sync, WithoutAnybodyToCompareWithNothingIsSettled) {
    start_cluster({kB, kC});
    core().unsettle_all();
    silent_ = {kB, kC};
    run_ms(3000);
    EXPECT_EQ(settled(), 0u);
    alive(kB, Liveness::down), alive(kC, Liveness::suspect);
    publish();
    run_ms(3000);
    EXPECT_EQ(settled(), 0u);
}

// Two of three owners stood still, and a stand-in acknowledged with the third; the stand-in is dead. What the
// third one has is nowhere else.
TEST_F(Sync, WhoeverIsThereIsComparedWithBeforeAShardIsSettled) {
    start_cluster({kB, kC});
    const std::string key = key_with_owners({self});
    copies_[kC].merge(key, cell_of("acknowledged", 99, stamp_now()));
    core().unsettle_all();
    silent_ = {kC};
    run_ms(10'000);
    EXPECT_GT(requests_[kB], 0);
    EXPECT_EQ(settled(), 0u);
    silent_.clear();
    for (int i = 0; i < 900 && settled() < kShards; ++i) run_ms(100);
    EXPECT_EQ(settled(), kShards);
    EXPECT_TRUE(recount(*node->core().store).entries.contains(key));
}

// Here the others keep the key, and this node has stood in for one of them.
TEST_F(Sync, WhatOtherOwnersAreToKeepIsHandedOver) {
    start_cluster({kB, kC}, {"--key-policy", "two:", "replication-factor=2"});
    const std::string key = key_with_owners({kB, kC, self}, "two:");
    const std::string cell = cell_of("hint", 99, stamp_now());
    feed(*link_of(kB, false), frame_of(MergeMessage{1, MergeReason::stand_in, change_of(key, cell)}));
    const RingTable& table = *core().topology()->ring;
    EXPECT_EQ(core().foreign(table, shard_of_key(key)).cells, 1);
    EXPECT_EQ(core().foreign(table, shard_of_key(key)).bytes, static_cast<int64_t>(key.size() + cell.size()));
    silent_ = {kC};
    run_ms(5000);
    EXPECT_TRUE(recount(*node->core().store).entries.contains(key));  // not before both have it
    silent_.clear();
    run_ms(15'000);
    EXPECT_TRUE(copies_[kB].cells.contains(key));
    EXPECT_TRUE(copies_[kC].cells.contains(key));
    EXPECT_FALSE(recount(*node->core().store).entries.contains(key));
    EXPECT_EQ(core().foreign(table, shard_of_key(key)).bytes, 0);
}

TEST_F(Sync, OwnersAreComparedByWhatBothKeep) {
    start_cluster({kB, kC}, {"--key-policy", "two:", "replication-factor=2", "--anti-entropy-interval", "1"});
    const std::string key = key_with_owners({self, kB, kC}, "two:");
    feed(*link_of(kB, false),
         frame_of(MergeMessage{1, MergeReason::write, change_of(key, cell_of("v", 99, stamp_now()))}));
    const auto repaired = [&](NodeId other) {
        bool done = false;
        coordinator().sync().want_repair(shard_of_key(key), [&](const auto&) { done = true; });
        for (int i = 0; i < 300 && !done; ++i) run_ms(100);
        EXPECT_TRUE(done);
        return copies_[other].cells.contains(key);
    };
    EXPECT_TRUE(repaired(kB));
    EXPECT_FALSE(repaired(kC));
}

// With two copies none is needed besides the own one, by number.
TEST_F(Sync, TheOnlyOtherOwnerIsComparedWithWhenItIsThere) {
    start_cluster({kB}, {}, 2);
    const std::string key = key_with_owners({self});
    copies_[kB].merge(key, cell_of("acknowledged", 99, stamp_now()));
    run_ms(6000);
    // Cut off until now, this node hears a moment later that the other one is there.
    alive(kB, Liveness::down);
    publish();
    core().unsettle_all();
    run_ms(1000);
    alive(kB);
    publish();
    silent_ = {kB};
    run_ms(6000);
    EXPECT_EQ(settled(), 0u);
    silent_.clear();
    for (int i = 0; i < 900 && settled() < kShards; ++i) run_ms(100);
    EXPECT_EQ(settled(), kShards);
    EXPECT_TRUE(recount(*node->core().store).entries.contains(key));
}

TEST_F(Sync, WhoIsGoneHoldsNothingUp) {
    start_cluster({kB, kC});
    run_ms(6000);
    alive(kC, Liveness::down);
    publish();
    core().unsettle_all();
    run_ms(1500);
    EXPECT_EQ(settled(), 0u);  // it may be about to show up
    for (int i = 0; i < 600 && settled() < kShards; ++i) run_ms(100);
    EXPECT_EQ(settled(), kShards);
    EXPECT_LE(requests_[kB], 2 * static_cast<int>(kShards)) << "once is enough to wait for the other one";
}

TEST_F(Sync, AnUnsettlingInTheMiddleBeginsAnew) {
    start_cluster({kB, kC});
    core().unsettle_all();
    silent_ = {kB, kC};
    run_ms(1000);
    core().unsettle_all();
    silent_.clear();
    run_ms(100);
    EXPECT_EQ(settled(), 0u);
    for (int i = 0; i < 900 && settled() < kShards; ++i) run_ms(100);
    EXPECT_EQ(settled(), kShards);
}

TEST_F(Sync, WhatIsForeignGoesWhenAllOwnersHaveIt) {
    start_cluster({kB, kC, kD});
    std::string foreign;
    for (int i = 0; foreign.empty(); ++i) {
        const std::string key = "f" + std::to_string(i);
        if (!RingTable(ring).owns(self, shard_of_key(key))) foreign = key;
    }
    link(kB, false);
    const std::string cell = cell_of("hint", 99, stamp_now());
    feed(*link_of(kB, false), frame_of(MergeMessage{9, MergeReason::stand_in, change_of(foreign, cell)}));
    ASSERT_TRUE(recount(*node->core().store).entries.contains(foreign));
    refusing_ = {kC};
    silent_ = {kD};
    run_ms(15'000);
    EXPECT_TRUE(recount(*node->core().store).entries.contains(foreign));
    refusing_.clear();
    run_ms(2000);
    EXPECT_TRUE(recount(*node->core().store).entries.contains(foreign));
    silent_.clear();
    alive(kB, Liveness::suspect);
    publish();
    run_ms(12'000);
    EXPECT_TRUE(recount(*node->core().store).entries.contains(foreign));
    alive(kB);
    // C may have the key only in memory.
    peer(kC).disk = DiskState::unwritable;
    publish();
    run_ms(12'000);
    EXPECT_TRUE(recount(*node->core().store).entries.contains(foreign));
    peer(kC).disk = DiskState::healthy;
    publish();
    run_ms(12'000);
    EXPECT_FALSE(recount(*node->core().store).entries.contains(foreign));
    for (const NodeId id : {kB, kC, kD}) EXPECT_TRUE(copies_[id].cells.contains(foreign)) << id;
    expect_recount(*node->core().store, core());
}

TEST_F(Sync, WhatIsForeignAndOnDiskGoesAsWell) {
    start_cluster({kB, kC, kD});
    std::string tag;
    for (int i = 0; tag.empty(); ++i)
        if (!RingTable(ring).owns(self, shard_of_key("{f" + std::to_string(i) + "}")))
            tag = "{f" + std::to_string(i) + "}";
    link(kB, false);
    for (int i = 0; i < 100; ++i)
        feed(*link_of(kB, false),
             frame_of(MergeMessage{
                 9, MergeReason::stand_in,
                 change_of(tag + std::to_string(i), cell_of(std::string(1000, 'v'), 99, stamp_now()))}));
    const uint64_t limit = node->core().store->used_bytes() - 60 * 1024;
    ASSERT_TRUE(config->set({{"maxmemory", std::to_string(limit)}}));
    silent_ = {kB, kC, kD};
    run_ms(100);
    ASSERT_GT(node->core().store->stats().keys, node->core().store->stats().resident_keys);
    silent_.clear();
    for (int i = 0; i < 600 && !recount(*node->core().store).entries.empty(); ++i) run_ms(100);
    EXPECT_TRUE(recount(*node->core().store).entries.empty());
    EXPECT_EQ(copies_[kC].cells.size(), 100u);
    expect_recount(*node->core().store, core());
}

// Found by seed 594 of the simulator: the node was never rid of it.
TEST_F(Sync, WhatIsForeignAndDamagedGoesAfterAllElse) {
    start_cluster({kB, kC, kD});
    ring = *finish_move(*begin_leave(ring, self));
    publish();
    link(kB, false);
    for (int i = 0; i < 20; ++i) {
        const std::string cell = cell_of("value-" + std::to_string(i) + "-", 99, stamp_now());
        feed(*link_of(kB, false),
             frame_of(MergeMessage{9, MergeReason::stand_in, change_of("{t}" + std::to_string(i), cell)}));
    }
    ASSERT_TRUE(config->set({{"maxmemory", "1"}}));
    alive(kD, Liveness::suspect);
    publish();
    run_ms(1000);
    ASSERT_EQ(node->core().store->stats().resident_keys, 0u);
    rot("value-7-");
    rot("{t}8");  // nobody can tell whose this is
    run_ms(3000);
    const ShardCells& cells = core().cells[shard_of_key("{t}")];
    EXPECT_EQ(cells.keys.load(), 20);
    alive(kD);
    publish();
    run_ms(3000);
    EXPECT_EQ(copies_[kC].cells.size(), 18u);
    EXPECT_EQ(node->core().store->stats().keys, 1u);
    EXPECT_EQ(cells.keys.load(), 1);  // it was read when it was written
}

TEST_F(Sync, ADamagedHintGoesFromATableToo) {
    start_cluster({kB, kC, kD});
    ring = *finish_move(*begin_leave(ring, self));
    alive(kD, Liveness::suspect);
    publish();
    const std::string cell = cell_of("value-that-rots", 99, stamp_now());
    feed(*link_of(kB, false), frame_of(MergeMessage{9, MergeReason::stand_in, change_of("k", cell)}));
    Store& store = *node->core().store;
    unload_to_log(store, "k");
    rot("value-that-rots");
    ASSERT_TRUE(store.merge_all(true));
    ASSERT_NE(store.table_reader(shard_of_key("k")), nullptr);
    ASSERT_EQ(store.stats().keys, 1u);
    alive(kD);
    publish();
    run_ms(3000);
    EXPECT_EQ(store.stats().keys, 0u);
}

// A message has room for only three of these values.
TEST_F(Sync, LargeHintsOnDiskAreListedOnceAndNotForEachBatch) {
    start_cluster({kB, kC, kD});
    ring = *finish_move(*begin_leave(ring, self));
    alive(kD, Liveness::suspect);
    publish();
    constexpr size_t kKeys = 60;
    core().least_paged = 1 << 20;
    for (size_t i = 0; i < kKeys; ++i) {
        const std::string key = "{t}" + std::to_string(i);
        const std::string cell = cell_of(std::string(100'000, 'v'), 99, stamp_now());
        feed(*link_of(kB, false), frame_of(MergeMessage{9, MergeReason::stand_in, change_of(key, cell)}));
        unload_to_log(*node->core().store, key);
    }
    alive(kD);
    publish();
    const uint64_t reads_before = disk->read_operations();
    for (int i = 0; i < 200 && node->core().store->stats().keys != 0; ++i) run_ms(100);
    EXPECT_EQ(copies_[kC].cells.size(), kKeys);
    EXPECT_LT(disk->read_operations() - reads_before, 12 * kKeys);
}

// Found by seed 245 of the simulator: a drained node whose keys were on the disk gave up three a second, and
// the tombstones of those that had been deleted meanwhile were gone before their turn came.
TEST_F(Sync, ManyShardsOnDiskGoTogether) {
    start_cluster({kB, kC, kD});
    ring = *finish_move(*begin_leave(ring, self));
    alive(kD, Liveness::down);
    publish();
    link(kB, false);
    constexpr size_t kKeys = 200;
    for (size_t i = 0; i < kKeys; ++i) {
        const std::string cell = cell_of(std::string(1000, 'v'), 99, stamp_now());
        feed(*link_of(kB, false),
             frame_of(MergeMessage{9, MergeReason::stand_in, change_of("k" + std::to_string(i), cell)}));
    }
    ASSERT_TRUE(config->set({{"maxmemory", "1"}}));
    run_ms(1000);
    ASSERT_EQ(node->core().store->stats().resident_keys, 0u);
    alive(kD);
    publish();
    run_ms(2000);
    EXPECT_TRUE(recount(*node->core().store).entries.empty());
    EXPECT_EQ(copies_[kC].cells.size(), kKeys);
}

// Found by the same seed: the owners were asked thousands of times a second.
TEST_F(Sync, WhileTheLogFailsWhatIsForeignIsNotOfferedWithoutPause) {
    start_cluster({kB, kC, kD});
    ring = *finish_move(*begin_leave(ring, self));
    publish();
    link(kB, false);
    const auto bring = [&](const std::string& key) {
        feed(*link_of(kB, false),
             frame_of(MergeMessage{9, MergeReason::stand_in, change_of(key, cell_of("v", 99, stamp_now()))}));
    };
    bring("k");
    disk->fail_at(disk->operations() + 1, ErrorKind::no_space, true);
    bring("unwritten");
    ASSERT_TRUE(node->core().log_is_failing());
    for (int tick = 0; tick < 30; ++tick) {
        pass_ms(100);
        for (int round = 0; round < 10; ++round)
            for (const NodeId id : {kB, kC, kD})
                for (const Sent& sent : sent_to(id)) {
                    ++requests_[id];
                    (void)serve_one(id, sent);
                }
    }
    EXPECT_GT(requests_[kC], 2);
    EXPECT_LT(requests_[kC], 50);
    disk->clear_faults();
    node->sync_step();
    run_ms(1000);
    EXPECT_TRUE(recount(*node->core().store).entries.empty());
}

TEST_F(Sync, AnOwnerThatRestartsDuringAHandoffGetsTheKeysAgain) {
    start_cluster({kB, kC, kD});
    ring = *finish_move(*begin_leave(ring, self));
    publish();
    constexpr size_t kKeys = 300;
    for (size_t i = 0; i < kKeys; ++i) {
        const std::string key = "{t}" + std::to_string(i), cell = cell_of("v", 99, stamp_now());
        feed(*link_of(kB, false), frame_of(MergeMessage{9, MergeReason::stand_in, change_of(key, cell)}));
        for (const NodeId owner : {kB, kC, kD}) copies_[owner].merge(key, cell);
    }
    pass_ms(100);
    const std::vector<Sent> unanswered = sent_to(kD, BusKind::exchange);
    ASSERT_EQ(unanswered.size(), 1u);
    serve();
    copies_.erase(kB);
    link(kB);
    serve_one(kD, unanswered[0]);
    const auto left = [&] { return recount(*node->core().store).entries.size(); };
    for (int i = 0; i < 100 && left() > 0; ++i) run_ms(100);
    EXPECT_EQ(left(), 0u);
    EXPECT_EQ(copies_[kB].cells.size(), kKeys);
}

TEST_F(Sync, WhatOwnersDontTakeStaysAndHoldsNothingElseUp) {
    start_cluster({kB, kC, kD});
    ring = *finish_move(*begin_leave(ring, self));
    publish();
    link(kB, false);
    constexpr int kKeys = 600;
    for (int i = 0; i < kKeys; ++i) {
        const std::string key = "{t}" + std::to_string(i);
        feed(*link_of(kB, false),
             frame_of(MergeMessage{9, MergeReason::stand_in, change_of(key, cell_of("v", 99, stamp_now()))}));
        if (i % 3 == 0) unknown_.insert(key);
    }
    const auto left = [&] { return recount(*node->core().store).entries.size(); };
    for (int i = 0; i < 100 && left() > unknown_.size(); ++i) run_ms(100);
    EXPECT_EQ(left(), unknown_.size());
    EXPECT_EQ(core().counters.hints_kept.load(), unknown_.size());
    EXPECT_EQ(core().counters.hints_delivered.load(), kKeys - unknown_.size());
    EXPECT_EQ(copies_[kC].cells.size(), kKeys - unknown_.size());
    // They aren't offered again and again, but by the next ring.
    const auto asked = requests_;
    run_ms(3000);
    EXPECT_EQ(requests_, asked);
    unknown_.clear();
    ++ring.epoch;
    publish();
    for (int i = 0; i < 100 && left() > 0; ++i) run_ms(100);
    EXPECT_EQ(left(), 0u);
    EXPECT_EQ(core().counters.hints_kept.load(), 0u);
    EXPECT_EQ(copies_[kD].cells.size(), static_cast<size_t>(kKeys));
    expect_recount(*node->core().store, core());
}

TEST_F(Sync, KeysWhoseTimeHasPassedAreDeletedOnDiskToo) {
    start_cluster({}, {}, 1);
    Connection& client = connect();
    for (int i = 0; i < 100; ++i)
        client("SET {t}" + std::to_string(i) + " " + std::string(1000, 'v') + " PX 500");
    const uint64_t limit = node->core().store->used_bytes() - 60 * 1024;
    ASSERT_TRUE(config->set({{"maxmemory", std::to_string(limit)}}));
    for (int i = 0; i < 400; ++i) pass_ms(100);
    EXPECT_EQ(recount(*node->core().store).tombstones, 100);
    EXPECT_EQ(core().cells[shard_of_key("{t}")].keys.load(), 0);
    expect_recount(*node->core().store, core());
}

TEST_F(Sync, TheNodeMayEndInTheMiddle) {
    start_cluster({kB, kC});
    core().unsettle_all();
    silent_ = {kB, kC};
    run_ms(1000);
    stop_cluster();
}

}  // namespace
}  // namespace torc
