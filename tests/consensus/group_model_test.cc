// Random histories of one group under all the faults that the protocol promises to survive. FakeCluster
// checks safety at each step; after the faults end, the group must settle. TORC_MODEL_SEEDS=FIRST..LAST picks
// seeds.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <sstream>
#include <string>

#include "tests/consensus/fake_cluster.h"

namespace torc::consensus {
namespace {

class RandomHistory {
  public:
    explicit RandomHistory(uint64_t seed)
        : rng_(~seed), cluster_(kNodes, kOwnerCounts[rng_.below(std::size(kOwnerCounts))], seed) {
        cluster_.faults = {
            .loss = percent(15), .duplication = percent(10), .long_delay = percent(20), .stall = percent(70)};
        if (rng_.one_in(3)) cluster_.backlog_bytes = rng_.below(300);
        steps_per_fault_ = 8 + rng_.below(80);
        moves_ = rng_.one_in(2);
        cluster_.uses_leases = seed % 2 == 0;
        for (NodeId node = 1; node <= kNodes; ++node)
            cluster_[node].clock_percent = rng_.one_in(2) ? 100 : 110;
    }

    FakeCluster& cluster() { return cluster_; }

    /// Returns what went wrong, or nothing.
    std::string play() {
        for (int step = 0; step < 1200 && cluster_.violation().empty(); ++step) {
            use();
            if (rng_.one_in(steps_per_fault_)) break_something();
            if (rng_.one_in(steps_per_fault_ / 4)) mend_something();
            if (moves_ && rng_.one_in(10)) change_ring();
            cluster_.step();
        }
        const bool has_settled = cluster_.violation().empty() && settle();
        return has_settled || !cluster_.violation().empty() ? cluster_.violation() : describe_stall();
    }

  private:
    static constexpr unsigned kNodes = 6;
    static constexpr unsigned kOwnerCounts[] = {1, 2, 3, 3, 3, 3, 3, 4, 5, 5};

    unsigned percent(unsigned most) { return rng_.one_in(3) ? 0 : static_cast<unsigned>(rng_.below(most)); }
    NodeId any_node() { return 1 + rng_.below(kNodes); }
    NodeId victim() {
        const NodeId leader = cluster_.leader();
        const auto& owners = cluster_.members().owners;
        if (leader != 0 && rng_.one_in(3)) return leader;
        return rng_.one_in(3) ? any_node() : owners[rng_.below(owners.size())];
    }

    void use() {
        const NodeId node = victim();
        if (rng_.one_in(3)) cluster_.write(node, 1 + rng_.below(100));
        for (NodeId reader = 1; reader <= kNodes; ++reader) {  // deposed leaders too
            if (rng_.one_in(6)) cluster_.read(reader);
            if (rng_.one_in(6)) cluster_.forward_read(reader);
        }
        if (rng_.one_in(10)) cluster_.deliver_forwarded();
        if (rng_.one_in(20)) cluster_.open_change(node);
        cluster_.close_change(any_node(), rng_.one_in(2));
    }

    /// True if only a minority of these nodes would be amnesiac with `also`.
    bool keeps_majority(const std::vector<NodeId>& nodes, NodeId also) {
        const auto is_lost = [&](NodeId node) { return node == also || cluster_.is_amnesiac(node); };
        return nodes.empty() || 2 * static_cast<size_t>(std::ranges::count_if(nodes, is_lost)) < nodes.size();
    }

    void break_something() {
        const NodeId node = victim();
        const GroupMembers& members = cluster_.members();
        const bool may_lose = keeps_majority(members.owners, node) &&
                              keeps_majority(members.next_owners, node) &&
                              (cluster_.committed() != 0 || !moves_);
        FakeNode& fake = cluster_[node];
        switch (rng_.below(11)) {
            case 0:
            case 1:
                cluster_.crash(node);
                return rng_.one_in(2) ? cluster_.start(node) : void();
            case 2:
            case 3:
                if (!may_lose) {  // the power fails just after a sync
                    cluster_.crash(node);
                    fake.synced = fake.durable;
                }
                cluster_.lose_power(node);
                return rng_.one_in(2) ? cluster_.start(node) : void();
            case 4:
                return may_lose && cluster_.committed() != 0 ? cluster_.damage(node) : void();
            case 5:
                return cluster_.isolate(node);
            case 6:
                return cluster_.cut(node, victim());
            case 7:
                return cluster_.cut_one_way(node, victim());
            case 8:  // nobody notices this partition
                cluster_.withholds = [node](const auto& packet) {
                    return packet.from == node || packet.to == node;
                };
                return;
            case 9:
                return fake.group ? fake.group->set_may_lead(false) : void();
            default:
                bool* const switches[] = {&fake.holds_promises, &fake.holds_log,  &fake.holds_ring,
                                          &fake.holds_entries,  &fake.holds_seal, &fake.holds_redo};
                *switches[rng_.below(std::size(switches))] = true;
        }
    }

    void mend(NodeId node) {
        FakeNode& fake = cluster_[node];
        fake.holds_promises = fake.holds_log = fake.holds_ring = false;
        fake.holds_entries = fake.holds_seal = fake.holds_redo = false;
        cluster_.start(node);
        fake.group->set_may_lead(true);
    }

    void mend_network() {
        cluster_.heal();
        cluster_.withholds = nullptr;
        for (const auto& packet : std::exchange(cluster_.withheld, {})) {
            if (rng_.one_in(2)) cluster_.deliver(packet);
        }
    }

    void mend_something() { return rng_.one_in(6) ? mend_network() : mend(victim()); }

    void change_ring() {
        const GroupMembers members = cluster_.members();
        if (!rng_.one_in(members.next_owners.empty() ? 12 : 40)) return cluster_.advance_move();
        if (rng_.one_in(4)) return cluster_.set_ring(members.owners, members.next_owners, members.is_joint);
        if (!members.next_owners.empty()) return cluster_.set_ring(members.owners);
        std::vector<NodeId> next;
        for (const size_t count = kOwnerCounts[rng_.below(std::size(kOwnerCounts))]; next.size() < count;) {
            const NodeId node = any_node();
            if (std::ranges::find(next, node) == next.end()) next.push_back(node);
        }
        if (keeps_majority(next, 0)) cluster_.set_ring(members.owners, next);
    }

    /// The preferred owner serves, all members know it, and all owners have everything.
    bool is_settled() {
        cluster_.advance_move();
        const GroupMembers& members = cluster_.members();
        const NodeId leader = members.owners.front();
        if (!members.next_owners.empty() || cluster_.leader() != leader) return false;
        const GroupStatus led = cluster_.group(leader).status();
        for (NodeId node = 1; node <= kNodes; ++node) {
            const GroupStatus status = cluster_.group(node).status();
            const bool is_owner = status.role != GroupStatus::Role::none;
            if (status.term != led.term || status.committed != led.last.number) return false;
            if (is_owner && (status.last != led.last || status.is_amnesiac)) return false;
        }
        return led.term.epoch == members.epoch;
    }

    std::string describe_stall() {
        std::ostringstream text;
        text << "no progress at epoch " << cluster_.members().epoch << " with owners "
             << testing::PrintToString(cluster_.members().owners) << ", next "
             << testing::PrintToString(cluster_.members().next_owners);
        for (NodeId node = 1; node <= kNodes; ++node) {
            const GroupStatus status = cluster_.group(node).status();
            text << "\n  node " << node << ": role " << static_cast<int>(status.role) << ", leader "
                 << status.term.node << ", last " << status.last.term.epoch << '.' << status.last.term.round
                 << '.' << status.last.number << ", committed " << status.committed
                 << (status.is_amnesiac ? ", amnesiac" : "")
                 << (status.is_transferring ? ", transferring" : "");
        }
        return text.str();
    }

    bool settle() {
        cluster_.faults = {};
        mend_network();
        for (NodeId node = 1; node <= kNodes; ++node) {
            mend(node);
            while (cluster_[node].open_changes != 0) cluster_.close_change(node, true);
        }
        return cluster_.run_until([&] { return cluster_.now_ms() % 100 == 0 && is_settled(); }, 20'000);
    }

    Rng rng_;
    FakeCluster cluster_;
    uint64_t steps_per_fault_ = 0;
    bool moves_ = false;
};

TEST(GroupModel, RandomHistoriesAreSafeAndEndSettled) {
    uint64_t first = 1, last = 300;
    if (const char* const seeds = std::getenv("TORC_MODEL_SEEDS")) {
        const std::string range = seeds;
        first = std::stoull(range);
        last = std::stoull(range.substr(range.rfind('.') + 1));
    }
    uint64_t commits = 0, reads = 0, leased_reads = 0, transfers = 0, ring_steps = 0;
    for (uint64_t seed = first; seed <= last; ++seed) {
        RandomHistory history(seed);
        const std::string failure = history.play();
        EXPECT_TRUE(failure.empty()) << "TORC_MODEL_SEEDS=" << seed << ": " << failure;
        FakeCluster& cluster = history.cluster();
        commits += cluster.committed();
        reads += cluster.reads_served;
        leased_reads += cluster.leased_reads;
        ring_steps += cluster.members().epoch - 1;
        for (NodeId node = 1; node <= cluster.size(); ++node) transfers += cluster[node].transfers;
    }
    RecordProperty("commits", std::to_string(commits));
    RecordProperty("reads", std::to_string(reads));
    RecordProperty("transfers", std::to_string(transfers));
    RecordProperty("ring_steps", std::to_string(ring_steps));
    if (last - first < 50) return;
    // The faults must leave room for work, or the histories prove nothing.
    EXPECT_GT(std::min(commits, reads), 20 * (last - first));
    EXPECT_GT(leased_reads, reads / 10);
    EXPECT_GT(std::min(transfers, ring_steps), last - first);
}

}  // namespace
}  // namespace torc::consensus
