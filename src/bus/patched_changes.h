// Turns the patches of a PatchMessage into whole cells, on the receiving node.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace torc {

/// Appends the last change of each key to `whole`, as a whole cell. `cell_of` returns the local cell or
/// nothing; its view must live until the next call. Returns false, and may have appended garbage, if the
/// changes are malformed or a patch was made for another cell.
bool apply_patches(std::string& whole, std::string_view changes,
                   const std::function<std::string_view(std::string_view key)>& cell_of);

}  // namespace torc
