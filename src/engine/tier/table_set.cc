#include "engine/tier/table_set.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace torc {

TableSet::TableSet(std::atomic<int64_t>& used_bytes)
    : used_bytes_(std::make_shared<std::atomic<std::atomic<int64_t>*>>(&used_bytes)),
      tiers_(kShards),
      tables_(std::make_shared<Tables>(kShards)) {
    for (std::atomic<int64_t>& due_ms : next_due_ms_) due_ms.store(INT64_MAX, std::memory_order_relaxed);
}

TableSet::~TableSet() {
    used_bytes_->store(nullptr);
}

Result<void> TableSet::open(Disk& disk, TableFiles::Options options, std::span<const ManifestTable> listed,
                            RecoveryReport& report) {
    options.count_bytes = [used_bytes = used_bytes_](int64_t change) {
        if (std::atomic<int64_t>* const used = used_bytes->load())
            used->fetch_add(change, std::memory_order_relaxed);
    };
    files_ = std::make_shared<TableFiles>(disk, std::move(options));
    const auto tables = std::make_shared<Tables>(kShards);
    for (const ManifestTable& listing : listed) {
        auto file = Table::open(*files_, listing.id);
        if (!file && file.error().kind != ErrorKind::corrupt && file.error().kind != ErrorKind::not_found)
            return fail(file.error());
        if (!file)
            report.messages.push_back(file.error().message + "; reads of the keys of its shard will fail");
        const auto table =
            std::make_shared<ShardTable>(files_, file.value_or(nullptr), listing, 1, recount_requests_);
        if (table->is_damaged()) ++report.unreadable_ranges;
        tiers_[listing.shard].table = (*tables)[listing.shard] = table;
        generations_[listing.shard] = table->generation();
        next_due_ms_[listing.shard].store(table->next_due_ms(), std::memory_order_relaxed);
    }
    if (!listed.empty()) activate();
    const std::lock_guard guard(mutex_);
    tables_ = tables;
    return {};
}

void TableSet::recount(ShardTier& tier) {
    const size_t bytes = tier.bytes();
    const auto change =
        static_cast<int64_t>(bytes) - static_cast<int64_t>(std::exchange(tier.counted_bytes, bytes));
    if (change == 0) return;
    superseded_bytes_.fetch_add(change, std::memory_order_relaxed);
    used_bytes_->load(std::memory_order_relaxed)->fetch_add(change, std::memory_order_relaxed);
}

void TableSet::supersede(ShardTier& tier, const KeyId& key) {
    tier.superseded.insert(key);
    recount(tier);
}

void TableSet::freeze(ShardTier& tier) {
    tier.frozen = std::make_shared<SupersededKeys>(std::exchange(tier.superseded, {}));
    recount(tier);
}

void TableSet::thaw(ShardTier& tier, const SupersededKeys& kept) {
    tier.superseded.insert_all(kept);
    tier.frozen.reset();
    recount(tier);
}

void TableSet::install(ShardTier& tier, std::shared_ptr<const Table> file, const ManifestTable& listing) {
    const std::shared_ptr<const ShardTable> old = std::move(tier.table);
    TORC_CHECK(old == nullptr || listing.watermark >= old->listing().watermark);  // Invariant 23
    tier.table = std::make_shared<ShardTable>(files_, std::move(file), listing,
                                              old ? old->generation() + 1 : 1, recount_requests_);
    if (old != nullptr && old->file() != nullptr) old->file()->retire();
    // The merge may have passed the damage before it was forgotten.
    if (old != nullptr && old->forgets_damage() && tier.table->is_damaged()) tier.table->forget_damage();
    const bool was_put_back = old != nullptr && old->is_missing() && old->file() != nullptr;
    if (was_put_back || (old != nullptr && old->has_damaged_block())) tier.table->want_recount();
    // Copied outside the mutex: tables are installed one at a time.
    std::shared_ptr<const Tables> before = tables();
    const auto after = std::make_shared<Tables>(*before);
    (*after)[listing.shard] = tier.table;
    const std::lock_guard guard(mutex_);
    tables_ = after;
    next_due_ms_[listing.shard].store(tier.table->next_due_ms(), std::memory_order_relaxed);
}

std::shared_ptr<const ShardTable> TableSet::table(ShardId shard) const {
    const std::lock_guard guard(mutex_);
    return (*tables_)[shard];
}

std::shared_ptr<const TableSet::Tables> TableSet::tables() const {
    const std::lock_guard guard(mutex_);
    return tables_;
}

void TableSet::update_next_due(ShardId shard) {
    const std::lock_guard guard(mutex_);
    if (const auto& table = (*tables_)[shard])
        next_due_ms_[shard].store(table->next_due_ms(), std::memory_order_relaxed);
}

TableStats TableSet::stats() const {
    TableStats stats;
    if (!is_active()) return stats;
    const std::shared_ptr<const Tables> all = tables();
    for (const auto& table : *all) {
        if (table == nullptr) continue;
        ++stats.tables;
        stats.file_bytes += table->listing().bytes;
        stats.largest_file_bytes = std::max(stats.largest_file_bytes, table->listing().bytes);
        stats.damaged_tables += table->is_damaged() ? 1 : 0;
        if (table->file() == nullptr) continue;
        for (const TableRun& run : table->file()->footer().runs)
            stats.keys += holds_pages(run.space) ? 0 : run.entries;
    }
    const TableFileStats files = files_->stats();
    stats.memory_bytes =
        files.memory_bytes + static_cast<uint64_t>(superseded_bytes_.load(std::memory_order_relaxed));
    stats.block_reads = files.block_reads;
    stats.false_positives = files.useless_reads;
    return stats;
}

}  // namespace torc
