// The directory that `dir` names, as a server finds it at its start.
#pragma once

#include <memory>
#include <string>

#include "base/io/disk.h"
#include "base/result.h"

namespace torc {

class Config;

class DataDirectory {
  public:
    /// Creates a missing directory, since scripts start nodes with `--dir d1`. Errors: its parent is missing
    /// too, so the path is probably misspelt; or this process may not write there, and the server needs to. A
    /// single server with `appendonly no` and `save ""` doesn't.
    static Result<DataDirectory> prepare(const Config& config);

    /// The disk for the node's files. It lives as long as this object.
    Disk& disk() const { return overlay_ ? *overlay_ : posix_disk(); }
    /// For the log, or empty.
    const std::string& warning() const { return warning_; }

  private:
    std::unique_ptr<Disk> overlay_;  // for a directory that can't be written
    std::string warning_;
};

}  // namespace torc
