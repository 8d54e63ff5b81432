#include "engine/tier/shard_settling.h"

#include <algorithm>
#include <mutex>

namespace torc {
namespace {

constexpr unsigned kSettlingReadsPerStep = 256;
constexpr unsigned kMaxSettlingErrors = 5;

}  // namespace

ShardSettling::ShardSettling(MergedIndex& index, TableSet& tables, ShardId shard)
    : index_(index), tables_(tables), shard_(shard), table_(tables.table(shard)) {
    {
        const std::lock_guard guard(index_.shard_lock(shard_));
        logged_ = tables_.tier(shard_).frozen;
    }
    keys_ = logged_->list();
    std::ranges::sort(keys_, {}, [this](const KeyId& key) { return point_of(key); });
}

TablePoint ShardSettling::point_of(const KeyId& key) const {
    return key.point_in(shard_);
}

std::span<const KeyId> ShardSettling::keys_of_next_block() const {
    const TablePoint first = point_of(keys_[next_]);
    const Table* const file = table_->file().get();
    const TablePoint last{first.slot, first.space,
                          file == nullptr ? UINT64_MAX : file->block_end(first).value_or(first.position)};
    size_t end = next_ + 1;
    while (end < keys_.size() && point_of(keys_[end]) <= last) ++end;
    return std::span(keys_).subspan(next_, end - next_);
}

Result<void> ShardSettling::settle(std::span<const KeyId> keys, const OnReplaced& on_replaced) {
    const auto settle_entry = [&](const TableEntry& entry, LogAddress) {
        const KeyId key = KeyId::of(entry.space, entry.key, table_->hash_seed());
        if (!logged_->contains(key) || kept_.contains(key)) return;  // kept: by a call that failed later
        kept_.insert(key);
        {
            const std::lock_guard guard(index_.shard_lock(shard_));
            if (!tables_.tier(shard_).shows(entry.space)) return;
            index_.uncount(entry);
        }
        if (on_replaced && !holds_pages(entry.space))
            on_replaced(view_of(entry, table_->listing().watermark));
    };
    const auto is_complete = table_->read({point_of(keys.front()), point_of(keys.back())}, settle_entry);
    if (!is_complete) return fail(is_complete.error());
    if (*is_complete) return {};
    for (const KeyId& key : keys) {
        is_exact_ &= kept_.contains(key);
        kept_.insert(key);
    }
    return {};
}

Result<bool> ShardSettling::settle_some(const OnReplaced& on_replaced) {
    const Table* const file = table_->file().get();
    if (file != nullptr) {
        if (auto loaded = file->load_index(); !loaded) return fail(loaded.error());
    }
    for (unsigned reads = 0; next_ < keys_.size();) {
        const KeyId& key = keys_[next_];
        if (file != nullptr && !file->may_contain(key.space(), key.slot_in(shard_), key.hash())) {
            ++next_;
            continue;
        }
        if (reads++ == kSettlingReadsPerStep) return true;
        const std::span<const KeyId> keys = keys_of_next_block();
        if (auto settled = settle(keys, on_replaced); !settled) return fail(settled.error());
        next_ += keys.size();
    }
    return false;
}

Result<bool> ShardSettling::step(const OnReplaced& on_replaced) {
    auto has_more = settle_some(on_replaced);
    if (has_more ? *has_more : ++errors_ < kMaxSettlingErrors) return has_more;
    is_exact_ &= next_ == keys_.size();
    for (; next_ < keys_.size(); ++next_) kept_.insert(keys_[next_]);
    const std::lock_guard guard(index_.shard_lock(shard_));
    tables_.thaw(tables_.tier(shard_), kept_);
    return false;
}

}  // namespace torc
