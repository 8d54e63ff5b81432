// The small files in `dir` that a single server writes even without persistence.
#pragma once

#include <string_view>

#include "engine/format/manifest.h"
#include "export/function_file.h"
#include "export/index_file.h"
#include "node/local/core/left_out_file.h"
#include "node/local/saving/redis_files.h"

namespace torc {

inline constexpr std::string_view kStateFileNames[] = {kManifestName,      kFunctionFileName,
                                                       kImportMarkName,    kReplacementMarkName,
                                                       LeftOutFile::kName, kIndexCatalogFileName};

}  // namespace torc
