// The lower case in which words and tags are indexed.
//
// Each character is mapped alone, by Unicode's simple mapping. Bytes that aren't UTF-8 stay as they are.
//
// Thread rule: any thread.
#pragma once

#include <string>
#include <string_view>

namespace torc {

void append_folded(std::string& out, std::string_view text);
std::string folded_text(std::string_view text);
/// The view is of `text` if that is lower-case ASCII, and else of `scratch`.
std::string_view folded_text(std::string_view text, std::string& scratch);
bool is_folded_ascii(std::string_view text);

}  // namespace torc
