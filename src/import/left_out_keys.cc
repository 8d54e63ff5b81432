#include "import/left_out_keys.h"

#include <fmt/format.h>

namespace torc {

std::string left_out_line(std::string_view key, std::string_view what) {
    return fmt::format("The key {:?} is left out: Torc doesn't support its type ({:?})", key, what);
}

std::vector<std::string> LeftOutKeys::lines() const {
    if (keys_.empty()) return {};
    std::vector<std::string> lines = {
        fmt::format("{} keys are left out, because they hold arrays or values of modules{}", keys_.size(),
                    keys_.size() > kMaxNamed ? fmt::format("; the first {} follow", kMaxNamed) : "")};
    for (const auto& [key, what] : keys_) {
        if (lines.size() > kMaxNamed) break;
        lines.push_back(left_out_line(key, what));
    }
    return lines;
}

}  // namespace torc
