// The file `cluster-clock` carries the cluster time over a restart (docs/internals/disk-formats.md). Until
// the machine reboots, its monotonic clock says how long the node was down. After a reboot only the wall
// clock does. The file has that clock's reading too, because the cluster time may be hours behind it.
//
// Thread rule: one thread at a time. The calls block on the disk.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/io/disk.h"
#include "base/io/repeated_warning.h"
#include "base/node_clock.h"

namespace torc {

class ClockFile {
  public:
    ClockFile(Disk& disk, NodeClock& clock, std::string directory)
        : disk_(disk), clock_(clock), directory_(std::move(directory)) {}

    /// Sets the clock to the best estimate. Without a readable file that is the machine's time.
    void restore();
    /// Saves the time at the first call, after a step of it or of the wall clock, and once a minute. A
    /// failure is logged.
    void save_if_due();

  private:
    int64_t estimate_offset_us() const;

    Disk& disk_;
    NodeClock& clock_;
    const std::string directory_;
    int64_t saved_offset_us_ = 0, saved_machine_offset_us_ = 0;
    int64_t next_save_us_ = 0;  // monotonic
    RepeatedWarning trouble_{clock_};
};

}  // namespace torc
