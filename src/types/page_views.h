// Pages that somebody else holds, to be read only.
//
// One thread.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "types/read_only_pages.h"

namespace torc {

class PageViews final : public ReadOnlyPages {
  public:
    /// Of the next number, from 0 on; nothing: there's no such page.
    void add(std::optional<std::string_view> page) { pages_.push_back(page); }

    std::string_view read(PageNumber page) override {
        if (page >= pages_.size() || !pages_[page]) throw Missing{};
        return *pages_[page];
    }

  private:
    std::vector<std::optional<std::string_view>> pages_;
};

}  // namespace torc
