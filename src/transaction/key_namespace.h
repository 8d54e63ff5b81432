// A namespace is the start of a key up to and including a separator, such as `bull:` or `bull:mail:`.
//
// Thread-safe.
#pragma once

#include <algorithm>
#include <string_view>

namespace torc {

inline constexpr std::string_view kNamespaceSeparators = ":._-/|#";

/// The longest namespace of both. Empty if there is none.
inline std::string_view shared_namespace(std::string_view a, std::string_view b) {
    const std::string_view shared =
        a.substr(0, static_cast<size_t>(std::ranges::mismatch(a, b).in1 - a.begin()));
    const size_t separator = shared.find_last_of(kNamespaceSeparators);
    return separator == std::string_view::npos ? std::string_view() : shared.substr(0, separator + 1);
}

template <class Visit>
void for_each_namespace(std::string_view key, const Visit& visit) {
    for (size_t at = key.find_first_of(kNamespaceSeparators); at != std::string_view::npos;
         at = key.find_first_of(kNamespaceSeparators, at + 1))
        visit(key.substr(0, at + 1));
}

}  // namespace torc
