// The manifest that lists the append-only files of Redis 7 and later, in `appendonlydir`.
//
//   file appendonly.aof.1.base.rdb seq 1 type b
//   file appendonly.aof.1.incr.aof seq 1 type i
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace torc {

/// Returns the names of the files in the order in which Redis loads them. Fails with ErrorKind::corrupt where
/// Redis refuses the manifest.
Result<std::vector<std::string>> parse_append_only_manifest(std::string_view text);

/// As parse_append_only_manifest(), but takes the manifest's path and returns paths.
Result<std::vector<std::string>> files_in_manifest(const std::string& path);

/// Returns the sorted names of a directory's manifests and append-only files, without Redis' temporary files.
Result<std::vector<std::string>> append_only_names_in(const std::string& directory);

/// Returns the files to import for a path that the user gave: a single file, a manifest, or a directory with
/// exactly one manifest.
Result<std::vector<std::string>> files_to_import(const std::string& path);

}  // namespace torc
