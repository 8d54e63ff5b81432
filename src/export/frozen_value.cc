#include "export/frozen_value.h"

#include <mutex>

#include "engine/log/segment_set.h"
#include "keyspace/page_snapshots.h"

namespace torc {
namespace {

class FrozenPages final : public ReadOnlyPages {
  public:
    FrozenPages(Store& store, SlotId slot, const PageSnapshot& snapshot, Result<void>& read_status)
        : store_(store),
          slot_(slot),
          snapshot_(snapshot),
          collection_(snapshot.owner().collection),
          read_status_(read_status) {}

    std::string_view read(PageNumber page) override {
        const auto [at, is_new] = copies_.try_emplace(page);
        if (is_new) at->second = copy(page);
        if (at->second.state != PageCopy::State::found) throw Missing{};
        return at->second.bytes;
    }

  private:
    PageCopy copy(PageNumber page) const {
        const PageName name(collection_, page);
        std::unique_lock lock(store_.shard_lock(shard_of(slot_)));
        const KeyRef key = name.ref(slot_, store_.hash_seed());
        const Lookup found = store_.lookup(pages_of(snapshot_.db), key);
        if (found.state == Lookup::State::cold) {
            // Commands shouldn't wait for this read. If the page has moved or changed meanwhile, it's read
            // again.
            lock.unlock();
            const auto stored = store_.read(pages_of(snapshot_.db), key, found.address);
            lock.lock();
            if (!stored && stored.error().kind != ErrorKind::corrupt) read_status_ = fail(stored.error());
            if (stored && stored->key == name.bytes() && !stored->value_damaged &&
                !snapshot_.earlier.contains(page))
                return {PageCopy::State::found, std::string(stored->value)};
        }
        return StoredPages(store_, slot_, collection_, &snapshot_.earlier, snapshot_.db).copy(page);
    }

    Store& store_;
    SlotId slot_;
    const PageSnapshot& snapshot_;
    uint64_t collection_;
    Result<void>& read_status_;
    PageCopies copies_;  // views of them are in use until the value is dumped
};

}  // namespace

FrozenValue::FrozenValue(Store& store, PageSnapshots& snapshots, const StoredKey& key, PagePlace home)
    : store_(&store),
      snapshots_(&snapshots),
      snapshot_(&snapshots.open(shard_of(home.slot), key.value, 0)),
      db_(key.db),
      slot_(home.slot),
      expire_at_ms_(key.expire_at_ms) {
    snapshot_->db = home.db;
    snapshot_->type = key.type;
    store.hold_pages(snapshot_->owner().collection);
}

StoredKey FrozenValue::key() const {
    return {db_, slot_, snapshot_->type, snapshot_->head, expire_at_ms_};
}

std::unique_ptr<ReadOnlyPages> FrozenValue::pages() const {
    return std::make_unique<FrozenPages>(*store_, slot_, *snapshot_, read_status_);
}

std::optional<DumpedKey> FrozenValue::dump(int64_t now_ms, bool compress) const {
    return dump_stored(key(), pages().get(), now_ms, compress);
}

void FrozenValue::release() {
    const std::lock_guard guard(store_->shard_lock(shard_of(slot_)));
    store_->release_pages(snapshot_->owner().collection);
    snapshots_->close(*store_, shard_of(slot_), *snapshot_);
}

std::optional<DumpedKey> dump_cell(const CellView& cell, const std::optional<FrozenValue>& pages,
                                   bool compress) {
    constexpr int64_t kBeforeAnyExpiry = 0;
    const std::unique_ptr<ReadOnlyPages> all_pages = pages ? pages->pages() : nullptr;
    ShownValue shown(cell, all_pages.get());
    return dump_stored(shown.key(), shown.pages(), kBeforeAnyExpiry, compress);
}

}  // namespace torc
