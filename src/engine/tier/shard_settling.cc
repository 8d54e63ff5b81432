#include "engine/tier/shard_settling.h"

#include <algorithm>
#include <mutex>

namespace torc {
namespace {

constexpr unsigned kSettlingReadsPerStep = 256;
constexpr unsigned kMostSettlingErrors = 5;

}  // namespace

ShardSettling::ShardSettling(MergedIndex& index, TableSet& tables, ShardId shard)
    : index_(index), tables_(tables), shard_(shard), table_(tables.table(shard)) {
    std::shared_ptr<const SupersededKeys> logged;
    {
        const std::lock_guard guard(index_.shard_lock(shard_));
        logged = tables_.tier(shard_).frozen;
    }
    keys_ = logged->list();
    std::ranges::sort(keys_, {}, [this](const KeyId& key) { return point_of(key); });
}

TablePoint ShardSettling::point_of(const KeyId& key) const {
    return {key.slot_in(shard_), key.space(), table_position(key.hash())};
}

Result<void> ShardSettling::settle(const KeyId& key, const OnReplaced& on_replaced) {
    const TablePoint point = point_of(key);
    bool is_found = false;
    const auto is_complete = table_->read({point, point}, [&](const TableEntry& entry, LogAddress) {
        if (KeyId::of(entry.space, entry.key, table_->hash_seed()) != key) return;
        is_found = true;
        {
            const std::lock_guard guard(index_.shard_lock(shard_));
            if (!tables_.tier(shard_).shows(entry.space)) return;
            index_.uncount(entry);
        }
        if (on_replaced && !holds_pages(entry.space))
            on_replaced(view_of(entry, table_->listing().watermark));
    });
    if (!is_complete && !is_found) return fail(is_complete.error());
    if (is_found || !*is_complete) kept_.insert(key);
    is_exact_ &= is_found || *is_complete;
    return {};
}

Result<bool> ShardSettling::settle_some(const OnReplaced& on_replaced) {
    const Table* const file = table_->file().get();
    if (file != nullptr) {
        if (auto loaded = file->load_index(); !loaded) return fail(loaded.error());
    }
    for (unsigned reads = 0; next_ < keys_.size(); ++next_) {
        const KeyId& key = keys_[next_];
        if (file != nullptr && !file->may_contain(key.space(), key.slot_in(shard_), key.hash())) continue;
        if (reads++ == kSettlingReadsPerStep) return true;
        if (auto settled = settle(key, on_replaced); !settled) return fail(settled.error());
    }
    return false;
}

Result<bool> ShardSettling::step(const OnReplaced& on_replaced) {
    auto has_more = settle_some(on_replaced);
    if (has_more ? *has_more : ++errors_ < kMostSettlingErrors) return has_more;
    is_exact_ &= next_ == keys_.size();
    for (; next_ < keys_.size(); ++next_) kept_.insert(keys_[next_]);
    const std::lock_guard guard(index_.shard_lock(shard_));
    tables_.thaw(tables_.tier(shard_), kept_);
    return false;
}

}  // namespace torc
