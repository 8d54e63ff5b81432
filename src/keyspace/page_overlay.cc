#include "keyspace/page_overlay.h"

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstring>
#include <span>

#include "base/check.h"
#include "base/hashing/hash.h"
#include "base/prefetch.h"
#include "base/random/thread_rng.h"
#include "base/scratch.h"
#include "engine/index/hash_index.h"
#include "keyspace/cold_fetch.h"
#include "keyspace/load_in_place.h"
#include "keyspace/page_snapshots.h"
#include "types/common/page_edits.h"

namespace torc {
namespace {

constexpr size_t kFewChanges = 8;          // up to this many are searched linearly
constexpr size_t kKeptChanges = 64;        // their memory is kept after a large command
constexpr size_t kKeptBytes = 1 << 14;     // for each kept change
constexpr size_t kMostReplaced = 1 << 16;  // bytes in one EXEC; beyond it, pages are copied
constexpr size_t kMostSearched = 1024;     // bytes of a page; larger ones are of lists, and walked
constexpr PageNumber kPagesAhead = 256;    // fetched together when all are copied
constexpr size_t kMostPrefetched = 128;    // pages at a time
constexpr uint32_t kNoSplice = PageChange::kNoSplice;

}  // namespace

/// The overlay's cache has only pages whose bytes are in their records, so a hit needs no look at `changes_`.
class PageOverlay::Set final : public StreamedSet {
  public:
    using StreamedSet::StreamedSet;

    void aim(SpaceId db, SlotId slot, uint64_t collection) override {
        const bool is_same = lock_ != nullptr && is(db, slot, collection);
        if (!is_same) {
            db_ = pages_of(db);
            slot_ = slot;
            collection_ = collection;
            lock_ = &overlay_.store_.shard_lock(shard_of(slot));
            seed_ = overlay_.store_.hash_seed();
        }
        const Moment now = moment();
        HashIndex* const table = overlay_.store_.table(db_, slot);
        if (!is_same || !now.follows(cached_at_) || table != table_) epoch_ = overlay_.cache_.new_epoch();
        cached_at_ = now;
        table_ = table;
    }
    bool is(SpaceId db, SlotId slot, uint64_t collection) const {
        return collection_ == collection && slot_ == slot && db_ == pages_of(db);
    }

    uint64_t collection() const override { return collection_; }

    std::string_view read(PageNumber page) override {
        if (const Entry* const entry = cached(page)) return entry->record->value();
        return read_uncached(page);
    }

    std::string& edit(PageNumber page) override {
        PageChange& change = change_of(page);
        if (!change.copied) change.bytes.assign(change.record->value());
        return copy_of(change);
    }

    std::string& make(PageNumber page) override {
        PageChange* change = find(page);
        if (change == nullptr) {
            const Entry* const entry = resident(page);
            change = entry != nullptr ? &add(page, entry->record, entry->hash)
                                      : &add(page, nullptr, hash_of(page));
        }
        again(*change).erased = false;
        change->bytes.clear();
        return copy_of(*change);
    }

    void write(PageNumber page, std::string_view bytes) override {
        const PageChange* const change = find(page);
        const bool in_place = (change != nullptr ? !change->copied : resident(page) != nullptr) &&
                              overlay_.replaced_.size() < kMostReplaced;
        if (!in_place) return PageSet::write(page, bytes);
        const std::string_view old = read(page);
        // Finding the difference takes longer than copying, so it pays only by a shorter log.
        const PageEdit edit =
            overlay_.store_.log_enabled() ? difference(old, bytes) : replacement(old, bytes);
        char* const to = splice(page, edit.offset, edit.removed, edit.added);
        if (edit.added != 0) std::memcpy(to, bytes.data() + edit.offset, edit.added);
    }

    char* splice(PageNumber page, size_t offset, size_t removed, size_t added) override {
        PageChange& change = change_of(page);
        if (change.copied) return splice_copy(change, offset, removed, added);
        char* const at = change.record->mutable_value() + offset;
        note_splice(change, offset, {at, removed}, added);
        return added == removed ? at : splice_record(change, offset, removed, added);
    }

    char* splice_all(PageNumber page, std::span<const PageEdit> edits) override {
        PageChange& change = change_of(page);
        if (change.copied) return PageSet::splice_all(page, edits);
        const std::string_view old = change.record->value();
        size_t size = old.size();
        for (const PageEdit& edit : edits) {
            note_splice(change, edit.offset + size - old.size(), {old.data() + edit.offset, edit.removed},
                        edit.added);
            size += size_t{edit.added} - edit.removed;
        }
        if (size > old.size()) splice_record(change, old.size(), 0, size - old.size());
        move_kept_bytes(change.record->mutable_value(), old.size(), edits);
        if (size < old.size()) splice_record(change, size, old.size() - size, 0);
        return change.record->mutable_value();
    }

    void erase(PageNumber page) override {
        PageChange& change = change_of(page);
        change.erased = true;
        copy_of(change).clear();
    }

    uint64_t luck() override {
        if (overlay_.luck == 0) overlay_.luck = thread_rng().next() | 1;
        return overlay_.luck;
    }

    bool is_at_hand(PageNumber page) override {
        const PageChange* const change = find(page);
        return change != nullptr ? !change->erased : resident(page) != nullptr;
    }

    bool is_there(PageNumber page) {
        const PageChange* const change = find(page);
        if (change != nullptr) return !change->erased;
        const Lookup found = look_up(page);
        // A table's filter may be wrong. A command that can run again learns that from its fetch.
        if (!found.address.is_in_table() || overlay_.may_run_anew())
            return found.state != Lookup::State::absent;
        return is_stored(overlay_.store_, db_, PageName(collection_, page).ref(slot_, seed_));
    }

    void fetch_too(PageNumber page) override {
        if (overlay_.cold.is_skipped || !overlay_.may_run_anew() || find(page) != nullptr) return;
        const Lookup found = look_up(page);
        if (found.state == Lookup::State::cold) want(page, found.address);
    }

    void prefetch(PageNumber page) override {
        if (const Entry* const entry = cached(page)) return __builtin_prefetch(entry->record);
        if (table_ == nullptr || prefetched_.size() == kMostPrefetched) return;
        const uint64_t hash = hash_of(page);
        table_->prefetch_bucket(hash);
        prefetched_.push_back({page, hash, nullptr});
    }

    /// Each pass starts the loads that the next one waits for.
    void load_prefetched() override {
        for (Prefetched& one : prefetched_) one.likely = table_->prefetch_likely_record(one.hash);
        for (Prefetched& one : prefetched_) {
            if (one.likely != nullptr) continue;
            table_->match(one.hash, [&](IndexEntry entry, HashIndex::Place) {
                if (!entry.is_cold()) __builtin_prefetch(one.likely = entry.record());
                return one.likely != nullptr;
            });
        }
        for (const Prefetched& one : prefetched_) {
            if (one.likely == nullptr || !has_name(*one.likely, one.page) || find(one.page) != nullptr)
                continue;
            cache(one.page, one.likely, one.hash);
            if (was_written_) overlay_.store_.prefetch_for_change(slot_, one.likely);
        }
        was_written_ = false;
        prefetched_.clear();
    }

    void store() {
        for (PageChange* const change : changes_) {
            const PageName name(collection_, change->number);
            const KeyRef key{name.bytes(), change->hash, slot_};
            if (change->copied)
                store_copy(*change, key);
            else if (change->last_splice != kNoSplice)
                log_splices(*change, key);
        }
        forget();
        cached_at_ = moment();
    }

    void drop() {
        for (PageChange* const change : changes_) take_back(*change, kNoSplice);
        forget();
    }

    bool is_changed(PageNumber page) override { return find(page) != nullptr; }

    Changes take_changes() override {
        Changes taken;
        for (const PageChange* const change : changes_)
            taken[change->number] =
                change->erased ? std::nullopt : std::optional<std::string>(read(change->number));
        drop();
        if (overlay_.open_changes_ == 0) overlay_.forget_changes();
        return taken;
    }

    void undo_step() {
        overlay_.open_changes_ -= std::erase_if(changes_, [&](PageChange* change) {
            if (change->step != overlay_.step_) return false;
            take_back(*change, change->splice_before);
            overlay_.cache_.erase(epoch_, change->number);
            if (!change->was_there) return true;
            change->bytes = std::move(change->before);
            change->erased = change->was_erased;
            change->copied = change->was_copied;
            return false;
        });
        by_number_.clear();
        if (changes_.size() > kFewChanges)
            for (PageChange* const change : changes_) by_number_.emplace(change->number, change);
    }

  private:
    using Entry = PageCache::Entry;

    // ---- changes

    PageChange* find(PageNumber page) {
        if (changes_.size() > kFewChanges) {
            const auto found = by_number_.find(page);
            return found == by_number_.end() ? nullptr : found->second;
        }
        for (PageChange* const change : changes_)
            if (change->number == page) return change;
        return nullptr;
    }

    /// For a page that exists.
    [[gnu::always_inline]] PageChange& change_of(PageNumber page) {
        const Entry* const entry = cached(page);
        if (entry != nullptr && entry->change != nullptr && entry->change->step == overlay_.step_)
            return *entry->change;
        return begin_change(page);
    }

    [[gnu::noinline]] PageChange& begin_change(PageNumber page) {
        Entry* entry = cached(page);
        if (entry == nullptr) {
            if (PageChange* const change = find(page)) return again(*change);
            entry = &loaded(page);
        }
        if (entry->change != nullptr) return again(*entry->change);
        return *(entry->change = &add(page, entry->record, entry->hash));
    }

    [[gnu::always_inline]] PageChange& add(PageNumber page, Record* record, uint64_t hash) {
        if (overlay_.snapshots != nullptr)
            overlay_.snapshots->preserve(overlay_.store_, slot_, collection_, page);
        was_written_ = true;
        PageChange& change = overlay_.new_change();
        change.number = page;
        change.hash = hash;
        change.record = record;
        change.last_splice = change.splice_before = kNoSplice;
        change.erased = change.copied = change.was_there = false;
        change.step = overlay_.step_;
        changes_.push_back(&change);
        if (changes_.size() > kFewChanges) index_last_change();
        return change;
    }

    [[gnu::noinline]] void index_last_change() {
        for (PageChange* const change : std::span(changes_).subspan(by_number_.size()))
            by_number_.emplace(change->number, change);
    }

    PageChange& again(PageChange& change) {
        if (change.step == overlay_.step_) return change;
        change.step = overlay_.step_;
        change.splice_before = change.last_splice;
        change.was_there = true;
        change.was_erased = change.erased;
        change.was_copied = change.copied;
        if (change.copied) change.before = change.bytes;
        return change;
    }

    std::string& copy_of(PageChange& change) {
        change.copied = overlay_.has_copies_ = true;
        overlay_.cache_.erase(epoch_, change.number);
        return change.bytes;
    }

    [[gnu::noinline]] static char* splice_copy(PageChange& change, size_t offset, size_t removed,
                                               size_t added) {
        if (added != removed) change.bytes.replace(offset, removed, added, '\0');
        return change.bytes.data() + offset;
    }

    [[gnu::always_inline]] void note_splice(PageChange& change, size_t offset, std::string_view removed,
                                            size_t added) {
        std::vector<Splice>& splices = overlay_.splices_;
        const uint32_t previous = std::exchange(change.last_splice, static_cast<uint32_t>(splices.size()));
        // Member by member: copying a struct that was just made would wait for all earlier stores.
        Splice& splice = splices.emplace_back();
        splice.offset = offset;
        splice.removed = removed.size();
        splice.added = added;
        splice.replaced_at = overlay_.replaced_.size();
        splice.previous = previous;
        overlay_.replaced_.append(removed);
    }

    [[gnu::always_inline]] char* splice_record(PageChange& change, size_t offset, size_t removed,
                                               size_t added) {
        if (!change.record->splice_in_place(offset, removed, added))
            reallocate(change, offset, removed, added);
        return change.record->mutable_value() + offset;
    }

    [[gnu::noinline]] void reallocate(PageChange& change, size_t offset, size_t removed, size_t added) {
        const PageName name(collection_, change.number);
        change.record = overlay_.store_.splice_value(overlay_.batch_, db_, {name.bytes(), change.hash, slot_},
                                                     change.record, offset, removed, added);
        if (Entry* const entry = cached(change.number)) entry->record = change.record;
    }

    /// Undoes the page's splices that came after `last_kept`.
    void take_back(PageChange& change, uint32_t last_kept) {
        while (change.last_splice != last_kept) {
            const Splice& splice = overlay_.splices_[change.last_splice];
            char* const at = splice_record(change, splice.offset, splice.added, splice.removed);
            if (splice.removed != 0)
                std::memcpy(at, overlay_.replaced_.data() + splice.replaced_at, splice.removed);
            change.last_splice = splice.previous;
        }
    }

    void log_splices(const PageChange& change, const KeyRef& key) {
        size_t size_before = change.record->value_size();
        size_t count = 0;
        for (uint32_t at = change.last_splice; at != kNoSplice; at = overlay_.splices_[at].previous, ++count)
            size_before += overlay_.splices_[at].removed - overlay_.splices_[at].added;
        if (!overlay_.store_.log_enabled())
            return overlay_.store_.touch_value(overlay_.batch_, db_, key, change.record, size_before);
        std::vector<PageSplice>& room = overlay_.splices_of_page_;
        if (room.size() < count) room.resize(count);
        const std::span in_order(room.data(), count);
        for (uint32_t at = change.last_splice; at != kNoSplice; at = overlay_.splices_[at].previous) {
            const Splice& splice = overlay_.splices_[at];
            in_order[--count] = {splice.offset, splice.removed, splice.added};
        }
        overlay_.store_.touch_page(overlay_.batch_, db_, key, change.record, size_before, in_order);
    }

    void store_copy(PageChange& change, const KeyRef& key) {
        take_back(change, kNoSplice);  // the store expects the record as it was logged
        Store& store = overlay_.store_;
        if (!change.erased)
            store.put_page(overlay_.batch_, db_, key, change.record, change.bytes);
        else if (change.record != nullptr)
            store.erase(overlay_.batch_, db_, key, change.record, Store::Removal::deleted);
    }

    void forget() {
        prefetched_.clear();
        for (const PageChange* const change : changes_)
            if (Entry* const entry = cached(change->number)) entry->change = nullptr;
        // Clearing a map costs its buckets, which a large command has left many of.
        const size_t count = changes_.size();
        overlay_.open_changes_ -= count;
        changes_.clear();
        if (count > kKeptChanges) {
            boost::unordered_flat_map<PageNumber, PageChange*>().swap(by_number_);
            release_if_large(changes_);
        } else if (count > kFewChanges) {
            by_number_.clear();
        }
    }

    // ---- finding records

    Entry* cached(PageNumber page) { return overlay_.cache_.find(epoch_, page); }
    uint64_t hash_of(PageNumber page) const { return hash64(PageName(collection_, page).bytes(), seed_); }
    bool has_name(const Record& record, PageNumber page) const {
        const std::string_view name = record.key();
        return name.size() == PageName::kBytes && load_le<uint64_t>(name.data()) == collection_ &&
               load_le<PageNumber>(name.data() + sizeof collection_) == page;
    }

    [[gnu::noinline]] std::string_view read_uncached(PageNumber page) {
        PageChange* const change = find(page);
        if (change == nullptr) return loaded(page).record->value();
        TORC_CHECK(!change->erased);
        if (change->copied) return change->bytes;
        return overlay_.cache_.put(epoch_, page, change->record, change->hash, change).record->value();
    }

    Entry& cache(PageNumber page, Record* record, uint64_t hash) {
        prefetch_rest(record->value(), kMostSearched);
        overlay_.store_.touch(record, overlay_.now_ms_);
        return overlay_.cache_.put(epoch_, page, record, hash);
    }

    /// For a page without a change. Null if it isn't in RAM.
    Entry* resident(PageNumber page) {
        if (Entry* const entry = cached(page)) return entry;
        if (table_ == nullptr) table_ = overlay_.store_.table(db_, slot_);
        if (table_ == nullptr) return nullptr;
        const uint64_t hash = hash_of(page);
        Record* record = nullptr;
        const bool is_found = table_->match(hash, [&](IndexEntry entry, HashIndex::Place) {
            record = entry.record();
            return !entry.is_cold() && has_name(*record, page);
        });
        return is_found ? &cache(page, record, hash) : nullptr;
    }

    /// For a page without a change.
    [[gnu::noinline]] Entry& loaded(PageNumber page) {
        if (Entry* const entry = resident(page)) return *entry;
        const Lookup found = look_up(page);
        if (found.state == Lookup::State::absent) throw PageIsDamaged{};
        return cache(page, fetch(page, found.address), hash_of(page));
    }

    Lookup look_up(PageNumber page) {
        const PageName name(collection_, page);
        const KeyRef key = name.ref(slot_, seed_);
        ColdFetch* const earlier = overlay_.cold.fetch;
        return earlier == nullptr ? overlay_.store_.lookup(db_, key)
                                  : overlay_.store_.lookup_except(db_, key, earlier->not_these());
    }

    void want(PageNumber page, LogAddress address) {
        const PageName name(collection_, page);
        overlay_.wanted.push_back({db_, slot_, std::string(name.bytes()), address});
    }

    Record* fetch(PageNumber page, LogAddress address) {
        if (overlay_.cold.is_skipped) throw PageIsCold{};
        if (overlay_.may_run_anew()) {
            want(page, address);
            throw PageIsCold{};
        }
        Store& store = overlay_.store_;
        const PageName name(collection_, page);
        const KeyRef key = name.ref(slot_, store.hash_seed());
        std::vector<LogAddress> not_these;
        for (Lookup found{Lookup::State::cold, nullptr, address};;) {
            const auto stored = store.read(db_, key, found.address);
            if (!stored || !store.install(db_, key, found.address, *stored)) {
                if (stored && stored->key == key.bytes) throw PageIsDamaged{};
                not_these.push_back(found.address);
            }
            found = store.lookup_except(db_, key, not_these);
            if (found.state == Lookup::State::absent) throw PageIsDamaged{};
            if (found.state != Lookup::State::resident) continue;
            if (overlay_.reads_some_in_place()) {
                --overlay_.cold.fetch->reads_in_place;
                overlay_.cold.fetch->pin(db_, key, found.record->value_size());  // for its next run
            } else {
                found.record->set_pinned(false);
                if (overlay_.stream_ != nullptr)
                    overlay_.note_streamed(*this, page, found.record->value_size());
            }
            return found.record;
        }
    }

    /// Tells whether cached records are still where they were.
    struct Moment {
        uint64_t hold = 0;       // of the shard's lock
        uint64_t destroyed = 0;  // records, by this thread
        int64_t period = 0;      // a cached page isn't marked as used, so the cache must not last

        /// One release of the lock is this thread's own: nobody else has held it since.
        bool follows(const Moment& earlier) const {
            return hold - earlier.hold <= 1 && destroyed == earlier.destroyed && period == earlier.period;
        }
    };
    Moment moment() const {
        constexpr unsigned kPeriodBits = 6;  // of milliseconds
        return {lock_->hold(), Record::destroyed(), overlay_.now_ms_ >> kPeriodBits};
    }

    struct Prefetched {
        PageNumber page;
        uint64_t hash;   // of its name
        Record* likely;  // its record, unless another name has the same tag in the index
    };

    PageCache::Epoch epoch_ = 0;
    uint64_t seed_ = 0;
    HashIndex* table_ = nullptr;  // null: the database had no pages
    const ShardLock* lock_ = nullptr;
    Moment cached_at_;
    bool was_written_ = false;  // since the last prefetch, so the next pages will probably change too
    std::vector<PageChange*> changes_;
    boost::unordered_flat_map<PageNumber, PageChange*> by_number_;  // only when there are more than a few
    std::vector<Prefetched> prefetched_;
};

PageOverlay::PageOverlay(Store& store, WriteBatch& batch, const int64_t& now_ms)
    : store_(store), batch_(batch), now_ms_(now_ms) {}
PageOverlay::~PageOverlay() = default;

PageChange& PageOverlay::new_change() {
    if (changes_in_use_ == changes_.size()) changes_.push_back(std::make_unique<PageChange>());
    ++open_changes_;
    return *changes_[changes_in_use_++];
}

void PageOverlay::renew_caches() {
    for (size_t i = 0; i < sets_in_use_; ++i)
        sets_[i]->aim(sets_[i]->db_, sets_[i]->slot_, sets_[i]->collection_);
}

PageSet& PageOverlay::open(SpaceId db, SlotId slot, uint64_t collection) {
    for (size_t i = 0; i < sets_in_use_; ++i)
        if (sets_[i]->is(db, slot, collection)) return *sets_[i];
    if (sets_in_use_ == sets_.size()) sets_.push_back(std::make_unique<Set>(*this));
    Set& set = *sets_[sets_in_use_++];
    set.aim(db, slot, collection);
    return set;
}

PageSet& PageOverlay::create(SpaceId db, SlotId slot) {
    return open(db, slot, thread_rng().next());
}

void PageOverlay::copy(PageSet& from, PageNumber bound, PageSet& to) {
    Set& source = static_cast<Set&>(from);
    for (PageNumber page = 0; page < bound; ++page) {
        if (!source.is_there(page)) continue;
        if (!source.is_at_hand(page))
            for (PageNumber next = page + 1; next < bound && next - page < kPagesAhead; ++next)
                source.fetch_too(next);
        to.write(page, source.read(page));
    }
}

void PageOverlay::fetch_all(PageSet& pages, PageNumber bound) {
    for (PageNumber page = 0; page < bound; ++page) pages.fetch_too(page);
    if (!wanted.empty()) throw PageIsCold{};
}

void PageOverlay::store(PageSet& pages) {
    static_cast<Set&>(pages).store();
    if (open_changes_ == 0) forget_changes();
}

void PageOverlay::store() {
    for (size_t i = 0; i < sets_in_use_; ++i) sets_[i]->store();
    if (__builtin_expect(stream_ != nullptr, 0)) finish_streaming(true);
    luck = sets_in_use_ = 0;
    forget_changes();
}

void PageOverlay::drop() {
    for (size_t i = 0; i < sets_in_use_; ++i) sets_[i]->drop();
    if (stream_ != nullptr) finish_streaming(false);
    luck = sets_in_use_ = 0;
    forget_changes();
}

void PageOverlay::undo_step() {
    for (size_t i = 0; i < sets_in_use_; ++i) sets_[i]->undo_step();
}

void PageOverlay::forget_changes() {
    if (changes_in_use_ == 0) return;
    if (has_copies_ || splices_.size() > kKeptChanges || replaced_.size() > kKeptBytes) release_scratch();
    splices_.clear();
    replaced_.clear();
    changes_in_use_ = 0;
}

/// Frees what a large command has left.
[[gnu::noinline]] void PageOverlay::release_scratch() {
    has_copies_ = false;
    if (replaced_.capacity() > 2 * kMostReplaced) replaced_.release();
    release_if_large(splices_, splices_of_page_);
    if (changes_.size() > kKeptChanges) {
        changes_.resize(kKeptChanges);
        changes_.shrink_to_fit();
    }
    for (size_t i = 0; i < std::min(changes_in_use_, changes_.size()); ++i) {
        PageChange& change = *changes_[i];
        if (change.bytes.capacity() > kKeptBytes) std::string().swap(change.bytes);
        if (change.before.capacity() > kKeptBytes) std::string().swap(change.before);
    }
}

}  // namespace torc
