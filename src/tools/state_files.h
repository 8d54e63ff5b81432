// Verifies the small files of a data directory that hold no keys, but whose damage stops the server from
// starting: the function libraries, the search indexes, and a cluster node's identity, votes and users.
//
// Thread rule: any thread. The call waits for the disk, and changes nothing.
#pragma once

#include <vector>

#include "base/io/disk.h"
#include "engine/check/directory_check.h"

namespace torc {

/// A file that can't be read, or has a newer format, gives a note. A missing file is damage if the rest of
/// the directory shows that it existed. To find that out, the call may read all segments and tables.
std::vector<CheckFinding> check_state_files(Disk& disk, const DirectoryFiles& files);

}  // namespace torc
