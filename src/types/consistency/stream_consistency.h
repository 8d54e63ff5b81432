// The part of paged_consistency.h for streams: entries, groups, consumers, pending entries and their indexes.
#pragma once

#include <string_view>

#include "types/common/page_set.h"

namespace torc {

bool stream_pages_fit(std::string_view root, PageSet& pages);

}  // namespace torc
