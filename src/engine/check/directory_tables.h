// The tables of a data directory at rest: which of them belong to it, and their entries as records.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "engine/check/directory_files.h"
#include "engine/format/record_codec.h"
#include "engine/table/table_files.h"

namespace torc {

/// For the directory's tables.
TableFiles::Options table_options_of(const DirectoryFiles& files);

/// Fills in `files.tables`, and adds the other table files among `names` to the leftovers. Without a
/// manifest, each shard gets its newest table, and `files.manifest` gets them and their hash seed. refused: a
/// table is of a newer version, or may not be opened.
Result<void> find_tables(Disk& disk, const std::vector<std::string>& names, DirectoryFiles& files);

/// Passes on each entry as a put record whose LSN is the table's watermark. Returns the damaged ranges.
Result<std::vector<TableRange>> read_table_records(Disk& disk, const DirectoryFiles& files,
                                                   const DirectoryTable& table,
                                                   const std::function<void(const RecordView&)>& visit);

}  // namespace torc
