// Accounts for a command on its client's node, wherever it runs. That node shows it to monitors when it
// forwards the command, and counts the call or its rejection when the reply leaves. So a command counts
// once, even if it is split, rewritten or sent again. Its time, its key lookups and the commands inside it
// come from traces (stats/command_trace.h).
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "keyspace/keyspace.h"
#include "node/local/clients/client_core.h"

namespace torc {

/// The route for the traces of the command that is being routed.
TraceRoute trace_route_of(const ClientCore& client);
/// Counts a client's command that the router has forwarded or answered.
void account_routed(ClientCore& client, const Prepared& command);
/// Enters a trace of the command that has this reply number. Ignores a malformed trace.
void account_trace(ClientCore& client, uint64_t number, std::string_view bytes);

/// While it exists, it traces a local client's script or transaction that may be taken back (script_retry.h).
/// Without keep(), statistics and monitors learn nothing of the attempt.
class HeldAccounting {
  public:
    HeldAccounting(ClientCore& client, const CommandSpec& spec, Args args);
    ~HeldAccounting();
    HeldAccounting(const HeldAccounting&) = delete;
    HeldAccounting& operator=(const HeldAccounting&) = delete;

    /// Enters the trace. Call it at most once.
    void keep() const;

  private:
    ClientCore& client_;
    RoutedTrace trace_;
    KeyspaceCounters lookups_;
    KeyspaceCounters* const usual_lookups_;
};

}  // namespace torc
