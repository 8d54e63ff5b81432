#include "transaction/lock_table.h"

#include <algorithm>

#include "base/hashing/hash.h"
#include "base/mutant.h"
#include "cluster/wire/wire.h"

namespace torc {
namespace {

constexpr char kLockField = 'l', kRecordField = 'r', kAbortField = 'a', kRecoveryField = 'v',
               kPartField = 'p';
constexpr uint64_t kGateHash = 0;

std::string field_name(char kind, const AttemptId& attempt) {
    WireWriter out;
    out.u8(static_cast<uint8_t>(kind));
    out.u64(attempt.node);
    out.u64(attempt.number);
    return out.take();
}

std::string name_of_part(const AttemptId& attempt, const StagedPart& part) {
    WireWriter out;
    out.raw(field_name(kPartField, attempt));
    out.u64(part.key);
    out.u64(part.number);
    return out.take();
}

AttemptId attempt_of(const HashField& field) {
    WireReader in(field.name);
    (void)in.u8();
    return {in.u64(), in.u64()};
}

std::string encode_lock(const AttemptLock& lock) {
    WireWriter out;
    out.i64(lock.age.began_ms);
    out.u64(lock.age.tie_breaker);
    out.u16(lock.primary);
    out.i64(lock.locked_ms);
    out.u8(lock.moves_keys ? 1 : 0);
    for (const uint64_t key : lock.keys) out.u64(key);
    return out.take();
}

AttemptLock decode_lock(const HashField& field) {
    WireReader in(field.value);
    AttemptLock lock{attempt_of(field),
                     {in.i64(), in.u64()},
                     static_cast<ShardId>(in.u16() % kShards),
                     in.i64(),
                     in.flag()};
    while (in.ok() && in.left() != 0) lock.keys.push_back(in.u64());
    return lock;
}

bool overlap(std::span<const uint64_t> some, std::span<const uint64_t> others) {
    return some.empty() || others.empty() || std::ranges::find_first_of(some, others) != some.end();
}

/// The keys that the attempt holds after the step.
std::vector<uint64_t> keys_after(const ShardStep& step, const std::optional<AttemptLock>& held) {
    if (!step.listings.empty() || (held && held->keys.empty())) return {};
    std::vector<uint64_t> keys = held ? held->keys : std::vector<uint64_t>();
    if (step.takes_gate) keys.push_back(kGateHash);
    for (const StepKey& key : step.keys) {
        if (const uint64_t hash = lock_hash(key.name); std::ranges::count(keys, hash) == 0)
            keys.push_back(hash);
        if (keys.size() > AttemptLock::kMaxKeys) return {};
    }
    return keys;
}

}  // namespace

uint64_t lock_hash(std::string_view name) {
    return hash64(name, 0);
}

std::string part_cell_name(std::string_view table, const AttemptId& attempt, const StagedPart& part) {
    return std::string(table) + '\0' + name_of_part(attempt, part);
}

std::vector<AttemptLock> LockTable::locks() const {
    std::vector<AttemptLock> locks;
    fields_.walk([&](const HashField& field) {
        if (field.name.starts_with(kLockField)) locks.push_back(decode_lock(field));
    });
    return locks;
}

std::optional<AttemptLock> LockTable::lock_of(const AttemptId& attempt) const {
    const std::string name = field_name(kLockField, attempt);
    const auto field = fields_.find(name);
    return field ? std::optional(decode_lock(*field)) : std::nullopt;
}

std::optional<std::string> LockTable::record_of(const AttemptId& attempt) const {
    const auto field = lock_of(attempt) ? fields_.find(field_name(kRecordField, attempt)) : std::nullopt;
    return field ? std::optional<std::string>(field->value) : std::nullopt;
}

std::vector<AttemptId> LockTable::leftovers() const {
    std::vector<AttemptId> attempts;
    fields_.walk([&](const HashField& field) { attempts.push_back(attempt_of(field)); });
    std::ranges::sort(attempts);
    attempts.erase(std::ranges::unique(attempts).begin(), attempts.end());
    std::erase_if(attempts, [this](const AttemptId& attempt) { return lock_of(attempt).has_value(); });
    return attempts;
}

std::vector<StagedPart> LockTable::parts_of(const AttemptId& attempt) const {
    std::vector<StagedPart> parts;
    fields_.walk([&](const HashField& field) {
        if (!field.name.starts_with(kPartField)) return;
        WireReader in(field.name.substr(1));
        if (AttemptId{in.u64(), in.u64()} == attempt) parts.push_back({in.u64(), in.u64()});
    });
    std::ranges::sort(parts);
    return parts;
}

std::vector<StagedPart> LockTable::next_parts(const AttemptId& attempt) const {
    const std::vector<StagedPart> parts = parts_of(attempt);
    const auto early = std::ranges::adjacent_find(parts, {}, &StagedPart::key);
    return early != parts.end() ? std::vector{*early} : parts;
}

/// As many as one step erases unapplied. It may have to read their cells from disk.
std::vector<StagedPart> LockTable::droppable_parts(const AttemptId& attempt) const {
    constexpr size_t kMaxErased = 64;
    std::vector<StagedPart> parts;
    for (const StagedPart& part : parts_of(attempt))
        if (parts.size() < kMaxErased && has_cell_(part)) parts.push_back(part);
    return parts;
}

bool LockTable::has_parts() const {
    bool has_found = false;
    fields_.walk([&](const HashField& field) { has_found |= field.name.starts_with(kPartField); });
    return has_found;
}

/// Nobody may see or change a value that has only some of its parts.
bool LockTable::has_lapsed(const AttemptId& attempt, const IsLapsed& is_lapsed) const {
    return is_lapsed(attempt) && parts_of(attempt).empty();
}

bool LockTable::is_locked(std::span<const uint64_t> keys, const IsLapsed& is_lapsed) const {
    return std::ranges::any_of(locks(), [&](const AttemptLock& lock) {
        return overlap(keys, lock.keys) && !has_lapsed(lock.attempt, is_lapsed);
    });
}

LockVerdict LockTable::judge(const ShardStep& step, const IsLapsed& is_lapsed) const {
    if (step.kind > StepKind::lock) return LockVerdict::free;
    if (step.kind == StepKind::validate && mutant("validation-ignores-locks")) return LockVerdict::free;
    const std::optional<AttemptLock> held = lock_of(step.attempt);
    const std::vector<uint64_t> keys = keys_after(step, held);
    const std::vector<AttemptLock> all = locks();
    const bool is_full = step.kind == StepKind::lock && !held && all.size() >= kMaxAttempts;
    const bool holds_locks = step.kind == StepKind::lock ? !step.is_first_lock : step.is_under_locks;
    LockVerdict verdict = LockVerdict::free;
    for (const AttemptLock& other : all) {
        if (other.attempt == step.attempt || !(is_full || overlap(keys, other.keys))) continue;
        // The changes of a lapsed lock may still come, and must find their keys.
        if (has_lapsed(other.attempt, is_lapsed) && !step.moves_keys) continue;
        if (holds_locks && other.age < step.age && !mutant("nobody-gives-way")) return LockVerdict::give_way;
        verdict = LockVerdict::wait;
    }
    return verdict;
}

StepReply LockTable::run(const ShardStep& step, int64_t now_ms) {
    const AttemptId& attempt = step.attempt;
    const bool holds = lock_of(attempt).has_value();
    const bool needs_lock = step.kind == StepKind::commit || step.kind == StepKind::apply ||
                            step.kind == StepKind::resolve || step.kind == StepKind::stage || step.extends;
    StepReply reply{.was_recovered = step.kind == StepKind::apply && has(kRecoveryField, attempt)};
    if (needs_lock && !holds && !(step.kind == StepKind::apply && mutant("applied-without-lock"))) {
        reply.status = refuse_without_lock(step);
        return reply;
    }
    switch (step.kind) {
        case StepKind::lock:
            return {lock(step, now_ms)};
        case StepKind::resolve:
            return resolve(attempt);
        case StepKind::commit:
            put(kRecordField, attempt, step.payload);
            break;
        case StepKind::stage:
            fields_.put(name_of_part(attempt, {lock_hash(step.keys.front().name), step.cursor}), {});
            has_changed_ = true;
            break;
        case StepKind::apply:
            if (!step.keys.empty()) erase_parts(attempt, next_parts(attempt));
            if (!erased_parts_.empty() && !parts_of(attempt).empty()) return {.cursor = 1};
            erase(kLockField, attempt);
            erase(kRecordField, attempt);
            break;
        case StepKind::forget:
            erase(kAbortField, attempt);
            erase(kRecoveryField, attempt);
            if (!holds) erase(kRecordField, attempt);  // a leaderless commit that lost against an abort
            break;
        case StepKind::drop_parts:
            if (!holds) erase_parts(attempt, droppable_parts(attempt));
            break;
        case StepKind::read:
        case StepKind::validate:
        case StepKind::end_wait:
        case StepKind::read_part:
            break;
    }
    return reply;
}

void LockTable::erase_parts(const AttemptId& attempt, std::vector<StagedPart> parts) {
    for (const StagedPart& part : parts) has_changed_ |= fields_.erase(name_of_part(attempt, part));
    erased_parts_ = std::move(parts);
}

StepStatus LockTable::refuse_without_lock(const ShardStep& step) {
    if (has(kAbortField, step.attempt)) {
        put(kAbortField, step.attempt, {});  // the earlier write may not be replicated
        return StepStatus::aborted;
    }
    if (step.kind == StepKind::resolve && !mutant("late-lock-granted")) put(kRecoveryField, step.attempt, {});
    return StepStatus::absent;
}

StepStatus LockTable::lock(const ShardStep& step, int64_t now_ms) {
    const std::optional<AttemptLock> held = lock_of(step.attempt);
    if (!held && has(kRecoveryField, step.attempt)) return StepStatus::aborted;
    const AttemptLock next{step.attempt,    step.age,
                           step.primary,    held ? held->locked_ms : now_ms,
                           step.moves_keys, keys_after(step, held)};
    if (!held || held->keys != next.keys) put(kLockField, step.attempt, encode_lock(next));
    return StepStatus::done;
}

StepReply LockTable::resolve(const AttemptId& attempt) {
    if (std::optional<std::string> record = record_of(attempt)) {
        put(kRecordField, attempt, *record);  // the executor's write may not be replicated
        if (!mutant("recovery-unreported")) put(kRecoveryField, attempt, {});
        return {StepStatus::committed, std::move(*record)};
    }
    if (!mutant("aborted-attempt-goes-on")) erase(kLockField, attempt);
    put(kAbortField, attempt, {});
    return {StepStatus::aborted};
}

bool LockTable::has(char kind, const AttemptId& attempt) const {
    return fields_.find(field_name(kind, attempt)).has_value();
}

void LockTable::put(char kind, const AttemptId& attempt, std::string_view value) {
    fields_.put(field_name(kind, attempt), value);
    has_changed_ = true;
}

void LockTable::erase(char kind, const AttemptId& attempt) {
    has_changed_ |= fields_.erase(field_name(kind, attempt));
}

}  // namespace torc
