// The file `cluster-numbering`. A BGSAVE folder has no ring, so this file tells the cluster that is made from
// it how the databases in its cell names were swapped. A node that has a ring ignores it.
//
// Thread rule: one writer at a time. Both calls wait for the disk.
#pragma once

#include <string>
#include <string_view>

#include "base/io/disk.h"
#include "base/result.h"
#include "cluster/wire/database_numbers.h"

namespace torc {

inline constexpr std::string_view kNumberingFileName = "cluster-numbering";

/// Returns the identity if there is no file, and `corrupt` if it is damaged.
Result<DatabaseNumbers> load_numbering(Disk& disk, const std::string& directory);
/// Creates no file for the identity.
Result<void> store_numbering(Disk& disk, const std::string& directory, const DatabaseNumbers& numbers);

}  // namespace torc
