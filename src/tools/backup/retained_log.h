// Copies the history that running servers retain (`log-retention`) into a scratch directory, which then has
// the layout of a backup. The copy is complete on return, so later writes to the servers can't push it out.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "tools/backup/catalog.h"
#include "tools/backup/copy_context.h"
#include "tools/backup/moments.h"

namespace torc {

/// Copies what moment_at() and files_at() need for that time. A time after the end of the history means that
/// end, which is the end of the last of restorable_windows(). Nodes that are down are skipped with a warning.
/// refused: the servers retain no log. not_found: their history lacks the time; the message says what it has.
Result<Catalog> fetch_retained_moment(const CopyContext& context, int64_t time_ms);

/// Copies only the log from that time on, for log_within(). The catalog lists the bases too, so that
/// restorable_windows() is right, but their files are missing.
Result<Catalog> fetch_retained_log(const CopyContext& context, int64_t from_ms = INT64_MIN);

}  // namespace torc
