#include "search/text/tag_splitter.h"

#include "search/text/characters.h"

namespace torc {

bool TagSplitter::next() {
    if (is_done_) return false;
    const size_t end = separator_ == '\0' ? std::string_view::npos : rest_.find(separator_);
    tag_ = rest_.substr(0, end);
    is_done_ = end == std::string_view::npos;
    if (!is_done_) rest_.remove_prefix(end + 1);
    if (separator_ == '\0') return true;

    while (!tag_.empty() && is_search_space(tag_.front())) tag_.remove_prefix(1);
    while (!tag_.empty() && is_search_space(tag_.back())) tag_.remove_suffix(1);
    return true;
}

}  // namespace torc
