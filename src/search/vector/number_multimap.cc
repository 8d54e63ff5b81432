#include "search/vector/number_multimap.h"

#include "base/check.h"

namespace torc {

void NumberMultimap::insert(uint32_t key, uint32_t value) {
    TORC_CHECK(value < kEmpty);
    while (firsts_.size() <= key) firsts_.push_back(kEmpty);
    if (!has(key)) {
        firsts_[key] = value;
    } else {
        if (first(key) == value || !others_.insert(pair(key, value)).second) return;
        firsts_[key] |= kHasOthers;
    }
    ++pairs_;
}

void NumberMultimap::erase(uint32_t key, uint32_t value) {
    if (has_several(key)) {
        uint32_t kept = first(key);
        const auto gone = others_.lower_bound(pair(key, kept == value ? 0 : value));
        if (kept == value) kept = static_cast<uint32_t>(*gone);
        others_.erase(gone);
        const auto next = others_.lower_bound(pair(key, 0));
        firsts_[key] = next != others_.end() && *next >> 32 == key ? kept | kHasOthers : kept;
    } else {
        firsts_[key] = kEmpty;
    }
    if (--pairs_ == 0) firsts_.clear();
}

}  // namespace torc
