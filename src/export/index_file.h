// The file `search-indexes` of a data directory. It is a ReplicatedMap (node/local/core/replicated_map.h),
// whose entries are named "i" and an index's name, with the words of its definition as length-prefixed
// strings, or "a" and an alias, with the index's name.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "rdb/saved_index.h"

namespace torc {

inline constexpr std::string_view kIndexCatalogFileName = "search-indexes";
inline constexpr char kIndexEntryMark = 'i', kAliasEntryMark = 'a';

std::string encode_index_entry(std::span<const std::string> words);
/// The words point into `text`. There are none if it is malformed.
std::vector<std::string_view> decode_index_entry(std::string_view text);

/// Reads the file of a stopped server. A missing file has no indexes.
Result<std::vector<SavedIndex>> load_index_file(Disk& disk, const std::string& directory);

}  // namespace torc
