#include "engine/tier/merge_job.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/crash_point.h"
#include "engine/log/segment_set.h"

namespace torc {
namespace {

constexpr size_t kMaxShardsOfAWriter = 32;
constexpr uint64_t kBytesOfAWriter = 8 << 20;
constexpr uint64_t kBytesBetweenRoomChecks = 256 << 10;

}  // namespace

MergeJob::MergeJob(const ShardMerge::Context& context, std::vector<ShardId> shards, const Terms& terms)
    : context_(context), shards_(std::move(shards)), terms_(terms) {}

Result<void> MergeJob::step() {
    failed_shard_.reset();
    if (phase_ == Phase::commit) return commit();
    Lock lock(mutex_);
    const bool has_advanced = advance(lock) || await_helper(lock);
    if (!failures_.empty()) {
        const Failure failure = std::move(failures_.front());
        failures_.pop_front();
        failed_shard_ = failure.shard;
        return fail(failure.error);
    }
    if (tasks() != 0 || (phase_ == Phase::write && has_advanced)) return {};
    if (written_.empty()) {
        end();
    } else {
        written_at_ = context_.log.last_lsn();
        phase_ = Phase::commit;
    }
    return {};
}

bool MergeJob::help() {
    Lock lock(mutex_);
    return !is_stopping_ && advance(lock);
}

/// Returns false if there is no work for this thread.
bool MergeJob::advance(Lock& lock) {
    if (waiting_.empty()) return phase_ == Phase::write && begin_merge();
    Task task = std::move(waiting_.back());
    waiting_.pop_back();
    ++taken_;
    const bool is_writing = phase_ == Phase::write;
    lock.unlock();
    const Result<void> written = is_writing ? write(task) : Result<void>();
    const bool has_more = is_writing ? written && !task.merge->is_written() : task.merge->drop_step();
    lock.lock();
    if (has_more)
        waiting_.push_back(std::move(task));
    else if (is_writing)
        end_writing(std::move(task), written);
    --taken_;
    ++ended_steps_;
    step_ended_.notify_one();
    return true;
}

/// Returns false if no helper is in a step.
bool MergeJob::await_helper(Lock& lock) {
    if (taken_ == 0) return false;
    step_ended_.wait(lock, [this, before = ended_steps_] { return ended_steps_ != before; });
    return true;
}

/// Whether no merge should begin now.
bool MergeJob::is_large_enough() const {
    if (next_shard_ == shards_.size()) return true;
    if (written_.empty() && tasks() == 0) return false;
    uint64_t bytes = 0;
    for (const auto& merge : written_) bytes += merge->listing().bytes;
    if (written_.size() + tasks() >= writers_ * kMaxShardsOfAWriter || bytes >= writers_ * kBytesOfAWriter)
        return true;
    // The old tables give their space back only when the job ends. Tables that are written at the same time
    // must fit together, or one would make the other fail.
    const auto next = tasks() == 0 ? nullptr : context_.tables.table(shards_[next_shard_]);
    return !check_room(kBytesOfAWriter + expected_bytes_ + (next == nullptr ? 0 : next->listing().bytes));
}

Result<void> MergeJob::check_room(uint64_t bytes) const {
    const std::string& directory = context_.segments.directory();
    const uint64_t free = context_.tables.files().disk().free_bytes(directory).value_or(UINT64_MAX);
    if (free >= bytes + terms_.spare_disk_bytes) return {};
    return fail(ErrorKind::no_space, fmt::format("{}: a new table needs {} bytes more than the disk has free",
                                                 directory, bytes + terms_.spare_disk_bytes - free));
}

bool MergeJob::begin_merge() {
    if (tasks() >= terms_.max_writers || is_large_enough()) return false;
    const uint64_t id = context_.segments.new_table_id();
    Task task{std::make_unique<ShardMerge>(context_, shards_[next_shard_++], id, terms_.skips_unreadable)};
    task.expected_bytes = task.merge->surviving_bytes();
    expected_bytes_ += task.expected_bytes;
    if (const auto room = check_room(task.expected_bytes); !room)
        end_writing(std::move(task), room);
    else
        waiting_.push_back(std::move(task));
    writers_ = std::max(writers_, tasks());
    return true;
}

Result<void> MergeJob::write(Task& task) const {
    const uint64_t bytes = task.merge->listing().bytes;
    if (bytes >= task.room_checked_at + kBytesBetweenRoomChecks) {
        task.room_checked_at = bytes;
        if (auto room = check_room(0); !room) return room;
    }
    return task.merge->write_step();
}

void MergeJob::end_writing(Task task, const Result<void>& written) {
    expected_bytes_ -= task.expected_bytes;
    if (written) return written_.push_back(std::move(task.merge));
    task.merge->abandon(false);
    failures_.push_back({task.merge->shard(), written.error()});
    next_shard_ = shards_.size();
}

Result<void> MergeJob::commit() {
    Log& log = context_.log;
    if (log.synced_lsn() < written_at_) {
        log.flush();
        if (auto synced = log.sync(); !synced) return synced;
        if (log.state() != Log::State::ok) return fail(ErrorKind::io, log.state_message());
        if (log.synced_lsn() < written_at_) return {};  // another thread was writing
    }
    if (auto synced = context_.tables.files().disk().sync_directory(context_.segments.directory()); !synced)
        return synced;
    std::vector<ManifestTable> listings;
    listings.reserve(written_.size());
    for (const auto& merge : written_) listings.push_back(merge->listing());
    may_be_listed_ = true;
    TORC_CRASH_POINT("merge.before_manifest");
    if (auto listed = context_.segments.list_tables(listings); !listed) return listed;
    TORC_CRASH_POINT("merge.after_manifest");
    listed_ = std::move(listings);
    for (const auto& merge : written_) merge->install();
    const std::lock_guard guard(mutex_);
    for (auto& merge : std::exchange(written_, {})) waiting_.push_back({std::move(merge)});
    phase_ = Phase::drop;
    return {};
}

void MergeJob::stop() {
    Lock lock(mutex_);
    is_stopping_ = true;
    step_ended_.wait(lock, [this] { return taken_ == 0; });
    while (phase_ == Phase::drop && advance(lock)) {
    }
    for (const Task& task : std::exchange(waiting_, {})) task.merge->abandon(false);
    for (const auto& merge : std::exchange(written_, {})) merge->abandon(may_be_listed_);
    end();
}

void MergeJob::end() {
    context_.tables.merging_since = UINT64_MAX;
    context_.tables.files().remove_retired();
    phase_ = Phase::over;
}

}  // namespace torc
