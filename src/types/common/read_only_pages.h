// The base of read-only page sets, which implement only read().
#pragma once

#include <cstdint>
#include <string>

#include "base/check.h"
#include "types/common/page_set.h"

namespace torc {

class ReadOnlyPages : public PageSet {
  public:
    /// For read() to throw when a page isn't there, or damaged.
    struct Missing {};

    uint64_t collection() const override { return 0; }
    bool is_at_hand(PageNumber) override { return true; }
    void fetch_too(PageNumber) override {}
    uint64_t random_seed() override { return 1; }
    void throw_damaged() override { throw Missing{}; }

    std::string& edit(PageNumber) override { refuse(); }
    std::string& make(PageNumber) override { refuse(); }
    void erase(PageNumber) override { refuse(); }

  private:
    [[noreturn]] static void refuse() { check_failed("pages are only looked at", __FILE__, __LINE__); }
};

}  // namespace torc
