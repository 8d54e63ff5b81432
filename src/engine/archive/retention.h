// Decides how much of its history an archive keeps, and when it takes a base.
//
// The window needs a base from before its start. A base is taken after a quarter of the window, or of the
// size limit, so the archive shrinks in steps of about a quarter. Same thread rule as Archive.
#pragma once

#include <cstdint>
#include <optional>

#include "base/io/repeated_warning.h"
#include "base/time.h"
#include "engine/archive/archive.h"

namespace torc {

struct RetentionTerms {
    int64_t window_ms = 0;            // 0: only the pinned part is kept
    uint64_t max_bytes = UINT64_MAX;  // of Archive::own_bytes(); the pinned part may exceed it
    /// A running backup needs the log after this LSN, and the bases from it on.
    std::optional<Lsn> pinned_from = {};
    bool may_begin = true;  // a chain; false while the log is off or the disk is short
};

class Retention {
  public:
    /// Both must outlive this.
    Retention(Archive& archive, const Clock& clock)
        : archive_(archive), clock_(clock), too_large_(clock), no_base_(clock) {}

    /// Call it a few times a second. Returns Archive::own_bytes().
    uint64_t step(int64_t now_ms, const RetentionTerms& terms);
    /// Takes no base for a minute, so that copies which don't fit on the disk aren't repeated all the time.
    void postpone_base();

  private:
    bool is_base_due(int64_t now_ms, const RetentionTerms& terms) const;
    void take_base(int64_t now_ms, const RetentionTerms& terms);
    void drop_by_age(int64_t now_ms, const RetentionTerms& terms);
    /// Drops the oldest base and its log. False if that is the last base or pinned.
    bool drop_oldest(const RetentionTerms& terms);

    Archive& archive_;
    const Clock& clock_;
    RepeatedWarning too_large_, no_base_;
    int64_t next_base_ns_ = INT64_MIN;  // the earliest
    int64_t base_tried_ms_ = 0;         // an idle node's base keeps its time
};

}  // namespace torc
