// The functions in the row of JSON documents. types/table/type_table.h has their contracts.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "types/common/page_set.h"

namespace torc {

bool json_pages_fit(std::string_view root, PageSet& pages);
Result<std::string> json_to_text(std::string_view value);
Result<std::string> json_from_text(std::string_view text);

}  // namespace torc
