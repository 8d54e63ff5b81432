#include "engine/tier/table_merger.h"

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "engine/tier/shard_recount.h"

namespace torc {
namespace {

constexpr int64_t kIdleAfterNs = 5'000'000'000, kTidyAfterNs = 600'000'000'000;
constexpr int64_t kSurveyEveryNs = 50'000'000, kIdleSurveyEveryNs = 1'000'000'000;
constexpr int64_t kPauseAfterFailureNs = 1'000'000'000;  // of all merges
constexpr int64_t kShardRetryNs = 10'000'000'000;
constexpr int64_t kDamagedShardRetryNs = 600'000'000'000;
constexpr uint64_t kMaxSpareDiskBytes = 4 << 20;
constexpr uint64_t kMaxmemoryPerWriter = 32 << 20;  // eight times what it needs

size_t max_writers(uint64_t maxmemory) {
    return maxmemory == 0 ? kShards : std::max<size_t>(maxmemory / kMaxmemoryPerWriter, 1);
}

}  // namespace

TableMerger::TableMerger(const ShardMerge::Context& context, const Clock& clock, unsigned databases,
                         uint64_t segment_bytes)
    : context_(context),
      clock_(clock),
      databases_(databases),
      segment_bytes_(segment_bytes),
      is_unsettled_(kShards),
      settlings_(kShards),
      retry_at_ns_(kShards, INT64_MIN) {
    for (unsigned shard = 0; shard < kShards; ++shard)
        is_unsettled_[shard] = context_.tables.tier(static_cast<ShardId>(shard)).frozen != nullptr;
    unsettled_count_ = static_cast<unsigned>(std::ranges::count(is_unsettled_, true));
}

// ---- settling

Result<bool> TableMerger::settle_some(ShardId shard, const ShardSettling::OnReplaced& on_replaced) {
    std::unique_ptr<ShardSettling>& settling = settlings_[shard];
    if (settling == nullptr)
        settling = std::make_unique<ShardSettling>(context_.index, context_.tables, shard);
    auto has_more = settling->step(on_replaced);
    if (!has_more || *has_more) return has_more;
    is_unsettled_[shard] = false;
    unsettled_count_.fetch_sub(1, std::memory_order_release);
    return false;
}

Result<bool> TableMerger::settle_step(bool is_memory_exhausted) {
    if (is_settled()) return false;
    while (!is_unsettled_[next_unsettled_]) next_unsettled_ = (next_unsettled_ + 1) % kShards;
    const auto shard = static_cast<ShardId>(next_unsettled_);
    const auto has_more = settle_some(shard, {});
    lags_ = is_memory_exhausted && has_more && !is_settled();
    if (!has_more) {
        next_unsettled_ = (next_unsettled_ + 1) % kShards;
        return has_more;
    }
    if (!*has_more) settlings_[shard].reset();
    return true;
}

Result<void> TableMerger::settle(ShardId shard, const ShardSettling::OnReplaced& on_replaced) {
    if (!is_unsettled_[shard]) return {};
    while (is_unsettled_[shard])
        if (auto has_more = settle_some(shard, on_replaced); !has_more) return fail(has_more.error());
    if (std::exchange(settlings_[shard], nullptr)->is_exact()) return {};
    return fail(ErrorKind::corrupt,
                table_file_name(context_.tables.table(shard)->listing().id) + " is damaged");
}

bool TableMerger::damage_step(bool may_merge) {
    TableSet& tables = context_.tables;
    const uint64_t requests = tables.recount_requests();
    if (requests == served_recount_requests_.load()) return false;
    const auto all = tables.tables();
    const auto found = std::ranges::find_if(
        *all, [](const auto& table) { return table != nullptr && table->wants_recount(); });
    if (found == all->end()) {
        served_recount_requests_ = requests;
        return true;
    }
    const ShardId shard = (*found)->listing().shard;
    stop();
    // After a failure the rewrite stays due, and merge_step() reports why.
    if (may_merge && tables.table(shard)->has_damaged_block())
        (void)merge_now({shard}, {compaction_room(free_disk_bytes())});
    tables.table(shard)->begin_recount();
    if (const auto counted = recount_damaged_shard(context_.segments, context_.index, tables, shard);
        !counted)
        log_warning("The counts of shard {} may include lost keys: {}", shard, counted.error().message);
    if (context_.hook != nullptr) context_.hook->on_lost_entries(shard);
    if (may_merge) context_.log.flush();  // the copies that the recount has saved
    return true;
}

// ---- choosing

ShardLoad TableMerger::load_of(ShardId shard, std::span<const SpaceId> spaces) {
    const std::lock_guard guard(context_.index.shard_lock(shard));
    const MergedIndex::Load index = context_.index.load(shard, spaces);
    const ShardTier& tier = context_.tables.tier(shard);
    const size_t superseded = tier.superseded.size();
    const uint64_t deletions = std::min<uint64_t>(tier.deletions, superseded);
    ShardLoad load{.changes = index.entries + deletions, .freeable = index.cold + deletions};
    if (load.changes != 0) load.freeable_bytes = (index.bytes + tier.bytes()) / load.changes * load.freeable;
    load.grows = index.entries > superseded;
    if (tier.table == nullptr) return load;
    load.has_table = true;
    load.table_bytes = tier.table->listing().bytes;
    load.dead_entries = superseded;
    load.wants_rewrite = tier.table->wants_rewrite();
    if (tier.table->is_damaged()) {
        bool is_all_flushed = true;
        for (unsigned db = 0; db < databases_; ++db) is_all_flushed &= !tier.shows(static_cast<SpaceId>(db));
        load.wants_rewrite |= is_all_flushed;
    }
    if (tier.table->is_missing()) {
        load.is_excluded = !load.wants_rewrite;  // the operator may still put the file back
        return load;
    }
    for (const TableRun& run : tier.table->file()->footer().runs) {
        load.table_entries += run.entries;
        if (!tier.shows(run.space)) load.flushed_entries += run.entries;
    }
    load.grows = index.entries > superseded + load.flushed_entries;
    return load;
}

std::vector<ShardLoad> TableMerger::survey() {
    const std::vector<SpaceId> spaces = context_.index.spaces();
    std::vector<ShardLoad> loads;
    loads.reserve(kShards);
    for (unsigned shard = 0; shard < kShards; ++shard)
        loads.push_back(load_of(static_cast<ShardId>(shard), spaces));
    return loads;
}

uint64_t TableMerger::min_spare_bytes() const {
    return std::min(segment_bytes_ / 16, kMaxSpareDiskBytes);
}

uint64_t TableMerger::free_disk_bytes() const {
    return context_.tables.files().disk().free_bytes(context_.segments.directory()).value_or(UINT64_MAX / 2);
}

/// The log's space comes back only through compaction, so tables must not grow into the room that is kept for
/// its outputs (maintenance/space_guard.h).
uint64_t TableMerger::compaction_room(uint64_t free_bytes) const {
    return std::min(segment_bytes_, (context_.segments.total_bytes() + free_bytes) / 8);
}

/// Starts a job if one is due and none runs.
void TableMerger::plan(MergeConditions conditions, int64_t now_ns) {
    surveyed_at_ns_ = now_ns;
    context_.tables.files().remove_retired();
    const uint64_t free = free_disk_bytes();
    const uint64_t floor = compaction_room(free);
    conditions.has_room_to_grow = free >= floor + floor / 4;

    std::vector<ShardLoad> loads = survey();
    for (unsigned shard = 0; shard < kShards; ++shard)
        loads[shard].is_excluded |= now_ns < retry_at_ns_[shard];
    MergePlan due = plan_merges(loads, conditions);
    lags_ = due.lags;
    is_at_rest_ = conditions.is_idle && !job_ && due.shards.empty() && context_.tables.is_active();
    if (is_at_rest_) has_merged_under_load_ = false;
    if (job_ || due.shards.empty()) return;
    has_merged_under_load_ |= !conditions.is_idle;
    const bool may_grow = std::ranges::any_of(due.shards, [&](ShardId shard) { return loads[shard].grows; });
    const MergeJob::Terms terms{.spare_disk_bytes = may_grow ? floor : min_spare_bytes(),
                                .max_writers = max_writers(conditions.maxmemory)};
    set_job(std::make_shared<MergeJob>(context_, std::move(due.shards), terms));
}

Result<bool> TableMerger::merge_step(MergeConditions conditions) {
    const int64_t now_ns = clock_.monotonic_ns();
    if (now_ns < paused_until_ns_) return false;
    const Lsn last = context_.log.last_lsn();
    if (std::exchange(seen_lsn_, last) != last) seen_at_ns_ = now_ns;
    conditions.is_idle = now_ns - seen_at_ns_ >= kIdleAfterNs;
    conditions.may_tidy = has_merged_under_load_ || now_ns - seen_at_ns_ >= kTidyAfterNs;
    const int64_t every_ns = conditions.is_idle && !conditions.is_eager ? kIdleSurveyEveryNs : kSurveyEveryNs;
    // During a job, a survey only tells whether writers must wait.
    if (now_ns - surveyed_at_ns_ >= (job_ && !lags_ ? 4 : 1) * every_ns || surveyed_at_ns_ == 0)
        plan(conditions, now_ns);
    if (!job_) return false;
    auto stepped = job_step();
    if (stepped) return true;
    lags_ = false;  // waiting would not help
    const bool is_damage = stepped.error().kind == ErrorKind::corrupt;
    if (const auto shard = job_->failed_shard())
        retry_at_ns_[*shard] = now_ns + (is_damage ? kDamagedShardRetryNs : kShardRetryNs);
    if (!is_damage) paused_until_ns_ = now_ns + kPauseAfterFailureNs;
    return fail(stepped.error());
}

// ---- running

bool TableMerger::help() {
    std::unique_lock lock(job_mutex_);
    const std::shared_ptr<MergeJob> job = job_;
    lock.unlock();
    return job != nullptr && job->help();
}

void TableMerger::set_job(std::shared_ptr<MergeJob> job) {
    const std::lock_guard guard(job_mutex_);
    job_.swap(job);
}

/// The job stays after an error.
Result<void> TableMerger::job_step() {
    auto stepped = job_->step();
    if (!stepped)
        failed_merges_.fetch_add(1, std::memory_order_relaxed);
    else if (job_->is_over())
        end_job();
    return stepped;
}

void TableMerger::end_job() {
    for (const ManifestTable& table : job_->listed()) {
        merges_.fetch_add(1, std::memory_order_relaxed);
        bytes_written_.fetch_add(table.bytes, std::memory_order_relaxed);
    }
    set_job(nullptr);
    surveyed_at_ns_ = 0;
}

void TableMerger::stop() {
    lags_ = is_at_rest_ = false;
    if (!job_) return;
    job_->stop();
    end_job();
}

Result<void> TableMerger::merge_all(Scope scope) {
    stop();
    while (!is_settled())
        if (auto settled = settle_step(false); !settled) return fail(settled.error());
    const std::vector<ShardLoad> loads = survey();
    std::vector<ShardId> shards;
    for (unsigned shard = 0; shard < kShards; ++shard) {
        const ShardLoad& load = loads[shard];
        const bool has_changed = load.changes + load.flushed_entries != 0 || load.wants_rewrite;
        if (!load.is_excluded && (scope == Scope::tables ? load.has_table : has_changed))
            shards.push_back(static_cast<ShardId>(shard));
    }
    return merge_now(std::move(shards), {min_spare_bytes(), scope == Scope::tables});
}

/// No job may be running.
Result<void> TableMerger::merge_now(std::vector<ShardId> shards, const MergeJob::Terms& terms) {
    while (!shards.empty()) {
        set_job(std::make_shared<MergeJob>(context_, shards, terms));
        const uint64_t before = merges_.load(std::memory_order_relaxed);
        while (job_) {
            if (auto stepped = job_step(); !stepped) {
                stop();
                return stepped;
            }
        }
        shards.erase(shards.begin(), shards.begin() + static_cast<ptrdiff_t>(merges_.load() - before));
    }
    return {};
}

void TableMerger::add_stats(TableStats& stats) const {
    stats.merges = merges_.load(std::memory_order_relaxed);
    stats.failed_merges = failed_merges_.load(std::memory_order_relaxed);
    stats.bytes_written = bytes_written_.load(std::memory_order_relaxed);
}

}  // namespace torc
