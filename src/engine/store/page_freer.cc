#include "engine/store/page_freer.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/io/log.h"

namespace torc {
namespace {

constexpr PageNumber kPagesPerHold = 64;  // of a shard's lock
constexpr int64_t kPostponedMs = 10'000;

}  // namespace

/// Retries later after a read error.
void PageFreer::postpone(CondemnedValue condemned, int64_t now_ms) {
    condemned.next = 0;
    condemned.has_unread = false;
    postponed_.push_back(condemned);
    postponed_at_ms_ = now_ms;
}

bool PageFreer::take_condemned(CondemnedValue& next, int64_t now_ms) {
    if (std::abs(now_ms - postponed_at_ms_) >= kPostponedMs)
        for (const CondemnedValue& again : std::exchange(postponed_, {})) index_.condemned.add(again);
    return index_.condemned.take(next);
}

/// Returns nothing if the record is gone, as after a flush.
Result<std::optional<PageOwner>> PageFreer::read_mark(const CondemnedValue& condemned) {
    std::optional<PageOwner> owner;
    const auto take = [&](ValueType type, std::string_view name, std::string_view bound) {
        if (type == kCondemnedType && name.size() == PageName::kBytes && bound.size() == sizeof(PageNumber) &&
            hash64(name, index_.hash_seed) == condemned.mark_hash)
            owner = {load_le<uint64_t>(name.data()), load_le<PageNumber>(bound.data())};
        return owner.has_value();
    };
    std::vector<LogAddress> addresses;
    {
        const std::lock_guard guard(index_.shards[shard_of(condemned.slot)].lock);
        if (!index_.exists(condemned.db, condemned.slot)) return owner;
        HashIndex& table = index_.space(condemned.db)->tables[condemned.slot];
        table.match(*condemned.mark_hash, [&](IndexEntry entry, HashIndex::Place) {
            if (!entry.is_cold())
                return take(entry.record()->type(), entry.record()->key(), entry.record()->value());
            addresses.push_back(entry.address());
            return false;
        });
    }
    std::optional<Error> error;
    for (const LogAddress address : addresses) {
        const auto stored = index_.segments->read(address, 0);
        if (!stored)
            error = stored.error();
        else if (stored->value_damaged)
            error = Error{ErrorKind::corrupt, "a damaged value"};
        else
            take(stored->type, stored->key, stored->value);
    }
    if (!owner && error) return fail(*error);
    return owner;
}

std::unique_lock<ShardLock> PageFreer::lock_slot(SlotId slot, bool may_wait) {
    ShardLock& lock = index_.shards[shard_of(slot)].lock;
    return may_wait ? std::unique_lock(lock) : std::unique_lock(lock, std::try_to_lock);
}

/// Removes one record of a space of pages if it is in memory. Otherwise the step gets the addresses at which
/// it may be.
void PageFreer::free_page(WriteBatch& batch, const CondemnedValue& from, PageNumber number, Step& step) {
    const PageName name(from.owner.collection, number);
    const KeyRef key = name.ref(step.slot, index_.hash_seed);
    std::vector<ColdPage>& cold = step.cold;
    Record* resident = nullptr;
    const size_t before = cold.size();
    index_.space(from.db)->tables[step.slot].match(key.hash, [&](IndexEntry entry, HashIndex::Place) {
        if (entry.is_cold())
            cold.push_back({number, entry.address()});
        else if (entry.record()->key() == key.bytes)
            resident = entry.record();
        return resident != nullptr;
    });
    if (resident == nullptr) {
        if (const Lookup found = index_.look_in_table(from.db, key, {}); found.address)
            cold.push_back({number, found.address});
        // The start may have failed to rebuild this page. Its deltas then count until a tombstone follows.
        if (checkpointer_.has_lost_pages() && cold.size() == before)
            records_.log_tombstone(batch, from.db, key);
        return;
    }
    cold.resize(before);
    records_.erase(batch, from.db, key, resident, RecordStore::Removal::deleted);
}

/// Erases some pages from `first` on. After the last page it erases the record that condemned them.
PageFreer::Step PageFreer::erase_resident(WriteBatch& batch, const CondemnedValue& from, PageNumber first,
                                          bool may_wait, int64_t now_ms) {
    const bool pages_left = first < from.owner.bound;
    Step step{.slot = from.slot, .end = pages_left ? std::min(from.owner.bound, first + kPagesPerHold) : 0};
    if (pages_left && records_.has_moved_pages()) {
        const auto guard = lock_slot(from.slot, may_wait);
        if (!guard) return {.outcome = Step::Outcome::busy};
        step.slot =
            records_.home_of_pages({static_cast<DbId>(from.db), from.slot}, from.owner.collection).slot;
    }
    const auto guard = lock_slot(step.slot, may_wait);
    if (!guard) return {.outcome = Step::Outcome::busy};
    if (!index_.exists(from.db, step.slot) &&
        (index_.space(from.db) == nullptr || !index_.has_table_run(from.db, step.slot)))
        return {.outcome = Step::Outcome::flushed};
    records_.begin(batch, now_ms);
    for (PageNumber number = first; number < step.end; ++number) free_page(batch, from, number, step);
    if (!pages_left && !from.has_unread) {
        free_page(batch, from, PageName::kHome, step);
        free_page(batch, from, PageName::kCondemned, step);
    }
    records_.commit(batch);
    return step;
}

/// Reads the cold entries to learn their names, and erases those of the pages. Returns false if compaction or
/// a merge has just moved one, so that it must be looked up again.
bool PageFreer::free_cold_pages(CondemnedValue& from, const Step& step, int64_t now_ms) {
    std::vector<StoredRecord> found;
    std::vector<LogAddress> addresses;
    std::vector<ColdPage> unread;
    for (const ColdPage& page : step.cold) {
        const PageName name(from.owner.collection, page.number);
        auto stored = records_.read(from.db, name.ref(step.slot, index_.hash_seed), page.address);
        from.has_unread |= !stored && stored.error().kind == ErrorKind::io;
        if (!stored && stored.error().kind == ErrorKind::corrupt) unread.push_back(page);
        if (!stored || stored->key != name.bytes()) continue;
        found.push_back(std::move(*stored));
        addresses.push_back(page.address);
    }
    const std::lock_guard guard(index_.shards[shard_of(step.slot)].lock);
    records_.begin(batch_, now_ms);
    bool all_there = std::ranges::all_of(unread, [&](const ColdPage& page) {  // damaged, or stale?
        const uint64_t hash =
            PageName(from.owner.collection, page.number).ref(step.slot, index_.hash_seed).hash;
        return !page.address.is_in_table() && records_.refers_to(from.db, step.slot, hash, page.address);
    });
    for (size_t i = 0; i < found.size(); ++i) {
        const KeyRef key{found[i].key, hash64(found[i].key, index_.hash_seed), step.slot};
        all_there &=
            records_.erase_cold(batch_, from.db, key, addresses[i], found[i], RecordStore::Removal::deleted);
    }
    records_.commit(batch_);
    return all_there;
}

bool PageFreer::free_some(CondemnedValue next, int64_t now_ms) {
    if (index_.log_is_full()) {
        index_.condemned.add(next);
        return false;
    }
    if (next.mark_hash) {  // left by an earlier run: its record says which pages
        const auto owner = read_mark(next);
        if (!owner && owner.error().kind == ErrorKind::io)
            postpone(next, now_ms);
        else if (!owner)
            log_warning(
                "A record that lists pages to free can't be read, so those pages stay on disk. See `torc "
                "check`");
        if (!owner || !*owner) return true;
        next.owner = **owner;
        next.mark_hash.reset();
    }
    const bool pages_left = next.next < next.owner.bound;
    const Step step = erase_resident(batch_, next, next.next, /*may_wait=*/true, now_ms);
    if (step.outcome == Step::Outcome::flushed) return true;
    const bool moved = !step.cold.empty() && !free_cold_pages(next, step, now_ms);
    if (!pages_left && !moved) {
        if (next.has_unread) postpone(next, now_ms);
        return true;
    }
    if (!moved) next.next = step.end;
    index_.condemned.add(next);
    return true;
}

bool PageFreer::free_some_resident(WriteBatch& batch, CondemnedValue next, int64_t now_ms) {
    const PageNumber first = next.first_unswept();
    const bool pages_left = first < next.owner.bound, has_skipped_pages = next.next < first;
    // The record that condemned the pages must outlast them.
    if (pages_left || (!has_skipped_pages && !next.has_unread)) {
        const Step step = erase_resident(batch, next, first, /*may_wait=*/false, now_ms);
        if (step.outcome == Step::Outcome::busy) {
            index_.condemned.defer(next);
            return false;
        }
        if (step.outcome == Step::Outcome::flushed || (!pages_left && step.cold.empty())) return true;
        if (pages_left) next.swept = step.end;
        if (!has_skipped_pages && step.cold.empty()) next.next = step.end;
    }
    next.needs_disk = !pages_left;
    index_.condemned.add(next);
    return true;
}

bool PageFreer::free_pages_step(int64_t now_ms) {
    if (index_.free_flushed()) return true;
    CondemnedValue next;
    if (!take_condemned(next, now_ms)) return false;
    const bool has_freed = free_some(next, now_ms);
    index_.condemned.end_step(next);
    return has_freed;
}

bool PageFreer::free_resident_step(WriteBatch& batch, int64_t now_ms) {
    CondemnedValue next;
    if (!index_.condemned.is_freeing() || index_.log_is_full() || !index_.condemned.take_in_memory(next))
        return false;
    const bool has_freed = free_some_resident(batch, next, now_ms);
    index_.condemned.end_step(next);
    return has_freed;
}

}  // namespace torc
