#include "engine/tier/merge_job.h"

#include <fmt/format.h>

#include "base/crash_point.h"
#include "engine/log/segment_set.h"

namespace torc {
namespace {

constexpr size_t kMaxShardsOfAJob = 32;
constexpr uint64_t kBytesOfAJob = 8 << 20;
constexpr uint64_t kBytesBetweenRoomChecks = 256 << 10;

}  // namespace

MergeJob::MergeJob(const ShardMerge::Context& context, std::vector<ShardId> shards, const Terms& terms)
    : context_(context), shards_(std::move(shards)), terms_(terms) {}

Result<void> MergeJob::step() {
    failed_shard_.reset();
    if (phase_ == Phase::commit) return commit();
    if (phase_ == Phase::drop) drop();
    if (phase_ != Phase::write) return {};
    auto written = write();
    if (written) return {};
    failed_shard_ = merges_.back()->shard();
    merges_.back()->abandon(false);
    merges_.pop_back();
    next_shard_ = shards_.size();
    return written;
}

bool MergeJob::is_large_enough() const {
    uint64_t bytes = 0;
    for (const auto& merge : merges_) bytes += merge->listing().bytes;
    if (merges_.empty()) return false;
    // The old tables give their space back only when the job ends.
    return merges_.size() >= kMaxShardsOfAJob || bytes >= kBytesOfAJob || !check_room(kBytesOfAJob);
}

Result<void> MergeJob::check_room(uint64_t bytes) const {
    const std::string& directory = context_.segments.directory();
    const uint64_t free = context_.tables.files().disk().free_bytes(directory).value_or(UINT64_MAX);
    if (free >= bytes + terms_.spare_disk_bytes) return {};
    return fail(ErrorKind::no_space, fmt::format("{}: a new table needs {} bytes more than the disk has free",
                                                 directory, bytes + terms_.spare_disk_bytes - free));
}

Result<void> MergeJob::write() {
    if (!merges_.empty() && !merges_.back()->is_written()) {
        ShardMerge& merge = *merges_.back();
        if (merge.listing().bytes >= room_checked_at_ + kBytesBetweenRoomChecks) {
            room_checked_at_ = merge.listing().bytes;
            if (auto room = check_room(0); !room) return room;
        }
        return merge.write_step();
    }
    if (next_shard_ == shards_.size() || is_large_enough()) {
        written_at_ = context_.log.last_lsn();
        phase_ = Phase::commit;
        if (merges_.empty()) end();
        return {};
    }
    const uint64_t id = context_.segments.new_table_id();
    merges_.push_back(
        std::make_unique<ShardMerge>(context_, shards_[next_shard_++], id, terms_.skips_unreadable));
    room_checked_at_ = 0;
    return check_room(merges_.back()->surviving_bytes());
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
    listings.reserve(merges_.size());
    for (const auto& merge : merges_) listings.push_back(merge->listing());
    may_be_listed_ = true;
    TORC_CRASH_POINT("merge.before_manifest");
    if (auto listed = context_.segments.list_tables(listings); !listed) return listed;
    TORC_CRASH_POINT("merge.after_manifest");
    listed_ = std::move(listings);
    for (const auto& merge : merges_) merge->install();
    phase_ = Phase::drop;
    return {};
}

void MergeJob::drop() {
    if (!merges_.back()->drop_step()) merges_.pop_back();
    if (merges_.empty()) end();
}

void MergeJob::stop() {
    while (phase_ == Phase::drop) drop();
    for (const auto& merge : merges_) merge->abandon(may_be_listed_);
    merges_.clear();
    end();
}

void MergeJob::end() {
    context_.tables.merging_since = UINT64_MAX;
    context_.tables.files().remove_retired();
    phase_ = Phase::over;
}

}  // namespace torc
