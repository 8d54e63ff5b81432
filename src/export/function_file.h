// Stores the function libraries in the file `functions` of the data directory. The file is replaced
// atomically, and is durable on return (docs/internals/disk-formats.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"

namespace torc {

inline constexpr std::string_view kFunctionFileName = "functions";

/// Returns the libraries' sources, or none without a file. ErrorKind::refused means a newer format.
Result<std::vector<std::string>> load_function_file(Disk& disk, const std::string& directory);
/// After an error the file has either the old libraries or the new ones.
Result<void> store_function_file(Disk& disk, const std::string& directory,
                                 const std::vector<std::string_view>& sources);

}  // namespace torc
