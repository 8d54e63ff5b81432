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

/// Retries later after a read error. Eviction doesn't wait for these pages, since the error may last.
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

/// Removes one record of a space of pages, wherever it is: `cold` gets the addresses at which it may be.
void PageFreer::free_page(const CondemnedValue& from, PageNumber number, std::vector<ColdPage>& cold) {
    const PageName name(from.owner.collection, number);
    const KeyRef key = name.ref(from.slot, index_.hash_seed);
    Record* resident = nullptr;
    const size_t before = cold.size();
    index_.space(from.db)->tables[from.slot].match(key.hash, [&](IndexEntry entry, HashIndex::Place) {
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
            records_.log_tombstone(batch_, from.db, key);
        return;
    }
    cold.resize(before);
    records_.erase(batch_, from.db, key, resident, RecordStore::Removal::deleted);
}

/// Reads the cold entries to learn their names, and erases those of the pages. Returns false if compaction or
/// a merge has just moved one, so that it must be looked up again.
bool PageFreer::free_cold_pages(CondemnedValue& from, const std::vector<ColdPage>& cold, int64_t now_ms) {
    std::vector<StoredRecord> found;
    std::vector<LogAddress> addresses;
    std::vector<ColdPage> unread;
    for (const ColdPage& page : cold) {
        const PageName name(from.owner.collection, page.number);
        auto stored = records_.read(from.db, name.ref(from.slot, index_.hash_seed), page.address);
        from.has_unread |= !stored && stored.error().kind == ErrorKind::io;
        if (!stored && stored.error().kind == ErrorKind::corrupt) unread.push_back(page);
        if (!stored || stored->key != name.bytes()) continue;
        found.push_back(std::move(*stored));
        addresses.push_back(page.address);
    }
    const std::lock_guard guard(index_.shards[shard_of(from.slot)].lock);
    records_.begin(batch_, now_ms);
    bool all_there = std::ranges::all_of(unread, [&](const ColdPage& page) {  // damaged, or stale?
        const uint64_t hash =
            PageName(from.owner.collection, page.number).ref(from.slot, index_.hash_seed).hash;
        return !page.address.is_in_table() && records_.refers_to(from.db, from.slot, hash, page.address);
    });
    for (size_t i = 0; i < found.size(); ++i) {
        const KeyRef key{found[i].key, hash64(found[i].key, index_.hash_seed), from.slot};
        all_there &=
            records_.erase_cold(batch_, from.db, key, addresses[i], found[i], RecordStore::Removal::deleted);
    }
    records_.commit(batch_);
    return all_there;
}

bool PageFreer::free_pages_step(int64_t now_ms) {
    if (index_.free_flushed()) return true;
    CondemnedValue next;
    if (!take_condemned(next, now_ms)) return false;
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
    const PageNumber end = pages_left ? std::min(next.owner.bound, next.next + kPagesPerHold) : 0;
    const SlotId slot_of_key = next.slot;
    if (pages_left && records_.has_moved_pages()) {
        const std::lock_guard guard(index_.shards[shard_of(slot_of_key)].lock);
        next.slot =
            records_.home_of_pages({static_cast<DbId>(next.db), slot_of_key}, next.owner.collection).slot;
    }
    std::vector<ColdPage> cold;
    {
        const std::lock_guard guard(index_.shards[shard_of(next.slot)].lock);
        if (!index_.exists(next.db, next.slot) &&
            (index_.space(next.db) == nullptr || !index_.has_table_run(next.db, next.slot)))
            return true;  // flushed
        records_.begin(batch_, now_ms);
        for (PageNumber number = next.next; number < end; ++number) free_page(next, number, cold);
        // The record that condemned the pages is freed last.
        if (!pages_left && !next.has_unread) {
            free_page(next, PageName::kHome, cold);
            free_page(next, PageName::kCondemned, cold);
        }
        records_.commit(batch_);
    }
    const bool moved = !cold.empty() && !free_cold_pages(next, cold, now_ms);
    next.slot = slot_of_key;
    if (!pages_left && !moved) {
        if (next.has_unread) postpone(next, now_ms);
        return true;
    }
    if (!moved) next.next = end;
    index_.condemned.add(next);
    return true;
}

}  // namespace torc
