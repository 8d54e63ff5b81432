// The file `cluster-numbering`. A BGSAVE folder has no ring, so this file tells the cluster that is made from
// it how the databases in its cell names were swapped, and whether some names are those of co-located keys. A
// node that has a ring ignores it.
//
// Bytes: DatabaseNumbers, and u8 1 if there may be such names.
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
Result<bool> may_have_colocated_names(Disk& disk, const std::string& directory);
/// Creates no file for the identity without co-located names.
Result<void> store_numbering(Disk& disk, const std::string& directory, const DatabaseNumbers& numbers,
                             bool has_colocated_names = false);

}  // namespace torc
