#include "control/clock_file.h"

#include <algorithm>
#include <cstdlib>

#include "base/io/log.h"
#include "cluster/paxos/cluster_file.h"
#include "cluster/wire/wire.h"

namespace torc {
namespace {

constexpr std::string_view kClockFileName = "cluster-clock";
constexpr int64_t kSaveClockEveryUs = 60'000'000;
constexpr size_t kMaxBootIdBytes = 256;

}  // namespace

void ClockFile::restore() {
    clock_.set_offset_us(estimate_offset_us());
}

int64_t ClockFile::estimate_offset_us() const {
    const auto bytes = load_cluster_file(disk_, directory_, kClockFileName);
    if (!bytes) {
        if (bytes.error().kind != ErrorKind::not_found)
            log_warning("{}/{} can't be read, and is ignored", directory_, kClockFileName);
        return clock_.machine_offset_us();
    }
    WireReader in(*bytes);
    const std::string_view boot_id = in.string(kMaxBootIdBytes);
    const int64_t saved_at_us = in.i64(), time_us = in.i64(), now_us = clock_.monotonic_us();
    const int64_t wall_us = in.left() != 0 ? in.i64() : time_us;  // releases before 0.5 don't save it
    if (!in.finished()) return clock_.machine_offset_us();
    if (is_same_boot(boot_id, disk_.boot_id()) && saved_at_us <= now_us) return time_us - saved_at_us;
    clock_.hold_log_time(time_us / 1000);
    // A wall clock that was behind, and is corrected by the reboot, shows more downtime than there was. So
    // the downtime takes the estimate no further than to that clock's time.
    const int64_t downtime_us = clock_.machine_offset_us() + now_us - std::max(wall_us, time_us);
    return time_us + std::max<int64_t>(downtime_us, 0) - now_us;
}

void ClockFile::save_if_due() {
    const int64_t now_us = clock_.monotonic_us(), offset_us = clock_.offset_us();
    const int64_t machine_offset_us = clock_.machine_offset_us();
    const int64_t step_us = std::max(std::abs(offset_us - saved_offset_us_),
                                     std::abs(machine_offset_us - saved_machine_offset_us_));
    if (now_us < next_save_us_ && step_us < NodeClock::kMinStepUs) return;
    next_save_us_ = now_us + kSaveClockEveryUs;
    saved_offset_us_ = offset_us;
    saved_machine_offset_us_ = machine_offset_us;
    WireWriter out;
    out.string(disk_.boot_id());
    out.i64(now_us);
    out.i64(now_us + offset_us);
    out.i64(now_us + machine_offset_us);
    if (const auto stored = store_cluster_file(disk_, directory_, kClockFileName, out.bytes()); !stored)
        trouble_.say("The cluster time can't be saved: " + stored.error().message);
}

}  // namespace torc
