// How the server's loops and its main thread wait for a NameLookup.
#pragma once

#include "base/result.h"
#include "client/name_lookup.h"
#include "server/io/asio.h"

namespace torc {

/// Opens `done`, which becomes readable when the lookup is done. Call it only after is_done() was false.
Result<void> watch_lookup(const NameLookup& lookup, Descriptor& done);

/// Blocks until the lookup is done. Fails if SIGTERM or SIGINT is pending first, and leaves that signal
/// pending. The signals must be blocked in all threads.
Result<void> await_lookup_or_stop_signal(const NameLookup& lookup);

}  // namespace torc
