// Exit codes of the server, other than 0 and 1.
#pragma once

namespace torc {

/// The server asks to be started again (EX_TEMPFAIL of sysexits.h).
inline constexpr int kRestartExitCode = 75;

}  // namespace torc
