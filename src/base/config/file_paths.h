// Where the files are that directives name by a relative path. Redis looks in `dir`, because it makes that
// its working directory. Torc looks in its working directory first, and in `dir` where that can't serve, as
// under systemd.
//
// An empty or absolute path is returned as it is. Each call asks the file system. Thread rule: any thread.
#pragma once

#include <string>
#include <string_view>

namespace torc {

class Config;

/// The path in `dir` if the working directory lacks the file and `dir` has it.
std::string file_to_read(const Config& config, std::string_view directive);

/// The path in `dir` if this process can't write the file in the working directory.
std::string file_to_create(const Config& config, std::string_view directive);

}  // namespace torc
