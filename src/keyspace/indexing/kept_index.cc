#include "keyspace/indexing/kept_index.h"

#include <algorithm>
#include <utility>

namespace torc {

/// The peaks are estimates, so one may miss the update of another thread.
void CountedIndex::count_bytes() {
    const Figures now = figures();
    const auto bytes = static_cast<int64_t>(now.bytes);
    store_.count_bytes(bytes - counted_bytes_.exchange(bytes));
    peak_bytes_.store(std::max(peak_bytes_.load(), now.used_bytes()));
    peak_documents_.store(std::max(peak_documents_.load(), now.documents));
}

uint64_t CountedIndex::wasted_bytes() const {
    const Figures now = figures();
    const uint64_t peak = peak_bytes_.load(), documents = peak_documents_.load();
    const uint64_t needed =
        documents == 0 ? peak : std::min(now.used_bytes(), peak / documents * now.documents);
    return needed < peak / 2 ? peak - needed : 0;
}

void CountedIndex::forget_peak() {
    peak_bytes_.store(0);
    peak_documents_.store(0);
    count_bytes();
}

std::shared_ptr<CountedIndex> KeptIndex::contents() const {
    const std::lock_guard guard(contents_mutex_);
    return contents_;
}

void KeptIndex::release_contents() {
    std::shared_ptr<CountedIndex> released;  // is freed without the lock
    const std::lock_guard guard(contents_mutex_);
    released.swap(contents_);
}

SearchIndex::Figures KeptIndex::figures() const {
    const std::lock_guard guard(contents_mutex_);
    return contents_ == nullptr ? SearchIndex::Figures() : contents_->figures();
}

void KeptIndex::note_built_shard() {
    const std::shared_ptr<CountedIndex> index = contents();
    if (index == nullptr || built_shards_.fetch_add(1) + 1 != kShards) return;
    index->end_loading();
    index->count_bytes();
    is_built_.store(true);
}

double KeptIndex::indexed_share() const {
    if (stop) return stop->indexed_share;
    return is_built() ? 1 : built_shards_.load() / (kShards + 1.0);
}

/// A rule looks at a key's hash tag if it has one, and else at the whole key.
bool KeptIndex::may_hold(const RulePattern& keys) const {
    return has_tagged_keys.load() ||
           std::ranges::any_of(definition().prefixes, [&](const std::string& prefix) {
               return keys.text.starts_with(prefix) || keys.matches(prefix);
           });
}

}  // namespace torc
