// Each way in which another node's cell can reach a linearizable key.
#include "keyspace/cells/merge_guard.h"

#include <gtest/gtest.h>

#include "keyspace/cells/collection_fetch.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cells/whole_cells.h"
#include "repl/merkle/exchange_message.h"
#include "tests/node/cell_recount.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class GuardedMerges : public ClusterFixture {
  protected:
    GuardedMerges() {
        start_cluster({kB, kC}, {"--tombstone-horizon", "2"});
        cell_ = cell_of("v", 99, stamp_now());
    }
    void make_linearizable(const std::string& prefix) {
        ring.linearizable.prefixes = {prefix};
        ++ring.epoch;
        publish();
    }
    template <class Message>
    BusStatus ask(const Message& message, NodeId from = kB) {
        feed(*link_of(from, false), frame_of(message));
        const std::vector<Sent> acks = sent_to(from, BusKind::ack, false);
        EXPECT_EQ(acks.size(), 1u);
        return acks.empty() ? BusStatus::later : decode_ack(acks[0].body)->status;
    }
    BusStatus merge(std::string_view name, std::string_view cell, MergeReason reason = MergeReason::repair) {
        return ask(MergeMessage{5, reason, change_of(name, cell)});
    }
    bool holds(const std::string& name) { return recount(*node->core().store).entries.contains(name); }
    std::string tombstone() {
        std::string cell;
        write_delete(cell, cell_, {99, stamp_now(1)});
        return cell;
    }

    std::string cell_;
};

TEST_F(GuardedMerges, AreRefusedForEveryReasonAndDatabase) {
    make_linearizable("lock:");
    const std::string in_other_db(CellName(3, "lock:a").view());
    for (const MergeReason reason : {MergeReason::write, MergeReason::stand_in, MergeReason::repair}) {
        EXPECT_EQ(merge("lock:a", cell_, reason), BusStatus::refused);
        EXPECT_EQ(merge(in_other_db, cell_, reason), BusStatus::refused);
        EXPECT_EQ(merge("plain", cell_, reason), BusStatus::done);
    }
    EXPECT_FALSE(holds("lock:a") || holds(in_other_db));
}

TEST_F(GuardedMerges, AWriteUnderAnOlderRingIsNotMerged) {
    epoch_of_peers = ring.epoch;
    make_linearizable("lock:");
    EXPECT_EQ(merge("lock:a", cell_, MergeReason::write), BusStatus::elsewhere);
    EXPECT_FALSE(holds("lock:a"));
}

TEST_F(GuardedMerges, AWriteOfBothLevelsChangesNeither) {
    make_linearizable("lock:");
    const std::string changes = change_of("plain:{a}", cell_) + change_of("lock:{a}", cell_);
    EXPECT_EQ(ask(MergeMessage{5, MergeReason::write, changes}), BusStatus::refused);
    EXPECT_FALSE(holds("plain:{a}") || holds("lock:{a}"));
}

TEST_F(GuardedMerges, DuringASwitchAKeyHasItsOldLevel) {
    ring.level_switch = LevelSwitch{{{"new:"}}, ring.coordinators};
    make_linearizable("old:");
    EXPECT_EQ(merge("new:a", cell_), BusStatus::done);
    EXPECT_EQ(merge("old:a", cell_), BusStatus::refused);
}

TEST_F(GuardedMerges, ANodeOutsideTheRingKeepsWhatItOffers) {
    make_linearizable("lock:");
    link(kD, false);
    EXPECT_EQ(ask(MergeMessage{5, MergeReason::repair, change_of("lock:a", cell_)}, kD), BusStatus::partly);
    EXPECT_FALSE(holds("lock:a"));
}

TEST_F(GuardedMerges, APushOfAntiEntropyIsDropped) {
    make_linearizable("lock:");
    const PushRequest push{shard_of_key("a"), {{"lock:{a}", cell_}, {"plain:{a}", cell_}}};
    feed(*link_of(kB, false), frame_of(ExchangeMessage{5, BusStatus::done, encode(push)}, false));
    EXPECT_EQ(sent_to(kB, BusKind::exchange_reply, false).size(), 1u);
    EXPECT_FALSE(holds("lock:{a}"));
    EXPECT_TRUE(holds("plain:{a}"));
}

TEST_F(GuardedMerges, WorkInTheBackgroundGoesByTheNewestRing) {
    const CellStore cells(*node->core().store, core());
    const auto before = core().topology();
    CollectionFetch fetch(cells, node->core().watches, "lock:a", cell_, 8);
    ASSERT_TRUE(fetch.step(std::nullopt, clock.wall_ms()).has_value());
    make_linearizable("lock:");
    EXPECT_TRUE(MergeGuard(core(), *before).refuses("lock:a"));
    EXPECT_FALSE(fetch.step(std::nullopt, clock.wall_ms()).has_value());
    EXPECT_FALSE(join_whole(cells, node->core().watches, {"lock:a", cell_, 8, clock.wall_ms()}, [] {}));
    EXPECT_FALSE(holds("lock:a"));
}

TEST_F(GuardedMerges, APurgeSparesALiveKey) {
    ASSERT_EQ(merge("lock:a", cell_), BusStatus::done);
    make_linearizable("lock:");
    ReapMessage purge;
    purge.op = 5;
    purge.keys.emplace_back("lock:a", cell_digest(cell_));
    (void)ask(purge);
    EXPECT_TRUE(holds("lock:a"));
}

TEST_F(GuardedMerges, EachOwnerPurgesTombstonesFromBeforeTheSwitch) {
    const std::string lock = key_with_owners({kB}, "lock:"), plain = key_with_owners({kB}, "plain:");
    ASSERT_EQ(merge(lock, tombstone()), BusStatus::done);
    ASSERT_EQ(merge(plain, tombstone()), BusStatus::done);
    make_linearizable("lock:");
    for (int i = 0; i < 60; ++i) pass_ms(100);
    EXPECT_FALSE(holds(lock));
    EXPECT_TRUE(holds(plain));
}

}  // namespace
}  // namespace torc
