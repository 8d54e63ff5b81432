// Who owns the files that root creates. An operator runs the tool with sudo on the directories of a service
// that has its own user, and that service must be able to use the results.
//
// The process stays root, so it can still read its TLS key and write wherever it is told to.
#pragma once

#include <string>

namespace torc {

/// From now on posix_disk() calls give_to_folder_owner() for each file, lock file and folder that it creates.
/// This has no effect unless the process is root. `warn` gets the first failure, on the thread that had it.
/// Call this before other threads start.
void give_new_files_to_folder_owners(void (*warn)(const std::string& warning));

/// Gives root's file or folder at `path` the user and group of the folder that contains it. If that folder is
/// root's, as a container's volume often is, the owner of its LOCK file counts instead. Nothing changes in a
/// sticky folder such as /tmp, or before give_new_files_to_folder_owners(). Thread-safe.
void give_to_folder_owner(const std::string& path);

}  // namespace torc
