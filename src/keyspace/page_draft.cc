#include "keyspace/page_draft.h"

#include <thread>
#include <utility>

#include "base/random/thread_rng.h"
#include "keyspace/keyspace.h"

namespace torc {

PageDraft::PageDraft(Store& store, DbId db, const KeyRef& key, int64_t now_ms, WriteBatch* frame)
    : store_(store),
      db_(db),
      slot_(key.slot),
      key_(key.bytes),
      owner_{thread_rng().next(), 0},
      batch_(frame != nullptr ? *frame : own_batch_) {
    store_.begin(own_batch_, now_ms);
}

void PageDraft::cover(PageNumber bound) {
    if (bound <= owner_.bound) return;
    if (owner_.bound != 0) erase_mark(batch_);
    owner_.bound = bound;
    store_.mark_unnamed_pages(batch_, db_, slot_, owner_);
}

void PageDraft::set(PageNumber page, const std::optional<std::string>& bytes) {
    const PageName name(collection(), page);
    const KeyRef key = name.ref(slot_, store_.hash_seed());
    Record* const old = store_.lookup(pages_of(db_), key).record;
    if (bytes)
        unwritten_.push_back(store_.put(batch_, pages_of(db_), key, old, kPageType, *bytes, kNoExpiry));
    else if (old != nullptr)
        store_.erase(batch_, pages_of(db_), key, old, Store::Removal::deleted);
}

bool PageDraft::write() {
    constexpr uint64_t kNextBytes = 1 << 20;
    if (&batch_ != &own_batch_) return true;
    Log& log = store_.log();
    store_.commit(own_batch_);
    while (!log.flush() && log.state() == Log::State::ok) std::this_thread::yield();
    // An empty page takes hardly more memory than its entry in the index, so it isn't worth a read.
    for (Record* const record : std::exchange(unwritten_, {}))
        if (store_.maxmemory() != 0 && record->value_size() != 0) store_.unload(pages_of(db_), slot_, record);
    return !store_.log_enabled() ||
           (log.state() == Log::State::ok && log.growth(kNextBytes) != Log::Growth::refused);
}

void PageDraft::finish(WriteBatch& batch, bool is_stored) {
    store_.commit(own_batch_);
    const Record* const root = store_.lookup(db_, make_key_ref(key_, slot_, store_.hash_seed())).record;
    const auto named = root == nullptr ? std::nullopt : page_owner(root->type(), root->value());
    if (is_stored && named && named->collection == collection())
        erase_mark(batch);
    else
        store_.free_unnamed_pages(db_, slot_, owner_);
}

void PageDraft::erase_mark(WriteBatch& batch) {
    const PageName name(collection(), PageName::kCondemned);
    const KeyRef key = name.ref(slot_, store_.hash_seed());
    store_.erase(batch, pages_of(db_), key, store_.lookup(pages_of(db_), key).record,
                 Store::Removal::deleted);
}

}  // namespace torc
