// The bytes of steps, replies and commit records (docs/internals/transactions.md). Each decoder returns
// nothing for malformed bytes.
//
// Thread-safe.
#pragma once

#include <span>

#include "transaction/step.h"

namespace torc {

/// The names of the keys are left out: they travel as arguments of their own, by which the step is routed.
std::string encode_step(const ShardStep& step);
std::optional<ShardStep> decode_step(std::string_view bytes, std::span<const std::string_view> names);
/// False for the bytes of a step that never waits for another attempt.
bool may_meet_locks(std::string_view bytes);

std::string encode_step_reply(const StepReply& reply);
std::optional<StepReply> decode_step_reply(std::string_view bytes);

std::string encode_commit_record(const CommitRecord& record);
std::optional<CommitRecord> decode_commit_record(std::string_view bytes);

}  // namespace torc
