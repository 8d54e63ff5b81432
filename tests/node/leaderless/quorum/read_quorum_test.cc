#include "node/leaderless/quorum/read_quorum.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <array>
#include <initializer_list>
#include <set>

namespace torc {
namespace read_quorum_test {
namespace {

using enum Consistency;

/// A letter for each replica: `s` stays, `l` leaves, `n` is new, `d` is new and down. This node is the first.
ShardPlan plan_of(std::string_view replicas) {
    ShardPlan plan;
    plan.self = 0;
    for (const char kind : replicas) {
        const bool owns = kind == 's' || kind == 'l';
        plan.replicas.push_back({.id = plan.replicas.size() + 1,
                                 .self = plan.replicas.empty(),
                                 .owner = owns,
                                 .next_owner = kind != 'l',
                                 .usable = kind != 'd'});
        plan.owners += owns ? 1 : 0;
    }
    return plan;
}

bool suffices_with(ReadQuorum quorum, std::initializer_list<size_t> places) {
    for (const size_t place : places) quorum.count(place);
    return quorum.suffices();
}

TEST(ReadQuorumRules, OnlyAWriteDoesWithoutTheNextReplicas) {
    const ShardPlan plan = plan_of("ssln");
    ReadQuorum read(plan, {});
    read.count(2);
    EXPECT_TRUE(read.finds_earlier_writes());
    EXPECT_FALSE(read.suffices());
    EXPECT_TRUE(suffices_with(read, {1}));
    EXPECT_TRUE(suffices_with(read, {3}));
}

TEST(ReadQuorumRules, OnlyASloppyReadIgnoresANewReplicaThatIsDown) {
    const ShardPlan up = plan_of("ln"), down = plan_of("ld");
    EXPECT_TRUE(ReadQuorum(down, {.sloppy = true}).suffices());
    EXPECT_FALSE(ReadQuorum(down, {.sloppy = false}).suffices());
    EXPECT_FALSE(ReadQuorum(up, {.sloppy = true}).suffices());
}

TEST(ReadQuorumRules, ADamagedCopyNeedsAQuorumOfTheOthersEvenAtLevelOne) {
    const ShardPlan plan = plan_of("sss");
    ReadQuorum read(plan, {.level = one});
    read.count(1);
    read.discount_own_copy();
    EXPECT_FALSE(read.suffices());
    EXPECT_TRUE(suffices_with(read, {2}));
}

TEST(ReadQuorumRules, ADamagedCopyNeedsAllOthersIfTheyAreNoQuorum) {
    const ShardPlan two = plan_of("ss"), alone = plan_of("s");
    ReadQuorum of_two(two, {}), of_one(alone, {});
    of_two.discount_own_copy();
    of_one.discount_own_copy();
    EXPECT_FALSE(of_two.suffices());
    EXPECT_TRUE(suffices_with(of_two, {1}));
    EXPECT_FALSE(of_one.suffices());
}

TEST(ReadQuorumRules, AMinorityOfFormerAndPresentReplicasMayBeSilent) {
    const ShardPlan plan = plan_of("sss");
    ReadQuorum read(plan, {});
    read.add_former(9, 3);
    EXPECT_FALSE(suffices_with(read, {1}));
    EXPECT_TRUE(suffices_with(read, {1, 2}));
    read.count_former(9);
    EXPECT_TRUE(suffices_with(read, {1}));
}

TEST(ReadQuorumRules, LevelAllNeedsEveryFormerReplicaUnlessTheyAreWaived) {
    const ShardPlan plan = plan_of("sss");
    for (const bool needs_former : {true, false}) {
        ReadQuorum read(plan, {.level = all, .needs_former = needs_former});
        read.add_former(9, 3);
        EXPECT_EQ(suffices_with(read, {1, 2}), !needs_former);
    }
}

// ---- every move of a small ring

constexpr NodeId kMostNodes = 5;
constexpr std::array<const char*, 2> kDatacenters = {"east", "west"};

enum Step : uint8_t { kBefore, kMoving, kFinished, kAborted, kSteps };
constexpr std::array<const char*, kSteps> kStepNames = {"before", "moving", "finished", "aborted"};

/// One bit for each node id.
using Nodes = uint32_t;

/// One shard at each step of a move, as a coordinator in each datacenter sees it.
struct Move {
    struct View {
        uint64_t epoch = 0;
        size_t datacenter = 0;
        ShardPlan plan;
    };
    std::string name;
    RingMove::Kind kind = RingMove::Kind::join;
    std::array<std::vector<View>, kSteps> views;
    Nodes filled = 0;  // they compare the shard with the present replicas before the move finishes
};

/// Begins every move on every ring, and keeps one shard for each way in which replicas change.
class MoveCollector {
  public:
    /// Nodes up to `last_in_east` are in the first datacenter.
    void add_rings(uint32_t factor, NodeId last_in_east) {
        const auto member = [&](NodeId id) {
            return member_of(id, kDatacenters[id <= last_in_east ? 0 : 1]);
        };
        RingState ring = found_ring(1, factor, member(1), Coordinators::all);
        for (NodeId joiner = 2; joiner <= kMostNodes; ++joiner) {
            add_moves_among_members(ring);
            const RingState joining = begin_join(ring, member(joiner)).value();
            add(ring, joining);
            ring = finish_move(joining).value();
        }
        add_moves_among_members(ring);
    }

    std::vector<Move> moves;

  private:
    static RingMember member_of(NodeId id, const std::string& datacenter) { return {id, datacenter, "", 2}; }

    void add_moves_among_members(const RingState& ring) {
        if (!rings_.insert(encode_ring(ring)).second) return;
        for (const RingMember& member : ring.members) {
            if (ring.members.size() > 1) add(ring, begin_leave(ring, member.id).value());
            add(ring, begin_replace(ring, member_of(kMostNodes + 1, member.datacenter), member.id).value());
        }
        for (uint32_t factor = 1; factor <= kMostNodes; ++factor)
            if (const RingState next = begin_factor_change(ring, factor).value(); next.move) add(ring, next);
    }

    void add(const RingState& before, const RingState& moving) {
        const RingTable table(moving);
        // Replicas change only at tokens.
        for (const std::vector<Token>* tokens : {&moving.tokens, &moving.move->tokens})
            for (const Token& token : *tokens)
                if (const std::string name = name_of_change(table, token.shard); names_.insert(name).second)
                    add_shard(name, before, table, token.shard);
    }

    /// Such as "join east:new east:stays west:stays".
    static std::string name_of_change(const RingTable& table, ShardId shard) {
        std::multiset<std::string> roles;
        for (const RingMember& member : table.state().members) {
            const bool now = table.owns(member.id, shard), next = table.will_own(member.id, shard);
            if (now || next) roles.insert(member.datacenter + (!now ? ":new" : next ? ":stays" : ":leaves"));
        }
        std::string name(move_kind_name(table.state().move->kind));
        for (const std::string& role : roles) name += " " + role;
        return name;
    }

    void add_shard(const std::string& name, const RingState& before, const RingTable& table, ShardId shard) {
        const RingState& moving = table.state();
        Move& move = moves.emplace_back();
        move.name = name;
        move.kind = moving.move->kind;
        move.views = {views_of(before, shard), views_of(moving, shard),
                      views_of(finish_move(moving).value(), shard),
                      views_of(abort_move(moving).value(), shard)};
        for (const NodeId id : table.next_owners(shard))
            if (moving.changes_factor() || !table.owns(id, shard)) move.filled |= Nodes{1} << id;
    }

    /// The coordinators are no replicas, so no answer is counted in advance.
    std::vector<Move::View> views_of(const RingState& ring, ShardId shard) const {
        Topology topology;
        topology.ring = std::make_shared<const RingTable>(ring);
        std::vector<Move::View> views;
        for (size_t datacenter = 0; datacenter < kDatacenters.size(); ++datacenter) {
            if (std::ranges::count(ring.members, kDatacenters[datacenter], &RingMember::datacenter) == 0)
                continue;
            views.push_back({ring.epoch, datacenter, {}});
            make_shard_plan(views.back().plan, topology, datacenter == 0 ? east_ : west_, shard);
        }
        return views;
    }

    ClusterCore east_{100, 1, kDatacenters[0]}, west_{101, 2, kDatacenters[1]};
    std::set<std::string> rings_, names_;
};

const std::vector<Move>& all_moves() {
    static const std::vector<Move> moves = [] {
        const auto collector = std::make_unique<MoveCollector>();
        for (uint32_t factor = 1; factor <= kMostNodes; ++factor)
            for (NodeId last_in_east = 1; last_in_east <= kMostNodes; ++last_in_east)
                collector->add_rings(factor, last_in_east);
        return std::move(collector->moves);
    }();
    return moves;
}

/// The sets of replicas whose answers satisfy `accepts`.
template <class Counter, class Accepts>
std::vector<Nodes> accepted_sets(const ShardPlan& plan, const Counter& empty, Accepts accepts) {
    std::vector<Nodes> sets;
    for (uint32_t places = 0; places < 1U << plan.replicas.size(); ++places) {
        Counter counter = empty;
        Nodes nodes = 0;
        for (size_t place = 0; place < plan.replicas.size(); ++place) {
            if ((places >> place & 1) == 0) continue;
            counter.count(place);
            nodes |= Nodes{1} << plan.replicas[place].id;
        }
        if (accepts(counter)) sets.push_back(nodes);
    }
    return sets;
}

std::vector<Nodes> write_quorums(const Move::View& view, Consistency level) {
    return accepted_sets(view.plan, Quorum(view.plan, level, true),
                         [](const Quorum& write) { return write.met(); });
}

std::vector<Nodes> read_quorums(const Move::View& view, Consistency level, uint64_t newest_epoch) {
    return accepted_sets(
        view.plan, ReadQuorum(view.plan, {.level = level, .epoch = view.epoch}),
        [&](const ReadQuorum& read) { return read.suffices() && !read.is_outdated(newest_epoch); });
}

struct Levels {
    Consistency write, read;
};

/// Describes a read quorum that misses a write quorum and `copied_to`. Empty if there is none.
std::string find_miss(const Move& move, Levels levels, Step written, Step read, Nodes copied_to = 0) {
    for (const Move::View& writer : move.views[written]) {
        const std::vector<Nodes> writes = write_quorums(writer, levels.write);
        for (const Move::View& reader : move.views[read]) {
            const bool are_local = levels.write == local_quorum && levels.read == local_quorum;
            if (are_local && reader.datacenter != writer.datacenter) continue;
            // A read may be unaware of the last step, but its replicas have heard of the one before.
            for (const Nodes answered :
                 read_quorums(reader, levels.read, std::max(reader.epoch, writer.epoch - 1)))
                for (const Nodes acknowledged : writes)
                    if ((answered & (acknowledged | copied_to)) == 0)
                        return fmt::format("{}: the {} read of {:#b} ({}) misses the {} write to {:#b} ({})",
                                           move.name, name_of(levels.read), answered, kStepNames[read],
                                           name_of(levels.write), acknowledged, kStepNames[written]);
        }
    }
    return {};
}

void expect_overlap_at_each_step(Levels levels) {
    for (const Move& move : all_moves())
        for (const Step end : {kFinished, kAborted})
            for (const Step written : {kBefore, kMoving, end})
                for (const Step read : {kBefore, kMoving, end}) {
                    if (written == kBefore && read == kFinished) continue;  // that depends on the copying
                    ASSERT_EQ(find_miss(move, levels, written, read), "");
                }
}

TEST(QuorumsOfSmallRings, EveryKindOfMoveIsEnumerated) {
    for (const char* const name :
         {"join east:leaves east:new east:stays east:stays", "join east:stays west:new",
          "leave east:leaves east:stays east:stays", "replace east:leaves east:new"})
        EXPECT_EQ(std::ranges::count(all_moves(), name, &Move::name), 1) << name;
    EXPECT_GT(std::ranges::count(all_moves(), RingMove::Kind::set_factor, &Move::kind), 0);
    RecordProperty("moves", static_cast<int>(all_moves().size()));
}

TEST(QuorumsOfSmallRings, AReadIsAcceptedIfAllReplicasAnswer) {
    for (const Move& move : all_moves())
        for (const std::vector<Move::View>& views : move.views)
            for (const Move::View& view : views)
                for (const Consistency level : {quorum, local_quorum, each_quorum, all})
                    ASSERT_FALSE(read_quorums(view, level, view.epoch).empty()) << move.name;
}

TEST(QuorumsOfSmallRings, AReadOverlapsEveryWriteOfItsLevel) {
    for (const Consistency level : {quorum, local_quorum, each_quorum, all})
        expect_overlap_at_each_step({level, level});
}

TEST(QuorumsOfSmallRings, AReadOverlapsEveryWriteOfAStrongerLevel) {
    for (const Consistency write : {each_quorum, all})
        for (const Consistency read : {quorum, local_quorum}) expect_overlap_at_each_step({write, read});
    expect_overlap_at_each_step({all, each_quorum});
}

TEST(QuorumsOfSmallRings, AReadInEveryDatacenterOverlapsEveryWriteOfAWeakerQuorum) {
    for (const Consistency write : {quorum, local_quorum})
        for (const Consistency read : {each_quorum, all}) expect_overlap_at_each_step({write, read});
    expect_overlap_at_each_step({each_quorum, all});
}

TEST(QuorumsOfSmallRings, AReadAtAllOverlapsAWriteAtOne) {
    expect_overlap_at_each_step({one, all});
}

TEST(QuorumsOfSmallRings, AWriteFromBeforeAMoveIsFoundOnceItIsCopied) {
    for (const Move& move : all_moves())
        for (const Consistency level : {quorum, local_quorum, each_quorum, all})
            ASSERT_EQ(find_miss(move, {level, level}, kBefore, kFinished, move.filled), "");
}

}  // namespace
}  // namespace read_quorum_test
}  // namespace torc
