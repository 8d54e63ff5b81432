#include "keyspace/page_overlay.h"

#include <algorithm>
#include <array>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstring>
#include <span>

#include "base/check.h"
#include "base/hash.h"
#include "base/prefetch.h"
#include "base/rng.h"
#include "base/scratch.h"
#include "base/thread_rng.h"
#include "keyspace/cold_fetch.h"
#include "keyspace/page_snapshots.h"

namespace torc {
namespace {

constexpr size_t kFewChanges = 8;          // searched one by one
constexpr size_t kKeptChanges = 64;        // with their memory, after a large command
constexpr size_t kKeptBytes = 1 << 14;     // of each
constexpr size_t kMostReplaced = 1 << 16;  // by whole pages of one EXEC; then they're copies
constexpr size_t kMostSearched = 1024;     // bytes of a page; larger ones are of lists, and walked
constexpr PageNumber kPagesAhead = 256;    // fetched together when all are copied

}  // namespace

class PageOverlay::Set final : public PageSet {
  public:
    explicit Set(PageOverlay& overlay) : overlay_(overlay) {}

    void aim(SpaceId db, SlotId slot, uint64_t collection) {
        const bool goes_on = is(db, slot, collection) && seen_at_ == moment(slot);
        if (!goes_on) seen_ = {};
        db_ = pages_of(db);
        slot_ = slot;
        collection_ = collection;
    }
    bool is(SpaceId db, SlotId slot, uint64_t collection) const {
        return collection_ == collection && slot_ == slot && db_ == pages_of(db);
    }

    uint64_t collection() const override { return collection_; }

    std::string_view read(PageNumber page) override {
        if (const Change* const change = find(page)) {
            TORC_CHECK(!change->erased);
            return change->copied ? std::string_view(change->bytes) : change->record->value();
        }
        return record(page)->value();
    }

    std::string& edit(PageNumber page) override {
        Change* change = find(page);
        change = change != nullptr ? &again(*change) : &add(page, record(page));
        if (!change->copied) change->bytes.assign(change->record->value());
        change->copied = true;
        return change->bytes;
    }

    std::string& make(PageNumber page) override {
        Change* change = find(page);
        change = change != nullptr ? &again(*change) : &add(page, record_if_any(page));
        change->erased = false;
        change->copied = true;
        change->bytes.clear();
        return change->bytes;
    }

    void write(PageNumber page, std::string_view bytes) override {
        const Change* const change = find(page);
        const Record* const record = change != nullptr ? change->record : record_if_any(page);
        const bool in_place = record != nullptr && (change == nullptr || !change->copied) &&
                              overlay_.replaced_.size() < kMostReplaced;
        if (!in_place) return PageSet::write(page, bytes);
        char* const to = splice(page, 0, record->value_size(), bytes.size());
        if (!bytes.empty()) std::memcpy(to, bytes.data(), bytes.size());
    }

    char* splice(PageNumber page, size_t offset, size_t removed, size_t added) override {
        Change* change = find(page);
        change = change != nullptr ? &again(*change) : &add(page, record(page));
        if (change->copied) {
            if (added != removed) change->bytes.replace(offset, removed, added, '\0');
            return change->bytes.data() + offset;
        }
        const std::string_view value = change->record->value();
        if (change->logged_size == kNotSpliced) change->logged_size = value.size();
        if (removed != 0) overlay_.replaced_.append(value.data() + offset, removed);
        overlay_.splices_.push_back({this, change, offset, added, removed});
        return splice_record(*change, offset, removed, added);
    }
    char* splice_record(Change& change, size_t offset, size_t removed, size_t added) {
        if (!change.record->splice_in_place(offset, removed, added)) {
            const PageName name(collection_, change.number);
            change.record =
                overlay_.store_.splice_value(overlay_.batch_, db_, {name.bytes(), change.hash, slot_},
                                             change.record, offset, removed, added);
            seen(change.number) = {change.record, change.hash, change.number};
        }
        return change.record->mutable_value() + offset;
    }

    void erase(PageNumber page) override {
        Change* change = find(page);
        change = change != nullptr ? &again(*change) : &add(page, record(page));
        change->erased = true;
        change->copied = true;
        change->bytes.clear();
    }

    uint64_t luck() override {
        if (overlay_.luck == 0) overlay_.luck = thread_rng().next() | 1;
        return overlay_.luck;
    }

    bool is_at_hand(PageNumber page) override {
        const Change* const change = find(page);
        return change != nullptr ? !change->erased : record_if_any(page) != nullptr;
    }

    bool is_there(PageNumber page) {
        const Change* const change = find(page);
        return change != nullptr ? !change->erased : look_up(page).state != Lookup::State::absent;
    }

    void fetch_too(PageNumber page) override {
        if (!overlay_.may_run_anew() || find(page) != nullptr) return;
        const Lookup found = look_up(page);
        if (found.state == Lookup::State::cold) want(page, found.address);
    }

    void store() {
        Store& store = overlay_.store_;
        for (Change* const change : changes_) {
            const PageName name(collection_, change->number);
            const KeyRef key{name.bytes(), change->hash, slot_};
            if (!change->copied) {
                if (change->logged_size != kNotSpliced)
                    store.touch_value(overlay_.batch_, db_, key, change->record, change->logged_size);
                continue;
            }
            // The store takes its size for that of the copy in the log.
            if (change->logged_size != kNotSpliced && change->logged_size != change->record->value_size())
                splice_record(*change, 0, change->record->value_size(), change->logged_size);
            if (!change->erased)
                store.put(overlay_.batch_, db_, key, change->record, kPageType, change->bytes, kNoExpiry);
            else if (change->record != nullptr)
                store.erase(overlay_.batch_, db_, key, change->record, Store::Removal::deleted);
            seen(change->number).record = nullptr;
        }
        forget();
        seen_at_ = moment(slot_);
    }

    void forget() {
        // Clearing a map costs its buckets, which a large command has left many of.
        if (changes_.size() > kKeptChanges) {
            boost::unordered_flat_map<PageNumber, Change*>().swap(by_number_);
            release_if_large(changes_);
        } else if (changes_.size() > kFewChanges) {
            by_number_.clear();
        }
        changes_.clear();
    }

    void undo_step() {
        std::erase_if(changes_, [&](Change* change) {
            if (change->step != overlay_.step_) return false;
            if (!change->was_there) return true;
            change->bytes = std::move(change->before);
            change->erased = change->was_erased;
            change->copied = change->was_copied;
            return false;
        });
        by_number_.clear();
        if (changes_.size() > kFewChanges)
            for (Change* const change : changes_) by_number_.emplace(change->number, change);
    }

  private:
    Change* find(PageNumber page) {
        if (changes_.size() > kFewChanges) {
            const auto found = by_number_.find(page);
            return found == by_number_.end() ? nullptr : found->second;
        }
        for (Change* const change : changes_)
            if (change->number == page) return change;
        return nullptr;
    }

    /// `record`: what was looked up just now.
    Change& add(PageNumber page, Record* record) {
        if (overlay_.snapshots != nullptr)
            overlay_.snapshots->preserve(overlay_.store_, slot_, collection_, page);
        Change& change = overlay_.new_change();
        change.number = page;
        change.hash = hash_;
        change.record = record;
        change.logged_size = kNotSpliced;
        change.erased = false;
        change.copied = false;
        change.step = overlay_.step_;
        change.was_there = false;
        changes_.push_back(&change);
        if (changes_.size() == kFewChanges + 1)
            for (Change* const each : changes_) by_number_.emplace(each->number, each);
        else if (changes_.size() > kFewChanges)
            by_number_.emplace(page, &change);
        return change;
    }

    Change& again(Change& change) {
        if (change.step == overlay_.step_) return change;
        change.step = overlay_.step_;
        change.was_there = true;
        change.was_erased = change.erased;
        change.was_copied = change.copied;
        if (change.copied) change.before = change.bytes;
        return change;
    }

    Lookup look_up(PageNumber page) {
        const PageName name(collection_, page);
        const KeyRef key = name.ref(slot_, overlay_.store_.hash_seed());
        hash_ = key.hash;
        ColdFetch* const earlier = overlay_.cold.fetch;
        return earlier == nullptr ? overlay_.store_.lookup(db_, key)
                                  : overlay_.store_.lookup_except(db_, key, earlier->not_these());
    }

    Record* record(PageNumber page) {
        if (Record* const known = record_seen(page)) return known;
        const Lookup found = look_up(page);
        if (found.state == Lookup::State::absent) throw PageIsDamaged{};
        Record* const record =
            found.state == Lookup::State::resident ? found.record : fetch(page, found.address);
        seen(page) = {record, hash_, page};
        prefetch_rest(record->value(), kMostSearched);
        overlay_.store_.touch(record, overlay_.now_ms_);
        return record;
    }
    /// Null when there's none in RAM.
    Record* record_if_any(PageNumber page) {
        Record* const known = record_seen(page);
        return known != nullptr ? known : look_up(page).record;
    }
    Record* record_seen(PageNumber page) {
        const Seen& last = seen(page);
        if (last.record == nullptr || last.page != page) return nullptr;
        hash_ = last.hash;
        return last.record;
    }

    void want(PageNumber page, LogAddress address) {
        const PageName name(collection_, page);
        overlay_.wanted.push_back({db_, slot_, std::string(name.bytes()), address});
    }

    Record* fetch(PageNumber page, LogAddress address) {
        if (overlay_.may_run_anew()) {
            want(page, address);
            throw PageIsCold{};
        }
        Store& store = overlay_.store_;
        const PageName name(collection_, page);
        const KeyRef key = name.ref(slot_, store.hash_seed());
        std::vector<LogAddress> not_these;
        for (Lookup found{Lookup::State::cold, nullptr, address};;) {
            const auto stored = store.segments().read(found.address, 0);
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
            }
            return found.record;
        }
    }

    /// A page that was read, and the hash of its name.
    struct Seen {
        Record* record = nullptr;
        uint64_t hash = 0;
        PageNumber page = 0;
    };
    Seen& seen(PageNumber page) { return seen_[page % seen_.size()]; }

    /// While it's the same, records are where they were: the next command of a client often wants the same
    /// pages.
    struct Moment {
        uint64_t hold = 0, destroyed = 0;
        bool operator==(const Moment&) const = default;
    };
    Moment moment(SlotId slot) const {
        return {overlay_.store_.shard_lock(shard_of(slot)).hold(), Record::destroyed()};
    }

    PageOverlay& overlay_;
    SpaceId db_ = 0;  // of the pages
    SlotId slot_ = 0;
    uint64_t collection_ = 0;
    std::vector<Change*> changes_;
    boost::unordered_flat_map<PageNumber, Change*> by_number_;  // only when there are more than a few
    std::array<Seen, 11> seen_;  // an odd number: a share has every second or fourth page
    Moment seen_at_;
    uint64_t hash_ = 0;  // of the name that was looked up just now
};

PageOverlay::PageOverlay(Store& store, WriteBatch& batch, const int64_t& now_ms)
    : store_(store), batch_(batch), now_ms_(now_ms) {}
PageOverlay::~PageOverlay() = default;

PageOverlay::Change& PageOverlay::new_change() {
    if (changes_in_use_ == changes_.size()) changes_.push_back(std::make_unique<Change>());
    return *changes_[changes_in_use_++];
}

bool PageOverlay::reads_some_in_place() const {
    return cold.fetch != nullptr && cold.fetch->reads_in_place != 0;
}

/// Nothing of the command has reached the store so far.
bool PageOverlay::may_run_anew() const {
    return !cold.read_in_place && !batch_.is_touched() && !reads_some_in_place();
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
    Set& set = static_cast<Set&>(pages);
    set.store();
    for (Splice& splice : std::span(splices_).subspan(step_splices_))
        if (splice.set == &set) splice.change = nullptr;
    while (splices_.size() > step_splices_ && splices_.back().change == nullptr)
        take_back(splices_.size() - 1);
}

void PageOverlay::store() {
    for (size_t i = 0; i < sets_in_use_; ++i) sets_[i]->store();
    splices_.clear();
    drop();
}

void PageOverlay::drop() {
    take_back(0);
    luck = 0;
    for (size_t i = 0; i < sets_in_use_; ++i) sets_[i]->forget();
    sets_in_use_ = 0;
    step_splices_ = 0;
    replaced_.clear();
    if (replaced_.capacity() > kMostReplaced) std::string().swap(replaced_);
    if (changes_.size() > kKeptChanges) {
        changes_.resize(kKeptChanges);
        changes_.shrink_to_fit();
    }
    release_if_large(splices_);
    for (size_t i = 0; i < std::min(changes_in_use_, changes_.size()); ++i) {
        Change& change = *changes_[i];
        if (change.bytes.capacity() > kKeptBytes) std::string().swap(change.bytes);
        if (change.before.capacity() > kKeptBytes) std::string().swap(change.before);
    }
    changes_in_use_ = 0;
}

/// All changes in records from this one on, the last first.
void PageOverlay::take_back(size_t first_splice) {
    while (splices_.size() > first_splice) {
        const Splice splice = splices_.back();
        splices_.pop_back();
        const size_t kept = replaced_.size() - splice.removed;
        if (splice.change != nullptr) {
            char* const at =
                splice.set->splice_record(*splice.change, splice.offset, splice.added, splice.removed);
            if (splice.removed != 0) std::memcpy(at, replaced_.data() + kept, splice.removed);
        }
        replaced_.resize(kept);
    }
}

void PageOverlay::undo_step() {
    take_back(step_splices_);
    for (size_t i = 0; i < sets_in_use_; ++i) sets_[i]->undo_step();
}

}  // namespace torc
