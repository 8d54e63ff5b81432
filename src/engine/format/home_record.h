// The value of a home record, which says where the pages of a renamed or moved key are (pages.h):
//
//   [slot 2]                              the home is in the key's database
//   [0][slot 2][database 1][key's name]   it is in another; page_owner() finds nothing in an even first byte
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/bytes/coding.h"
#include "engine/format/pages.h"

namespace torc {

inline constexpr size_t kOtherHomeBytes = 4;

inline std::string encode_home(PagePlace home, DbId db, std::string_view key) {
    std::string value(home.db == db ? 0 : 1, '\0');
    append_le(value, home.slot);
    if (home.db != db) value.append(1, static_cast<char>(home.db)).append(key);
    return value;
}

/// `db`: the key's.
inline PagePlace decode_home(std::string_view value, DbId db) {
    if (value.size() == sizeof(SlotId)) return {db, load_le<SlotId>(value.data())};
    return {load_le<DbId>(value.data() + 1 + sizeof(SlotId)), load_le<SlotId>(value.data() + 1)};
}

inline bool is_valid_home(std::string_view value) {
    const bool has_form =
        value.size() == sizeof(SlotId) || (value.size() >= kOtherHomeBytes && value[0] == 0);
    return has_form && decode_home(value, 0).slot < kSlots;
}

}  // namespace torc
