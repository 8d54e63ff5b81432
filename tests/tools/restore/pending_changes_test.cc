#include "tools/restore/pending_changes.h"

#include "cluster/wire/cell_name.h"
#include "cluster/wire/wire.h"
#include "keyspace/workspace/key_changes.h"
#include "repl/cell/cell.h"
#include "tests/tools/restore/logged_node.h"
#include "transaction/lock_table.h"
#include "transaction/step_codec.h"

namespace torc {
namespace {

/// The backup of a sharded ring. All keys have the tag `{t}`, so one lock table has the locks and records.
class PendingChangesOfACluster : public testing::Test {
  protected:
    static constexpr int64_t kMomentMs = 100'000, kLongAgoMs = kMomentMs - 60'000;
    using Shown = OpenedPast::Strings;
    struct Change {
        std::string key;
        uint64_t digest = 0;
        std::vector<std::string> words;
    };

    /// Returns the cell's digest.
    uint64_t hold(std::string_view key, std::string_view value) {
        std::string cell;
        write_value(cell, {}, {1, ++stamp_}, value, kNoExpiry);
        node_.set(key, cell, ValueType::cell);
        return CellView::of_valid(cell).digest();
    }

    void commit(int64_t time_ms, const std::vector<Change>& changes) {
        ShardChanges part{shard_, {}, {}};
        WireWriter payload;
        payload.i64(time_ms);
        payload.u8(1);
        for (const Change& change : changes) {
            part.keys.push_back(change.key);
            WireWriter command;
            command.varint(change.words.size());
            for (const std::string& word : change.words) command.string(word);
            payload.u64(change.digest);
            payload.string(command.bytes());
        }
        part.payload = payload.take();
        const AttemptId attempt{1, ++stamp_};
        LockTable table(fields_);
        table.run({.kind = StepKind::lock, .shard = shard_, .attempt = attempt, .primary = shard_}, time_ms);
        table.run({.kind = StepKind::commit, .attempt = attempt, .payload = encode_commit_record({part})},
                  time_ms);
    }

    Shown restored() {
        std::string table;
        write_record(table, {}, {1, ++stamp_}, ValueType::hash, fields_.bytes(), kNoExpiry);
        node_.set(lock_table_name(shard_, false, ""), table, ValueType::cell);
        RingState ring;
        ring.cluster_id = ring.epoch = 1;
        ring.coordinators = Coordinators::grown;
        for (NodeId id = 1; id <= 5; ++id) {
            ring.members.push_back({id, "", "", 1});
            ring.tokens.push_back({static_cast<ShardId>(200 * id), id});
        }
        RestorePlan plan = plan_of(kEndOfLog, {node_.backup()});
        plan.ring = std::make_shared<RingTable>(ring);
        return OpenedPast(plan, {kMomentMs, kMomentMs}).strings();
    }

    const ShardId shard_ = shard_of(key_slot("t"));
    LoggedNode node_{1};
    HashValue fields_{""};
    uint64_t stamp_ = 0;
};

TEST_F(PendingChangesOfACluster, AreAppliedUnderAnOldLock) {
    commit(kLongAgoMs, {{"{t}gone", hold("{t}gone", "old"), {"del", "{t}gone"}},
                        {"{t}new", 0, {"set", "{t}new", "1"}},
                        {"{t}set", hold("{t}set", "old"), {"set", "{t}set", "2"}}});
    EXPECT_EQ(restored(), (Shown{{"0:{t}new", "1"}, {"0:{t}set", "2"}}));
}

TEST_F(PendingChangesOfACluster, OnlyInsertIntoKeysThatWereWrittenAfterALapse) {
    commit(kLongAgoMs, {{"{t}a", hold("{t}a", "old"), {"del", "{t}a"}},
                        {"{t}b", 0, {"set", "{t}b", "late"}},
                        {"{t}c", 0, {"append", "{t}c", "+late"}}});
    for (const std::string_view key : {"{t}a", "{t}b", "{t}c"}) hold(key, "later");
    EXPECT_EQ(restored(), (Shown{{"0:{t}a", "later"}, {"0:{t}b", "later"}, {"0:{t}c", "later+late"}}));
}

TEST_F(PendingChangesOfACluster, BeginWithThePartsThatAreLeft) {
    hold("{t}large", "first ");
    commit(kLongAgoMs, {{"{t}large", 0, {"append", "{t}large", "end"}}});
    const AttemptId attempt{1, stamp_};
    for (const uint64_t number : {2, 1}) {
        LockTable(fields_).run(
            {.kind = StepKind::stage, .attempt = attempt, .keys = {{"{t}large"}}, .cursor = number}, 0);
        std::string commands;
        append_change_command(commands, {{"append", "{t}large", number == 1 ? "second " : "third "}});
        hold(part_cell_name(lock_table_name(shard_, false, ""), attempt, {lock_hash("{t}large"), number}),
             commands);
    }
    EXPECT_EQ(restored(), (Shown{{"0:{t}large", "first second third end"}}));
}

TEST_F(PendingChangesOfACluster, FollowAConcurrentWriteUnderARecentLock) {
    commit(kMomentMs - 100, {{"{t}a", hold("{t}a", "old"), {"set", "{t}a", "new"}}});
    hold("{t}a", "concurrent");
    EXPECT_EQ(restored(), (Shown{{"0:{t}a", "new"}}));
}

TEST_F(PendingChangesOfACluster, OfALapsedLockDoNotUndoALaterTransaction) {
    const uint64_t a = hold("{t}a", "old"), b = hold("{t}b", "old");
    commit(kLongAgoMs, {{"{t}a", a, {"del", "{t}a"}}, {"{t}b", b, {"append", "{t}b", "+first"}}});
    commit(kLongAgoMs + 5000,
           {{"{t}a", a, {"set", "{t}a", "new"}}, {"{t}b", b, {"append", "{t}b", "+second"}}});
    EXPECT_EQ(restored(), (Shown{{"0:{t}a", "new"}, {"0:{t}b", "old+second+first"}}));
}

}  // namespace
}  // namespace torc
