// LinkRouter and its parts on the simulated network, with users that only record.
#include "bus/link_router.h"

#include <gmock/gmock.h>

#include <deque>

#include "base/io/log.h"
#include "sim/sim_net.h"

namespace torc {
namespace {
namespace link_router_test_cc {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

struct Loop final : BusUser {
    Loop(SimNet& net, unsigned machine, unsigned lane)
        : loop(net, machine, lane, [this, &net](const std::function<void()>& turn) {
              net.events().at(std::max(net.events().now_us(), busy_until_us), turn);
          }) {
        loop.set_user(*this);
    }
    static auto key_of(const BusLink& link) { return std::tuple(link.peer(), link.dialled(), link.lane()); }
    void on_link_up(BusLink& link) override { EXPECT_TRUE(links.emplace(key_of(link), &link).second); }
    void on_link_down(BusLink& link) override { downs += links.erase(key_of(link)); }
    void on_frame(BusLink& link, std::string_view frame) override {
        EXPECT_EQ(links.at(key_of(link)), &link);
        frames.emplace_back(frame);
    }

    SimLoop loop;
    std::map<std::tuple<NodeId, bool, BusLane>, BusLink*> links;
    std::vector<std::string> frames;
    size_t downs = 0;
    int64_t busy_until_us = 0;
};

/// Machine n is node n. Each keeps links to all of 1 to 4.
struct Station final : SimStation, BusControl {
    Station(SimNet& net, unsigned machine, unsigned threads) : id(machine) {
        net.set_station(machine, this);
        for (unsigned lane = 0; lane <= threads; ++lane) {
            SimLoop& added = loops.emplace_back(net, machine, lane).loop;
            added.add_router(*this);
            for (unsigned peer = 1; peer <= 4; ++peer)
                if (peer != machine)
                    added.bus_dialer()->keep_link(peer, {SimNet::host_of(peer), SimNet::kBusPort});
        }
    }
    BusIdentity identity() override { return {id, 7, ""}; }
    SimLoop& loop(unsigned lane) override {
        return loops[lane == 0 ? 0 : 1 + (lane - 1) % (loops.size() - 1)].loop;
    }
    BusUser& user() override { return loops[0]; }
    void start(BusDialer&, WorkerHost&) override {}
    void on_tick() override {}

    const NodeId id;
    std::deque<Loop> loops;
};

/// The link under test leads from the second thread of node 1 to node 2. The relays have only one thread.
class LinkRouting : public testing::Test {
  protected:
    LinkRouting() {
        set_log_level(LogLevel::nothing);
        for (unsigned machine = 1; machine <= 4; ++machine)
            stations_.emplace_back(net_, machine, machine <= 2 ? 2 : 1);
        run_ms(1000);
    }
    ~LinkRouting() override { set_log_level(LogLevel::notice); }

    void run_ms(int64_t ms) { events_.run_until(events_.now_us() + ms * 1000); }
    Station& node(NodeId id) { return stations_[id - 1]; }
    Loop& dialler() { return node(1).loops[2]; }
    Loop& acceptor() { return node(2).loops[2]; }
    BusLink& out() { return *dialler().links.at({2, true, 2}); }
    BusLink& back() { return *acceptor().links.at({1, false, 2}); }
    bool is_direct() { return !out().peer_host().empty() && !back().peer_host().empty(); }
    unsigned relay() { return static_cast<unsigned>(node(1).relays().routes().at(2)); }
    void stall(Loop& loop, int64_t ms) { loop.busy_until_us = events_.now_us() + ms * 1000; }

    void cut() {
        net_.cut(1, 2, true);
        run_ms(1600);
        ASSERT_FALSE(is_direct());
        dialler().downs = acceptor().downs = 0;
    }
    void expect_a_round_trip() {
        out().send("there");
        back().send("back");
        run_ms(50);
        EXPECT_THAT(std::exchange(acceptor().frames, {}), ElementsAre("there"));
        EXPECT_THAT(std::exchange(dialler().frames, {}), ElementsAre("back"));
    }

    SimEvents events_;
    SimNet net_{events_, 1};
    std::deque<Station> stations_;
};

TEST_F(LinkRouting, ATunnelReplacesACutLinkWhoseFramesNeverArriveLater) {
    net_.cut(1, 2, true);
    out().send("lost");
    cut();
    expect_a_round_trip();
    EXPECT_THAT(node(2).relays().routes(), ElementsAre(Pair(1, relay())));
    net_.heal();
    run_ms(5000);
    EXPECT_TRUE(is_direct());
    expect_a_round_trip();
}

TEST_F(LinkRouting, TheMoveToTheDirectLinkLosesAndReordersNothing) {
    cut();
    net_.heal();
    for (const unsigned end : {1, 2}) net_.set_clog(relay(), end, 150'000);
    std::vector<std::string> sent;
    for (int n = 0; n < 500; ++n) {
        out().send(sent.emplace_back(std::to_string(n)));
        back().send(sent.back());
        run_ms(10);
    }
    EXPECT_TRUE(is_direct());
    EXPECT_EQ(acceptor().frames, sent);
    EXPECT_EQ(dialler().frames, sent);
    EXPECT_EQ(dialler().downs + acceptor().downs, 0U);
}

TEST_F(LinkRouting, AFrameThatIsHalfSentAtTheMoveArrivesOnce) {
    cut();
    net_.heal();
    while (!node(1).relays().routes().empty()) run_ms(1);
    stall(acceptor(), 500);
    const std::string third(Tunnel::kWindowBytes * 3 / 8, 't');  // the window ends inside the last of three
    const std::vector<std::string> sent = {third, third, third, std::string(Tunnel::kWindowBytes + 5, 'x'),
                                           "next"};
    for (const std::string& frame : sent) out().send(frame);
    run_ms(1000);
    EXPECT_TRUE(is_direct());
    EXPECT_TRUE(acceptor().frames == sent);
}

TEST_F(LinkRouting, ABusyReceiverKeepsItsTunnelAndTheBacklogStaysWithTheSender) {
    cut();
    stall(acceptor(), 5000);
    const std::vector<std::string> sent = {std::string(BusLink::kMaxFrame + 1, 'x')};
    out().send(sent[0]);
    run_ms(4000);
    EXPECT_EQ(
        out().queued_bytes(),
        sent[0].size() - PieceStream::kWindowPieces * (PieceStream::kPieceBytes - PieceStream::kHeaderBytes));
    run_ms(1500);
    EXPECT_TRUE(acceptor().frames == sent);
    EXPECT_EQ(dialler().downs, 0U);
}

TEST_F(LinkRouting, ALostFrameBreaksTheTunnelEvenIfNoneFollows) {
    cut();
    for (const bool has_successor : {false, true}) {
        net_.set_relaying(false);
        out().send("lost");
        net_.set_relaying(true);
        if (has_successor) out().send("after the gap");
        run_ms(400);
        EXPECT_EQ(std::exchange(dialler().downs, 0), 1U);
        expect_a_round_trip();
    }
}

TEST_F(LinkRouting, AFrozenRelayIsReplaced) {
    cut();
    for (Loop& loop : node(relay()).loops) stall(loop, 60'000);
    run_ms(2500);
    expect_a_round_trip();
}

TEST_F(LinkRouting, TheDeathOfThePeerEndsItsTunnelsAtOnce) {
    cut();
    net_.set_station(2, nullptr);
    for (Loop& loop : node(2).loops) loop.loop.die(false);
    run_ms(150);
    EXPECT_FALSE(dialler().links.contains({2, true, 2}));
    run_ms(1000);
    EXPECT_THAT(node(1).relays().routes(), IsEmpty());
}

TEST_F(LinkRouting, APausedPeerIsNotTakenForACutLink) {
    for (int64_t ms = 500; ms < 2500; ms += 130) {
        for (Loop& loop : node(2).loops) stall(loop, ms);
        run_ms(ms + 1000);
    }
    EXPECT_EQ(dialler().downs + acceptor().downs, 0U);
}

TEST_F(LinkRouting, OnlyMembersGetTunnels) {
    for (Loop& loop : node(2).loops) loop.loop.bus_dialer()->drop_link(1);
    net_.cut(2, 1, true);
    run_ms(3000);
    EXPECT_THAT(node(1).relays().routes(), IsEmpty());
}

TEST_F(LinkRouting, AMalformedRelayFrameResetsItsLink) {
    const std::string whole =
        encode_relay({.kind = RelayMessage::Kind::piece, .from = 1, .to = 3, .lane = 2, .payload = "x"});
    std::vector<std::string> frames = {whole + "x", encode_relay({.from = 3, .to = 2, .lane = kControlLane})};
    for (size_t size = kRelayMarker.size(); size < whole.size(); ++size)
        frames.push_back(whole.substr(0, size));
    for (const std::string& frame : frames) {
        out().send(frame);
        run_ms(50);
    }
    EXPECT_EQ(dialler().downs, frames.size());
    expect_a_round_trip();
}

}  // namespace link_router_test_cc
}  // namespace
}  // namespace torc
