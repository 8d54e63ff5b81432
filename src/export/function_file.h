// The libraries of functions on the disk: a small file of the data directory, `functions`, replaced as a
// whole and durable on return (docs/internals/disk-formats.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"

namespace torc {

inline constexpr std::string_view kFunctionFileName = "functions";

/// The libraries' sources; none when there's no file. corrupt: damaged; refused: of a newer version.
Result<std::vector<std::string>> load_function_file(Disk& disk, const std::string& directory);
/// After an error either the old ones are there or the new ones.
Result<void> store_function_file(Disk& disk, const std::string& directory,
                                 const std::vector<std::string_view>& sources);

}  // namespace torc
