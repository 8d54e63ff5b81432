#include "keyspace/keyspace.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <mutex>
#include <set>

#include "base/check.h"
#include "base/hashing/hash.h"
#include "cluster/wire/slots.h"
#include "keyspace/expired_as.h"
#include "keyspace/key_refused.h"
#include "keyspace/load_in_place.h"
#include "keyspace/page_draft.h"
#include "keyspace/stored_pages.h"
#include "repl/paged/paged_cell.h"
#include "types/hash/hash_value.h"
#include "types/large_string.h"

namespace torc {
namespace {

/// What an index entry takes of its bucket on average, for MEMORY USAGE.
constexpr uint64_t kIndexBytesPerKey = 12;

/// Strings in parts that the running command reads as wholes, until finish(). A set, because a command may name
/// one key any number of times.
thread_local std::set<std::string> whole_strings;

}  // namespace

void drop_whole_strings() {
    if (!whole_strings.empty()) whole_strings.clear();
}

KeyRef make_key_ref(std::string_view key, uint64_t seed) {
    return {key, hash64(key, seed), key_slot(key)};
}

KeyRef make_key_ref(std::string_view name, SlotId slot, uint64_t seed) {
    return {name, hash64(name, seed), slot};
}

int64_t StoreKeyspace::key_expiry(const Record* record) {
    if (record->has_expiry() && record->type() == ValueType::hash)
        if (const auto end = hash_end(record->value())) return end->key_expire_at_ms;
    return record->expire_at_ms();
}

KeyRef StoreKeyspace::other_ref(std::string_view key) {
    const auto& known = run_.known;
    for (size_t tries = 0; tries < 2 && tries < known.size(); ++tries) {
        if (run_.next_known >= known.size()) run_.next_known = 0;
        const KeyRef& candidate = known[run_.next_known];
        if (candidate.bytes.data() == key.data() && candidate.bytes.size() == key.size()) return candidate;
        ++run_.next_known;
    }
    return make_key_ref(key, run_.store.hash_seed());
}

Record* StoreKeyspace::record(const KeyRef& key) {
    // By place and hash: a command may look for several keys from one buffer of its own.
    if (cached_.bytes.data() == key.bytes.data() && cached_.bytes.size() == key.bytes.size() &&
        cached_.hash == key.hash && key.bytes.data() != nullptr)
        return cached_record_;
    Lookup found = run_.store.lookup(physical_, key);
    // A command that holds all locks may look at keys that it hasn't named.
    if (found.state == Lookup::State::cold && run_.locks.holds_all() &&
        load_in_place(run_.store, physical_, key))
        found = run_.store.lookup(physical_, key);
    cached_ = key;
    // A cold entry here is one whose fetch proved it to be another key's, or nobody's.
    cached_record_ = found.state == Lookup::State::resident ? found.record : nullptr;
    return cached_record_;
}

Record* StoreKeyspace::live_record(const KeyRef& key) {
    Record* found = record(key);
    if (found == nullptr || !found->has_expiry() || found->expire_at_ms() > run_.expiry_now_ms()) return found;
    if (run_.keeps_expired) return nullptr;
    note_expired(key.bytes, found->type(), found->value(), found->expire_at_ms());
    if (found->type() == ValueType::stream) note_ready(key.bytes);
    keep_past(key);
    run_.store.erase(run_.batch, physical_, key, found, Store::Removal::expired);
    if (run_.watches.any(key.shard())) run_.watches.touch_expired(key.shard(), watch_db(), key.bytes);
    KeyspaceCounters::add(run_.counters.expired);
    cached_record_ = nullptr;
    return nullptr;
}

Record* StoreKeyspace::existing(std::string_view key) {
    Record* found = live_record(ref(key));
    TORC_CHECK(found != nullptr);
    return found;
}

void StoreKeyspace::take(std::string_view key) {
    const KeyRef at = make_key_ref(key, run_.store.hash_seed());
    run_.locks.widen(at.shard());
    if (load_in_place(run_.store, physical_, at)) return;
    // The command would take the key for absent. The dispatcher has judged the keys that it names.
    if (std::ranges::find(run_.known, key, &KeyRef::bytes) == run_.known.end())
        throw KeyRefused{kUnreadableKey, run_.cells != nullptr ? std::optional<std::string>(key) : std::nullopt};
}

std::optional<Value> StoreKeyspace::look(std::string_view key, unsigned traces) {
    Record* found = live_record(ref(key));
    if ((traces & kCounted) != 0) count_look(key, found != nullptr);
    if (found == nullptr) return std::nullopt;
    if ((traces & kUsed) != 0 && run_.touch) run_.store.touch(found, run_.now_ms);
    const Value value{found->type(), found->value(), key_expiry(found)};
    return __builtin_expect(value.type == kLargeString, 0) ? shown_string(key, value, traces) : value;
}

Value StoreKeyspace::shown_string(std::string_view key, const Value& in_parts, unsigned traces) {
    if ((traces & kInParts) != 0) return in_parts;
    PageSet& parts = *pages(key, in_parts.bytes);
    if (LargeString::is_in_one_page(in_parts.bytes))
        return {ValueType::string, parts.read(0), in_parts.expire_at_ms};
    const LargeString text(parts, in_parts.bytes);
    // Who only asks about the key needs no more than a part that tells the encoding.
    const uint64_t shown = traces == kCounted ? std::min<uint64_t>(text.size(), LargeString::kPageBytes) : text.size();
    return {ValueType::string, *whole_strings.insert(text.copy(0, shown)).first, in_parts.expire_at_ms};
}

void StoreKeyspace::changed(const KeyRef& key) {
    KeyspaceCounters::add(run_.counters.changes);
    if (!run_.watches.any(key.shard())) return;
    const DatabaseKey watched = watched_as(key.bytes);
    run_.watches.touch(key.shard(), watched.db, watched.key);
}

/// Changes the record of a value in pages in place. Returns false if more than the counts in it would change.
bool StoreKeyspace::put_head(const KeyRef& key, Record& old, ValueType type, std::string_view bytes,
                             int64_t expire_at_ms) {
    constexpr size_t kNamesPages = 9;  // the layout byte and the collection
    const std::string_view before = old.value();
    if (old.type() != type || old.expire_at_ms() != expire_at_ms || before.size() != bytes.size() ||
        !page_owner(type, bytes) || std::memcmp(before.data(), bytes.data(), kNamesPages) != 0 ||
        (type == ValueType::hash && has_expiring_fields(bytes)))
        return false;
    run_.store.note_change(&old, run_.now_ms);
    run_.store.tell_watcher(physical_, key);
    if (before == bytes) return true;  // the pages' changes give the command its place in the log
    std::memmove(old.mutable_value(), bytes.data(), bytes.size());
    run_.store.touch_value(run_.batch, physical_, key, &old, bytes.size());
    return true;
}

void StoreKeyspace::put(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms) {
    std::string with_expiry;
    if (const auto end = type == ValueType::hash ? hash_end(bytes) : std::nullopt) {
        if (end->key_expire_at_ms != expire_at_ms) bytes = with_expiry = with_key_expiry(bytes, expire_at_ms);
        if (expire_at_ms == kNoExpiry || end->last_field_ms < expire_at_ms) expire_at_ms = end->last_field_ms;
    }
    const KeyRef at = ref(key);
    Record* old = record(at);
    if (__builtin_expect(run_.news.any_wish(), 0)) {
        keep_past(at);
        const bool expired = old != nullptr && old->has_expiry() && old->expire_at_ms() <= run_.expiry_now_ms();
        if (expired) note_expired(key, old->type(), old->value(), old->expire_at_ms());
        const auto shown_type = [](ValueType stored) { return stored == kLargeString ? ValueType::string : stored; };
        if (old == nullptr || expired)
            note(KeyChange::What::added, key);
        else
            note(KeyChange::What::changed, key, shown_type(old->type()) != shown_type(type));
    }
    const bool ends_stream = old != nullptr && old->type() == ValueType::stream;
    if (!run_.pages.has_changes() || old == nullptr || !put_head(at, *old, type, bytes, expire_at_ms))
        cached_record_ = run_.store.put(run_.batch, physical_, at, old, type, bytes, expire_at_ms);
    if (old != nullptr && run_.touch) run_.store.touch(cached_record_, run_.now_ms);
    changed(at);
    if (type != ValueType::string || ends_stream) note_ready(key);
}

void StoreKeyspace::note_ready(std::string_view key) {
    if (!run_.has_waiting()) return;
    const DatabaseKey awaited = shown(key);
    run_.ready.emplace_back(awaited.db, awaited.key);
}

void StoreKeyspace::put_unannounced(std::string_view key, ValueType type, std::string_view bytes,
                                    int64_t expire_at_ms) {
    const size_t announced = run_.ready.size();
    put(key, type, bytes, expire_at_ms);
    run_.ready.resize(announced);
}

void StoreKeyspace::note_for_replicas(std::span<const std::string_view> words) {
    if (is_followed()) run_.news.for_replicas.emplace_back(words.begin(), words.end());
}

std::span<char> StoreKeyspace::edit(std::string_view key) {
    Record* found = existing(key);
    if (found->type() == kLargeString) {
        const auto whole = look(key, kNoTrace);
        put(key, ValueType::string, whole->bytes, whole->expire_at_ms);
        found = existing(key);
    }
    keep_past(ref(key));
    // The name is copied: the record may be replaced before finish().
    if (run_.edited.empty() || run_.edited.back().second != key || run_.edited.back().first != watch_db())
        run_.edited.emplace_back(watch_db(), key);
    note(KeyChange::What::changed, key);
    return {found->mutable_value(), found->value_size()};
}

void StoreKeyspace::mark_edited(std::string_view key) {
    Record* const found = existing(key);
    if (found->type() != ValueType::string) return;
    cached_record_ = run_.store.mark_edited(run_.batch, physical_, ref(key), found);
}

bool StoreKeyspace::is_edited(std::string_view key) {
    const Record* const found = existing(key);
    return found->type() == ValueType::string && found->edited();
}

void StoreKeyspace::finish() {
    run_.pages.store();
    drop_whole_strings();
    for (const auto& [logical, name] : run_.edited) {
        const DbId db = run_.store.physical_db(logical);
        const KeyRef at = make_key_ref(name, run_.store.hash_seed());
        const Lookup found = run_.store.lookup(db, at);
        if (found.state != Lookup::State::resident) continue;  // erased later in the same command
        run_.store.note_change(found.record, run_.now_ms);
        run_.store.touch_value(run_.batch, db, at, found.record, found.record->value_size());
        KeyspaceCounters::add(run_.counters.changes);
        if (run_.watches.any(at.shard())) run_.watches.touch(at.shard(), logical, name);
    }
    run_.edited.clear();
}

bool StoreKeyspace::erase(std::string_view key) {
    const KeyRef at = ref(key);
    Record* found = live_record(at);
    if (found == nullptr) return false;
    keep_past(at);
    if (found->type() == ValueType::stream) note_ready(key);  // its groups' readers are told
    run_.store.erase(run_.batch, physical_, at, found, Store::Removal::deleted);
    cached_ = at;
    cached_record_ = nullptr;
    changed(at);
    note(KeyChange::What::removed, key);
    return true;
}

void StoreKeyspace::note_expired(std::string_view key, ValueType type, std::string_view bytes, int64_t expire_at_ms) {
    if (!run_.news.any_wish()) return;
    const DatabaseKey named = shown(key);
    KeyChange change = expired_as(named.db, named.key, type, bytes, expire_at_ms);
    if (const auto owner = pages_of_expired_fields(change, bytes); owner && run_.news.names_fields()) {
        const SlotId slot = ref(key).slot;
        const PagePlace home = run_.store.home_of_pages({physical_, slot}, owner->collection);
        if (home.slot != slot) run_.locks.widen(shard_of(home.slot));
        StoredPages stored(run_.store, home.slot, owner->collection, nullptr, home.db);
        CellPages of_cell(stored);
        add_expired_fields(change, bytes, run_.cells != nullptr ? of_cell.elements : of_cell.all);
    }
    // A cluster removes the value only when the command writes the key, which it may have missed before.
    auto& changes = run_.news.changes;
    auto at = changes.end();
    const auto first = changes.begin() + static_cast<ptrdiff_t>(run_.news.settled);
    if (run_.cells != nullptr)
        for (auto one = at; one != first && (--one)->what == KeyChange::What::missed;)
            if (one->db == change.db && one->key == change.key) at = one;
    changes.insert(at, std::move(change));
}

void StoreKeyspace::add_event(std::string_view key, std::string_view event) {
    if (!run_.news.any_wish()) return;
    const DatabaseKey named = shown(key);
    run_.news.changes.push_back({KeyChange::What::named, named.db, std::string(named.key), event});
}

void StoreKeyspace::set_expiry(std::string_view key, int64_t at_ms) {
    const KeyRef at = ref(key);
    Record* found = live_record(at);
    TORC_CHECK(found != nullptr);
    if (found->type() == ValueType::hash && hash_end(found->value()))
        return put(key, ValueType::hash, std::string(found->value()), at_ms);
    // An expiry that is changed once is likely to be changed again, and each change would log the whole string.
    if (found->type() == ValueType::string && found->has_expiry() &&
        found->value_size() > LargeString::kMaxBesideExpiry && run_.store.log_enabled())
        return put(key, kLargeString, LargeString::store_in_one_page(*pages(key, {}), found->value()), at_ms);
    keep_past(at);
    const bool edited = found->edited();
    cached_record_ = run_.store.set_expiry(run_.batch, physical_, at, found, at_ms);
    if (edited) mark_edited(key);
    changed(at);
    note(KeyChange::What::changed, key);
}

// ---- values larger than a page

// The dispatcher has locked the pages of the keys that a command names. So only a command with
// Store::kUndeclaredKeys, such as a script, can have to wait in widen().

void StoreKeyspace::tell_past(const KeyRef& key) {
    if (run_.store.has_moved_pages()) run_.locks.widen(shard_of(run_.store.home_of_key(physical_, key).slot));
    run_.past->keep(physical_, key);
}

PageSet& StoreKeyspace::open_pages(const KeyRef& key, uint64_t collection) {
    const PagePlace home = run_.store.home_of_pages({physical_, key.slot}, collection);
    if (__builtin_expect(home.slot != key.slot, 0)) run_.locks.widen(shard_of(home.slot));
    return run_.pages.open(home.db, home.slot, collection);
}

PageSet* StoreKeyspace::pages(std::string_view key, std::string_view record) {
    const KeyRef at = ref(key);
    const auto owner = page_owner(ValueType::list, record);
    if (!owner) return &run_.pages.create(physical_, at.slot);
    keep_past(at);  // pages change in place, before put() is called
    return &open_pages(at, owner->collection);
}

/// A copy of the value's record that names a copy of its pages.
std::string StoreKeyspace::with_own_pages(const KeyRef& from, const PageOwner& owner,
                                          const StoreKeyspace& target, const KeyRef& to) {
    PageSet& source = open_pages(from, owner.collection);
    auto collection = run_.pages.copy_in_steps(source, owner.bound, target.physical_, to);
    if (!collection) {
        PageSet& copy = run_.pages.create(target.physical_, to.slot);
        run_.pages.copy(source, owner.bound, copy);
        collection = copy.collection();
    }
    std::string record(live_record(from)->value());
    name_pages(record, *collection);
    return record;
}

void StoreKeyspace::copy(std::string_view from, Keyspace& target, std::string_view to) {
    const Record* const source = existing(from);
    const auto owner = page_owner(source->type(), source->value());
    if (!owner) {
        const auto value = peek(from);
        const bool edited = is_edited(from);
        target.put(to, value->type, value->bytes, value->expire_at_ms);
        if (edited) target.mark_edited(to);
        return;
    }
    const ValueType type = source->type();
    const int64_t expire_at_ms = key_expiry(source);
    const std::string record =
        with_own_pages(ref(from), *owner, static_cast<StoreKeyspace&>(target), ref(to));
    target.put(to, type, record, expire_at_ms);
}

uint64_t StoreKeyspace::idle_seconds(std::string_view key) {
    return run_.store.idle_seconds(existing(key), run_.now_ms);
}

unsigned StoreKeyspace::frequency(std::string_view key) {
    return run_.store.frequency(existing(key), run_.now_ms);
}

void StoreKeyspace::set_idle_seconds(std::string_view key, uint64_t seconds) {
    run_.store.set_idle_seconds(existing(key), seconds, run_.now_ms);
}

void StoreKeyspace::set_frequency(std::string_view key, unsigned frequency) {
    run_.store.set_frequency(existing(key), frequency, run_.now_ms);
}

uint64_t StoreKeyspace::memory_usage(std::string_view key) {
    const Record* const found = existing(key);
    const uint64_t bytes = found->allocated_size() + kIndexBytesPerKey;
    const auto owner = page_owner(found->type(), found->value());
    if (!owner) return bytes;
    // Of many pages some tell for all.
    PageSet& pages = open_pages(ref(key), owner->collection);
    const uint64_t samples = std::min<uint64_t>(owner->bound, 64);
    uint64_t sampled = 0;
    for (uint64_t i = 0; i < samples; ++i) {
        const auto page = static_cast<PageNumber>(i * owner->bound / samples);
        sampled += kIndexBytesPerKey;
        if (pages.is_at_hand(page)) sampled += Record::size_for(PageName::kBytes, pages.read(page).size(), false);
    }
    return bytes + (samples == 0 ? 0 : sampled * owner->bound / samples);
}

Keyspace& StoreKeyspace::in_db(unsigned db) {
    StoreKeyspace& other = *siblings_[db];
    if (&other != this) other.begin();
    return other;
}

std::optional<Result<void>> StoreKeyspace::move_to_tables() {
    if (run_.walk.read_in_place) return fail(ErrorKind::refused, "not allowed inside a transaction");
    if (!run_.walk.task_result) run_.walk.task = [&store = run_.store] { return store.merge_all(true); };
    return run_.walk.task_result;
}

bool StoreKeyspace::holds(DbId physical, std::string_view key) const {
    return is_stored(run_.store, physical, make_key_ref(key, run_.store.hash_seed()));
}

void StoreKeyspace::flush(bool lazily) {
    const uint64_t keys = run_.store.db_size(physical_);
    // A snapshot may still need the pages of a key that was deleted or moved away.
    if (run_.past != nullptr && keys + run_.store.db_size(pages_of(physical_)) != 0) run_.past->spoil();
    finish();
    for (unsigned shard = 0; shard < kShards; ++shard)
        run_.watches.touch_db(static_cast<ShardId>(shard), watch_db(), [&](std::string_view key) {
            return holds(physical_, key) ? WatchTable::Fate::removed : WatchTable::Fate::untouched;
        });
    KeyspaceCounters::add(run_.counters.changes, keys);
    erase_moved_keys();
    run_.store.flush_db(run_.batch, physical_, lazily);
    note(KeyChange::What::flushed, {});
    if (run_.has_waiting()) run_.ready_dbs.push_back(watch_db());
    cached_ = {};
}

void StoreKeyspace::swap(unsigned a, unsigned b) {
    if (run_.past != nullptr) run_.past->spoil();
    finish();  // what was edited before is logged under the database it was in
    for (unsigned shard = 0; shard < kShards; ++shard)
        for (const unsigned from : {a, b})
            run_.watches.touch_db(
                static_cast<ShardId>(shard), static_cast<DbId>(from), [&](std::string_view key) {
                    if (holds(run_.store.physical_db(from == a ? b : a), key))
                        return WatchTable::Fate::replaced;
                    return holds(run_.store.physical_db(from), key) ? WatchTable::Fate::removed
                                                                    : WatchTable::Fate::untouched;
                });
    run_.store.swap_dbs(run_.batch, a, b);
    note(KeyChange::What::flushed, {});
    if (run_.has_waiting())
        for (const unsigned db : {a, b}) run_.ready_dbs.push_back(static_cast<DbId>(db));
    KeyspaceCounters::add(run_.counters.changes);
    for (const auto& sibling : siblings_) sibling->begin();
}

// ---- RENAME and MOVE, which leave the pages of a large value where they are, and the flushes that meet such
// pages.
//
// A flush takes a database's keys and pages together. So before it, each key that has moved out gets a copy
// of its pages, and each key that has moved in is deleted by itself, which frees its pages in the other
// database.

namespace {

// A value within these limits is copied to the key's new place, which saves later commands a look-up and a
// lock.
constexpr PageNumber kMaxPagesCopied = 16;
constexpr size_t kMaxBytesCopied = size_t{128} * 1024;

constexpr uint64_t kCopiedWindowBytes = 1 << 20;  // logged in one frame

/// Pages that are only on disk don't count.
bool is_cheap_to_copy(PageSet& pages, PageNumber bound) {
    if (bound > kMaxPagesCopied) return false;
    size_t bytes = 0;
    for (PageNumber page = 0; page < bound; ++page)
        if (pages.is_at_hand(page)) bytes += pages.read(page).size();
    return bytes <= kMaxBytesCopied;
}

std::unexpected<Error> unreadable_moved_key(const MovedKey& moved) {
    return fail(
        ErrorKind::corrupt,
        fmt::format("key {:?} was moved out of this database and can't be read from disk: delete it first",
                    moved.name));
}

/// The key's record if it is in RAM and still names the collection, else null.
Record* root_of(Store& store, const MovedKey& moved, const KeyRef& key) {
    Record* const root = store.lookup(moved.place.db, key).record;
    const auto owner = root == nullptr ? std::nullopt : page_owner(root->type(), root->value());
    return owner && owner->collection == moved.collection ? root : nullptr;
}

/// Gives the key a copy of its pages in its own database, by a change in `batch`. The key and its home are
/// locked.
Result<void> copy_pages_to_key(Store& store, WriteBatch& batch, const MovedKey& moved, int64_t now_ms) {
    const KeyRef key = make_key_ref(moved.name, store.hash_seed());
    if (!load_in_place(store, moved.place.db, key)) return unreadable_moved_key(moved);
    Record* const root = root_of(store, moved, key);
    if (root == nullptr) return {};
    const PageNumber bound = page_owner(root->type(), root->value()).value_or(PageOwner{}).bound;
    const StoredPages stored(store, moved.home.slot, moved.collection, nullptr, moved.home.db);
    // The batch may have flushed the key's database before the key came, which would undo earlier frames.
    PageDraft draft(store, moved.place.db, key, now_ms, root->pending() ? &batch : nullptr);
    draft.cover(bound);
    Result<void> copied;
    for (PageNumber page = 0; page < bound && copied; ++page) {
        PageCopy copy = stored.copy(page);
        if (copy.state == PageCopy::State::damaged) copied = unreadable_moved_key(moved);
        if (copy.state == PageCopy::State::found) draft.set(page, std::move(copy.bytes));
        const bool ends_window = draft.unwritten_bytes() > kCopiedWindowBytes || page + 1 == bound;
        if (ends_window && !draft.write())
            copied = fail(ErrorKind::no_space,
                          "the disk has no room to copy the values that were moved out of this database");
    }
    if (copied) {
        std::string record(root->value());
        name_pages(record, draft.collection());
        store.put(batch, moved.place.db, key, root, root->type(), record, root->expire_at_ms());
    }
    draft.finish(batch, copied.has_value());
    return copied;
}

/// For a thread that may wait and holds no lock. It locks one key at a time.
Result<void> copy_pages_to_keys(Store& store, const std::vector<MovedKey>& keys, int64_t now_ms) {
    WriteBatch batch;
    for (const MovedKey& moved : keys) {
        std::unique_lock own(store.shard_lock(shard_of(moved.place.slot)), std::defer_lock);
        std::unique_lock home(store.shard_lock(shard_of(moved.home.slot)), std::defer_lock);
        if (own.mutex() == home.mutex())
            own.lock();
        else
            std::lock(own, home);  // never waits while it holds one, which could deadlock with a script
        store.begin(batch, now_ms);
        const Result<void> copied = copy_pages_to_key(store, batch, moved, now_ms);
        store.commit(batch);
        if (!copied) return fail(copied.error());
    }
    return {};
}

}  // namespace

void StoreKeyspace::rename(std::string_view from, std::string_view to) {
    if (hand_over(from, *this, to)) return;
    copy(from, *this, to);
    erase(from);
}

bool StoreKeyspace::move(std::string_view key, Keyspace& target) {
    return run_.cells == nullptr && hand_over(key, static_cast<StoreKeyspace&>(target), key);
}

bool StoreKeyspace::hand_over(std::string_view from, StoreKeyspace& target, std::string_view to) {
    const Record* const source = existing(from);
    const KeyRef at = ref(from);
    const PagePlace old_place{physical_, at.slot}, new_place{target.physical_, ref(to).slot};
    if (source->type() == ValueType::string && source->value_size() > kMaxBytesCopied) {
        // Its record holds the old name, so it is copied this once: into a page, which needn't move again.
        target.put(to, kLargeString, LargeString::store_in_one_page(*target.pages(to, {}), source->value()),
                   source->expire_at_ms());
        return erase(from);
    }
    const auto owner = page_owner(source->type(), source->value());
    if (!owner) return false;
    if (old_place != new_place && source->type() != kLargeString &&
        is_cheap_to_copy(open_pages(at, owner->collection), owner->bound))
        return false;
    keep_past(at);
    if (source->type() == ValueType::stream) note_ready(from);
    target.put(to, source->type(), source->value(), key_expiry(source));
    run_.store.pass_pages_on(run_.batch, owner->collection, old_place, new_place, to);
    run_.store.erase(run_.batch, physical_, at, record(at), Store::Removal::moved);
    cached_ = at;
    cached_record_ = nullptr;
    changed(at);
    note(KeyChange::What::removed, from);
    return true;
}

std::optional<Result<void>> StoreKeyspace::prepare_flush(bool flushes_all) {
    std::vector<MovedKey> keys = run_.store.moved_keys().with_pages_in(physical_);
    // A directory may have more databases than are configured now, and FLUSHALL leaves those alone.
    for (unsigned db = 0; flushes_all && db < databases(); ++db)
        std::erase_if(keys, [&](const MovedKey& key) { return key.place.db == run_.store.physical_db(db); });
    if (keys.empty()) return Result<void>();
    if (!run_.walk.read_in_place && !run_.walk.task_result) {
        run_.walk.task = [&store = run_.store, keys = std::move(keys), now_ms = run_.now_ms] {
            return copy_pages_to_keys(store, keys, now_ms);
        };
        return std::nullopt;
    }
    if (!run_.walk.read_in_place && !*run_.walk.task_result) return run_.walk.task_result;
    finish();
    for (const MovedKey& moved : keys)
        if (auto copied = copy_pages_to_key(run_.store, run_.batch, moved, run_.now_ms); !copied)
            return copied;
    return Result<void>();
}

void StoreKeyspace::erase_moved_keys() {
    for (const MovedKey& moved : run_.store.moved_keys().in_database(physical_)) {
        const KeyRef key = make_key_ref(moved.name, run_.store.hash_seed());
        load_in_place(run_.store, physical_, key);  // if it can't be read, its pages stay as orphans
        if (Record* const root = root_of(run_.store, moved, key))
            run_.store.erase(run_.batch, physical_, key, root, Store::Removal::deleted);
    }
}

}  // namespace torc
