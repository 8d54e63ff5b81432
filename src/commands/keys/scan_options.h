// Parses the cursor and the options of SCAN, HSCAN, SSCAN and ZSCAN.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/text/glob.h"
#include "commands/call.h"

namespace torc {

/// Which options there are besides COUNT and MATCH: TYPE for keys, NOVALUES for the fields of a hash,
/// NOSCORES for the members of a sorted set, TYPE and SLOT for the keys of a cluster.
enum class ScanOf : uint8_t { keys, fields, members, scored_members, cluster_keys };

struct ScanOptions {
    int64_t count = 10;  // at least 1
    std::string_view pattern = "*";
    std::string_view type;
    std::optional<SlotId> slot;
    bool by_type = false;
    bool without_values = false;

    bool matches(std::string_view name) const { return pattern == "*" || glob_matches(pattern, name); }
};

/// Both return nothing after replying with an error. `from` is the index of the first option.
std::optional<uint64_t> cursor_argument(Call& call, size_t at);
std::optional<ScanOptions> scan_options(Call& call, size_t from, ScanOf what);

void reply_cursor(Call& call, uint64_t cursor);

}  // namespace torc
