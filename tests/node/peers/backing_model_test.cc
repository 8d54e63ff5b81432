// Plays the model of backing (backing_model.h). Random histories must be safe, and must end with a current
// coordinator. Each rule is left out once, and must be missed: by a random history where that is common,
// and otherwise by a short written one, which also shows what the rule is for.
#include "tests/node/peers/backing_model.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "tests/model_runs.h"
#include "tests/node/peers/backing_model_faults.h"

namespace torc::backing_model {
namespace {

constexpr int64_t kRecoveryMs = 3000;

enum class Outcome : uint8_t { good, unsafe, stuck };

/// Plays 5 s of faults. Then the planned coordinator must become current, and its writes must end.
Outcome play_at_random(Model& model) {
    RandomFaults(model).play(5000);
    if (!model.is_safe()) return Outcome::unsafe;
    for (int64_t ms = 0; ms < kRecoveryMs && model.is_moving(); ms += 100) model.run_for(100);
    const Replicas order = model.newest_ring().order;
    const bool first_only_sends = model.net.rng.one_in(4);
    if (first_only_sends) Faults(model).let_only_send(order[0], kForever);
    model.run_for(kRecoveryMs - 500);
    model.write_odds = 0;
    model.run_for(500);
    if (!model.is_safe()) return Outcome::unsafe;
    const NodeId planned = order[first_only_sends ? 1 : 0];
    const bool serves = model.is_current(planned) && model.nodes[planned].process.writes.empty();
    return serves && !model.is_moving() ? Outcome::good : Outcome::stuck;
}

/// A written history. It begins with A current, and 20 ms before A's next request.
class Story : public Model, public Faults {
  public:
    explicit Story(Rule left_out) : Model(1, left_out), Faults(static_cast<Model&>(*this)) {
        for (Machine& machine : net.machines) machine.clock_percent = 100;
        run_for(1000);
    }

    void speed_up_b_and_c() {
        net.machines[kB].clock_percent = net.machines[kC].clock_percent = 110;
        run_for(1000);
    }

    void let_b_and_c_plan_b(int64_t ms = kForever) {
        plan(kB, kB, ms);
        plan(kC, kB, ms);
    }

    /// B backs itself and waits for C, whose promise alone keeps A current.
    void let_b_compete() {
        drop(kA, kB, kForever);
        let_b_and_c_plan_b();
        run_for(1200);
    }

    void keep_writing(NodeId node, int64_t ms) {
        for (; ms > 0; ms -= kTickMs) {
            write(node);
            run_for(kTickMs);
        }
    }

    bool becomes_current(NodeId node, int64_t within_ms) {
        for (; within_ms > 0 && !is_current(node); within_ms -= kTickMs) run_for(kTickMs);
        return is_current(node);
    }

    bool stays_current(NodeId node, int64_t ms) {
        for (; ms > 0 && is_current(node); ms -= kTickMs) run_for(kTickMs);
        return is_current(node);
    }
};

// These stories try to make a current copy miss a write.

void an_answer_is_late(Story& s) {
    s.stall(kC, kA, 1500);
    s.run_for(100);
    s.drop(kA, kC, kForever);
    s.let_b_compete();
    s.keep_writing(kB, 400);
}

void fast_clocks_end_promises_early(Story& s) {
    s.speed_up_b_and_c();
    s.run_for(40);
    s.isolate(kA, kForever, true);
    s.keep_writing(kB, 600);
}

void delay_a_release(Story& s, bool restarts) {
    s.plan(kA, kB, 100);
    s.stall(kA, kC, 1030);
    s.run_for(100);
    s.stall(kA, kC, 0);
    s.drop(kA, kB, kForever);
    if (restarts) s.restart(kA, 0);
    s.run_for(900);
    s.lose(kC, kA, kForever);
    s.let_b_and_c_plan_b();
    s.keep_writing(kB, 400);
}

void a_release_is_overtaken(Story& s) {
    delay_a_release(s, false);
}

void a_release_outlives_its_run(Story& s) {
    delay_a_release(s, true);
}

void a_backer_restarts(Story& s) {
    s.let_b_compete();
    s.drop(kA, kC, kForever);
    s.restart(kC, 0);
    s.keep_writing(kB, 300);
}

void a_backer_switches_off_and_on(Story& s) {
    s.let_b_compete();
    s.drop(kA, kC, kForever);
    s.switch_off(kC, 40);
    s.run_for(60);
    s.keep_writing(kB, 240);
}

void a_write_outlives_its_run(Story& s) {
    for (const NodeId replica : {kB, kC}) s.stall(kA, replica, 1500);
    s.write(kA);
    s.restart(kA, 20);
    for (const NodeId replica : {kB, kC}) s.stall(kA, replica, 0);
    s.run_for(1600);
}

void a_merge_outlasts_a_takeover(Story& s) {
    s.drop(kA, kB, kForever);
    s.merge_ms = 1500;
    s.write(kA);
    s.run_for(20);
    s.isolate(kA, kForever);
    s.run_for(1600);
}

void a_fetch_outlasts_its_turn(Story& s) {
    s.plan_everywhere(kB, kForever);
    s.run_for(300);
    s.fetch_ms = 500;
    s.plan_everywhere(kA, kForever);
    s.run_for(100);
    s.lose(kB, kA, kForever);
    s.plan_everywhere(kB, 200);
    s.write(kB);
    s.run_for(700);
}

void a_turn_counter_starts_again(Story& s) {
    s.plan_everywhere(kB, 300);
    s.run_for(600);
    s.drop(kA, kB, kForever);
    s.drop(kA, kC, 1500);
    s.restart(kC, 0);
    s.let_b_and_c_plan_b(1400);
    s.write(kB);
    s.run_for(2000);
}

void a_refusal_is_the_first_answer_of_a_turn(Story& s) {
    s.drop(kA, kB, kForever);
    s.lose(kA, kC, 1300);
    s.lose(kC, kA, 1500);
    s.let_b_and_c_plan_b(1300);
    s.write(kB);
    s.run_for(1500);
    s.suspect(kC, kA, 0, 200);
    s.run_for(400);
}

void a_plan_changes_and_changes_back(Story& s) {
    s.let_b_compete();
    s.stall(kC, kA, 240);
    s.run_for(100);
    s.lose(kC, kA, kForever);
    s.plan(kA, kB, 100);
    s.keep_writing(kB, 300);
}

/// D replaces C. A and C lose touch with the others, and don't learn that the move has finished.
void leave_a_and_c_behind(Story& s, const Replicas& next) {
    s.begin_move(next);
    s.run_for(200);
    for (const NodeId node : {kA, kC}) {
        s.miss_rings(node, kForever);
        s.drop(node, kB, kForever);
        s.drop(node, kD, kForever);
    }
}

void a_coordinator_misses_the_end_of_a_move(Story& s) {
    leave_a_and_c_behind(s, {kD, kB, kA});
    s.run_for(1200);
    s.keep_writing(kD, 100);
}

void a_coordinator_misses_a_whole_move(Story& s) {
    s.miss_rings(kA, kForever);
    a_coordinator_misses_the_end_of_a_move(s);
}

void a_source_of_a_fill_forgets_the_move(Story& s) {
    for (const NodeId node : {kA, kC}) s.miss_rings(node, kForever);
    s.drop(kA, kD, kForever);
    leave_a_and_c_behind(s, {kD, kB, kA});
    s.restart(kC, 0);
    s.run_for(1200);
    s.keep_writing(kD, 100);
}

void a_new_replica_forgets_the_end_of_a_move(Story& s) {
    leave_a_and_c_behind(s, {kB, kD, kA});
    s.miss_rings(kD, kForever);
    s.plan(kD, kB, 1300);
    s.run_for(1200);
    s.keep_writing(kB, 100);
    s.drop(kB, kD, kForever);
    s.restart(kD, 0);
    s.drop(kA, kD, 0);
    s.run_for(800);
}

void a_replica_leaves_and_returns(Story& s) {
    for (const NodeId other : {kB, kC, kD}) s.drop(kA, other, kForever);
    s.miss_rings(kA, 2200);
    for (const NodeId node : {kB, kD}) s.plan(node, kB, kForever);
    s.begin_move({kA, kB, kD});
    s.run_for(1200);
    s.keep_writing(kB, 100);
    s.begin_move({kA, kB, kC});
    s.run_for(1000);
    s.drop(kA, kC, 0);
    s.run_for(300);
}

struct SafetyStory {
    Rule rule;
    void (*play)(Story&);
};

constexpr SafetyStory kSafetyStories[] = {
    {Rule::answers_count_from_the_request, an_answer_is_late},
    {Rule::answers_allow_for_drift, fast_clocks_end_promises_early},
    {Rule::late_requests_are_ignored, a_release_is_overtaken},
    {Rule::late_requests_of_dead_runs_are_ignored, a_release_outlives_its_run},
    {Rule::restarts_assume_promises, a_backer_restarts},
    {Rule::other_runs_are_refused, a_write_outlives_its_run},
    {Rule::the_check_follows_the_merge, a_merge_outlasts_a_takeover},
    {Rule::new_turns_void_running_fetches, a_fetch_outlasts_its_turn},
    {Rule::turns_name_the_run_of_the_replica, a_turn_counter_starts_again},
    {Rule::refusals_name_new_turns, a_refusal_is_the_first_answer_of_a_turn},
    {Rule::releases_discard_answers, a_plan_changes_and_changes_back},
    {Rule::releases_discard_late_answers, a_plan_changes_and_changes_back},
    {Rule::moves_need_the_next_majority, a_coordinator_misses_the_end_of_a_move},
    {Rule::older_rings_get_no_answer, a_coordinator_misses_a_whole_move},
    {Rule::ring_steps_begin_new_turns, a_replica_leaves_and_returns},
    {Rule::fills_need_a_stored_ring, a_source_of_a_fill_forgets_the_move},
    {Rule::acknowledgements_need_a_stored_ring, a_new_replica_forgets_the_end_of_a_move},
    {Rule::switching_assumes_promises, a_backer_switches_off_and_on},
};

// These stories return true if the nodes have served as they should.

bool a_healthy_coordinator_stays_current(Story& s) {
    return s.stays_current(kA, 2000);
}

bool a_restarted_coordinator_returns(Story& s) {
    s.run_for(2 * kRecoveryMs);
    s.restart(kA, 0);
    return s.becomes_current(kA, kRecoveryMs);
}

bool a_node_with_an_odd_plan_takes_nothing(Story& s) {
    s.plan(kC, kC, kForever);
    for (const NodeId replica : {kB, kC}) s.lose(kA, replica, 1300);
    s.run_for(1300);
    return s.becomes_current(kA, kRecoveryMs) && s.stays_current(kA, 1500);
}

bool a_coordinator_outlasts_other_plans(Story& s) {
    s.let_b_and_c_plan_b();
    return s.stays_current(kA, 2000);
}

bool a_coordinator_that_can_only_send_is_replaced(Story& s) {
    s.let_only_send(kA, kForever);
    return s.becomes_current(kB, kRecoveryMs);
}

/// The pause begins just before a request.
bool a_short_pause_moves_nothing(Story& s) {
    s.speed_up_b_and_c();
    s.pause(kA, 700);
    s.run_for(2000);
    const auto is_in_first_turn = [&](NodeId node) { return s.nodes[node].process.promises.turns == 1; };
    return s.is_current(kA) && std::ranges::all_of(Replicas{kA, kB, kC}, is_in_first_turn);
}

bool a_killed_coordinator_is_replaced_sooner(Story& s) {
    s.kill(kA, kForever);
    return s.becomes_current(kB, kShortPromiseMs + kAskMs);
}

bool a_write_is_finished_without_its_coordinator(Story& s) {
    s.lose(kA, kB, kForever);
    const size_t write = s.write(kA);
    s.kill(kA, kForever);
    s.run_for(100);
    s.finish_write(kC, write);
    s.run_for(100);
    return s.is_acknowledged(write);
}

bool an_early_write_succeeds_after_the_takeover(Story& s) {
    s.isolate(kA, kForever);
    s.run_for(400);
    const size_t write = s.write(kB);
    s.run_for(1000);
    return s.is_acknowledged(write);
}

/// Only A and B have the write, and then B's copy is damaged. C serves without the write.
bool a_damaged_copy_is_better_than_none(Story& s) {
    s.lose(kA, kC, kForever);
    const size_t write = s.write(kA);
    s.run_for(100);
    s.damage(kB, kForever);
    s.isolate(kA, kForever);
    return s.becomes_current(kC, kRecoveryMs) && s.is_acknowledged(write) && !s.has(kC, write);
}

bool three_that_back_themselves_agree(Story& s) {
    for (const NodeId node : {kA, kB, kC}) s.plan(node, node, 2000);
    s.isolate(kA, 1500);
    s.run_for(1500);
    for (const NodeId node : {kA, kB, kC}) s.write(node);
    s.run_for(500);
    return !s.is_current(kA) && s.becomes_current(kA, kRecoveryMs);
}

bool a_handover_is_quick_and_refuses_nothing(Story& s) {
    s.merge_ms = 200;
    s.write(kA);
    s.plan_everywhere(kB, kForever);
    return s.becomes_current(kB, 500) && s.acknowledged_writes() == 1 && s.refusals() == 0;
}

struct LivenessStory {
    Rule rule;
    bool (*play)(Story&);
};

constexpr LivenessStory kLivenessStories[] = {
    {Rule::requests_are_frequent, a_healthy_coordinator_stays_current},
    {Rule::each_run_numbers_its_requests, a_restarted_coordinator_returns},
    {Rule::backing_begins_by_the_plan, a_node_with_an_odd_plan_takes_nothing},
    {Rule::renewal_ignores_the_plan, a_coordinator_outlasts_other_plans},
    {Rule::suspects_are_not_renewed, a_coordinator_that_can_only_send_is_replaced},
    {Rule::promises_outlast_a_pause, a_short_pause_moves_nothing},
    {Rule::promises_are_short_without_a_link, a_killed_coordinator_is_replaced_sooner},
    {Rule::finished_writes_go_by_their_author, a_write_is_finished_without_its_coordinator},
    {Rule::refused_writes_are_sent_again, an_early_write_succeeds_after_the_takeover},
    {Rule::incomplete_copies_are_a_last_resort, a_damaged_copy_is_better_than_none},
    {Rule::former_coordinators_release, three_that_back_themselves_agree},
    {Rule::releases_wait_only_briefly, three_that_back_themselves_agree},
    {Rule::releases_wait_for_writes, a_handover_is_quick_and_refuses_nothing},
    {Rule::releases_end_promises, a_handover_is_quick_and_refuses_nothing},
};

bool has_story(Rule rule) {
    return std::ranges::count(kSafetyStories, rule, &SafetyStory::rule) != 0 ||
           std::ranges::count(kLivenessStories, rule, &LivenessStory::rule) != 0;
}

TEST(BackingRules, RandomHistoriesAreSafeAndEndWithACurrentCoordinator) {
    const uint64_t runs = model_runs(6000);
    size_t acknowledged_writes = 0;
    for (uint64_t seed = 1; seed <= runs; ++seed) {
        Model model(seed, Rule::none);
        const Outcome outcome = play_at_random(model);
        EXPECT_NE(outcome, Outcome::unsafe) << "seed " << seed;
        EXPECT_NE(outcome, Outcome::stuck) << "seed " << seed;
        acknowledged_writes += model.acknowledged_writes();
    }
    EXPECT_GT(acknowledged_writes, 20 * runs);
}

TEST(BackingRules, EachSafetyStoryNeedsItsRule) {
    for (const auto& [rule, play] : kSafetyStories) {
        Story with(Rule::none), without(rule);
        play(with);
        play(without);
        EXPECT_TRUE(with.is_safe()) << "rule " << static_cast<int>(rule);
        EXPECT_FALSE(without.is_safe()) << "rule " << static_cast<int>(rule);
    }
}

TEST(BackingRules, EachLivenessStoryNeedsItsRule) {
    for (const auto& [rule, play] : kLivenessStories) {
        Story with(Rule::none), without(rule);
        EXPECT_TRUE(play(with) && with.is_safe()) << "rule " << static_cast<int>(rule);
        EXPECT_FALSE(play(without)) << "rule " << static_cast<int>(rule);
    }
}

TEST(BackingRules, ARandomHistoryIsUnsafeWithoutAnyOtherRule) {
    for (int number = 1; number <= static_cast<int>(kLastRule); ++number) {
        const Rule rule = static_cast<Rule>(number);
        if (has_story(rule)) continue;
        bool is_missed = false;
        for (uint64_t seed = 1; seed <= 3000 && !is_missed; ++seed) {
            Model model(seed, rule);
            is_missed = play_at_random(model) == Outcome::unsafe;
        }
        EXPECT_TRUE(is_missed) << "rule " << number;
    }
}

}  // namespace
}  // namespace torc::backing_model
