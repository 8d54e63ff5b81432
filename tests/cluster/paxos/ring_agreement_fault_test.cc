// The agreement under every single fault of a kind, and under all kinds at random.
#include <gtest/gtest.h>

#include <string>

#include "cluster/paxos/ring_agreement.h"
#include "tests/cluster/agreement_cluster.h"

namespace torc {
namespace {
namespace ring_agreement_fault_test {

using Kind = RingAgreement::Event::Kind;
using Cluster = AgreementCluster;

/// Three members; rival wishes, of which one lets 4 take the place of 3, and others finish or abort that.
/// (Joins and leaves search for tokens, which takes too long for thousands of runs.)
class Story {
  public:
    explicit Story(uint64_t seed) : cluster(seed) { cluster.form(3); }

    void play() {
        if (cluster.up(1)) cluster.propose(1, Cluster::replace(4, 3));
        if (cluster.up(2)) cluster.propose(2, Cluster::replication(7));
        cluster.start(4);
        cluster.run(300);
        if (cluster.up(2) && cluster.ring(2).move) cluster.propose(2, cluster.finish(2));
        if (cluster.up(3) && cluster.ring(3).move) cluster.propose(3, cluster.abort(3));
        cluster.run(300);
    }
    void settle() {
        cluster.after_delivery = nullptr;
        cluster.intercept = nullptr;
        cluster.heal();
        cluster.run(1500);
        if (cluster.ring(1).move) {
            EXPECT_EQ(cluster.wish(1, cluster.abort(1)).kind, Kind::done) << "no progress after healing";
        }
        EXPECT_EQ(cluster.wish(2, Cluster::replication(5)).kind, Kind::done) << "no progress after healing";
        cluster.run(1500);
        for (const RingMember& member : cluster.ring(1).members)
            EXPECT_EQ(cluster.ring(member.id), cluster.ring(1)) << "node " << member.id;
        for (auto& [id, node] : cluster.nodes)
            for (auto& [number, ended] : node.wishes) EXPECT_TRUE(ended) << "wish " << number << " of " << id;
    }

    Cluster cluster;
};

TEST(RingAgreementFaults, ACrashAtAnyMessageLosesNoPromise) {
    // With what the dying node wanted to send still sent, and not.
    for (const bool sends : {true, false}) {
        for (uint64_t n = 1;; ++n) {
            SCOPED_TRACE("message " + std::to_string(n) + (sends ? ", sent" : ", unsent"));
            Story story(n);
            NodeId victim = 0;
            story.cluster.after_delivery = [&](NodeId to) {
                if (victim != 0 || story.cluster.delivered != n) return;
                victim = to;
                if (sends) story.cluster.collect(to);
                story.cluster.crash(to);
                story.cluster.start(to);
            };
            story.play();
            story.settle();
            if (testing::Test::HasFailure() || victim == 0) break;
        }
    }
}

TEST(RingAgreementFaults, ACrashAtAnyMessageForALongTimeStopsNobodyElse) {
    for (uint64_t n = 1;; ++n) {
        SCOPED_TRACE("message " + std::to_string(n));
        Story story(n);
        NodeId victim = 0;
        story.cluster.after_delivery = [&](NodeId to) {
            if (victim != 0 || story.cluster.delivered != n) return;
            story.cluster.crash(victim = to);
        };
        story.play();
        story.cluster.after_delivery = nullptr;
        story.cluster.run(6000);  // what the victim left half done is completed
        for (NodeId id = 1; id <= 2; ++id) {
            if (id == victim) continue;
            const RingState& ring = story.cluster.ring(id);
            const auto ended =
                story.cluster.wish(id, ring.move ? story.cluster.abort(id)
                                                 : Cluster::replication(static_cast<uint32_t>(3 + id)));
            EXPECT_EQ(ended.kind, Kind::done) << ended.text;
        }
        story.settle();
        if (testing::Test::HasFailure() || victim == 0) break;
    }
}

TEST(RingAgreementFaults, AnySaveMayFail) {
    for (const bool stays : {false, true}) {
        for (const bool restart : {false, true}) {
            for (NodeId victim = 1; victim <= 4; ++victim) {
                for (uint64_t n = 1;; ++n) {
                    SCOPED_TRACE("save " + std::to_string(n) + " of node " + std::to_string(victim) +
                                 (stays ? ", bytes stay" : "") + (restart ? ", restart" : ""));
                    Story story(n);
                    AgreementStorage& storage = story.cluster.nodes[victim].storage;
                    storage.fail_at = n;
                    storage.failed_save_stays = stays;
                    bool struck = false;
                    story.cluster.after_delivery = [&](NodeId) {
                        if (struck || storage.saves < n) return;
                        struck = true;
                        if (!restart) return;
                        story.cluster.crash(victim);
                        story.cluster.start(victim);
                    };
                    story.play();
                    struck = struck || storage.saves >= n;
                    story.settle();
                    if (testing::Test::HasFailure()) return;
                    if (!struck) break;
                }
            }
        }
    }
}

TEST(RingAgreementFaults, EveryMessageMayBeLost) {
    for (uint64_t n = 1;; ++n) {
        SCOPED_TRACE("message " + std::to_string(n));
        Story story(n);
        uint64_t seen = 0;
        story.cluster.intercept = [&](NodeId, NodeId, const std::string&) { return ++seen == n; };
        story.play();
        story.settle();
        if (testing::Test::HasFailure() || seen < n) break;
    }
}

/// Seven nodes, of which some are members: anybody may wish for anything while everything goes wrong.
class Chaos {
  public:
    static constexpr NodeId kNodes = 7;

    explicit Chaos(uint64_t seed) : cluster(seed) {
        cluster.form(cluster.rng.below(3) + 2);
        for (NodeId id = 1; id <= kNodes; ++id)
            if (!cluster.nodes.contains(id)) cluster.start(id);
    }

    void play(int64_t ms) {
        for (const int64_t end = cluster.now_ms + ms; cluster.now_ms < end;) {
            cluster.run(static_cast<int64_t>(random(60)) * 5);
            if (random(4) == 0) break_something();
            wish_something();
        }
    }

    void settle() {
        cluster.heal();
        cluster.run(12'000);
        for (auto& [id, node] : cluster.nodes)
            for (auto& [number, ended] : node.wishes) EXPECT_TRUE(ended) << "wish " << number << " of " << id;
        // Whoever has the newest ring speaks for it; its members all make progress.
        NodeId newest = 1;
        for (auto& [id, node] : cluster.nodes)
            if (cluster.ring(id).epoch > cluster.ring(newest).epoch) newest = id;
        const RingState ring = cluster.ring(newest);
        for (const RingMember& member : ring.members) {
            const bool has_all = cluster.ring(member.id).coordinators == Coordinators::all;
            const Coordinators other = has_all ? Coordinators::automatic : Coordinators::all;
            const auto ended = cluster.wish(member.id, Cluster::coordination(other));
            EXPECT_EQ(ended.kind, ring.move ? Kind::refused : Kind::done) << ended.text;
        }
        cluster.run(3000);
        for (const RingMember& member : ring.members)
            EXPECT_EQ(cluster.ring(member.id), cluster.ring(newest));
    }

    Cluster cluster;
    uint64_t proposed = 0;

  private:
    uint64_t random(uint64_t below) { return cluster.rng.below(below); }
    NodeId any() { return random(kNodes) + 1; }

    void break_something() {
        const NodeId id = any();
        switch (random(9)) {
            case 0:
                cluster.crash(id);
                return;
            case 1:
            case 2:
                if (!cluster.up(id)) cluster.start(id);
                return;
            case 3:
                cluster.nodes[id].side = static_cast<unsigned>(random(2));
                return;
            case 4:
                for (auto& [other, node] : cluster.nodes) node.side = 0;
                return;
            case 5: {
                AgreementStorage& storage = cluster.nodes[id].storage;
                storage.fail_at = storage.saves + 1 + random(4);
                storage.failed_save_stays = random(2) == 0;
                storage.sticky = random(4) == 0;
                return;
            }
            case 6:
                cluster.nodes[id].storage.fail_at = 0;
                return;
            case 7:
                cluster.faults = {random(40), random(50), static_cast<int64_t>(random(400)) + 1};
                return;
            default:
                cluster.faults = {};
                return;
        }
    }

    void wish_something() {
        const NodeId by = any();
        if (!cluster.up(by)) return;
        // Who was let go makes room for a new life, as the node above would.
        if (cluster.ring(by).cluster_id != 0 && cluster.ring(by).member(by) == nullptr) {
            if (random(2) == 0) (void)cluster.core(by).dissolve();
            cluster.collect(by);
            return;
        }
        ++proposed;
        switch (random(8)) {
            case 0:
            case 1:
                cluster.propose(by, Cluster::join(any()));
                return;
            case 2:
                cluster.propose(by, Cluster::leave(any()));
                return;
            case 3:
                cluster.propose(by, Cluster::replace(any(), any()));
                return;
            case 4:
            case 5:
                cluster.propose(by, cluster.finish(by));
                return;
            case 6:
                cluster.propose(by, cluster.abort(by));
                return;
            default:
                cluster.propose(by, Cluster::replication(static_cast<uint32_t>(random(4) + 1)));
                return;
        }
    }
};

TEST(RingAgreementFaults, NoTwoRingsShareAnEpochWhateverGoesWrong) {
    constexpr uint64_t kSeeds = 40;
    uint64_t epochs = 0, proposed = 0;
    for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        Chaos chaos(seed);
        chaos.play(20'000);
        chaos.settle();
        epochs += chaos.cluster.chosen.size();
        proposed += chaos.proposed;
        if (testing::Test::HasFailure()) break;
    }
    // The schedule is worth something only if most runs get somewhere.
    EXPECT_GT(epochs, kSeeds * 10);
    EXPECT_GT(proposed, kSeeds * 50);
}

}  // namespace ring_agreement_fault_test
}  // namespace
}  // namespace torc
