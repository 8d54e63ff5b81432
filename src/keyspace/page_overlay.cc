#include "keyspace/page_overlay.h"

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstring>
#include <map>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/hashing/hash.h"
#include "base/prefetch.h"
#include "base/random/thread_rng.h"
#include "base/scratch.h"
#include "engine/index/hash_index.h"
#include "keyspace/cold_fetch.h"
#include "keyspace/key_refused.h"
#include "keyspace/keyspace.h"
#include "keyspace/load_in_place.h"
#include "keyspace/page_draft.h"
#include "keyspace/page_snapshots.h"
#include "keyspace/stored_pages.h"
#include "types/common/page_edits.h"

namespace torc {
namespace {

constexpr size_t kFewChanges = 8;         // up to this many are searched linearly
constexpr size_t kKeptChanges = 64;       // their memory is kept after a large command
constexpr size_t kKeptBytes = 1 << 14;    // for each kept change
constexpr size_t kMaxReplaced = 1 << 16;  // bytes in one EXEC; beyond it, pages are copied
constexpr size_t kMaxSearched = 1024;     // bytes of a page; larger ones are of lists, and walked
constexpr PageNumber kPagesAhead = 256;   // fetched together when all are copied
constexpr size_t kMaxPrefetched = 128;    // pages at a time
constexpr size_t kChangesAhead = 8;       // prefetched while the changes are stored
constexpr uint32_t kNoSplice = PageChange::kNoSplice;

// As parts of maxmemory: the pages that are fetched before streaming begins, and those of one window.
constexpr uint64_t kFetchedShare = 8, kWindowShare = 32;
constexpr uint64_t kMaxWindowBytes = 16 << 20;
constexpr uint64_t kBesideStreamedPage = 64;  // its record's header, its name and the note of it
constexpr uint64_t kBesideChangedPage = 512;  // what it takes to undo its changes, about

constexpr std::string_view kResultTooLarge = "OOM the result of this command is larger than 'maxmemory'";
constexpr std::string_view kNoRoomForDraft =
    "OOM this command changes more of a value than 'maxmemory' allows, and the disk takes no copy of it";

}  // namespace

/// The overlay's cache has only pages whose bytes are in their records, so a hit needs no look at `changes_`.
class PageOverlay::Set final : public PageSet {
  public:
    explicit Set(PageOverlay& overlay) : overlay_(overlay) {}

    bool begin_stream(std::string_view changed_key) override;
    bool begin_growth(std::string_view key, PageNumber bound, PageNumber new_bound) override;
    void end_stream() override;
    void hold(size_t bytes) override;
    void pass() override;

    /// Also drops cached pages whose records may have gone.
    void aim(SpaceId db, SlotId slot, uint64_t collection) {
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
            const Entry* entry = resident(page);
            if (entry == nullptr) entry = load_stray(page);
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
                              overlay_.replaced_.size() < kMaxReplaced;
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

    void throw_damaged() override { throw PageIsDamaged{}; }

    uint64_t random_seed() override {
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
        if (!found.address.is_in_table() || overlay_.may_run_again())
            return found.state != Lookup::State::absent;
        return is_stored(overlay_.store_, db_, PageName(collection_, page).ref(slot_, seed_));
    }

    void fetch_too(PageNumber page) override {
        if (overlay_.cold.is_skipped || !overlay_.may_run_again() || find(page) != nullptr) return;
        const Lookup found = look_up(page);
        if (found.state == Lookup::State::cold) want(page, found.address);
    }

    void prefetch(PageNumber page) override {
        if (const Entry* const entry = cached(page)) return __builtin_prefetch(entry->record);
        if (table_ == nullptr || prefetched_.size() == kMaxPrefetched) return;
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
        for (size_t i = 0; i < changes_.size(); ++i) {
            if (i + 2 * kChangesAhead < changes_.size()) prefetch_changes_after(i);
            PageChange* const change = changes_[i];
            const PageName name(collection_, change->number);
            const KeyRef key{name.bytes(), change->hash, slot_};
            if (change->copied)
                store_copy(*change, key);
            else if (change->last_splice != kNoSplice)
                log_splices(*change, key);
            // The next pages' records then reuse its memory.
            if (changes_.size() > kKeptChanges) std::string().swap(change->bytes);
        }
        forget();
        cached_at_ = moment();
    }

    void drop() {
        for (PageChange* const change : changes_) take_back(*change, kNoSplice);
        forget();
    }

    bool is_changed(PageNumber page) { return find(page) != nullptr; }

    using Changes = std::map<PageNumber, std::optional<std::string>>;
    /// Undoes all changes, and returns the pages as they were with them. An erased page has no bytes.
    Changes take_changes() {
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
    friend class PageOverlay;
    friend class Stream;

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

    /// A command that changes thousands of pages has pushed the first ones out of the processor's cache.
    void prefetch_changes_after(size_t index) const {
        __builtin_prefetch(changes_[index + 2 * kChangesAhead]);
        const PageChange& change = *changes_[index + kChangesAhead];
        __builtin_prefetch(change.record);
        if (const Record* const nearer = changes_[index + kChangesAhead / 2]->record)
            overlay_.store_.prefetch_for_change(slot_, nearer);
        if (table_ != nullptr) table_->prefetch_bucket(change.hash);
        if (!change.copied) return;
        __builtin_prefetch(change.bytes.data());
        prefetch_rest(change.bytes, kMaxSearched);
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
        prefetch_rest(record->value(), kMaxSearched);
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

    /// Damage can leave a page that its root doesn't count. If that is cold, a new page with its number would
    /// be counted twice. Returns null if there is none. A false positive of a table's filter costs a read.
    Entry* load_stray(PageNumber page) {
        Store& store = overlay_.store_;
        if (is_new_ || !store.has_cold(db_, shard_of(slot_))) return nullptr;
        if (look_up(page).state != Lookup::State::cold) return nullptr;
        (void)load_in_place(store, db_, PageName(collection_, page).ref(slot_, seed_));
        return resident(page);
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
        if (overlay_.may_run_again()) {
            want(page, address);
            throw PageIsCold{};
        }
        Store& store = overlay_.store_;
        const PageName name(collection_, page);
        const KeyRef key = name.ref(slot_, store.hash_seed());
        std::vector<LogAddress> not_these;
        bool has_met_io_error = false;
        for (Lookup found{Lookup::State::cold, nullptr, address};;) {
            const auto stored = store.read(db_, key, found.address);
            if (!stored || !store.install(db_, key, found.address, *stored)) {
                if (stored && stored->key == key.bytes) throw PageIsDamaged{};
                has_met_io_error |= !stored && stored.error().kind != ErrorKind::corrupt;
                not_these.push_back(found.address);
            }
            found = store.lookup_except(db_, key, not_these);
            if (found.state == Lookup::State::absent) throw PageIsDamaged{has_met_io_error};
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

    PageOverlay& overlay_;
    SpaceId db_ = 0;  // of the pages
    SlotId slot_ = 0;
    uint64_t collection_ = 0;
    PageCache::Epoch epoch_ = 0;
    uint64_t seed_ = 0;
    HashIndex* table_ = nullptr;  // null: the database had no pages
    const ShardLock* lock_ = nullptr;
    Moment cached_at_;
    bool is_new_ = false;       // the running command has created the collection
    bool was_written_ = false;  // since the last prefetch, so the next pages will probably change too
    std::vector<PageChange*> changes_;
    boost::unordered_flat_map<PageNumber, PageChange*> by_number_;  // only when there are more than a few
    std::vector<Prefetched> prefetched_;
};

/// Serves commands that go through more pages than fit into memory (types/common/page_stream.h).
///
/// Such a command first fetches pages as any other does. Once those fill an eighth of maxmemory, it reads the
/// rest in place, and unloads them again window by window.
///
/// Changed pages can't be unloaded, because a command's changes reach the log in one frame. When they become
/// too many, the value is copied to a draft (page_draft.h).
/// The command goes on in the draft, whose pages are logged and unloaded window by window. Its last frame
/// gives the key the draft and condemns the old pages, so the command is still atomic.
class PageOverlay::Stream {
  public:
    explicit Stream(PageOverlay& overlay)
        : overlay_(overlay),
          store_(overlay.store_),
          maxmemory_(store_.maxmemory()),
          window_bytes_(std::min(maxmemory_ / kWindowShare, kMaxWindowBytes)) {}

    /// True for a command that runs by itself on a single server. The changes of an EXEC or a script must
    /// stay undoable step by step, and a cluster's replicas repeat changes in the same pages.
    bool stands_alone() const { return !overlay_.cold.read_in_place && !overlay_.is_on_cluster; }

    void open(Set& set, std::string_view changed_key) {
        is_open_ = true;
        result_bytes_ = 0;
        changed_ = changed_key.data() != nullptr && stands_alone() ? &set : nullptr;
        key_ = changed_key;
        if (changed_ != nullptr && overlay_.cold.fetch != nullptr) adopt_fetched_pages(set);
    }
    /// The command stands alone.
    void open_in_draft(Set& set, std::string_view key, PageNumber bound, PageNumber new_bound) {
        open(set, key);
        if (!draft_) move_to_draft(bound);
        draft_->cover(new_bound);
    }
    void close() { is_open_ = false; }

    void note_read(Set& set, PageNumber page, size_t bytes) {
        if (!is_open_) return;
        read_.emplace_back(&set, page);
        read_bytes_ += bytes + kBesideStreamedPage;
    }

    void hold(size_t bytes) {
        result_bytes_ += bytes;
        if (result_bytes_ > maxmemory_ && stands_alone()) refuse(kResultTooLarge);
    }

    void pass() {
        const uint64_t max_changed_bytes = draft_ ? window_bytes_ : maxmemory_ / kFetchedShare;
        if (!is_open_ || (read_bytes_ <= window_bytes_ && undo_bytes() <= max_changed_bytes)) return;
        unload_read_pages();
        if (changed_ != nullptr && draft_)
            write_changes(changed_->take_changes());
        else if (changed_ != nullptr && changed_bytes_ + undo_bytes() > max_changed_bytes)
            move_to_draft_if_worth();
        overlay_.renew_caches();
    }

    /// Makes the draft: the set's pages with the command's changes so far. `replaces`: the old pages won't be
    /// used again, so they are unloaded.
    uint64_t make_draft(Set& from, PageNumber bound, DbId db, const KeyRef& key, bool replaces) {
        draft_.emplace(store_, db, key, overlay_.now_ms_).cover(bound);
        const StoredPages stored(store_, from.slot_, from.collection_, nullptr, static_cast<DbId>(from.db_));
        for (PageNumber page = 0; page < bound; ++page) {
            if (!from.is_changed(page)) {
                PageCopy copy = stored.copy(page);
                if (copy.state == PageCopy::State::damaged) throw PageIsDamaged{};
                if (copy.state == PageCopy::State::found) draft_->set(page, std::move(copy.bytes));
                if (replaces) unload_unless_changed(from, page);
            } else if (from.is_at_hand(page)) {
                draft_->set(page, std::string(from.read(page)));
            }
            if (draft_->unwritten_bytes() > window_bytes_) write_draft();
        }
        write_draft();
        return draft_->collection();
    }

    void finish(bool is_stored) {
        if (draft_) draft_->finish(overlay_.batch_, is_stored);
    }

  private:
    /// Takes the command back, which ends this object.
    [[noreturn]] void refuse(std::string_view error) {
        overlay_.drop();
        throw KeyRefused{error};
    }

    /// Buffers grow by doubling, so they may take twice their contents.
    uint64_t undo_bytes() const {
        if (changed_ == nullptr) return 0;
        return 2 * (overlay_.replaced_.size() + overlay_.splices_.size() * sizeof(Splice)) +
               (draft_ ? overlay_.open_changes_ * kBesideChangedPage : 0);
    }

    /// The pages that were fetched before streaming began leave memory with the first window.
    void adopt_fetched_pages(Set& set) {
        for (const ColdFetch::Pin& pin : overlay_.cold.fetch->pins()) {
            if (pin.db != set.db_ || load_le<uint64_t>(pin.name.data()) != set.collection_) continue;
            store_.unpin(pin.db, make_key_ref(pin.name, pin.slot, store_.hash_seed()));
            read_.emplace_back(&set, load_le<PageNumber>(pin.name.data() + sizeof set.collection_));
        }
    }

    /// Returns the memory that a changed page keeps, and 0 for any other.
    size_t unload_unless_changed(Set& set, PageNumber page) {
        const PageName name(set.collection_, page);
        Record* const record = store_.lookup(set.db_, name.ref(set.slot_, store_.hash_seed())).record;
        if (record == nullptr) return 0;
        if (set.is_changed(page)) return record->value_size() + kBesideChangedPage;
        store_.unload(set.db_, set.slot_, record);
        return 0;
    }

    void unload_read_pages() {
        for (const auto& [set, page] : read_) changed_bytes_ += unload_unless_changed(*set, page);
        read_.clear();
        read_bytes_ = 0;
    }

    /// A draft costs a copy of the whole value. A change to a small part of a huge one may fill maxmemory
    /// instead.
    void move_to_draft_if_worth() {
        const Record& root = *store_.lookup(database_of_key(), make_key_ref(key_, store_.hash_seed())).record;
        PageNumber bound = page_owner(root.type(), root.value())->bound;
        if (changed_bytes_ + undo_bytes() < maxmemory_ && overlay_.open_changes_ < bound / 256) return;
        while (changed_->is_changed(bound)) ++bound;  // pages that the command has added
        move_to_draft(bound);
    }

    DbId database_of_key() const {
        const auto moved = store_.moved_keys().find(changed_->collection_);
        return moved ? moved->place.db : static_cast<DbId>(changed_->db_);
    }

    void move_to_draft(PageNumber bound) {
        const DbId db = database_of_key();
        const KeyRef key = make_key_ref(key_, store_.hash_seed());
        const uint64_t collection = make_draft(*changed_, bound, db, key, true);
        overlay_.undo_step();  // a command that stands alone is one step
        if (overlay_.open_changes_ == 0) overlay_.forget_changes();
        for (PageNumber page = 0; page < bound; ++page) unload_unless_changed(*changed_, page);
        changed_->aim(db, key.slot, collection);
    }

    void write_changes(const Set::Changes& changes) {
        if (!changes.empty()) draft_->cover(changes.rbegin()->first + 1);
        for (const auto& [page, bytes] : changes) {
            draft_->set(page, bytes);
            if (draft_->unwritten_bytes() > window_bytes_) write_draft();
        }
        write_draft();
    }

    void write_draft() {
        if (!draft_->write()) refuse(kNoRoomForDraft);
    }

    PageOverlay& overlay_;
    Store& store_;
    const uint64_t maxmemory_, window_bytes_;
    bool is_open_ = false;
    std::vector<std::pair<Set*, PageNumber>> read_;  // from disk, in this window
    uint64_t read_bytes_ = 0;
    uint64_t changed_bytes_ = 0;  // of pages that earlier windows could not unload
    uint64_t result_bytes_ = 0;
    Set* changed_ = nullptr;  // the set that may move to a draft, and its key
    std::string key_;
    std::optional<PageDraft> draft_;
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
    set.is_new_ = false;
    return set;
}

PageSet& PageOverlay::create(SpaceId db, SlotId slot) {
    auto& set = static_cast<Set&>(open(db, slot, thread_rng().next()));
    set.is_new_ = true;
    return set;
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
    if (replaced_.capacity() > 2 * kMaxReplaced) replaced_.release();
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

bool PageOverlay::reads_some_in_place() const {
    return cold.fetch != nullptr && cold.fetch->reads_in_place != 0;
}

/// Nothing of the command has reached the store so far.
bool PageOverlay::may_run_again() const {
    return !cold.read_in_place && !batch_.is_touched() && !reads_some_in_place() && stream_ == nullptr;
}

/// Returns false while the command should fetch pages in the usual way, or needs none.
bool PageOverlay::start_streaming(const Set& set) {
    if (stream_ != nullptr) return true;
    const bool may_fetch = !cold.read_in_place && !batch_.is_touched();
    if (may_fetch && cold.fetch == nullptr) return false;
    const uint64_t maxmemory = store_.maxmemory();
    if (maxmemory == 0 || !store_.log_enabled() || !store_.has_cold(set.db_, shard_of(set.slot_)))
        return false;
    if (may_fetch && cold.fetch->page_bytes < maxmemory / kFetchedShare) return false;
    if (cold.fetch != nullptr) cold.fetch->reads_in_place = 0;  // those would be pinned
    stream_ = std::make_unique<Stream>(*this);
    return true;
}

void PageOverlay::note_streamed(Set& set, PageNumber page, size_t bytes) {
    stream_->note_read(set, page, bytes);
}

void PageOverlay::finish_streaming(bool is_stored) {
    stream_->finish(is_stored);
    stream_.reset();
}

std::optional<uint64_t> PageOverlay::copy_in_steps(PageSet& from, PageNumber bound, DbId db,
                                                   const KeyRef& key) {
    auto& set = static_cast<Set&>(from);
    if (cold.read_in_place || is_on_cluster || !start_streaming(set)) return std::nullopt;
    return stream_->make_draft(set, bound, db, key, false);
}

bool PageOverlay::Set::begin_stream(std::string_view changed_key) {
    if (!overlay_.start_streaming(*this)) return false;
    overlay_.stream_->open(*this, changed_key);
    return true;
}

bool PageOverlay::Set::begin_growth(std::string_view key, PageNumber bound, PageNumber new_bound) {
    constexpr PageNumber kMinGrowthFactor = 4;  // a draft begins with a copy of the present pages
    const uint64_t maxmemory = overlay_.store_.maxmemory();
    if (maxmemory == 0 || !overlay_.store_.log_enabled() || overlay_.cold.read_in_place ||
        overlay_.is_on_cluster)
        return false;
    if (new_bound / kMinGrowthFactor < bound ||
        (new_bound - bound) * kBesideChangedPage <= maxmemory / kWindowShare)
        return false;
    if (overlay_.cold.fetch != nullptr) overlay_.cold.fetch->reads_in_place = 0;  // those would be pinned
    if (overlay_.stream_ == nullptr) overlay_.stream_ = std::make_unique<Stream>(overlay_);
    overlay_.stream_->open_in_draft(*this, key, bound, new_bound);
    return true;
}

void PageOverlay::Set::end_stream() {
    if (overlay_.stream_ != nullptr) overlay_.stream_->close();
}

void PageOverlay::Set::hold(size_t bytes) {
    overlay_.stream_->hold(bytes);
}

void PageOverlay::Set::pass() {
    if (__builtin_expect(overlay_.stream_ != nullptr, 0)) overlay_.stream_->pass();
}

}  // namespace torc
