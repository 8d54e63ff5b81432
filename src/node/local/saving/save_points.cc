#include "node/local/saving/save_points.h"

#include <algorithm>
#include <charconv>

namespace torc {
namespace {

uint64_t take_number(std::string_view& text) {
    uint64_t number = 0;
    const auto end = std::from_chars(text.data(), text.data() + text.size(), number).ptr;
    text.remove_prefix(static_cast<size_t>(end - text.data()));
    text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
    return number;
}

}  // namespace

bool save_point_reached(std::string_view points, int64_t seconds_since_save, uint64_t changes) {
    while (!points.empty()) {
        const auto seconds = static_cast<int64_t>(take_number(points));
        const uint64_t enough = take_number(points);
        if (seconds_since_save > seconds && changes >= enough && changes != 0) return true;
    }
    return false;
}

}  // namespace torc
