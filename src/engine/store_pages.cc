// Values that are gone, and their pages: condemned at once, freed in steps by a background thread.
#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/io/log.h"
#include "engine/store_impl.h"

namespace torc {
namespace {

constexpr PageNumber kPagesPerHold = 64;  // of a shard's lock
constexpr int64_t kPostponedMs = 10'000;

}  // namespace

void Store::prefetch_for_change(SlotId slot, const Record* page) const {
    if (!page->dirty()) return;
    const DirtyPage& entry = impl_->shards[shard_of(slot)].dirty.of(page);
    __builtin_prefetch(static_cast<const void*>(&entry.record), 1);
    __builtin_prefetch(&entry.has_delta, 1);  // may be on the next cache line
}

void Store::condemn(WriteBatch& batch, SpaceId db, SlotId slot, const PageOwner& owner) {
    // The mark goes to the pages' database, so that a flush takes both or neither.
    const PagePlace of_key{static_cast<DbId>(db), slot};
    const PagePlace of_mark{home_of_pages(of_key, owner.collection).db, slot};
    if (of_mark != of_key) pass_pages_on(batch, owner.collection, of_key, of_mark, {});
    mark_unnamed_pages(batch, of_mark.db, slot, owner);
    free_unnamed_pages(of_mark.db, slot, owner);
}

void Store::mark_unnamed_pages(WriteBatch& batch, SpaceId db, SlotId slot, const PageOwner& owner) {
    const PageName name(owner.collection, PageName::kCondemned);
    char bound[sizeof(PageNumber)];
    store_le(bound, owner.bound);
    put(batch, pages_of(db), name.ref(slot, impl_->hash_seed), nullptr, kCondemnedType, {bound, sizeof bound},
        kNoExpiry);
}

void Store::free_unnamed_pages(SpaceId db, SlotId slot, const PageOwner& owner) {
    if (!held_pages_.defer({db, slot, owner})) impl_->note_condemned({pages_of(db), slot, {}, owner, 0});
}

void Store::release_pages(uint64_t collection) {
    if (const auto garbage = held_pages_.release(collection))
        free_unnamed_pages(garbage->db, garbage->slot, garbage->owner);
}

void Store::Impl::note_condemned(const Condemned& condemned) {
    const std::lock_guard guard(condemned_mutex);
    condemned_pages.push_back(condemned);
    frees_pages.store(true, std::memory_order_relaxed);
}

/// After a read error. Meanwhile eviction doesn't wait for these pages: the disk may never give them.
void Store::Impl::postpone(Condemned condemned, int64_t now_ms) {
    condemned.next = 0;
    condemned.has_unread = false;
    postponed_pages.push_back(condemned);
    postponed_at_ms = now_ms;
}

bool Store::Impl::take_condemned(Condemned& next, int64_t now_ms) {
    if (std::abs(now_ms - postponed_at_ms) >= kPostponedMs)
        for (const Condemned& again : std::exchange(postponed_pages, {})) note_condemned(again);
    const std::lock_guard guard(condemned_mutex);
    if (condemned_pages.empty()) {
        frees_pages.store(false, std::memory_order_relaxed);
        return false;
    }
    next = condemned_pages.back();
    condemned_pages.pop_back();
    return true;
}

/// Nothing when the record has gone, as it does with its database.
Result<std::optional<PageOwner>> Store::Impl::read_mark(const Condemned& condemned) {
    std::optional<PageOwner> owner;
    const auto take = [&](ValueType type, std::string_view name, std::string_view bound) {
        if (type == kCondemnedType && name.size() == PageName::kBytes && bound.size() == sizeof(PageNumber) &&
            hash64(name, hash_seed) == condemned.mark_hash)
            owner = {load_le<uint64_t>(name.data()), load_le<PageNumber>(bound.data())};
        return owner.has_value();
    };
    std::vector<LogAddress> addresses;
    {
        const std::lock_guard guard(shards[shard_of(condemned.slot)].lock);
        if (!exists(condemned.db, condemned.slot)) return owner;
        HashIndex& table = space(condemned.db)->tables[condemned.slot];
        table.match(*condemned.mark_hash, [&](IndexEntry entry, HashIndex::Place) {
            if (!entry.is_cold())
                return take(entry.record()->type(), entry.record()->key(), entry.record()->value());
            addresses.push_back(entry.address());
            return false;
        });
    }
    std::optional<Error> error;
    for (const LogAddress address : addresses) {
        const auto stored = segments->read(address, 0);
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
void Store::Impl::free_page(Store& store, WriteBatch& batch, const Condemned& from, PageNumber number,
                            std::vector<ColdPage>& cold) {
    const PageName name(from.owner.collection, number);
    const KeyRef key = name.ref(from.slot, hash_seed);
    Record* resident = nullptr;
    const size_t before = cold.size();
    space(from.db)->tables[from.slot].match(key.hash, [&](IndexEntry entry, HashIndex::Place) {
        if (entry.is_cold())
            cold.push_back({number, entry.address()});
        else if (entry.record()->key() == key.bytes)
            resident = entry.record();
        return resident != nullptr;
    });
    if (resident == nullptr) {
        if (const Lookup found = look_in_table(from.db, key, {}); found.address)
            cold.push_back({number, found.address});
        // The start may have failed to rebuild this page. Its deltas then count until a tombstone follows.
        if (!segments_of_lost_pages.empty() && cold.size() == before) log_tombstone(batch, from.db, key);
        return;
    }
    cold.resize(before);
    store.erase(batch, from.db, key, resident, Removal::deleted);
}

/// Pages that aren't in RAM: which entry is whose, only reading them tells. False when compaction or a merge
/// has just moved one: it has to be looked for again.
bool Store::Impl::free_cold_pages(Store& store, WriteBatch& batch, Condemned& from,
                                  const std::vector<ColdPage>& cold, int64_t now_ms) {
    std::vector<StoredRecord> found;
    std::vector<LogAddress> addresses;
    std::vector<ColdPage> unread;
    for (const ColdPage& page : cold) {
        const PageName name(from.owner.collection, page.number);
        auto stored = store.read(from.db, name.ref(from.slot, hash_seed), page.address);
        from.has_unread |= !stored && stored.error().kind == ErrorKind::io;
        if (!stored && stored.error().kind == ErrorKind::corrupt) unread.push_back(page);
        if (!stored || stored->key != name.bytes()) continue;
        found.push_back(std::move(*stored));
        addresses.push_back(page.address);
    }
    const std::lock_guard guard(shards[shard_of(from.slot)].lock);
    store.begin(batch, now_ms);
    bool all_there = std::ranges::all_of(unread, [&](const ColdPage& page) {  // damaged, or stale?
        const uint64_t hash = PageName(from.owner.collection, page.number).ref(from.slot, hash_seed).hash;
        return !page.address.is_in_table() && store.refers_to(from.db, from.slot, hash, page.address);
    });
    for (size_t i = 0; i < found.size(); ++i) {
        const KeyRef key{found[i].key, hash64(found[i].key, hash_seed), from.slot};
        all_there &= store.erase_cold(batch, from.db, key, addresses[i], found[i], Removal::deleted);
    }
    store.commit(batch);
    return all_there;
}

bool Store::free_pages_step(int64_t now_ms) {
    Impl& im = *impl_;
    if (im.free_flushed()) return true;
    Impl::Condemned next;
    if (!im.take_condemned(next, now_ms)) return false;
    if (im.logging() && !im.log->has_room()) {
        im.note_condemned(next);
        return false;
    }
    if (next.mark_hash) {  // left by an earlier run: its record says which pages
        const auto owner = im.read_mark(next);
        if (!owner && owner.error().kind == ErrorKind::io)
            im.postpone(next, now_ms);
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
    if (pages_left && has_moved_pages()) {
        const std::lock_guard guard(im.shards[shard_of(slot_of_key)].lock);
        next.slot = find_home({static_cast<DbId>(next.db), slot_of_key}, next.owner.collection).slot;
    }
    std::vector<Impl::ColdPage> cold;
    {
        const std::lock_guard guard(im.shards[shard_of(next.slot)].lock);
        if (!im.exists(next.db, next.slot) &&
            (im.space(next.db) == nullptr || !im.has_table_run(next.db, next.slot)))
            return true;  // flushed
        begin(im.page_batch, now_ms);
        for (PageNumber number = next.next; number < end; ++number)
            im.free_page(*this, im.page_batch, next, number, cold);
        // What condemned them stays until all of them have gone.
        if (!pages_left && !next.has_unread) {
            im.free_page(*this, im.page_batch, next, PageName::kHome, cold);
            im.free_page(*this, im.page_batch, next, PageName::kCondemned, cold);
        }
        commit(im.page_batch);
    }
    const bool moved = !cold.empty() && !im.free_cold_pages(*this, im.page_batch, next, cold, now_ms);
    next.slot = slot_of_key;
    if (!pages_left && !moved) {
        if (next.has_unread) im.postpone(next, now_ms);
        return true;
    }
    if (!moved) next.next = end;
    im.note_condemned(next);
    return true;
}

bool Store::frees_pages() const {
    return impl_->frees_pages.load(std::memory_order_relaxed);
}

}  // namespace torc
