// RENAME and MOVE, which leave the pages of a large value where they are, and the flushes that meet such
// pages.
//
// A flush takes a database's keys and pages together. So before it, each key that has moved out gets a copy
// of its pages, and each key that has moved in is deleted by itself, which frees its pages in the other
// database.
#include <fmt/format.h>

#include <algorithm>
#include <mutex>

#include "keyspace/keyspace.h"
#include "keyspace/load_in_place.h"
#include "keyspace/page_draft.h"
#include "keyspace/stored_pages.h"
#include "types/large_string.h"

namespace torc {
namespace {

// A value within these limits is copied to the key's new place, which saves later commands a look-up and a
// lock.
constexpr PageNumber kMostPagesCopied = 16;
constexpr size_t kMostBytesCopied = size_t{128} * 1024;

constexpr uint64_t kCopiedWindowBytes = 1 << 20;  // logged in one frame

/// Pages that are only on disk don't count.
bool is_cheap_to_copy(PageSet& pages, PageNumber bound) {
    if (bound > kMostPagesCopied) return false;
    size_t bytes = 0;
    for (PageNumber page = 0; page < bound; ++page)
        if (pages.is_at_hand(page)) bytes += pages.read(page).size();
    return bytes <= kMostBytesCopied;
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
    if (source->type() == ValueType::string && source->value_size() > kMostBytesCopied) {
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
