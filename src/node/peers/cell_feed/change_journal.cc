#include "node/peers/cell_feed/change_journal.h"

#include "cluster/wire/cell_name.h"
#include "keyspace/page_snapshots.h"
#include "repl/paged/paged_cell.h"
#include "repl/versions/varint.h"

namespace torc {
namespace {

uint64_t journal_bytes(const ChangedCell& entry) {
    return entry.cell.size() + entry.base.size() + entry.deltas.size();
}

void require_whole_value(ChangedCell& entry) {
    std::string().swap(entry.base);
    std::string().swap(entry.deltas);
}

}  // namespace

void ChangeJournal::on_change(const KeyRef& key, std::string_view before, std::string_view after) {
    if (has_overflowed() || is_lock_table(key.bytes)) return;
    Shard& shard = shards_[key.shard()];
    const auto [place, is_new] = shard.cells.try_emplace(std::string(key.bytes));
    ChangedCell& entry = place->second;
    const uint64_t bytes_before = journal_bytes(entry);
    if (is_new) {
        const uint64_t overhead = sizeof(*place) + key.bytes.size();
        shard.bytes += overhead;
        bytes_.fetch_add(overhead, std::memory_order_relaxed);
        ++keys_;
        entry.slot = key.slot;
        if (is_paged_cell(before)) entry.base = before;
    }
    std::string(after).swap(entry.cell);  // assignment would keep the room of a larger value
    if (!is_paged_cell(after))
        require_whole_value(entry);
    else if (!std::exchange(entry.was_paged, true))
        shard.paged.push_back(&entry);
    count(shard, bytes_before, entry);
}

void ChangeJournal::on_delta(const KeyRef& key, std::string_view delta) {
    Shard& shard = shards_[key.shard()];
    const auto found = shard.cells.find(std::string(key.bytes));
    if (has_overflowed() || found == shard.cells.end() || found->second.base.empty()) return;
    ChangedCell& entry = found->second;
    const uint64_t bytes_before = journal_bytes(entry);
    append_text(entry.deltas, delta);
    if (entry.deltas.size() > cell_weight(entry.cell)) require_whole_value(entry);
    count(shard, bytes_before, entry);
}

void ChangeJournal::forget_base(ShardId shard, const std::string& name) {
    const auto found = shards_[shard].cells.find(name);
    if (found == shards_[shard].cells.end()) return;
    const uint64_t bytes_before = journal_bytes(found->second);
    require_whole_value(found->second);
    count(shards_[shard], bytes_before, found->second);
}

void ChangeJournal::count(Shard& shard, uint64_t bytes_before, const ChangedCell& now) {
    const uint64_t change = journal_bytes(now) - bytes_before;  // wraps around if the entry has shrunk
    shard.bytes += change;
    const uint64_t total = bytes_.fetch_add(change, std::memory_order_relaxed) + change;
    const auto limit = static_cast<uint64_t>(max_bytes_.load(std::memory_order_relaxed));
    if (limit != 0 && total > limit) has_overflowed_ = true;
}

void ChangeJournal::release(const Shard& taken) {
    keys_ -= taken.cells.size();
    bytes_.fetch_sub(taken.bytes, std::memory_order_relaxed);
}

void ChangeJournal::reset() {
    for (ShardId shard = 0; shard < kShards; ++shard) release(take(shard));
    has_overflowed_ = false;
}

ChangeBatch::ChangeBatch(ChangeJournal& journal, Store& store, PageSnapshots& snapshots) : journal_(journal) {
    shards_.reserve(kShards);
    for (ShardId shard = 0; shard < kShards; ++shard) {
        shards_.push_back(journal.take(shard));
        for (ChangedCell* const entry : shards_.back().paged)
            if (is_paged_cell(entry->cell))
                entry->pages.emplace(store, snapshots,
                                     StoredKey{0, entry->slot, ValueType::cell, entry->cell},
                                     PagePlace{0, entry->slot});
    }
}

ChangeBatch::~ChangeBatch() {
    for (const ChangeJournal::Shard& shard : shards_) {
        for (ChangedCell* const entry : shard.paged)
            if (entry->pages) entry->pages->release();
        journal_.release(shard);
    }
}

}  // namespace torc
