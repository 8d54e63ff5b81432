#include "keyspace/cells/large_value_walk.h"

#include <mutex>
#include <vector>

#include "engine/key_cursor.h"
#include "keyspace/keyspace.h"
#include "keyspace/load_in_place.h"

namespace torc {
namespace {

/// Keeps only the pages that were read since the last pass().
class PassingPages final : public ReadOnlyPages {
  public:
    PassingPages(Store& store, PagePlace home, uint64_t collection)
        : store_(store), home_(home), collection_(collection) {}

    std::string_view read(PageNumber page) override {
        if (!held_) held_.emplace(store_, home_.slot, collection_, nullptr, home_.db);
        return held_->read(page);
    }
    void pass() override {
        has_met_io_error_ = has_met_io_error();
        held_.reset();
    }

    bool has_met_io_error() const { return has_met_io_error_ || (held_ && held_->has_met_io_error()); }

  private:
    Store& store_;
    PagePlace home_;
    uint64_t collection_;
    std::optional<StoredPages> held_;
    bool has_met_io_error_ = false;
};

}  // namespace

Result<void> LargeValueWalk::run(const Visit& visit) {
    for (SpaceId space = 0; space < kPagesOf; ++space) {
        const auto db = static_cast<DbId>(space);
        if (store_.db_size(pages_of(db)) == 0) continue;
        for (SlotId slot = 0; slot < kSlots; ++slot) walk_slot({db, slot}, visit);
    }
    return outcome_;
}

bool LargeValueWalk::make_durable() {
    return !has_changed_ || (store_.log_enabled() && store_.log().flush() && store_.log().sync());
}

void LargeValueWalk::note(const Result<void>& outcome) {
    if (outcome_) outcome_ = outcome;
}

void LargeValueWalk::walk_slot(PagePlace place, const Visit& visit) {
    const std::lock_guard guard(store_.shard_lock(shard_of(place.slot)));
    std::vector<Value> values;
    note(KeyCursor(store_, place.db).walk_slot(place.slot, [&](const WalkedKey& key) {
        if (!key.is_sound() || !page_owner(key.type, key.value)) return;
        if (key.type == ValueType::cell && !visits_cells_) return;
        const Lsn lsn = key.stored != nullptr ? key.stored->lsn : 0;
        values.push_back({place, std::string(key.key), key.type, std::string(key.value), lsn});
    }));
    for (const Value& value : values) visit_value(value, visit);
}

void LargeValueWalk::visit_value(const Value& value, const Visit& visit) {
    const uint64_t collection = page_owner(value.type, value.root)->collection;
    const PagePlace home = store_.home_of_pages(value.place, collection);
    std::unique_lock home_lock(store_.shard_lock(shard_of(home.slot)), std::defer_lock);
    if (shard_of(home.slot) != shard_of(value.place.slot)) home_lock.lock();
    PassingPages stored(store_, home, collection);
    ChangedPages pages(stored, collection);
    const std::optional<std::string> root = visit(value, pages);
    if (stored.has_met_io_error()) note(fail(ErrorKind::io, "a page of a large value can't be read"));
    if (root || !pages.changes().empty()) correct(value, home, pages, root);
}

void LargeValueWalk::correct(const Value& value, PagePlace home, const ChangedPages& pages,
                             const std::optional<std::string>& root) {
    const SpaceId space = pages_of(home.db);
    const uint64_t seed = store_.hash_seed();
    const KeyRef key = make_key_ref(value.key, value.place.slot, seed);
    bool is_loaded =
        load_in_place(store_, value.place.db, key) && store_.lookup(value.place.db, key).record != nullptr;
    for (const auto& [number, page] : pages.changes()) {
        if (load_in_place(store_, space, PageName(pages.collection(), number).ref(home.slot, seed))) continue;
        note(fail(ErrorKind::io, "a page of a large value can't be read"));
        is_loaded &= page.state != PageCopy::State::found;  // a page that can't be erased only takes space
    }
    if (!is_loaded) return note(fail(ErrorKind::io, "a record of a large value can't be read"));

    WriteBatch batch;
    store_.begin(batch, now_ms_);
    for (const auto& [number, page] : pages.changes()) {
        const PageName name(pages.collection(), number);
        const KeyRef at = name.ref(home.slot, seed);
        Record* const old = store_.lookup(space, at).record;
        if (page.state == PageCopy::State::found)
            store_.put_page(batch, space, at, old, page.bytes);
        else if (old != nullptr)
            store_.erase(batch, space, at, old, Store::Removal::deleted);
    }
    if (root) {
        Record* const old = store_.lookup(value.place.db, key).record;
        store_.put(batch, value.place.db, key, old, value.type, *root, old->expire_at_ms());
    }
    store_.commit(batch);
    has_changed_ = true;
}

}  // namespace torc
