// Lets a container change pages that can only be read, by keeping the changes in memory.
//
// Thread rule: the thread of the underlying pages, whose exceptions pass through.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "keyspace/stored_pages.h"
#include "types/common/read_only_pages.h"

namespace torc {

class ChangedPages final : public ReadOnlyPages {
  public:
    ChangedPages(PageSet& stored, uint64_t collection) : stored_(stored), collection_(collection) {}

    uint64_t collection() const override { return collection_; }
    std::string_view read(PageNumber page) override {
        const auto changed = changes_.find(page);
        if (changed == changes_.end()) return stored_.read(page);
        if (changed->second.state != PageCopy::State::found) throw Missing{};
        return changed->second.bytes;
    }
    std::string& edit(PageNumber page) override {
        const std::string_view bytes = read(page);
        return changes_.contains(page) ? changes_[page].bytes : make(page).assign(bytes);
    }
    std::string& make(PageNumber page) override { return (changes_[page] = {PageCopy::State::found}).bytes; }
    void erase(PageNumber page) override { changes_[page] = {}; }
    void pass() override { stored_.pass(); }

    /// An erased page is `absent`.
    const PageCopies& changes() const { return changes_; }
    void drop_changes() { changes_.clear(); }

  private:
    PageSet& stored_;
    uint64_t collection_;
    PageCopies changes_;
};

}  // namespace torc
