#include "tools/restore/past_keys.h"

#include "cluster/wire/cell_name.h"
#include "keyspace/entries/position_records.h"
#include "keyspace/page_overlay.h"
#include "repl/cell/cell.h"
#include "tests/tools/restore/logged_node.h"
#include "types/list/list_value.h"

namespace torc {
namespace {

using Shown = OpenedPast::Strings;

TEST(PastKeysOfAServer, AreInTheDatabasesOfTheMoment) {
    LoggedNode node;
    node.set("a", "1");
    const Lsn swap = node.frame([&] { node.store->swap_dbs(node.batch, 0, 20); });
    const PlannedNode backup = node.backup();
    EXPECT_EQ(OpenedPast(plan_of(swap - 1, {backup})).strings(), (Shown{{"0:a", "1"}}));
    OpenedPast after(plan_of(swap, {backup}));
    EXPECT_EQ(after.strings(), (Shown{{"20:a", "1"}}));
    EXPECT_EQ(after.strings({{}, 0}), Shown{});
    EXPECT_EQ(after.strings({{"b*", "[a-c]"}, 20}).size(), 1U);
}

TEST(PastKeysOfAServer, AreExpiredOnlyIfTheyExistedAtTheMoment) {
    LoggedNode node;
    const int64_t moment_ms = node.clock.now_ms + 10;
    node.set("by then", "1", ValueType::string, moment_ms);
    node.set("since", "2", ValueType::string, moment_ms + 5);
    node.set("later", "3", ValueType::string, moment_ms + 6);
    const auto values = OpenedPast(plan_of(kEndOfLog, {node.backup()}), {moment_ms, moment_ms + 5}).values();
    EXPECT_FALSE(values.contains("0:by then"));
    EXPECT_EQ(values.at("0:since").state, PastValue::State::expired);
    EXPECT_EQ(values.at("0:later").state, PastValue::State::present);
    EXPECT_EQ(values.at("0:later").expire_at_ms, moment_ms + 6);
}

TEST(PastKeysOfAServer, AreTheSameInParts) {
    LoggedNode node;
    node.set("flushed", "0", ValueType::string, kNoExpiry, 1);
    node.set("merged", "1");
    node.set("deleted", "1");
    ASSERT_TRUE(node.store->merge_all(false));
    node.take_base();
    node.set("empty", "");
    node.set("long", std::string(5000, 'x'));
    node.frame([&] {
        node.erase("deleted");
        node.store->flush_db(node.batch, 1, false);
        node.store->swap_dbs(node.batch, 0, 2);
    });
    OpenedPast past(plan_of(kEndOfLog, {node.backup()}), {}, 1);
    EXPECT_EQ(past.keys->parts(), 5U);
    EXPECT_EQ(past.strings(),
              (Shown{{"2:merged", "1"}, {"2:empty", ""}, {"2:long", std::string(5000, 'x')}}));
}

TEST(PastKeysOfAServer, AreDamagedIfTheNodesDamageHasTornThem) {
    LoggedNode node;
    const auto write_list = [&](std::string_view key, bool is_torn) {
        PageOverlay overlay(*node.store, node.batch, node.clock.now_ms);
        PageSet& pages = overlay.create(0, key_slot(key));
        ListValue list;
        list.move_to_pages(pages);
        list.push_back("first");
        const std::string older_page(pages.read(0));
        list.push_back("second");
        node.put(key, list.bytes(), ValueType::list);
        if (is_torn) pages.write(0, older_page);
        overlay.store();
    };
    node.frame([&] { write_list("torn", true); });
    node.frame([&] { write_list("sound", false); });
    PlannedNode backup = node.backup();
    backup.files.log.back().file.has_damage = true;
    const auto values = OpenedPast(plan_of(kEndOfLog, {backup})).values();
    EXPECT_EQ(values.at("0:torn").state, PastValue::State::damaged);
    EXPECT_EQ(values.at("0:sound").state, PastValue::State::present);
}

/// Two nodes own every shard. The third is a member that owns none, as a fallback replica is for a key.
class PastKeysOfACluster : public testing::Test {
  protected:
    static std::string written(std::string_view old, WriteStamp stamp, std::string_view value) {
        std::string cell;
        write_value(cell, old, stamp, value, kNoExpiry);
        return cell;
    }
    void hold(size_t node, std::string_view key, std::string_view cell) {
        nodes_[node].set(key, cell, ValueType::cell);
    }
    void reach(size_t node, Position position, GroupId group = kGroupOfAllShards) {
        LoggedNode& at = nodes_[node];
        at.frame([&] {
            store_position(*at.store, at.batch, node + 1, first_shard_of(group), {group, 0, position});
        });
    }
    Shown joined(bool has_one_group = true) {
        RingState ring;
        ring.cluster_id = ring.epoch = ring.groups_since = 1;
        ring.members = {{1, "", "", 1}, {2, "", "", 1}, {3, "", "", 1}};
        ring.tokens = {{0, 1}, {512, 2}};
        ring.linearizable.prefixes = {"lock:"};
        ring.has_one_group = has_one_group;
        RestorePlan plan = plan_of(kEndOfLog, {nodes_[0].backup(), nodes_[1].backup(), nodes_[2].backup()});
        plan.ring = std::make_shared<RingTable>(ring);
        Shown whole = OpenedPast(plan).strings();
        EXPECT_EQ(OpenedPast(plan, {}, 1).strings(), whole) << "with a part for each shard";
        return whole;
    }

    LoggedNode nodes_[3] = {LoggedNode(1), LoggedNode(2), LoggedNode(3)};
};

TEST_F(PastKeysOfACluster, AreTheMergeOfAllCells) {
    const std::string old = written({}, {1, 10}, "old"), next = written(old, {1, 11}, "new");
    std::string deleted, plus_two, plus_three;
    write_delete(deleted, old, {1, 12});
    const std::string ten = written({}, {1, 10}, "10");
    ASSERT_TRUE(write_add(plus_two, ten, {1, 20}, 2) && write_add(plus_three, ten, {2, 21}, 3));

    // The hash tag puts them into one shard, which each node then has only in part.
    for (const std::string_view key : {"{t}same", "{t}behind", "{t}deleted", "{t}hinted"}) hold(0, key, old);
    hold(1, "{t}same", old);
    hold(1, "{t}behind", next);
    hold(1, "{t}deleted", deleted);
    hold(2, "{t}hinted", next);
    hold(2, "{t}only hinted", old);
    hold(0, "counter", plus_two);
    hold(1, "counter", plus_three);
    hold(1, CellName(5, "elsewhere").view(), old);
    EXPECT_EQ(joined(), (Shown{{"0:{t}same", "old"},
                               {"0:{t}behind", "new"},
                               {"0:{t}hinted", "new"},
                               {"0:{t}only hinted", "old"},
                               {"0:counter", "15"},
                               {"5:elsewhere", "old"}}));
}

TEST_F(PastKeysOfACluster, ComeFromTheHighestPositionIfLinearizable) {
    // The first node was deposed with entries that were never committed. The second has deleted a key.
    hold(0, "lock:a", written({}, {1, 99}, "uncommitted"));
    hold(0, "lock:deleted", written({}, {1, 10}, "old"));
    reach(0, {{1, 1, 1}, 9});
    hold(1, "lock:a", written({}, {2, 20}, "committed"));
    reach(1, {{1, 2, 2}, 7});
    EXPECT_EQ(joined(), (Shown{{"0:lock:a", "committed"}}));
}

TEST_F(PastKeysOfACluster, ComeFromTheHighestPositionOfTheirOwnShard) {
    const std::string_view keys[] = {"lock:a", "lock:b"};
    for (size_t node = 0; node < 2; ++node) {
        for (size_t key = 0; key < 2; ++key) {
            hold(node, keys[key], written({}, {1, 10}, node == key ? "ahead" : "behind"));
            reach(node, {{1, 1, 1}, node == key ? 8U : 7U}, shard_of(key_slot(keys[key])));
        }
    }
    EXPECT_EQ(joined(false), (Shown{{"0:lock:a", "ahead"}, {"0:lock:b", "ahead"}}));
}

TEST_F(PastKeysOfACluster, NeverComeFromABrokenCopy) {
    hold(0, "lock:a", written({}, {1, 10}, "whole"));
    reach(0, {{1, 1, 1}, 9});
    reach(1, {{1, 1, 1}, StoredPosition::kBroken});
    EXPECT_EQ(joined(), (Shown{{"0:lock:a", "whole"}}));
}

}  // namespace
}  // namespace torc
