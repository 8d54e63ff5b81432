#include "search/text/letter_case.h"

#include <utf8proc.h>

#include <algorithm>

#include "base/text/ascii.h"
#include "base/text/utf8.h"

namespace torc {

void append_folded(std::string& out, std::string_view text) {
    while (!text.empty()) {
        const Utf8Character character = first_utf8_character(text);
        if (character.size <= 1) {
            out.push_back(lower_case(text[0]));
            text.remove_prefix(1);
            continue;
        }
        append_utf8(out, static_cast<uint32_t>(utf8proc_tolower(static_cast<int32_t>(character.code))));
        text.remove_prefix(character.size);
    }
}

std::string folded_text(std::string_view text) {
    std::string folded;
    folded.reserve(text.size());
    append_folded(folded, text);
    return folded;
}

std::string_view folded_text(std::string_view text, std::string& scratch) {
    if (is_folded_ascii(text)) return text;
    scratch.clear();
    append_folded(scratch, text);
    return scratch;
}

bool is_folded_ascii(std::string_view text) {
    return std::ranges::all_of(text,
                               [](char c) { return static_cast<uint8_t>(c) < 0x80 && lower_case(c) == c; });
}

}  // namespace torc
