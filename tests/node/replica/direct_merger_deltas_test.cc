// Deltas of one key that arrive in one frame: each is acknowledged only if the replica has it.
#include <gmock/gmock.h>

#include "tests/node/cluster_fixture.h"
#include "tests/repl/paged_fixture.h"

namespace torc {
namespace {

class DeltaRuns : public ClusterFixture {
  protected:
    static constexpr uint64_t kFirstOp = 256;

    /// The node gets a list of one element; deltas_ has 40 pushes to it.
    void SetUp() override {
        start_cluster({kB, kC});
        key_ = key_with_owners({kB});
        const auto push = paged_test::push_long_element;
        std::string whole;
        write_record(whole, {}, {99, stamp_now()}, ValueType::list, push({}, nullptr), kNoExpiry);
        ASSERT_EQ(acknowledged({whole}), "+");
        paged_test::PagedCopy writer(whole);
        for (Stamp i = 1; i <= 40; ++i) deltas_.push_back(writer.write({99, stamp_now() + i}, push));
    }
    std::string frame_with(const std::vector<std::string>& cells) {
        std::string frame;
        append_frame_head(frame, {ring.cluster_id, ring.epoch});
        for (size_t i = 0; i < cells.size(); ++i)
            append_message(frame, MergeMessage{kFirstOp + i, MergeReason::write, change_of(key_, cells[i])});
        return frame;
    }
    std::string acknowledged(const std::vector<std::string>& cells) {
        feed(*link_of(kB, false), frame_with(cells));
        return answers_to(cells.size());
    }
    /// For each: '+' done, '-' anything else, ' ' no answer.
    std::string answers_to(size_t count) {
        std::string answers(count, ' ');
        for (const Sent& sent : sent_to(kB, BusKind::ack, false)) {
            const AckMessage ack = *decode_ack(sent.body);
            answers.replace(ack.op - kFirstOp, ack.more + 1, ack.more + 1,
                            ack.status == BusStatus::done ? '+' : '-');
        }
        return answers;
    }
    uint64_t digest() {
        Store& store = *node->core().store;
        return CellView::of_valid(store.lookup(0, make_key_ref(key_, store.hash_seed())).record->value())
            .digest();
    }
    uint64_t digest_after(size_t delta) const { return read_delta(deltas_[delta])->digest_after; }

    std::string key_;
    std::vector<std::string> deltas_;
};

TEST_F(DeltaRuns, AllAreTakenAndKeptForWhoIsBehind) {
    EXPECT_EQ(acknowledged(deltas_), std::string(40, '+'));
    EXPECT_EQ(digest(), digest_after(39));
    std::string changes;
    EXPECT_TRUE(core().deltas.append_since(changes, shard_of_key(key_), key_, digest_after(2), digest()));
}

TEST_F(DeltaRuns, RepeatedOnesCountOnceAndThoseBehindAGapAreRefused) {
    EXPECT_EQ(acknowledged({deltas_[0], deltas_[1], deltas_[0], deltas_[2], deltas_[4], deltas_[5]}),
              "++++--");
    EXPECT_EQ(digest(), digest_after(2));
}

TEST_F(DeltaRuns, AMalformedOneLeavesThoseBeforeItAndNothingOfItself) {
    EXPECT_EQ(acknowledged({deltas_[0], deltas_[1], deltas_[2] + "?", deltas_[3]}), "++--");
    EXPECT_EQ(digest(), digest_after(1));
    EXPECT_EQ(acknowledged({deltas_[2], deltas_[3]}), "++");
}

/// Every delta counts as large.
class LargeDeltas : public DeltaRuns {
  protected:
    void SetUp() override {
        DeltaRuns::SetUp();
        core().max_direct_delta_bytes = 0;
    }
    /// Runs no background task.
    void receive(const std::vector<std::string>& cells) {
        workers[0]->begin_turn();
        workers[0]->bus_user().on_frame(*link_of(kB, false), frame_with(cells));
        workers[0]->end_turn();
        while (turn(0)) {
        }
    }
};

TEST_F(LargeDeltas, AreAppliedByAnotherThreadAndAnsweredByThisOne) {
    const uint64_t before = digest();
    receive({deltas_[0]});
    EXPECT_EQ(digest(), before);
    run_blocking(0);
    EXPECT_EQ(digest(), digest_after(0));
    EXPECT_EQ(answers_to(1), " ");
    settle();
    EXPECT_EQ(answers_to(1), "+");
}

TEST_F(LargeDeltas, AreNotOvertakenBySmallOnes) {
    receive({deltas_[0]});
    core().max_direct_delta_bytes = SIZE_MAX;
    EXPECT_EQ(acknowledged({deltas_[1], deltas_[2]}), "++");
    receive({deltas_[3]});
    EXPECT_EQ(digest(), digest_after(3)) << "the executor is free again";
}

TEST_F(LargeDeltas, KeepTheirOrderAndEnterTheBacklog) {
    EXPECT_EQ(acknowledged(deltas_), std::string(40, '+'));
    EXPECT_EQ(digest(), digest_after(39));
    std::string changes;
    EXPECT_TRUE(core().deltas.append_since(changes, shard_of_key(key_), key_, digest_after(2), digest()));
}

TEST_F(LargeDeltas, AreRefusedBehindAGapOrIfMalformed) {
    EXPECT_EQ(acknowledged({deltas_[0], deltas_[0], deltas_[2], deltas_[1] + "?", deltas_[1]}), "++--+");
    EXPECT_EQ(digest(), digest_after(1));
}

TEST_F(LargeDeltas, AreNotAppliedOnAFullDisk) {
    const uint64_t before = digest();
    node->core().store->log().limit_growth({.by_disk = 0});
    EXPECT_EQ(acknowledged({deltas_[0]}), "-");
    EXPECT_EQ(digest(), before);
}

TEST_F(LargeDeltas, OutliveTheirLink) {
    receive({deltas_[0], deltas_[1]});
    unlink(kB, false);
    settle();
    EXPECT_EQ(digest(), digest_after(0));
    link(kB, false);
    EXPECT_EQ(acknowledged({deltas_[0], deltas_[1]}), "++");
}

}  // namespace
}  // namespace torc
