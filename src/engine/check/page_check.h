// Counts pages that no key's record names and that aren't condemned (pages.h): there should be none.
#pragma once

#include <cstdint>
#include <vector>

#include "base/io/disk.h"
#include "base/result.h"
#include "engine/check/directory_files.h"

namespace torc {

struct PageCount {
    uint64_t pages = 0;      // live ones
    uint64_t condemned = 0;  // of them; the next start frees them
    uint64_t orphans = 0;
};

/// `ends`: how far each of the files' segments is good. Reads them twice when there are pages, and
/// the tables once.
Result<PageCount> count_pages(Disk& disk, const DirectoryFiles& files, const std::vector<uint64_t>& ends);

}  // namespace torc
