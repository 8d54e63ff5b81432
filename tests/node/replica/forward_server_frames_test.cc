// Forwarded commands that share a frame of the log (node/local/core/shared_frame.h).
#include <gmock/gmock.h>

#include <map>

#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::Not;
using ::testing::StartsWith;

class ForwardedFrames : public ClusterFixture {
  protected:
    struct Command {
        uint64_t session = 0;
        std::vector<std::string_view> words;
        bool is_late = false;
    };

    void SetUp() override {
        start_cluster({kB, kC}, {"--write-consistency", "one", "--read-consistency", "one"});
        link(kB, false);
        key = key_with_owners({self});
    }
    std::string bus_frame_of(const std::vector<Command>& commands) {
        std::string frame;
        append_frame_head(frame, {ring.cluster_id, ring.epoch});
        for (const Command& command : commands) {
            ForwardMessage message;
            message.op = ++last_op;
            message.session = command.session;
            message.deadline_ms = clock.wall_ms() + (command.is_late ? -1 : 1000);
            message.commands = {command.words};
            append_message(frame, message);
        }
        return frame;
    }
    /// Returns how many records the commands add to the log.
    uint64_t logged_by(const std::vector<Command>& commands) {
        const Log& log = node->core().store->log();
        const Lsn before = log.last_lsn();
        feed(*link_of(kB, false), bus_frame_of(commands));
        return log.last_lsn() - before;
    }
    /// The replies in the order of the commands. A command that didn't run has an empty one.
    std::vector<std::string> replies() {
        std::map<uint64_t, std::string> by_op;
        for (const Sent& sent : sent_to(kB, BusKind::forward_reply, false))
            by_op[sent.op()] = decode_forward_reply(sent.body)->bytes;
        std::vector<std::string> all;
        for (const auto& [op, reply] : by_op) all.push_back(reply);
        return all;
    }
    Command increment(uint64_t session) const { return {session, {"INCR", key}}; }

    std::string key;
    uint64_t last_op = 255;
};

TEST_F(ForwardedFrames, ASessionsChangesOfOneKeyAreLoggedOnce) {
    (void)logged_by({increment(3)});
    const uint64_t one = logged_by({increment(3)});
    (void)replies();
    EXPECT_EQ(logged_by({increment(3), increment(3), increment(3)}), one);
    EXPECT_THAT(replies(), ElementsAre(":3\r\n", ":4\r\n", ":5\r\n"));
    EXPECT_EQ(logged_by({increment(3), increment(3), increment(4), increment(4)}), 2 * one);
    EXPECT_THAT(replies(), ElementsAre(":6\r\n", ":7\r\n", ":8\r\n", ":9\r\n"));
}

TEST_F(ForwardedFrames, ALastCommandThatDoesNotRunStillEndsTheFrame) {
    std::string frame = bus_frame_of({increment(3), increment(3), {3, {"INCR", key}, true}});
    append_message(frame, SyncMessage{7});
    feed(*link_of(kB, false), frame);
    EXPECT_THAT(replies(), ElementsAre(":1\r\n", ":2\r\n", ""));
    EXPECT_NE(logged_by({increment(3), {3, {"LPUSH", key, "x"}}, increment(3), {3, {"NONSENSE", key}}}), 0U);
    EXPECT_THAT(replies(), ElementsAre(":3\r\n", StartsWith("-WRONGTYPE"), ":4\r\n", StartsWith("-ERR")));
}

// Invariant 13
TEST_F(ForwardedFrames, NoSessionIsAnsweredBeforeTheLogHasItsChanges) {
    (void)logged_by({increment(3)});
    (void)replies();
    disk->stop_at(disk->operations() + 1);
    (void)logged_by({increment(3), increment(3), increment(4), increment(4)});
    EXPECT_THAT(replies(), Each(Not(StartsWith(":"))));
}

}  // namespace
}  // namespace torc
