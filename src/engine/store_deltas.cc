// Changes of pages that are logged as deltas. A page turns dirty with its first edit, collects its edits in
// the batch, and commit() encodes them. Any record that is logged for the page afterwards makes it clean
// again.
#include <cstring>
#include <optional>
#include <tuple>

#include "engine/store_impl.h"

namespace torc {
namespace {

constexpr size_t kDeltaBytesPerRange = 4;  // about: its three numbers
constexpr size_t kKeptEditedPages = 256;   // by a batch after a large command

bool is_worth_a_delta(const ChangedRanges& edits, size_t page_bytes) {
    return edits.is_complete() &&
           (edits.added_bytes() + edits.ranges().size() * kDeltaBytesPerRange) * 2 <= page_bytes;
}

/// Debug and ASan builds stop when the ranges don't cover all that has changed, since replay would then give
/// another page.
void check_coverage([[maybe_unused]] DirtyPage& page, [[maybe_unused]] const ChangedRanges& edits) {
#ifdef TORC_CHECK_PAGE_DELTAS
    const std::string_view bytes = page.record->value();
    if (page.logged.empty()) {
        page.logged = bytes;
        return;
    }
    for (const PageSplice& range : edits.ranges())
        page.logged.replace(range.offset, range.removed, bytes.substr(range.offset, range.added));
    TORC_CHECK(page.logged == bytes);
#endif
}

}  // namespace

DirtyPage& Store::Impl::make_dirty(SpaceId db, SlotId slot, Record* record, uint32_t image_bytes) {
    // Before the delta is appended, so that a checkpoint that sees its LSN sees this too.
    if (!checkpoints.has_new_deltas.load()) checkpoints.has_new_deltas.store(true);
    dirty_count.fetch_add(1, std::memory_order_relaxed);
    dirty_bytes.fetch_add(image_bytes, std::memory_order_relaxed);
    return shards[shard_of(slot)].dirty.add({.record = record,
                                             .image = record->address(),
                                             .image_bytes = image_bytes,
                                             .bytes = image_bytes,
                                             .db = db,
                                             .slot = slot});
}

void Store::Impl::drop_dirty(WriteBatch* batch, Shard& shard, size_t position) {
    const DirtyPage& page = shard.dirty.at(position);
    if (page.in_batch != DirtyPage::kNotInBatch) batch->edited_[page.in_batch].record = nullptr;
    segments->remove_live(page.image, page.image_bytes);
    dirty_count.fetch_sub(1, std::memory_order_relaxed);
    dirty_bytes.fetch_sub(page.bytes, std::memory_order_relaxed);
    shard.dirty.remove(position);
}

void Store::Impl::forget_dirty(WriteBatch* batch, Shard& shard, Record* record) {
    drop_dirty(batch, shard, record->address().units);
    record->set_dirty(false);
    record->set_address({});
    if (!logging()) unlogged_changes.store(true, std::memory_order_relaxed);
}

/// Null when the page has to be logged whole.
ChangedRanges* Store::Impl::edits_of(WriteBatch& batch, SpaceId db, SlotId slot, Record* record,
                                     size_t size_before) {
    if (!logs_deltas.load(std::memory_order_relaxed) || record->pending()) return nullptr;
    if (!record->dirty()) {
        // Deltas need an image above the watermark, because recovery ignores older ones.
        if (has_tables() && (is_table_backed(record) || tables.tier(shard_of(slot)).merge != nullptr))
            return nullptr;
        const uint32_t image_bytes = padded_size(record, size_before);
        const uint64_t limit = dirty_limit.load(std::memory_order_relaxed);
        if (!record->address() || dirty_bytes.load(std::memory_order_relaxed) + image_bytes > limit)
            return nullptr;
        make_dirty(db, slot, record, image_bytes);
    }
    DirtyPage& page = shards[shard_of(slot)].dirty.of(record);
    if (page.in_batch != DirtyPage::kNotInBatch) return &batch.edited_[page.in_batch].edits;
    page.in_batch = static_cast<uint32_t>(batch.edited_count_++);
    if (page.in_batch == batch.edited_.size()) batch.edited_.emplace_back();
    WriteBatch::EditedPage& edited = batch.edited_[page.in_batch];
    edited.record = record;
    edited.slot = slot;
    edited.edits.clear();
    batch.later_bytes_ += kDeltaBytesPerRange;
    return &edited.edits;
}

void Store::touch_page(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, size_t size_before,
                       std::span<const PageSplice> splices) {
    if (splices.empty()) return;
    note_change(record, batch.now_ms_);
    ChangedRanges* const edits = impl_->edits_of(batch, db, key.slot, record, size_before);
    if (edits == nullptr) return touch_value(batch, db, key, record, size_before);
    batch.touched_ = true;
    for (const PageSplice& splice : splices) {
        edits->add(splice);
        batch.later_bytes_ += kDeltaBytesPerRange + splice.added;
    }
}

Record* Store::put_page(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* old,
                        std::string_view bytes) {
    ChangedRanges* const edits =
        old == nullptr ? nullptr : impl_->edits_of(batch, db, key.slot, old, old->value_size());
    if (edits == nullptr) return put(batch, db, key, old, kPageType, bytes, kNoExpiry);
    batch.touched_ = true;
    edits->add_difference(old->value(), bytes);
    batch.later_bytes_ += edits->added_bytes();
    Record* const record = splice_value(batch, db, key, old, 0, old->value_size(), bytes.size());
    if (!bytes.empty()) std::memcpy(record->mutable_value(), bytes.data(), bytes.size());
    return record;
}

/// Neighbouring pages of one collection share a record.
void Store::encode_deltas(WriteBatch& batch) {
    Impl& im = *impl_;
    DeltaWriter& writer = batch.delta_;
    std::optional<std::tuple<SpaceId, SlotId, uint64_t>> open;
    const auto close = [&] {
        if (!open) return;
        batch.log_.add_delta(std::get<0>(*open), std::get<1>(*open), writer.key(), writer.value());
        Impl::note_shard(batch, shard_of(std::get<1>(*open)));
    };
    uint64_t growth = 0;  // modulo 2^64
    for (const WriteBatch::EditedPage& edited : std::span(batch.edited_).first(batch.edited_count_)) {
        Record* const record = edited.record;
        if (record == nullptr) continue;
        DirtyPage& page = im.shards[shard_of(edited.slot)].dirty.of(record);
        page.in_batch = DirtyPage::kNotInBatch;
        const std::string_view name = record->key(), bytes = record->value();
        if (!is_worth_a_delta(edited.edits, bytes.size())) {
            touch_value(batch, page.db, {name, 0, page.slot}, record, bytes.size());
            continue;
        }
        check_coverage(page, edited.edits);
        if (edited.edits.ranges().empty()) continue;
        if (const std::tuple of(page.db, page.slot, load_le<uint64_t>(name.data())); open != of) {
            close();
            open = of;
            writer.begin(std::get<2>(of));
        }
        page.link = page.has_delta ? page.link + 1 : checksum32(bytes);
        writer.add(load_le<PageNumber>(name.data() + sizeof(uint64_t)), {page.link, !page.has_delta},
                   edited.edits.ranges(), bytes);
        page.has_delta = true;
        growth -= page.bytes;
        page.bytes = Impl::padded_size(record);
        growth += page.bytes;
    }
    close();
    if (growth != 0) im.dirty_bytes.fetch_add(growth, std::memory_order_relaxed);
    writer.trim();
    batch.edited_count_ = 0;
    if (batch.edited_.size() > kKeptEditedPages) {
        batch.edited_.resize(kKeptEditedPages);
        batch.edited_.shrink_to_fit();
    }
}

}  // namespace torc
