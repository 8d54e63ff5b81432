// Tells Torc's files in a data directory from those of others. `dir` defaults to the working directory, so
// whatever removes or moves files that it finds there must match their whole names.
//
// Pure functions of a name without its folder. docs/internals/disk-formats.md describes the files.
#pragma once

#include <string_view>

namespace torc {

/// The 16 hex digits that name a segment, a table or a folder of the archive.
bool is_file_id(std::string_view text);
/// A segment, a hint file, a table, or the mark of a dropped segment.
bool is_log_or_table_file(std::string_view name);
/// A redo file of linearizable keys, whether it is complete or not.
bool is_redo_file(std::string_view name);
/// A file that Torc was writing under a temporary name. None of these is needed after a restart.
bool is_own_draft(std::string_view name);
/// Any of the files above, or one that such a draft becomes.
bool is_own_file(std::string_view name);

}  // namespace torc
