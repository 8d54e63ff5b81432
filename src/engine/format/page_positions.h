// Maps pages to positions in the caller's array. A collection numbers its pages densely, so neighbours share
// one entry of the hash map and one cache line. The map of a start's 100,000 dirty pages then fits the
// processor's cache. A page without neighbours takes about 100 bytes.
//
// Thread rule: one thread at a time.
#pragma once

#include <array>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <vector>

#include "engine/format/page_delta.h"

namespace torc {

class PagePositions {
  public:
    static constexpr uint32_t kNone = UINT32_MAX;

    /// kNone for a page that has no position.
    /// The reference lets a caller prefetch the position. It is valid until the next change.
    const uint32_t& find(const PageId& page) const {
        const auto found = groups_by_first_.find(page.rounded_down(kGroupPages));
        return found == groups_by_first_.end() ? kNone : groups_[found->second][page.number() % kGroupPages];
    }

    /// The page's position, which is kNone until the caller sets it. Valid until the next call.
    uint32_t& operator[](const PageId& page) {
        const auto [found, is_new] = groups_by_first_.try_emplace(page.rounded_down(kGroupPages),
                                                                  static_cast<uint32_t>(groups_.size()));
        if (is_new) groups_.emplace_back().fill(kNone);
        return groups_[found->second][page.number() % kGroupPages];
    }

    /// Calls `visit(page, position)` for each page that has a position, in no particular order.
    template <class Visit>
    void for_each(const Visit& visit) const {
        for (const auto& [first, group] : groups_by_first_)
            for (PageNumber i = 0; i < kGroupPages; ++i)
                if (const uint32_t position = groups_[group][i]; position != kNone)
                    visit(first.later_by(i), position);
    }

    bool empty() const { return groups_.empty(); }
    void clear() {
        groups_by_first_.clear();
        groups_.clear();
    }

  private:
    static constexpr PageNumber kGroupPages = 16;

    boost::unordered_flat_map<PageId, uint32_t, PageId::Hash> groups_by_first_;
    std::vector<std::array<uint32_t, kGroupPages>> groups_;
};

}  // namespace torc
