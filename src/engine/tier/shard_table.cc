#include "engine/tier/shard_table.h"

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "engine/tier/table_address.h"

namespace torc {
namespace {

constexpr size_t kKeptLookupBytes = size_t{64} * 1024;  // by each thread's buffer

}  // namespace

ShardTable::ShardTable(std::shared_ptr<TableFiles> files, std::shared_ptr<const Table> file,
                       const ManifestTable& listing, uint64_t generation, RecountRequests recount_requests)
    : files_(std::move(files)),
      file_(std::move(file)),
      listing_(listing),
      generation_(generation),
      recount_requests_(std::move(recount_requests)) {
    if (file_ == nullptr) {
        databases_.set();
        is_damaged_ = is_missing_ = true;
        return;
    }
    for (const TableRun& run : file_->footer().runs) databases_.set(database_of(run.space));
    for (const TableRange& lost : file_->footer().damage) {
        if (lost.first.space != lost.last.space) databases_.set();
        databases_.set(database_of(lost.first.space));
        is_damaged_ = true;
    }
    due_.emplace(file_);
    update_next_due();
}

uint64_t ShardTable::entries(SlotId slot, SpaceId space) const {
    const TableRun* const run = file_ == nullptr ? nullptr : file_->run(slot, space);
    return run == nullptr ? 0 : run->entries;
}

uint64_t ShardTable::miss_of(SpaceId space, const KeyRef& key) {
    return (key.hash ^ (uint64_t{space} << 16 | key.slot) * 0x9e3779b97f4a7c15ULL) | 1;
}

bool ShardTable::may_contain(SpaceId space, const KeyRef& key) const {
    if (file_ == nullptr) return !forgets_damage();
    if (!file_->may_contain(space, key.slot, key.hash)) return false;
    const uint64_t miss = miss_of(space, key);
    return misses_[(miss >> 1) % kMisses].load(std::memory_order_relaxed) != miss;
}

StoredRecord ShardTable::absent(SpaceId space, const KeyRef& key) const {
    const uint64_t miss = miss_of(space, key);
    misses_[(miss >> 1) % kMisses].store(miss, std::memory_order_relaxed);
    StoredRecord none;
    none.is_absent = true;
    none.kind = format::RecordKind::tombstone;
    none.key = key.bytes.empty() ? "absent" : "";
    none.slot = key.slot;
    none.db = space;
    return none;
}

Result<StoredRecord> ShardTable::find(SpaceId space, const KeyRef& key, bool may_wait,
                                      KeptBlocks* kept) const {
    static thread_local TableBuffer buffer;
    TableLookup found{.state = TableLookup::State::damaged};
    if (!is_missing() && may_wait) {
        const auto read = file_->find(space, key, buffer, kept);
        if (!read && !note_if_missing(read.error())) return fail(read.error());
        if (read) found = *read;
    } else if (!is_missing()) {
        const auto cached = file_->try_find(space, key, buffer);
        if (!cached) return fail(ErrorKind::busy, "not cached");
        found = *cached;
    }
    if (found.is_block_damaged) note_damaged_block({key.slot, space, table_position(key.hash)});
    StoredRecord result;
    if (found.state == TableLookup::State::found) {
        result = stored(found.entry);
    } else if (found.state == TableLookup::State::absent || forgets_damage()) {
        result = absent(space, key);
    } else {
        result = stored({.space = space, .key = key, .value_damaged = true});
        result.is_in_lost_block = true;
    }
    if (buffer.raw.capacity() > kKeptLookupBytes) {
        std::string().swap(buffer.raw);
        std::string().swap(buffer.stored);
    }
    return result;
}

Result<bool> ShardTable::read(const TableRange& range, const Visit& visit) const {
    if (is_missing()) return forgets_damage();
    TableRange from_prefix = range;  // entries are numbered from there
    from_prefix.first.position = table_prefix(range.first.position);
    TableCursor cursor(file_, from_prefix);
    uint64_t prefix = 0;
    unsigned number = 0;
    for (;;) {
        const auto entry = cursor.next();
        if (!entry && note_if_missing(entry.error())) return forgets_damage();
        if (!entry) return fail(entry.error());
        if (*entry == nullptr) break;
        const TablePoint point = (*entry)->point();
        if (std::exchange(prefix, table_prefix(point.position)) != table_prefix(point.position)) number = 0;
        if (point >= range.first) visit(**entry, table_address::of_walk(generation_, point, number));
        number = std::min(number + 1, table_address::kMaxEntryNumber);
    }
    for (const TableRange& block : cursor.damaged_blocks()) note_damaged_block(block.first);
    return cursor.damage().empty() || forgets_damage();
}

StoredRecord ShardTable::stored(const TableEntry& entry) const {
    constexpr size_t kOnTheHeap = 32;  // the views must survive a move of the string
    StoredRecord record;
    record.bytes.reserve(std::max(kOnTheHeap, entry.key.bytes.size() + entry.value.size()));
    record.bytes.append(entry.key.bytes).append(entry.value);
    record.key = std::string_view(record.bytes).substr(0, entry.key.bytes.size());
    record.value = std::string_view(record.bytes).substr(entry.key.bytes.size());
    record.lsn = listing_.watermark;
    record.slot = entry.key.slot;
    record.db = entry.space;
    record.kind = format::RecordKind::put;
    record.type = entry.type;
    record.expire_at_ms = entry.expire_at_ms;
    record.value_damaged = entry.value_damaged;
    record.value_length = static_cast<uint32_t>(entry.value.size());
    return record;
}

RecordView view_of(const TableEntry& entry, Lsn watermark) {
    return {.lsn = watermark,
            .expire_at_ms = entry.expire_at_ms,
            .key = entry.key.bytes,
            .value = entry.value,
            .value_length = static_cast<uint32_t>(entry.value.size()),
            .slot = entry.key.slot,
            .db = entry.space,
            .kind = format::RecordKind::put,
            .type = entry.type,
            .value_damaged = entry.value_damaged};
}

void ShardTable::note_damaged_block(const TablePoint& within) const {
    note_damage();
    const std::lock_guard guard(damage_mutex_);
    if (!is_in_ranges(counted_damage_, within)) want_recount();
}

void ShardTable::want_recount() const {
    if (!wants_recount_.exchange(true)) recount_requests_->fetch_add(1);
}

void ShardTable::set_counted_damage(std::vector<TableRange> ranges) const {
    if (!is_missing() && ranges != file_->footer().damage) note_damage();
    const std::lock_guard guard(damage_mutex_);
    counted_damage_ = std::move(ranges);
}

void ShardTable::note_damage() const {
    has_damaged_block_ = true;
    want_rewrite();
    if (!is_damaged_.exchange(true, std::memory_order_relaxed))
        log_warning("{} has a damaged block: reads of the keys in its range fail. See `torc check`",
                    files_->path_of(listing_.id));
}

/// No rewrite becomes due, because the operator may still put the file back.
bool ShardTable::note_if_missing(const Error& error) const {
    if (error.kind != ErrorKind::not_found) return false;
    is_damaged_ = true;
    if (is_missing_.exchange(true)) return true;
    log_warning("{} is missing: reads of its keys fail until it is put back and the server is restarted",
                files_->path_of(listing_.id));
    want_recount();
    return true;
}

Result<void> ShardTable::take_due(int64_t until_ms, size_t limit, std::vector<TableDue>& into) const {
    const std::lock_guard guard(due_mutex_);
    if (!due_) return {};
    const size_t before = into.size();
    std::erase_if(repeated_, [&](const TableDue& due) {
        if (due.at_ms > until_ms || into.size() - before == limit) return false;
        into.push_back(due);
        return true;
    });
    auto taken = due_->take(until_ms, limit - (into.size() - before), into);
    if (!taken && taken.error().kind == ErrorKind::corrupt) want_rewrite();  // which restores the list
    if (!taken && note_if_missing(taken.error())) {
        due_.reset();
        repeated_.clear();
    }
    update_next_due();
    return taken;
}

void ShardTable::repeat_due(const TableDue& due) const {
    const std::lock_guard guard(due_mutex_);
    repeated_.push_back(due);
    if (due.at_ms < next_due_ms()) next_due_ms_.store(due.at_ms, std::memory_order_relaxed);
}

void ShardTable::update_next_due() const {
    int64_t next_ms = !due_ || due_->next_due_ms() == kNoExpiry ? INT64_MAX : due_->next_due_ms();
    for (const TableDue& due : repeated_) next_ms = std::min(next_ms, due.at_ms);
    next_due_ms_.store(next_ms, std::memory_order_relaxed);
}

}  // namespace torc
