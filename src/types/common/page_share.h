// Lets two containers share the pages of one collection, by giving each every second number.
#pragma once

#include "types/common/page_set.h"

namespace torc {

class PageShare final : public PageSet {
  public:
    /// Pages below `kept` keep their numbers. The next page maps to `first`.
    PageShare(PageSet& all, PageNumber first, PageNumber kept = 0) : all_(all), first_(first), kept_(kept) {}

    uint64_t collection() const override { return all_.collection(); }
    std::string_view read(PageNumber page) override { return all_.read(number(page)); }
    std::string& edit(PageNumber page) override { return all_.edit(number(page)); }
    std::string& make(PageNumber page) override { return all_.make(number(page)); }
    void write(PageNumber page, std::string_view bytes) override { all_.write(number(page), bytes); }
    char* splice(PageNumber page, size_t offset, size_t removed, size_t added) override {
        return all_.splice(number(page), offset, removed, added);
    }
    char* splice_all(PageNumber page, std::span<const PageEdit> edits) override {
        return all_.splice_all(number(page), edits);
    }
    void erase(PageNumber page) override { all_.erase(number(page)); }
    void throw_damaged() override { all_.throw_damaged(); }
    uint64_t random_seed() override { return all_.random_seed(); }
    bool is_at_hand(PageNumber page) override { return all_.is_at_hand(number(page)); }
    void fetch_too(PageNumber page) override { all_.fetch_too(number(page)); }
    void prefetch(PageNumber page) override { all_.prefetch(number(page)); }
    bool begin_stream(std::string_view changed_key) override { return all_.begin_stream(changed_key); }
    void end_stream() override { all_.end_stream(); }
    void hold(size_t bytes) override { all_.hold(bytes); }
    void pass() override { all_.pass(); }
    void load_prefetched() override { all_.load_prefetched(); }

  private:
    PageNumber number(PageNumber page) const { return page < kept_ ? page : (page - kept_) * 2 + first_; }

    PageSet& all_;
    PageNumber first_, kept_;
};

}  // namespace torc
