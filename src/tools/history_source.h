// The source of `torc restore` and `torc deletions`: a backup directory, or the log that running servers
// retain.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/text/command_line.h"
#include "client/cluster_connection.h"
#include "tools/backup/catalog.h"
#include "tools/restore/scratch_directory.h"
#include "tools/server_options.h"

namespace torc {

class HistorySource {
  public:
    /// Parses the operand, --from, --user, --scratch and the TLS options, and those that `line` has already.
    Result<void> parse(CommandLine& line, const std::vector<std::string>& arguments);

    /// Makes the scratch folder and reads the catalog. From servers it first copies what that moment needs.
    Result<void> open_moment(int64_t time_ms);
    /// As open_moment(), but it copies only the log.
    Result<void> open_log();

    const Catalog& catalog() const { return catalog_; }
    const std::string& directory() const { return directory_; }
    const std::string& scratch() const { return scratch_->path(); }
    const ServerOptions& server() const { return server_; }
    Login login() const;

  private:
    Result<void> open(bool is_log_only, int64_t time_ms);
    Result<Catalog> fetch(bool is_log_only, int64_t time_ms) const;

    std::string directory_, from_, user_, scratch_parent_;
    ServerOptions server_;
    std::unique_ptr<ScratchDirectory> scratch_;
    Catalog catalog_;
};

}  // namespace torc
