#include "server/replicaof/first_import.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/config/config.h"
#include "base/io/log.h"
#include "base/time.h"
#include "cluster/wire/slots.h"
#include "commands/connection/import_connection.h"
#include "import/redis_import.h"
#include "node/node.h"
#include "server/clients/own_connection.h"

namespace torc {
namespace {

constexpr int64_t kImportProgressEveryNs = 5'000'000'000;

/// Errors that depend only on a key's value. A logged command that gets one fails in Redis too, which goes
/// on.
constexpr std::string_view kErrorsOfRedisToo[] = {"WRONGTYPE",
                                                  "NOGROUP",
                                                  "BUSYGROUP",
                                                  "BUSYKEY",
                                                  "ERR no such key",
                                                  "ERR non scaling filter is full",
                                                  "ERR index out of range",
                                                  "ERR value is not an integer",
                                                  "ERR value is not a valid float",
                                                  "ERR hash value is not",
                                                  "ERR increment or decrement would overflow",
                                                  "ERR The ID specified in XADD is equal or smaller"};

/// Logs what the node refuses of an import, and counts what would lose data.
struct ImportRefusals {
    static constexpr uint64_t kMaxLogged = 100;

    void note(std::string_view text) {
        const bool is_harmless = std::ranges::any_of(
            kErrorsOfRedisToo, [text](std::string_view error) { return text.starts_with(error); });
        if (!is_harmless && ++losses == 1) first_loss = text;
        if (++all > kMaxLogged) return;
        log_warning("{}: {}", is_harmless ? "A logged command failed and is skipped, as in Redis" : "Refused",
                    text);
    }

    uint64_t all = 0, losses = 0;
    std::string first_loss;
};

}  // namespace

Result<void> import_redis_data(Node& node, EventLoop& loop, const std::string& path) {
    auto ours = connect_inside(loop, std::string(kImportAddress));
    if (!ours) return fail(ours.error());
    if (auto begun = node.begin_import(!is_bare_snapshot(path)); !begun) return begun;
    log_notice("Reading data of redis-server from {}", path);

    const int64_t began_ns = system_clock().monotonic_ns();
    int64_t said_ns = began_ns;
    CommandPipe pipe(std::move(*ours));
    ImportRefusals refusals;
    pipe.on_refusal([&refusals](std::string_view text) { refusals.note(text); });
    // An interrupted start may have left a partial import.
    if (auto sent = pipe.send({"FLUSHALL"}); !sent) return sent;
    RedisImport import(pipe, [&said_ns](double part) {
        const int64_t now_ns = system_clock().monotonic_ns();
        if (now_ns - said_ns < kImportProgressEveryNs) return;
        said_ns = now_ns;
        log_notice("{:.0f} % read", 100 * part);
    });
    if (node.config().text("rdbchecksum") == "no") import.ignore_checksums();
    import.drop_slots_by(key_slot, RedisImport::Target::exclusive);
    const auto report = import.run(path);
    if (!report && report.error().kind == ErrorKind::not_found) {
        log_notice("{}", report.error().message);
        return node.end_import();
    }
    if (!report) return fail(report.error());
    if (refusals.losses != 0)
        return fail(ErrorKind::refused,
                    fmt::format("{}: {} of {} entries can't be imported; the first error: {}", path,
                                refusals.losses, pipe.sent(), refusals.first_loss));
    if (!report->cut_off.empty()) log_warning("{}", report->cut_off);
    for (const std::string& line : report->left_out.lines()) log_warning("{}", line);
    log_notice("{} keys, {} commands and {} libraries read in {:.1f} seconds", report->keys, report->commands,
               report->functions, static_cast<double>(system_clock().monotonic_ns() - began_ns) / 1e9);
    return node.end_import();
}

}  // namespace torc
