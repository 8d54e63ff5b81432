// torc import --from: a live import between two servers, with its files in the working directory, and what it
// does told on the terminal.
#pragma once

#include <atomic>

#include "import/live_import.h"

namespace torc {

struct ServerImport {
    ServerAddress from, to;
    Login from_login, to_login;
    bool replaces = false;  // what the target has; else it has to be empty, or to hold an earlier run's data
};

/// Until `stop` is set.
Result<LiveImport::Report> run_server_import(const ServerImport& wish, const std::atomic<bool>& stop);

}  // namespace torc
