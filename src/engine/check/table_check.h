// Verifies every byte of one table for `torc check`. Changes nothing.
#pragma once

#include "engine/check/directory_check.h"

namespace torc {

/// Adds the findings and counts to `report`. Losses that a merge has already marked count as damage, because
/// their keys answer -CORRUPT until a repair.
Result<void> check_table(Disk& disk, const DirectoryFiles& files, const DirectoryTable& table,
                         CheckReport& report);

}  // namespace torc
