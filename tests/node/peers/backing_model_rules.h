// The rules of backing (docs/internals/backing.md), as switches of its model.
#pragma once

#include <cstdint>

namespace torc::backing_model {

/// A model leaves out at most one of these.
enum class Rule : uint8_t {
    none,
    // Ask
    requests_are_frequent,
    answers_count_from_the_request,
    answers_allow_for_drift,
    late_requests_are_ignored,
    late_requests_of_dead_runs_are_ignored,
    each_run_numbers_its_requests,
    // Promise
    backing_begins_by_the_plan,
    renewal_ignores_the_plan,
    suspects_are_not_renewed,
    promises_are_kept,
    promises_outlast_a_pause,
    promises_are_short_without_a_link,
    promises_hold_without_a_link,
    restarts_assume_promises,
    // Refuse
    other_coordinators_are_refused,
    other_runs_are_refused,
    the_check_follows_the_merge,
    own_writes_are_checked,
    finished_writes_are_checked,
    finished_writes_go_by_their_author,
    refused_writes_are_sent_again,
    // Fetch
    new_turns_need_a_fetch,
    new_turns_void_running_fetches,
    fetches_follow_the_answer,
    turns_name_the_run_of_the_replica,
    refusals_name_new_turns,
    incomplete_copies_are_left_out,
    incomplete_copies_are_a_last_resort,
    leaving_sync_voids_fetches,
    // Release
    former_coordinators_release,
    releases_wait_for_writes,
    releases_wait_only_briefly,
    releases_discard_answers,
    releases_discard_late_answers,
    releases_end_promises,
    // Ring changes
    moves_need_the_present_majority,
    moves_need_the_next_majority,
    fetches_are_from_present_replicas,
    older_rings_get_no_answer,
    moves_finish_late,
    ring_steps_begin_new_turns,
    ring_steps_keep_promises,
    fills_read_a_majority,
    fills_need_a_stored_ring,
    acknowledgements_need_a_stored_ring,
    // Without backing
    switching_begins_new_turns,
    switching_assumes_promises,
};

constexpr Rule kLastRule = Rule::switching_assumes_promises;

constexpr int64_t kAskMs = 100, kCurrentMs = 400, kShortPromiseMs = 500, kPromiseMs = 1000;
constexpr int64_t kResendMs = 100, kReleaseMs = 500, kFinishMoveMs = 500;

}  // namespace torc::backing_model
