#include "engine/tier/shard_merge.h"

#include <algorithm>
#include <mutex>

#include "base/crash_point.h"
#include "engine/format/key_ttl.h"
#include "engine/index/hash_index.h"

namespace torc {
namespace {

constexpr uint64_t kMergedBytesPerStep = 256 << 10;
constexpr uint64_t kCostOfAnEntry = 64;  // in bytes, besides key and value
constexpr unsigned kDroppedBucketsPerHold = 64;
constexpr unsigned kDropHoldsPerStep = 32;

uint64_t cost_of(const TableEntry& entry) {
    return kCostOfAnEntry + entry.key.bytes.size() + entry.value.size();
}

}  // namespace

ShardMerge::ShardMerge(const Context& context, ShardId shard, uint64_t table_id, bool skips_unreadable)
    : context_(context),
      tier_(context.tables.tier(shard)),
      listing_{.id = table_id, .shard = shard},
      skips_unreadable_(skips_unreadable) {
    context_.tables.activate();
    const std::lock_guard guard(context_.index.shard_lock(shard));
    listing_.watermark = context_.log.last_lsn();
    context_.tables.merging_since = std::min(context_.tables.merging_since.load(), listing_.watermark);
    tier_.merge = std::make_unique<ShardTier::Merge>();
    tier_.merge->watermark = listing_.watermark;
    tier_.merge->deletions = tier_.deletions;
    context_.tables.freeze(tier_);
    old_ = tier_.table;
    superseded_ = tier_.frozen;
    flushed_ = tier_.flushed;
}

uint64_t ShardMerge::surviving_bytes() const {
    if (old_ == nullptr || old_->file() == nullptr) return 0;
    uint64_t shown = 0;
    for (const TableRun& run : old_->file()->footer().runs)
        shown += flushed_[database_of(run.space)] ? 0 : run.entries;
    const uint64_t surviving = shown - std::min<uint64_t>(shown, superseded_->size());
    return surviving == 0 ? 0 : old_->listing().bytes / old_->file()->entries() * surviving;
}

Result<void> ShardMerge::open() {
    auto writer = TableWriter::create(context_.tables.files(), listing_.id, shard());
    if (!writer) return fail(writer.error());
    writer_ = std::move(*writer);
    if (context_.hook != nullptr) summary_ = context_.hook->begin(shard());
    logged_.emplace(context_.segments, context_.index, tier_, shard(), listing_.watermark, skips_unreadable_);
    if (old_ == nullptr || old_->file() == nullptr) return {};
    const bool has_entries = std::ranges::any_of(
        old_->file()->footer().runs, [&](const TableRun& run) { return !flushed_[database_of(run.space)]; });
    // A missing file fails the merge, unless its entries were flushed or given up.
    has_more_old_ =
        old_->is_missing() ? has_entries && !old_->forgets_damage() : has_entries || old_->is_damaged();
    if (has_more_old_) cursor_.emplace(old_->file());
    return {};
}

Result<void> ShardMerge::write_step() {
    if (writer_ == nullptr) {
        Log& log = context_.log;
        if (log.written_lsn() < listing_.watermark) log.flush();
        if (log.state() != Log::State::ok) return fail(ErrorKind::io, log.state_message());
        if (log.written_lsn() < listing_.watermark) return {};  // another thread is writing
        if (auto opened = open(); !opened) return opened;
    }
    for (uint64_t bytes = 0; bytes < kMergedBytesPerStep;) {
        if (logged_->needs_refill()) return logged_->refill();
        if (old_entry_ == nullptr && has_more_old_) {
            if (auto advanced = advance_old(); !advanced) return advanced;
            bytes += kCostOfAnEntry;
            continue;
        }
        const LogStream::Item* const item = logged_->front();
        if (item == nullptr && old_entry_ == nullptr) return finish();
        const bool is_old_next =
            old_entry_ != nullptr && (item == nullptr || is_before_in_table(*old_entry_, item->entry()));
        const auto written = is_old_next ? write_old() : write_logged();
        if (!written) return fail(written.error());
        bytes += *written;
        listing_.bytes = writer_->bytes();
    }
    return {};
}

Result<void> ShardMerge::advance_old() {
    const auto next = cursor_->next();
    if (!next) return fail(next.error());
    const TableEntry* const entry = *next;
    has_more_old_ = entry != nullptr;
    if (entry == nullptr || flushed_[database_of(entry->space)]) return {};
    if (superseded_->size() == 0 ||
        !superseded_->contains(KeyId::of(entry->space, entry->key, old_->hash_seed())))
        old_entry_ = entry;
    return {};
}

int64_t ShardMerge::due_ms_of(const TableEntry& entry) {
    if (holds_pages(entry.space)) return kNoExpiry;
    if (summary_ == nullptr) return first_expiry_ms(entry.type, entry.value, entry.expire_at_ms);
    return summary_->add(view_of(entry, listing_.watermark), entry.key.hash);
}

Result<uint64_t> ShardMerge::write_old() {
    const TableEntry& entry = *std::exchange(old_entry_, nullptr);
    if (auto copied = writer_->copy(*cursor_, due_ms_of(entry)); !copied) return fail(copied.error());
    return cost_of(entry);
}

Result<uint64_t> ShardMerge::write_logged() {
    const auto item = logged_->take();
    if (!item) return fail(item.error());
    if (*item == nullptr) return 0;
    const TableEntry entry = (*item)->entry();
    if (auto added = writer_->add(entry, due_ms_of(entry)); !added) return fail(added.error());
    merged_.emplace_back((*item)->origin, (*item)->stored.padded_size);
    return cost_of(entry);
}

Result<void> ShardMerge::pass_damage_on() {
    if (!cursor_ || cursor_->damage().empty()) return {};
    for (const TableRange& block : cursor_->damaged_blocks()) old_->note_damaged_block(block.first);
    if (old_->forgets_damage()) return {};
    for (const TableRange& lost : cursor_->damage())
        if (lost.first.space != lost.last.space || !flushed_[database_of(lost.first.space)])
            writer_->add_damage(lost);
    auto losses = cursor_->losses();
    if (!losses) return fail(losses.error());
    std::vector<TablePoint> replaced;
    replaced.reserve(superseded_->size());
    for (const KeyId& key : superseded_->list()) replaced.push_back(key.point_in(shard()));
    writer_->set_losses(std::move(*losses), replaced);
    return {};
}

Result<void> ShardMerge::finish() {
    if (auto passed = pass_damage_on(); !passed) return passed;
    const auto bytes =
        writer_->finish(listing_.watermark, summary_ == nullptr ? std::string() : summary_->finish());
    if (!bytes) return fail(bytes.error());
    listing_.bytes = *bytes;
    TORC_CRASH_POINT("merge.after_table");
    writer_.reset();
    summary_.reset();
    logged_.reset();
    cursor_.reset();
    const auto file = Table::open(context_.tables.files(), listing_.id);
    if (!file) return fail(file.error());
    if (auto loaded = (*file)->load_index(); !loaded) return loaded;
    std::ranges::sort(merged_, {}, MergedRecord::Units());
    file_ = *file;
    return {};
}

void ShardMerge::install() {
    {
        const std::lock_guard guard(context_.index.shard_lock(shard()));
        context_.tables.install(tier_, file_, listing_);
        context_.tables.thaw(tier_, {});
        tier_.was_merged = true;
        tier_.flushed = tier_.merge->flushed;
        tier_.deletions -= tier_.merge->deletions;
        tier_.merge->merged = std::move(merged_);
    }
    // No reader can reopen a file that couldn't be opened, so it can go at once.
    TableFiles& files = context_.tables.files();
    if (old_ != nullptr && old_->file() == nullptr)
        (void)files.disk().remove(files.path_of(old_->listing().id));
    old_.reset();
    superseded_.reset();
    spaces_ = context_.index.spaces();
}

bool ShardMerge::drop_step() {
    const size_t runs = spaces_.size() * kSlotsPerShard;
    std::unique_ptr<ShardTier::Merge> ended;  // freed without the lock
    for (unsigned hold = 0; hold < kDropHoldsPerStep; ++hold) {
        const std::lock_guard guard(context_.index.shard_lock(shard()));
        if (run_ == runs && !context_.index.purge_wheel(shard())) {
            ended = std::move(tier_.merge);
            context_.tables.end_merge(shard());
            return false;
        }
        for (unsigned bucket = 0; bucket < kDroppedBucketsPerHold && run_ < runs; ++bucket) {
            const auto slot = static_cast<SlotId>(size_t{shard()} * kSlotsPerShard + run_ / spaces_.size());
            position_ = context_.index.drop_bucket(spaces_[run_ % spaces_.size()], slot, position_);
            if (position_ < HashIndex::kEndPosition) continue;
            position_ = 0;
            ++run_;
        }
    }
    return true;
}

void ShardMerge::abandon(bool may_be_listed) {
    writer_.reset();
    file_.reset();
    TableFiles& files = context_.tables.files();
    // A file that can't be removed now is removed as a leftover at the next start.
    if (const std::string path = files.path_of(listing_.id); !may_be_listed && files.disk().exists(path))
        (void)files.disk().remove(path);
    const std::lock_guard guard(context_.index.shard_lock(shard()));
    context_.tables.thaw(tier_, *superseded_);
    tier_.merge.reset();
}

}  // namespace torc
