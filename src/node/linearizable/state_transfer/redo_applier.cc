#include "node/linearizable/state_transfer/redo_applier.h"

#include <algorithm>
#include <mutex>

#include "base/bytes/byte_reader.h"
#include "bus/bus_message.h"
#include "keyspace/cells/flush_change.h"
#include "keyspace/cells/locked_cell.h"
#include "keyspace/load_in_place.h"
#include "repl/paged/paged_cell.h"
#include "repl/versions/varint.h"

namespace torc {
namespace {

constexpr size_t kRedoStepBytes = size_t{1} << 20;
constexpr size_t kEntriesRecordHeadBytes = 16;
/// A frame holds the locks of all its shards, which leaderless keys share.
constexpr unsigned kRedoChangesPerFrame = 256;

auto malformed_redo_record() {
    return fail(ErrorKind::corrupt, "a record of the redo file is malformed");
}

std::string_view changes_in(const RedoRecord& record) {
    const size_t head = record.kind == RedoRecord::Kind::entries ? kEntriesRecordHeadBytes : 0;
    return std::string_view(record.body).substr(std::min(head, record.body.size()));
}

}  // namespace

std::string entries_record(uint64_t last_number, int64_t time_ms, std::string_view changes) {
    std::string body;
    append_le(body, last_number);
    append_le(body, time_ms);
    body += changes;
    return body;
}

std::string difference_record(std::string_view key, uint64_t base_digest, const CopyDifference& difference) {
    std::string body;
    append_le(body, base_digest);
    for (const std::string_view text :
         {key, difference.cell, difference.added, difference.removed, difference.groups})
        append_text(body, text);
    return body;
}

std::optional<PagedJoin> merge_to_leaders_version(LockedCell& cell, const CopyDifference& difference) {
    PagedJoin merged = join_difference(cell.bytes(), cell.pages_of_head(cell.bytes()), difference, {});
    if (CellView::of_valid(merged.cell).digest() != CellView::of_valid(difference.cell).digest())
        return std::nullopt;
    return merged;
}

Result<void> sync_whole_log(Store& store) {
    constexpr int kAttempts = 3;  // another thread may be writing the buffer
    if (!store.log_enabled()) return {};
    Log& log = store.log();
    const Lsn end = log.last_lsn();
    for (int attempt = 0; attempt < kAttempts && log.synced_lsn() < end; ++attempt)
        if (auto synced = log.sync(); !synced) return synced;
    if (log.synced_lsn() < end) return fail(ErrorKind::refused, "the log isn't written yet");
    return {};
}

RedoApplier::RedoApplier(Store& store, ClusterCore& cluster, WatchTable& watches, GroupId group,
                         const RedoTarget& target)
    : cells_(store, cluster), watches_(watches), group_(group), target_(target) {}

Result<void> RedoApplier::apply(std::string_view changes, const std::optional<RedoTarget>& target,
                                bool skips_misfits, int64_t now_ms) {
    std::optional<StoredPosition> position;
    if (target) position = StoredPosition{group_, target->generation, target->position, target->time_ms};
    EntryApplier applier(cells_.store(), cells_.cluster());
    const EntryApplier::Mode mode{.may_block = true, .skips_misfits = skips_misfits, .may_retry = true};
    const auto outcome = applier.apply(changes, position, mode, now_ms);
    if (outcome.status == EntryApplier::Status::unreadable)
        return fail(ErrorKind::io, "the disk has failed to read a key that the leader's changes replace");
    if (outcome.status != EntryApplier::Status::done)
        return fail(ErrorKind::corrupt, "the leader's changes can't be applied to this node's copy");
    if (target) lsn_ = outcome.lsn;
    return {};
}

Result<void> RedoApplier::apply_at_once(const RedoFile& file, bool may_grow, int64_t now_ms) {
    std::string cells, entries;
    for (uint64_t offset = RedoFile::kBegin; offset < file.end();) {
        const auto record = file.read(offset);
        if (!record) return fail(record.error());
        (record->kind == RedoRecord::Kind::entries ? entries : cells) += changes_in(*record);
    }
    cells += entries;
    if (!may_grow && !only_deletes(cells)) return fail(ErrorKind::no_space, "the log takes no more data");
    return apply(cells, target_, true, now_ms);
}

void RedoApplier::mark_incomplete(int64_t now_ms) {
    RedoTarget incomplete = target_;
    incomplete.position.number = StoredPosition::kBroken;
    (void)apply({}, incomplete, false, now_ms);  // it can't fail without changes
}

Result<bool> RedoApplier::step(const RedoFile& file, int64_t now_ms) {
    for (size_t bytes = 0; offset_ < file.end() || !entries_.empty();) {
        if (bytes >= kRedoStepBytes) return false;
        const bool is_first_pass = offset_ < file.end();
        uint64_t offset = is_first_pass ? offset_ : entries_.front();
        const auto record = file.read(offset);
        if (!record) return fail(record.error());
        if (is_first_pass && record->kind == RedoRecord::Kind::entries)
            entries_.push_back(offset_);
        else if (auto applied = apply_record(*record, now_ms); !applied)
            return fail(applied.error());
        if (is_first_pass)
            offset_ = offset;
        else
            entries_.pop_front();
        bytes += record->body.size();
    }
    free_unnamed_pages();
    if (auto stored = apply({}, target_, false, now_ms); !stored) return fail(stored.error());
    return true;
}

Result<void> RedoApplier::apply_record(const RedoRecord& record, int64_t now_ms) {
    if (record.kind == RedoRecord::Kind::pages) return store_pages(record.body, now_ms);
    if (record.kind == RedoRecord::Kind::head)
        return unless_damaged([&] { return store_head(record.body, now_ms); });
    if (record.kind == RedoRecord::Kind::difference)
        return unless_damaged([&] { return store_difference(record.body, now_ms); });
    for (std::string_view rest = changes_in(record); !rest.empty();) {
        const std::string_view all = rest;
        for (unsigned count = 0; count < kRedoChangesPerFrame && !rest.empty(); ++count)
            if (!next_change(rest)) return malformed_redo_record();
        if (auto applied = apply(all.substr(0, all.size() - rest.size()), std::nullopt, true, now_ms);
            !applied)
            return applied;
    }
    return {};
}

/// The pages get a new number at each attempt, and a start frees those of an earlier one.
Result<void> RedoApplier::store_pages(std::string_view body, int64_t now_ms) {
    ByteReader from(body);
    const auto copy = from.fixed<uint64_t>();
    const auto slot = from.fixed<SlotId>();
    const auto bound = from.fixed<PageNumber>();
    auto page = from.fixed<PageNumber>();
    if (!from.ok() || slot >= kSlots) return malformed_redo_record();
    Store& store = cells_.store();
    const std::lock_guard lock(store.shard_lock(shard_of(slot)));
    WriteBatch batch;
    store.begin(batch, now_ms);
    const auto [found, is_new] = copies_.try_emplace(copy);
    Pages& pages = found->second;
    if (is_new) {
        pages = {slot, {cells_.new_collection(), bound}};
        store.mark_unnamed_pages(batch, 0, slot, pages.owner);
    }
    for (; !from.at_end(); ++page) {
        if (from.fixed<uint8_t>() == 0) continue;
        const PageName name(pages.owner.collection, page);
        store.put(batch, pages_of(0), name.ref(slot, store.hash_seed()), nullptr, kPageType, from.text(),
                  kNoExpiry);
    }
    store.commit(batch);
    if (!from.ok()) return malformed_redo_record();
    return {};
}

Result<void> RedoApplier::store_head(std::string_view body, int64_t now_ms) {
    ByteReader from(body);
    const auto pages = copies_.find(from.fixed<uint64_t>());
    const std::string_view name = from.text();
    const std::string_view head = from.bytes(from.left());
    if (pages == copies_.end() || !is_heavy_collection(head, 0)) return malformed_redo_record();
    // The old cell may be damaged, which only the applier can overwrite.
    std::string deletion;
    append_patched_change(deletion, name, {});
    if (auto deleted = apply(deletion, std::nullopt, false, now_ms); !deleted) return deleted;

    Store& store = cells_.store();
    LockedCell cell(cells_, name, now_ms);
    const uint64_t collection = pages->second.owner.collection;
    const PageName mark_name(collection, PageName::kCondemned);
    const KeyRef mark = mark_name.ref(cell.key().slot, store.hash_seed());
    load_in_place(store, pages_of(0), mark);
    Record* const record = store.lookup(pages_of(0), mark).record;
    if (record == nullptr) throw PageIsDamaged{};
    store.erase(cell.batch(), pages_of(0), mark, record, Store::Removal::deleted);
    cell.store({renamed_head(head, collection)}, watches_);
    copies_.erase(pages);
    return {};
}

Result<void> RedoApplier::store_difference(std::string_view body, int64_t now_ms) {
    ByteReader from(body);
    const auto base_digest = from.fixed<uint64_t>();
    LockedCell cell(cells_, from.text(), now_ms);
    CopyDifference difference;
    for (std::string_view* const text :
         {&difference.cell, &difference.added, &difference.removed, &difference.groups})
        *text = from.text();
    if (!from.ok()) return malformed_redo_record();
    // Any other version is one of the leader's, which an attempt before a crash has left.
    if (!is_paged_cell(cell.bytes()) || CellView::of_valid(cell.bytes()).digest() != base_digest) return {};
    const std::optional<PagedJoin> merged = merge_to_leaders_version(cell, difference);
    if (!merged) throw PageIsDamaged{};
    cell.store(*merged, watches_);
    return {};
}

void RedoApplier::free_unnamed_pages() {
    for (const auto& [copy, pages] : copies_) cells_.store().free_unnamed_pages(0, pages.slot, pages.owner);
    copies_.clear();
}

Result<void> RedoApplier::step_tail(const RedoFile& tail, int64_t now_ms) {
    RedoTarget target = target_;
    uint64_t offset = tail_offset_;
    std::string changes;
    while (offset < tail.end() && offset - tail_offset_ < kRedoStepBytes) {
        const auto record = tail.read(offset);
        if (!record) return fail(ErrorKind::io, record.error().message);  // the copy itself is sound
        ByteReader from(record->body);
        target.position.number = from.fixed<uint64_t>();
        target.time_ms = std::max(target.time_ms, from.fixed<int64_t>());
        changes += changes_in(*record);
    }
    if (auto applied = apply(changes, target, false, now_ms); !applied) return applied;
    target_ = target;
    tail_offset_ = offset;
    return {};
}

}  // namespace torc
