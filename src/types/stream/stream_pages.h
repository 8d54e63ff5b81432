// The pages of a stream, which its entries and its consumer groups share.
#pragma once

#include "types/common/page_numbers.h"
#include "types/common/page_set.h"

namespace torc {

/// Both are null for a stream that is one record.
struct StreamPages {
    PageSet* set = nullptr;
    PageNumbers* numbers = nullptr;
    explicit operator bool() const { return set != nullptr; }
};

}  // namespace torc
