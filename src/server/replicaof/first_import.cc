#include "server/replicaof/first_import.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/config/config.h"
#include "base/io/log.h"
#include "base/time.h"
#include "cluster/wire/slots.h"
#include "commands/connection/import_connection.h"
#include "import/redis_directory.h"
#include "import/redis_import.h"
#include "node/local/core/left_out_file.h"
#include "node/node.h"
#include "server/clients/own_connection.h"
#include "server/replicaof/left_out_record.h"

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
        const bool is_harmless =
            !is_strict && std::ranges::any_of(kErrorsOfRedisToo, [text](std::string_view error) {
                return text.starts_with(error);
            });
        if (!is_harmless && ++losses == 1) first_loss = text;
        if (++all > kMaxLogged) return;
        log_warning("{}: {}", is_harmless ? "A logged command failed and is skipped, as in Redis" : "Refused",
                    text);
    }

    bool is_strict = false;  // propagation-error-behavior panic
    uint64_t all = 0, losses = 0;
    std::string first_loss;
};

RedisDirectory redis_directory_of(const Config& config) {
    return {config.text("dir"), config.text("dbfilename"), config.text("appenddirname"),
            config.text("appendfilename"),
            config.was_given("appendonly") ? std::optional(config.live.appendonly.load()) : std::nullopt};
}

Result<void> load_files(Node& node, CommandPipe& pipe, const ChosenFiles& files) {
    const std::string paths = fmt::to_string(fmt::join(files.paths, ", "));
    log_notice("Reading data of redis-server from {}", paths);
    const int64_t began_ns = system_clock().monotonic_ns();
    int64_t said_ns = began_ns;
    ImportRefusals refusals;
    refusals.is_strict = node.config().text("propagation-error-behavior") == "panic";
    pipe.on_refusal([&refusals](std::string_view text) { refusals.note(text); });
    RedisImport import(pipe, [&said_ns](double part) {
        const int64_t now_ns = system_clock().monotonic_ns();
        if (now_ns - said_ns < kImportProgressEveryNs) return;
        said_ns = now_ns;
        log_notice("{:.0f} % read", 100 * part);
    });
    const Config& config = node.config();
    if (config.text("rdbchecksum") == "no") import.ignore_checksums();
    if (config.text("aof-load-truncated") == "no") import.refuse_truncation();
    import.ignore_damaged_tail(std::stoull(config.text("aof-load-corrupt-tail-max-size")));
    if (files.is_snapshot) import.expect_snapshot();
    import.drop_slots_by(key_slot, RedisImport::Target::exclusive);
    const auto report = import.run(files.paths);
    if (!report) return fail(report.error());
    if (refusals.losses != 0)
        return fail(ErrorKind::refused,
                    fmt::format("{}: {} of {} entries can't be imported; the first error: {}", paths,
                                refusals.losses, pipe.sent(), refusals.first_loss));
    if (!report->cut_off.empty()) log_warning("{}", report->cut_off);
    log_notice("{} keys, {} commands, {} libraries and {} search indexes read in {:.1f} seconds",
               report->keys, report->commands, report->functions, report->indexes,
               static_cast<double>(system_clock().monotonic_ns() - began_ns) / 1e9);
    return record_left_out(node, report->left_out);
}

/// An interrupted or refused start may have left a partial import.
Result<void> drop_earlier_attempt(Node& node, CommandPipe& pipe) {
    if (auto flushed = pipe.call({"FLUSHALL"}); !flushed) return fail(flushed.error());
    if (auto flushed = pipe.call({"FUNCTION", "FLUSH"}); !flushed) return fail(flushed.error());
    return node.left_out().clear();
}

}  // namespace

Result<void> import_redis_data(Node& node, EventLoop& loop) {
    const auto files = choose_redis_files(redis_directory_of(node.config()));
    if (!files) return fail(files.error());
    if (!files->warning.empty()) log_warning("{}", files->warning);
    auto ours = connect_inside(loop, std::string(kImportAddress));
    if (!ours) return fail(ours.error());
    CommandPipe pipe(std::move(*ours));
    node.begin_import(!files->is_snapshot);
    if (auto dropped = drop_earlier_attempt(node, pipe); !dropped) return dropped;
    if (!files->paths.empty())
        if (auto loaded = load_files(node, pipe, *files); !loaded) return loaded;
    return node.end_import();
}

}  // namespace torc
