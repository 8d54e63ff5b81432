#include "keyspace/page_snapshots.h"

#include <algorithm>
#include <cstdlib>
#include <mutex>

namespace torc {

PageSnapshot& PageSnapshots::open(ShardId shard, std::string_view head, int64_t now_ms) {
    return shards_[shard].emplace_back(PageSnapshot{++opened_, std::string(head), now_ms});
}

PageSnapshot* PageSnapshots::find(ShardId shard, uint64_t number) {
    const auto found = std::ranges::find(shards_[shard], number, &PageSnapshot::number);
    return found == shards_[shard].end() ? nullptr : &*found;
}

void PageSnapshots::close(Store& store, ShardId shard, const PageSnapshot& snapshot) {
    store.count_bytes(-snapshot.bytes);
    shards_[shard].erase(std::ranges::find(shards_[shard], snapshot.number, &PageSnapshot::number));
    ++closed_;
}

void PageSnapshots::expire(Store& store, int64_t now_ms) {
    for (ShardId shard = 0; shard < kShards && opened_ != closed_; ++shard) {
        const std::unique_lock lock(store.shard_lock(shard), std::try_to_lock);
        if (!lock) continue;
        // The clock may have been set back.
        for (auto next = shards_[shard].begin(); next != shards_[shard].end();)
            if (const PageSnapshot& snapshot = *next++;
                snapshot.used_ms != 0 && std::abs(now_ms - snapshot.used_ms) > kIdleMs)
                close(store, shard, snapshot);
    }
}

void PageSnapshots::copy_page(Store& store, SlotId slot, uint64_t collection, PageNumber page) {
    for (PageSnapshot& snapshot : shards_[shard_of(slot)]) {
        const PageOwner owner = snapshot.owner();
        if (owner.collection != collection || page >= owner.bound || snapshot.earlier.contains(page))
            continue;
        const PageCopy& copy = snapshot.earlier[page] =
            StoredPages(store, slot, collection, nullptr, snapshot.db).copy(page);
        const auto bytes = static_cast<int64_t>(sizeof(PageCopies::value_type) + copy.bytes.size());
        snapshot.bytes += bytes;
        store.count_bytes(bytes);
    }
}

}  // namespace torc
