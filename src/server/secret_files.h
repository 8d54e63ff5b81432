// At the start: files with secrets that every user of the machine can read.
#pragma once

#include <string>
#include <vector>

namespace torc {

class Config;

/// Restricts such files in the data directory to their owner. The configuration file and an `aclfile`
/// elsewhere are the operator's and stay as they are. Returns a warning for each file that is still exposed.
std::vector<std::string> protect_secret_files(const Config& config);

}  // namespace torc
