// Several Groups with a fake network, disk, ring and state transfer, in simulated time. A copy is the index
// of the last entry that it contains, so the oracle knows the whole history of each.
//
// It checks all the time that no position names two entries, that entries are applied on their predecessors,
// that votes and acknowledgements claim nothing that the disk lacks, that the committed entries form one
// chain, and that confirmed reads are current.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random/rng.h"
#include "consensus/group.h"
#include "consensus/state/messages.h"

namespace torc::consensus {

class FakeCluster;

/// Indexes into FakeCluster's entries.
inline constexpr size_t kInitialData = 0, kGarbage = 1;

struct FakeNode final : GroupHost {
    FakeNode(FakeCluster& owner, NodeId node) : cluster(owner), id(node) {}
    void send(GroupId, NodeId to, std::string_view message, bool is_reply) override;
    bool is_reachable(NodeId node) const override;
    void store(GroupId, const Promise& promise) override { unsynced.push_back(promise); }
    int64_t now_ms() const;

    struct Record {
        size_t copy = kGarbage;
        uint32_t generation = 0;
    };
    struct Transfer {
        enum class Step : uint8_t { copied, sealing, sealed };
        Step step = Step::copied;
        Term term;
        Record record;
    };
    struct Read {
        Term term;
        uint64_t confirmation = 0, number = 0, committed_before = 0;
        bool was_superseded = false;
    };

    FakeCluster& cluster;
    const NodeId id;
    // The disk. A record's LSN is its index.
    Promise promise;
    std::vector<Record> log;
    Lsn durable = 0;  // survives a crash
    Lsn synced = 0;   // survives a power loss
    std::optional<Record> redo_file;
    size_t ring = 0;  // index of the members that it knows
    // The process; `group` is null while it is down.
    std::unique_ptr<Group> group;
    std::vector<Promise> unsynced;
    std::optional<Group::Entry> applying;
    std::optional<Transfer> transfer;
    std::vector<Read> reads;
    unsigned open_changes = 0;
    bool has_prepared = true;
    // Switches for tests.
    bool holds_promises = false, holds_log = false, holds_syncs = false, holds_ring = false;
    bool holds_entries = false, holds_seal = false, holds_redo = false;
    unsigned transfers = 0;
    int64_t clock_percent = 100;  // the speed of its clock
};

class FakeCluster {
  public:
    struct Packet {
        NodeId from = 0, to = 0;
        int64_t due_ms = 0;
        std::string bytes;

        template <class M>
        bool is() const {
            return std::holds_alternative<M>(decode_message(bytes).value_or(Envelope{}).message);
        }
    };
    /// Chances are in percent.
    struct Faults {
        unsigned loss = 0, duplication = 0, long_delay = 0;
        unsigned stall = 0;  // of each piece of a node's work, in each step
    };
    static constexpr int64_t kStepMs = 5;

    /// The nodes are 1 to `nodes`, of which the first `owners` own the group.
    FakeCluster(unsigned nodes, unsigned owners, uint64_t seed = 1);

    FakeNode& operator[](NodeId id) { return *nodes_[id - 1]; }
    Group& group(NodeId id) { return *(*this)[id].group; }
    NodeId size() const { return nodes_.size(); }
    int64_t now_ms() const { return now_ms_; }
    /// The first broken rule; empty if there is none.
    const std::string& violation() const { return violation_; }

    void step();
    void run(int64_t ms);
    bool run_until(const std::function<bool()>& is_done, int64_t limit_ms = 10'000);
    /// The serving node with the highest term; 0 if none serves.
    NodeId leader();
    bool is_committed(const Position& position) const;
    uint64_t committed() const { return committed_.size() - 1; }
    /// True if the node's copy has the entry.
    bool holds(NodeId id, const Position& position);

    // ---- commands; they do nothing unless the node is serving
    std::optional<Position> write(NodeId id, size_t bytes = 8);
    bool read(NodeId id);
    /// A read that a follower has confirmed reaches the leader later, with deliver_forwarded().
    void forward_read(NodeId id);
    void deliver_forwarded();
    bool open_change(NodeId id);
    void close_change(NodeId id, bool appends);

    // ---- faults
    /// The link from one node to the other breaks. Neither reaches the other, but the way back still
    /// delivers.
    void cut_one_way(NodeId from, NodeId to);
    void cut(NodeId a, NodeId b);
    void isolate(NodeId id);
    void heal();
    void crash(NodeId id);
    /// Also loses the log after `synced`.
    void lose_power(NodeId id);
    /// Crashes a node without a log before its first vote. Its copy is lost, and no promise says so.
    void lose_initial_data(NodeId id);
    void damage(NodeId id);
    void start(NodeId id);
    bool is_amnesiac(NodeId id);

    // ---- the ring
    const GroupMembers& members() const { return rings_.back(); }
    /// Makes a ring step.
    void set_ring(std::vector<NodeId> owners, std::vector<NodeId> next_owners = {}, bool is_joint = false);
    /// Makes the next step of a move if the leader's status allows it.
    void advance_move();

    Faults faults;
    bool uses_leases = false;
    size_t backlog_bytes = size_t{64} << 20;
    /// Packets for which it returns true go to `withheld`.
    std::function<bool(const Packet&)> withholds;
    std::vector<Packet> withheld;
    void deliver(const Packet& packet);
    uint64_t packets_sent = 0, bytes_sent = 0, largest_packet = 0, reads_served = 0, leased_reads = 0;
    Rng rng;

  private:
    friend struct FakeNode;
    struct Entry {
        Position position;
        size_t previous = kGarbage;
        std::string payload;
    };

    bool chance(unsigned percent) { return percent != 0 && rng.below(100) < percent; }
    bool works(bool is_held) { return !is_held && !chance(faults.stall); }
    void require(bool holds, const char* rule, NodeId id);
    void post(NodeId from, NodeId to, std::string_view bytes);
    void lose_link(NodeId at, NodeId to);
    size_t add_entry(FakeNode& node, const Position& position, std::string payload);
    Lsn log(FakeNode& node, size_t copy);
    Position append(FakeNode& node, size_t bytes);
    void work(FakeNode& node);
    void work_on_disk(FakeNode& node);
    void apply_entries(FakeNode& node);
    void advance_transfer(FakeNode& node);
    void check_message(const FakeNode& sender, std::string_view bytes);
    /// True if a majority of the term's voters has stored a later promise.
    bool is_superseded(const Term& term);
    void check_commits(FakeNode& node);
    void check_reads(FakeNode& node);

    std::vector<std::unique_ptr<FakeNode>> nodes_;
    std::vector<GroupMembers> rings_;
    std::vector<Packet> in_flight_;
    std::set<std::pair<NodeId, NodeId>> cuts_;
    std::vector<Entry> entries_;
    std::map<Position, size_t> by_position_;
    std::vector<size_t> committed_{kInitialData};  // by number
    std::vector<FakeNode::Read> forwarded_;
    int64_t now_ms_ = 1000;
    std::string violation_;
};

}  // namespace torc::consensus
