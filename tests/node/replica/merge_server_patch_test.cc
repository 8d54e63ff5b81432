// Writes to large cells: what goes over the bus, and what replicas have of it in the end. B and C are played
// by the test, with cells and patches as a node has them.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <deque>
#include <map>
#include <utility>

#include "base/random/rng.h"
#include "bus/patched_changes.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/core/node_core.h"
#include "repl/cell/cell_patch.h"
#include "tests/node/cluster_fixture.h"
#include "types/list/list_value.h"

namespace torc {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

struct Copy {
    std::map<std::string, std::string> cells;

    BusStatus take(const Sent& sent) {
        std::string whole;
        if (sent.kind == BusKind::merge) {
            whole = decode_merge(sent.body)->changes;
        } else {
            const auto cell = [this](std::string_view key) -> std::string_view {
                return cells[std::string(key)];
            };
            if (!apply_patches(whole, decode_patch(sent.body)->changes, cell)) return BusStatus::unlike;
        }
        for (std::string_view rest = whole; const auto change = next_change(rest);) {
            std::string& mine = cells[std::string(change->key)];
            std::string out;
            EXPECT_TRUE(CellView::parse(change->cell)->is_sound());
            if (merge_cells(out, mine, change->cell, 16) != Merged::unchanged) mine = out;
        }
        return BusStatus::done;
    }
};

class Patches : public ClusterFixture {
  protected:
    void begin(size_t least = 2048, std::vector<std::string> directives = {}) {
        start_cluster({kB, kC}, std::move(directives));
        core().least_patched = least;
        core().least_paged = UINT32_MAX;
        client_ = &connect();
        key_ = key_with_owners({self, kB, kC});
    }
    std::string mine(const std::string& key) {
        Store& store = *node->core().store;
        const Lookup found = store.lookup(0, make_key_ref(key, store.hash_seed()));
        std::string cell;
        if (found.record != nullptr) append_replicated(cell, found.record->value());
        return cell;
    }
    void serve(NodeId id, const Sent& sent) {
        if (sent.kind == BusKind::read) return answer_read(id, *decode_read(sent.body));
        if (sent.kind == BusKind::merge || sent.kind == BusKind::patch)
            ack(id, sent.op(), copies_[id].take(sent));
    }
    void answer_read(NodeId id, const ReadMessage& read) {
        std::vector<uint64_t> digests;
        std::string cells;
        for (const std::string_view key : read.keys) {
            const std::string& cell = copies_[id].cells[std::string(key)];
            digests.push_back(cell_digest(cell));
            if (read.cells && !cell.empty()) append_change(cells, key, cell);
        }
        answer(id, ReadReply{read.op, BusStatus::done, combined_digest(digests), cells});
    }
    /// What B and C are sent is taken and acknowledged until there's no more. Bytes that went to B.
    size_t replicate() {
        size_t bytes = 0;
        for (bool moved = true; std::exchange(moved, false);)
            for (const NodeId id : {kB, kC})
                for (const Sent& sent : sent_to(id)) {
                    if (id == kB) bytes += sent.body.size();
                    serve(id, sent);
                    moved = true;
                }
        return bytes;
    }
    size_t cost(const std::string& command) {
        client_->send_only(command + "\r\n");
        const size_t bytes = replicate();
        const std::string reply = client_->take();
        EXPECT_FALSE(reply.empty() || reply[0] == '-') << command.substr(0, 40) << ": " << reply;
        return bytes;
    }

    Connection* client_ = nullptr;
    std::string key_;
    std::map<NodeId, Copy> copies_;
};

TEST_F(Patches, AStringOfAMegabyte) {
    begin();
    const std::string& k = key_;
    (void)cost("SETRANGE " + k + " 999999 x");
    EXPECT_LT(cost("SETBIT " + k + " 4000000 1"), 200u);
    EXPECT_LT(cost("APPEND " + k + " more"), 200u);
    EXPECT_LT(cost("SETRANGE " + k + " 5000 more"), 200u);
    EXPECT_EQ(mine(k), copies_[kC].cells[k]);
}

TEST_F(Patches, WhatATransactionDoesToOneKeyBuildsOnItself) {
    begin(500);
    const std::string& k = key_;
    std::string fill = "RPUSH " + k;
    for (int i = 0; i < 100; ++i) fill += fmt::format(" element:{}", i);
    (void)cost(fill);
    client_->send_only(fmt::format("MULTI\r\nRPUSH {0} a\r\nLPOP {0}\r\nRPUSH {0} b\r\nEXEC\r\n", k));
    EXPECT_LT(replicate(), 1000u);
    EXPECT_EQ(mine(k), copies_[kB].cells[k]);
    EXPECT_EQ(mine(k), copies_[kC].cells[k]);
}

TEST_F(Patches, WhoHasAnotherCellIsSentTheWhole) {
    begin(500);
    const std::string& k = key_;
    (void)cost("SETRANGE " + k + " 2000 x");
    copies_[kB].cells.clear();
    copies_[kC].cells.clear();
    EXPECT_GT(cost("APPEND " + k + " y"), 2000u);
    EXPECT_EQ(core().counters.patches_unlike.load(), 2u);
    for (const NodeId id : {kB, kC}) EXPECT_EQ(mine(k), copies_[id].cells[k]);
}

TEST_F(Patches, OlderMembersAreSentWholeCells) {
    begin(500);
    link(kC, true, 0, bus_since::kPatches - 1);
    (void)cost("SETRANGE " + key_ + " 2000 x");
    client_->send_only("APPEND " + key_ + " y\r\n");
    EXPECT_THAT(sent_to(kB, BusKind::merge), SizeIs(1));
    EXPECT_THAT(sent_to(kC, BusKind::merge), SizeIs(1));
}

TEST_F(Patches, History10NoCollectionIsMadeWhileAMemberKnowsStringsOnly) {
    begin();
    link(kC, true, 0, bus_since::kCollections - 1);
    EXPECT_THAT((*client_)("SADD " + key_ + " member"),
                testing::HasSubstr("127.0.0.1:17012 runs a version that knows strings only"));
    EXPECT_EQ(mine(key_), "");
    link(kC);
    EXPECT_GT(cost("SADD " + key_ + " member"), 0U);
}

/// Random commands of all types. C misses some messages, gets some late and some twice.
TEST_F(Patches, AnyHistoryEndsInTheSameBytes) {
    begin(1);
    Rng random(20);
    std::vector<std::string> keys;
    for (const char* type : {"h", "s", "i", "z", "l", "t", "b", "p"})
        keys.push_back(key_with_owners({self, kB, kC}, type));
    std::deque<Sent> late;
    const auto serve_all = [&] {
        for (bool moved = true; std::exchange(moved, false);) {
            for (const Sent& sent : sent_to(kB)) {
                serve(kB, sent);
                moved = true;
            }
            for (const Sent& sent : sent_to(kC)) {
                moved = true;
                const uint64_t fate = sent.kind == BusKind::read ? 19 : random.below(20);
                if (fate == 0) continue;
                if (fate == 1) late.push_back(sent);
                if (fate <= 2) continue;
                serve(kC, sent);
                if (fate == 3) serve(kC, sent);
            }
            if (late.size() > 3) {
                serve(kC, late.front());
                late.pop_front();
            }
        }
    };
    const auto command = [&]() -> std::string {
        const uint64_t a = random.below(60), b = random.below(100'000);
        const std::string texts[] = {fmt::format("text:{}", b),
                                     std::string(random.below(300), 'x') + std::to_string(b)};
        const std::string& text = texts[random.below(2)];
        const auto of = [&](std::initializer_list<std::string> all) {
            return *(all.begin() + random.below(all.size()));
        };
        switch (const std::string& k = keys[random.below(keys.size())]; k[0]) {
            case 'h':
                return of({fmt::format("HSET {} f{} {}", k, a, text),
                           fmt::format("HSET {} f{} {}", k, a, text), fmt::format("HDEL {} f{}", k, a),
                           fmt::format("HINCRBY {} n{} {}", k, a % 5, b),
                           fmt::format("EXPIRE {} {}", k, 1000 + a)});
            case 's':
                return of({fmt::format("SADD {} m{} {}", k, a, text), fmt::format("SREM {} m{}", k, a),
                           "SPOP " + k});
            case 'i':
                return of({fmt::format("SADD {} {} {}", k, a, b), fmt::format("SREM {} {}", k, a)});
            case 'z':
                return of({fmt::format("ZADD {} {} m{}", k, b % 50, a),
                           fmt::format("ZINCRBY {} 1.5 m{}", k, a), fmt::format("ZADD {} {} {}", k, b, text),
                           fmt::format("ZREM {} m{}", k, a), "ZPOPMIN " + k});
            case 'l':
                return of({fmt::format("RPUSH {} {}", k, text), fmt::format("LPUSH {} {} {}", k, text, a),
                           fmt::format("LSET {} 0 {}", k, text), "LPOP " + k, "RPOP " + k,
                           fmt::format("LREM {} 1 {}", k, a), fmt::format("LTRIM {} 1 60", k)});
            case 't':
                return of({fmt::format("XADD {} * f {} g {}", k, text, a),
                           fmt::format("XADD {} MAXLEN 50 * f {}", k, text),
                           fmt::format("XGROUP CREATE {} g{} 0 MKSTREAM", k, a % 3),
                           fmt::format("XREADGROUP GROUP g{} c{} COUNT 3 STREAMS {} >", a % 3, a, k),
                           fmt::format("XTRIM {} MAXLEN 30", k)});
            case 'b':
                return of({fmt::format("SETBIT {} {} 1", k, b % 9000), fmt::format("APPEND {} {}", k, text),
                           fmt::format("SETRANGE {} {} {}", k, a * 20, text)});
            default:
                return of({fmt::format("PFADD {} {}", k, text),
                           fmt::format("PFADD {} {} {} {}", k, a, b, text), "DEL " + k});
        }
    };
    for (int i = 0; i < 4000; ++i) {
        std::string words = command() + "\r\n";
        if (random.below(15) == 0) words = "MULTI\r\n" + words + command() + "\r\nEXEC\r\n";
        client_->send_only(words);
        settle();  // a tombstone may have to be read from the disk
        serve_all();
        ASSERT_NE(client_->take(), "") << words;
        clock.advance_ms(1);
        if (i % 200 == 0) {
            pass_deadline();
            serve_all();
        }
        for (const std::string& key : keys) {
            const std::string cell = mine(key);  // none: a tombstone that is only on the disk any more
            ASSERT_TRUE(cell.empty() || cell == copies_[kB].cells[key])
                << key << ", step " << i << ' ' << cell.size() << ' ' << copies_[kB].cells[key].size();
        }
    }
    EXPECT_GT(core().counters.patches_sent.load(), 1000u);
    EXPECT_GT(core().counters.patches_unlike.load(), 10u);
    // One more write to each that is there, which all get.
    unsigned compared = 0;
    for (const std::string& key : keys) {
        (void)client_->take();
        client_->send_only("EXPIRE " + key + " 5000\r\n");
        settle();
        replicate();
        if (client_->take() != ":1\r\n") continue;
        EXPECT_EQ(mine(key), copies_[kC].cells[key]) << key;
        ++compared;
    }
    EXPECT_GE(compared, 4u);
}

class Edits : public Patches {
  protected:
    void SetUp() override {
        begin();
        (void)cost(fmt::format("HSET {} a {:x<200} b {:x<200}", key_, 1, 2));
    }
};

TEST_F(Edits, AWriteToASmallCollectionSendsOnlyItsElement) {
    for (const char* type : {"h", "s", "z", "l"}) {
        const std::string key = key_with_owners({self, kB, kC}, type);
        const auto add = [&](int i) {
            const std::string member = fmt::format("member:{:020}", i);
            if (*type == 'h') return fmt::format("HSET {} {} v", key, member);
            if (*type == 'z') return fmt::format("ZADD {} {} {}", key, i % 7, member);
            return fmt::format("{} {} {}", *type == 's' ? "SADD" : "RPUSH", key, member);
        };
        for (int i = 0; i < 20; ++i) (void)cost(add(i));
        EXPECT_LT(cost(add(20)), 90U) << type;
        EXPECT_EQ(mine(key), copies_[kB].cells[key]) << type;
    }
}

TEST_F(Edits, CellsTravelWholeForASecondAfterOneDidNotFit) {
    copies_[kB].cells.clear();
    EXPECT_GT(cost("HSET " + key_ + " c 1"), 400U);
    EXPECT_EQ(mine(key_), copies_[kB].cells[key_]);
    EXPECT_GT(cost("HSET " + key_ + " c 2"), 400U);
    EXPECT_EQ(core().counters.patches_unlike.load(), 1U);
    pass_ms(1000);
    EXPECT_LT(cost("HSET " + key_ + " c 3"), 90U);
}

TEST_F(Edits, OlderMembersAreSentWholeCells) {
    link(kC, true, 0, bus_since::kEdits - 1);
    client_->send_only("HSET " + key_ + " c 1\r\n");
    EXPECT_THAT(sent_to(kB, BusKind::merge), SizeIs(1));
    EXPECT_THAT(sent_to(kC, BusKind::merge), SizeIs(1));
}

TEST_F(Edits, AForwardedWriteKeepsItsReceipt) {
    ForwardMessage forward;
    forward.op = 256;
    forward.session = 1;
    forward.deadline_ms = clock.wall_ms() + 1000;
    forward.commands = {{"HSET", key_, "c", "1"}};
    feed(*link_of(kB, false), frame_of(forward));
    const std::vector<Sent> merges = sent_to(kB, BusKind::merge);
    ASSERT_THAT(merges, SizeIs(1));
    EXPECT_NE(decode_merge(merges[0].body)->receipt, "");
}

/// The other side: this node is the replica.
class Patched : public Patches {
  protected:
    void begin_replica(std::vector<std::string> directives = {}) {
        begin(2048, std::move(directives));
        key_ = key_with_owners({kB, self});
        const std::string text(3000, 'x');
        one_ = cell_of(text, 99, stamp_now());
        write_value(two_, one_, {99, stamp_now() + 1}, text + "y", kNoExpiry);
        write_value(three_, two_, {99, stamp_now() + 2}, text + "yz", kNoExpiry);
        for (std::string* cell : {&one_, &two_, &three_}) {
            const std::string own = std::exchange(*cell, {});
            append_replicated(*cell, own);
        }
        tell(MergeMessage{1, MergeReason::write, change_of(key_, one_)});
        expect(1, BusStatus::done);
    }
    std::string patch(const std::string& before, const std::string& after) {
        std::string bytes, changes;
        EXPECT_TRUE(append_patch(bytes, before, after));
        append_patched_change(changes, key_, bytes);
        return changes;
    }
    template <class Message>
    void tell(const Message& message) {
        feed(*link_of(kB, false), frame_of(message));
    }
    void expect(uint64_t op, BusStatus status) {
        const std::vector<Sent> sent = sent_to(kB, false);
        ASSERT_THAT(sent, SizeIs(1));
        const auto ack = decode_ack(sent[0].body);
        ASSERT_TRUE(ack.has_value());
        EXPECT_EQ(ack->op, op);
        EXPECT_EQ(ack->status, status);
    }
    std::string one_, two_, three_;
};

TEST_F(Patched, APatchOfTheCellHereIsJoined) {
    begin_replica();
    tell(PatchMessage{2, patch(one_, two_)});
    expect(2, BusStatus::done);
    EXPECT_EQ(mine(key_), two_);
    tell(PatchMessage{3, patch(two_, three_)});
    expect(3, BusStatus::done);
    EXPECT_EQ(mine(key_), three_);
}

TEST_F(Patched, AnyOtherIsSentBack) {
    begin_replica();
    tell(PatchMessage{2, patch(two_, three_)});
    expect(2, BusStatus::unlike);
    EXPECT_EQ(mine(key_), one_);
    tell(PatchMessage{3, ""});
    expect(3, BusStatus::refused);
    const std::string whole = patch(one_, two_);
    tell(PatchMessage{4, std::string_view(whole).substr(0, whole.size() - 1)});
    expect(4, BusStatus::refused);
    EXPECT_EQ(mine(key_), one_);
}

TEST_F(Patched, APatchWaitsForALockedShardAndTheNextOneForIt) {
    begin_replica();
    ShardLock& lock = node->core().store->shard_lock(shard_of_key(key_));
    ASSERT_TRUE(lock.try_lock());
    tell(PatchMessage{2, patch(one_, two_)});
    tell(PatchMessage{3, patch(two_, three_)});
    EXPECT_THAT(sent_to(kB, false), IsEmpty());
    lock.unlock();
    settle();
    EXPECT_EQ(mine(key_), three_);
    EXPECT_THAT(sent_to(kB, BusKind::ack, false), SizeIs(2));
}

/// This node is the replica of a small list.
class Edited : public Patched {
  protected:
    void SetUp() override {
        begin();
        key_ = key_with_owners({kB, self});
        (void)push(stamp_now());
        tell(MergeMessage{1, MergeReason::write, change_of(key_, written_)});
        expect(1, BusStatus::done);
    }
    /// B pushes an element. Returns the changes with the write's edit.
    std::string push(Stamp stamp) {
        list_.push_back("element");
        std::string edit, changes;
        write_record(written_, std::string(written_), {99, stamp}, ValueType::list, list_.bytes(), kNoExpiry,
                     &edit);
        append_patched_change(changes, key_, edit);
        return changes;
    }
    bool has_all() { return change_of(key_, mine(key_)) == change_of(key_, written_); }

    ListValue list_;
    std::string written_;
};

TEST_F(Edited, AnEditIsStoredCountedAndLogged) {
    const uint64_t root = core().forest.root(shard_of_key(key_)) ^ entry_hash(key_, cell_digest(written_));
    tell(PatchMessage{2, push(stamp_now() + 1)});
    expect(2, BusStatus::done);
    EXPECT_TRUE(has_all());
    EXPECT_EQ(core().forest.root(shard_of_key(key_)), root ^ entry_hash(key_, cell_digest(written_)));
    stop_cluster(false);
    start_node();
    while (node->core().store->warm_step(100)) {
    }
    EXPECT_TRUE(has_all());
}

TEST_F(Edited, AnEditThatSkipsOneOrLiesInTheFarFutureChangesNothing) {
    const std::string before = mine(key_);
    tell(PatchMessage{2, push(stamp_now(2 * StampClock::kAcceptAheadMs))});
    expect(2, BusStatus::refused);
    tell(PatchMessage{3, push(stamp_now(3 * StampClock::kAcceptAheadMs))});
    expect(3, BusStatus::unlike);
    EXPECT_EQ(mine(key_), before);
}

TEST_F(Edited, EditsWaitForALockedShardInTheirOrder) {
    ShardLock& lock = node->core().store->shard_lock(shard_of_key(key_));
    ASSERT_TRUE(lock.try_lock());
    tell(PatchMessage{2, push(stamp_now() + 1)});
    lock.unlock();
    tell(PatchMessage{3, push(stamp_now() + 2)});
    EXPECT_TRUE(has_all());
    EXPECT_THAT(sent_to(kB, BusKind::ack, false), SizeIs(2));
}

TEST_F(Edited, AnEditUnderAnOlderRingIsNotAcknowledged) {
    epoch_of_peers = ring.epoch - 1;
    tell(PatchMessage{2, push(stamp_now() + 1)});
    expect(2, BusStatus::elsewhere);
}

}  // namespace
}  // namespace torc
