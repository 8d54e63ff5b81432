// The input of a row's `prefetch`. When pipelined commands name one large value, each of them is asked
// for its pages before the first one runs, so that their cache misses overlap.
//
// The function calls pages.prefetch() and changes nothing. Its arguments have the row's arity but are not
// checked otherwise, and earlier commands may change the value before this one runs. In the next round the
// pages that were named are cheap to read. Reading a page that is only on disk ends the prefetching.
//
// Thread rule: the worker's thread, under the key's lock.
#pragma once

#include <optional>
#include <string_view>

#include "base/types.h"
#include "commands/args.h"
#include "types/common/page_set.h"

namespace torc {

struct Lookahead {
    static constexpr unsigned kMaxRounds = 4;

    Args args;
    ValueType type;           // of the value, which may be the wrong one for the command
    std::string_view record;  // names pages
    PageSet& pages;
    unsigned round = 0;
    /// A row that has named the page of a field or member leaves that name here. A cluster node then
    /// prefetches the element's version too, if the command is a write.
    mutable std::optional<std::string_view> element = std::nullopt;
};

}  // namespace torc
