// A binary diff, for cells that one write has changed in a few places (cell_patch.h).
//
//   steps, until all is there: [bytes kept][bytes left out][bytes new] as varints, then the new ones
//
// Pure functions of bytes; thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/format/changed_ranges.h"

namespace torc {

enum class ChangeShape : uint8_t {
    one_place,    // one insertion or removal, and overwritten bytes; needs a single pass
    many_places,  // several insertions or removals, which are searched for
};

/// Appends the steps. Returns false, with the appended bytes unspecified, if they would exceed `limit` bytes.
bool append_difference(std::string& to, std::string_view before, std::string_view after, ChangeShape shape,
                       size_t limit);

/// The same difference as splices, in the order in which they apply. Returns false, with `splices`
/// unspecified, if they would add more than `limit` bytes.
bool find_splices(std::vector<PageSplice>& splices, std::string_view before, std::string_view after,
                  size_t limit);

/// Appends the result of applying the steps to `before`. Returns false and changes nothing if they are
/// malformed or don't give `size` bytes. It allocates no more than both inputs together.
bool apply_difference(std::string& to, std::string_view before, std::string_view steps, size_t size);

}  // namespace torc
