// Checks that the root and the pages of a large value belong to one version of it. The types' classes trust
// that they do. After the log has lost records with unknown keys, an older version may show in the place of
// any page or of the root, and a checksum doesn't notice that.
//
// An older page that leaves the structure intact passes, such as one with an older value of a hash's field.
// So does any page of a string or a Bloom filter. docs/internals/value-formats.md has the layouts.
//
// Thread rule: the thread of the pages.
#pragma once

#include <string_view>

#include "base/types.h"
#include "types/common/page_set.h"

namespace torc {

/// `root` is an intact record that names `pages`. The call reads each page about once. It skips a page whose
/// read throws ReadOnlyPages::Missing, since commands notice that too. Other exceptions pass through.
bool pages_fit_root(ValueType type, std::string_view root, PageSet& pages);

/// True if the hash table of this sorted set has fewer members than its ordered pages, and all pages exist
/// and are well formed. PagedZset::complete_hash_table() is then safe. For a sound set, the call reads only
/// the hash table.
bool zset_lacks_hashed_members(std::string_view root, PageSet& pages);

/// Erases the pages that follow those which `root` counts, up to the first 64 absent ones in a row. A newer
/// root had added them, or their deletion is lost. Deleting the key would not free them.
void erase_stray_pages(ValueType type, std::string_view root, PageSet& pages);

}  // namespace torc
