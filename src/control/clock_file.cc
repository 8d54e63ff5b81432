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
    if (!in.finished()) return clock_.machine_offset_us();
    if (is_same_boot(boot_id, disk_.boot_id()) && saved_at_us <= now_us) return time_us - saved_at_us;
    clock_.hold_log_time(time_us / 1000);
    return std::max(clock_.machine_offset_us(), time_us - now_us);
}

void ClockFile::save_if_due() {
    const int64_t now_us = clock_.monotonic_us(), offset_us = clock_.offset_us();
    if (now_us < next_save_us_ && std::abs(offset_us - saved_offset_us_) < NodeClock::kMinStepUs) return;
    next_save_us_ = now_us + kSaveClockEveryUs;
    saved_offset_us_ = offset_us;
    WireWriter out;
    out.string(disk_.boot_id());
    out.i64(now_us);
    out.i64(now_us + offset_us);
    if (const auto stored = store_cluster_file(disk_, directory_, kClockFileName, out.bytes()); !stored)
        trouble_.say("The cluster time can't be saved: " + stored.error().message);
}

}  // namespace torc
