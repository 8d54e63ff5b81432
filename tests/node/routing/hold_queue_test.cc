#include "node/routing/hold_queue.h"

#include <gtest/gtest.h>

#include "node/local/clients/client_core.h"
#include "node/local/core/worker_core.h"
#include "tests/node/node_fixture.h"

namespace torc {
namespace {
namespace hold_queue_test {

constexpr NodeId kA = 1, kB = 2;

class IdlePort final : public ClientPort {
  public:
    void wake() override {}
    void send() override {}
    void close(bool /*now*/) override {}
};

class HoldQueues : public NodeFixture {
  protected:
    void SetUp() override {
        start();
        client_ = std::make_unique<ClientCore>(workers[0]->core(), port_, std::make_unique<ClientState>());
    }
    void TearDown() override {
        client_ = nullptr;
        stop();
    }

    ReplyQueue& replies() { return *client_->replies; }
    static PipelineStep step_to(NodeId node, bool is_push) {
        return {.path = CommandPath{CommandPath::To::coordinator, node},
                .follows_earlier = is_push,
                .kind = is_push ? 1U : 2U};
    }
    /// A plain command that passes the queue. Returns the number of its reply.
    uint64_t send(NodeId node) {
        if (!queue_.empty()) queue_.note_step(step_to(node, false), replies().next_number());
        const uint64_t reply = replies().push_pending({}, 0, 0);
        replies().note_sent_to(reply, node);
        return reply;
    }
    void hold(NodeId node, bool is_push = true) {
        queue_.note_step(step_to(node, is_push), replies().next_number());
        HoldQueue::Command command{.request = {}, .reply = replies().push_pending({}, 0, 0), .node = node};
        command.request.keys.add("key");
        queue_.push(std::move(command));
    }
    std::optional<uint64_t> awaited(bool is_strict = false) {
        return queue_.awaited_reply(replies(), queue_.front().node, is_strict);
    }
    uint64_t release() {
        EXPECT_EQ(awaited(), std::nullopt);
        const HoldQueue::Command command = queue_.pop();
        replies().note_sent_to(command.reply, command.node);
        return command.reply;
    }

    IdlePort port_;
    std::unique_ptr<ClientCore> client_;
    HoldQueue queue_{1};
};

TEST_F(HoldQueues, APushWaitsOnlyForEarlierCommandsOnOtherPaths) {
    const uint64_t same_path = send(kA), other_path = send(kB);
    hold(kA);
    const uint64_t later = send(kB);
    hold(kA);
    EXPECT_TRUE(queue_.has_path(kA));
    EXPECT_FALSE(queue_.has_path(kB));
    EXPECT_EQ(awaited(), other_path);
    EXPECT_EQ(queue_.awaited_reply(replies(), 0, false), same_path);
    replies().complete(other_path);
    release();
    EXPECT_EQ(awaited(), later);
}

TEST_F(HoldQueues, ARunOfPushesLeavesTogetherUnlessAnotherCommandStandsBetween) {
    const uint64_t first = send(kB);
    hold(kA);
    hold(kB);
    const uint64_t between = send(kA);
    hold(kA);
    replies().complete(first);
    release();
    const uint64_t second_push = release();
    replies().complete(between);
    EXPECT_EQ(awaited(), second_push);
}

TEST_F(HoldQueues, APlainCommandWaitsOnlyWhenItsPathIsInDoubt) {
    const uint64_t first = send(kB);
    hold(kA);
    const uint64_t passing = send(kB);
    hold(kA, false);
    replies().complete(first);
    release();
    EXPECT_EQ(awaited(), std::nullopt);
    EXPECT_EQ(awaited(true), passing);
}

}  // namespace hold_queue_test
}  // namespace
}  // namespace torc
