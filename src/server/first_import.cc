#include "server/first_import.h"

#include <fmt/format.h>

#include "base/log.h"
#include "base/time.h"
#include "import/redis_import.h"
#include "node/node.h"
#include "server/own_connection.h"

namespace torc {
namespace {

constexpr int64_t kProgressEveryNs = 5'000'000'000;

}  // namespace

Result<void> import_redis_data(Node& node, EventLoop& loop, const std::string& path) {
    const auto ours = connect_inside(loop, "import:0");
    if (!ours) return fail(ours.error());
    if (auto begun = node.begin_import(!is_bare_snapshot(path)); !begun) return begun;
    log_notice("Reading data of redis-server from {}", path);

    const int64_t began_ns = system_clock().monotonic_ns();
    int64_t said_ns = began_ns;
    CommandPipe pipe(ours->get());
    // Half of it, from a start that didn't get to the end.
    if (auto sent = pipe.send({"FLUSHALL"}); !sent) return sent;
    const auto report = RedisImport(pipe, [&said_ns](double part) {
                            const int64_t now_ns = system_clock().monotonic_ns();
                            if (now_ns - said_ns < kProgressEveryNs) return;
                            said_ns = now_ns;
                            log_notice("{:.0f} % read", 100 * part);
                        }).run(path);
    if (!report && report.error().kind == ErrorKind::not_found) {
        log_notice("{}", report.error().message);
        return node.end_import();
    }
    if (!report) return fail(report.error());
    if (pipe.refused() != 0)
        return fail(ErrorKind::refused,
                    fmt::format("{}: {} of {} entries can't be taken over, the first one because of: {}",
                                path, pipe.refused(), pipe.sent(), pipe.first_refusal()));
    if (!report->cut_off.empty()) log_warning("{}", report->cut_off);
    if (report->module_values != 0)
        log_warning("{} values of modules are left out, such as {}", report->module_values,
                    report->first_module_value);
    log_notice("{} keys, {} commands and {} libraries read in {:.1f} seconds", report->keys, report->commands,
               report->functions, static_cast<double>(system_clock().monotonic_ns() - began_ns) / 1e9);
    return node.end_import();
}

}  // namespace torc
