// Pages in a map, for tests of containers. Some may be cold: whoever wants one is thrown out, as in a server,
// and changes count only from commit() on.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>

#include "types/common/page_set.h"

namespace torc {

class MapPages final : public PageSet {
  public:
    struct Missing {};
    struct Damaged {};

    uint64_t collection() const override { return 0x1122334455667788; }
    std::string_view read(PageNumber page) override { return at(page); }
    std::string& edit(PageNumber page) override {
        std::string bytes = at(page);
        return changes_.try_emplace(page, std::move(bytes)).first->second.value();
    }
    std::string& make(PageNumber page) override {
        if (!changes_.contains(page) && cold_.contains(page)) ADD_FAILURE() << "made over a cold page";
        return changes_[page].emplace();
    }
    void erase(PageNumber page) override { changes_[page].reset(); }
    void throw_damaged() override { throw Damaged{}; }
    uint64_t random_seed() override { return luck_; }
    bool is_at_hand(PageNumber page) override { return changes_.contains(page) || !cold_.contains(page); }
    void fetch_too(PageNumber page) override { ahead_.insert(page); }

    /// The command has ended,
    void commit() {
        for (auto& [page, bytes] : changes_) {
            if (bytes)
                pages_[page] = std::move(*bytes);
            else
                pages_.erase(page);
        }
        changes_.clear();
        ahead_.clear();
        ++luck_;
    }
    /// or has to begin anew.
    void fetch() {
        changes_.clear();
        cold_.erase(missed_);
        for (const PageNumber page : ahead_) cold_.erase(page);
        ahead_.clear();
    }
    template <class Random>
    void cool_some(Random& random) {
        for (const auto& [page, bytes] : pages_)
            if (random.one_in(3)) cold_.insert(page);
    }
    void warm() { cold_.clear(); }
    /// What this command would have the log written.
    size_t changed_bytes() const {
        size_t bytes = 0;
        for (const auto& [page, changed] : changes_) bytes += changed ? changed->size() : 0;
        return bytes;
    }
    size_t size() const { return pages_.size(); }
    auto numbers() const { return std::views::keys(pages_); }
    PageNumber highest() const { return pages_.rbegin()->first; }
    /// Of the largest page.
    size_t largest() const {
        size_t most = 0;
        for (const auto& [page, bytes] : pages_) most = std::max(most, bytes.size());
        return most;
    }

  private:
    const std::string& at(PageNumber page) {
        if (const auto changed = changes_.find(page); changed != changes_.end())
            return changed->second.value();
        if (cold_.contains(page)) {
            missed_ = page;
            throw Missing{};
        }
        return pages_.at(page);
    }

    std::map<PageNumber, std::string> pages_;
    std::map<PageNumber, std::optional<std::string>> changes_;
    std::set<PageNumber> cold_, ahead_;
    PageNumber missed_ = 0;
    uint64_t luck_ = 1;
};

}  // namespace torc
