// torc capacity: estimates the number and size of nodes. A temporary server measures sampled or synthetic
// keys, and tools/scaling/cluster_size extrapolates.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <optional>

#include "base/types.h"
#include "tools/command.h"
#include "tools/data_sample.h"
#include "tools/imagined_data.h"
#include "tools/quantity_arguments.h"
#include "tools/scaling/cluster_size.h"
#include "tools/search_memory.h"
#include "tools/server_options.h"
#include "tools/trial_server.h"

namespace torc {
namespace {

struct CapacityOptions {
    Demand demand;
    std::string file, from, user, server;
    std::vector<ImaginedKeys> imagined;
    std::optional<uint64_t> search_bytes;
    std::optional<int64_t> retention_ms;
    bool json = false;
    ServerOptions source;
};

/// Looks for torc-server beside this program, and otherwise on the PATH.
std::string usual_server() {
    char path[4096];
    const ssize_t length = ::readlink("/proc/self/exe", path, sizeof path);
    const std::string own(path, static_cast<size_t>(std::max<ssize_t>(length, 0)));
    const std::string beside = own.substr(0, own.rfind('/') + 1) + "torc-server";
    return ::access(beside.c_str(), X_OK) == 0 ? beside : "torc-server";
}

Result<void> set_option(CapacityOptions& options, const std::string& name, const std::string& value) {
    constexpr double kMaxRate = 1e12;
    constexpr int64_t kCenturyMs = int64_t{36'500} * 86'400'000;
    Demand& demand = options.demand;
    if (name == "--reads") return set_argument(demand.reads, number_argument(name, value, 0, kMaxRate));
    if (name == "--writes") return set_argument(demand.writes, number_argument(name, value, 0, kMaxRate));
    if (name == "--node-rate")
        return set_argument(demand.node_rate, number_argument(name, value, 1, kMaxRate));
    if (name == "--io-threads") return set_argument(demand.io_threads, number_argument(name, value, 1, 64));
    if (name == "--node-memory") return set_argument(demand.node_memory, size_argument(name, value, 1));
    if (name == "--node-disk") return set_argument(demand.node_disk, size_argument(name, value, 1));
    if (name == "--search-memory")
        return set_argument(options.search_bytes.emplace(), size_argument(name, value, 0));
    if (name == "--log-retention")
        return set_argument(options.retention_ms.emplace(), duration_argument(name, value, 0, kCenturyMs));
    if (name == "--growth") return set_argument(demand.growth, percent_argument(name, value, 1e6));
    if (name == "--in-memory") return set_argument(demand.in_memory, percent_argument(name, value, 100));
    if (name == "--hot-slot") return set_argument(demand.hot_slot, percent_argument(name, value, 100));
    if (name == "--replicas") return set_argument(demand.replicas, count_argument(name, value, 1, 7));
    const auto keys = parse_imagined(value);
    if (!keys) return fail(keys.error());
    options.imagined.push_back(*keys);
    return {};
}

Result<CapacityOptions> parse_capacity_options(const std::vector<std::string>& arguments) {
    CapacityOptions options;
    CommandLine line = torc_command_line();
    line.flag("--json", options.json);
    line.flag("--single", [&] {
        options.demand.cluster = false;
        options.demand.replicas = 1;
    });
    line.option("--from", options.from);
    line.option("--user", options.user);
    line.option("--server", options.server);
    for (const char* name :
         {"--reads", "--writes", "--node-rate", "--node-memory", "--node-disk", "--growth", "--in-memory",
          "--hot-slot", "--io-threads", "--replicas", "--search-memory", "--log-retention", "--keys"})
        line.option(name,
                    [&options, name](const std::string& value) { return set_option(options, name, value); });
    options.source.add_to(line);
    const auto operand = parse_operand(line, arguments);
    if (!operand) return fail(operand.error());
    options.file = *operand;
    if (!options.demand.cluster && options.demand.replicas != 1)
        return fail(ErrorKind::invalid, "--single has no replicas");
    if ((options.file.empty() ? 0 : 1) + (options.from.empty() ? 0 : 1) +
            (options.imagined.empty() ? 0 : 1) !=
        1)
        return usage_error("missing data source: give a FILE, --from HOST:PORT or --keys");
    if (auto used = options.source.check_use(); !used) return fail(used.error());
    if (options.server.empty()) options.server = usual_server();
    return options;
}

Result<CommandPipe> connect_to_source(const CapacityOptions& options) {
    const auto address = options.source.address(options.from);
    if (!address) return fail(address.error());
    return connect_as(options.user, *address);
}

Result<double> measure_search(const CapacityOptions& options) {
    if (options.search_bytes || options.from.empty())
        return static_cast<double>(options.search_bytes.value_or(0));
    auto server = connect_to_source(options);
    if (!server) return fail(server.error());
    return search_memory_of(*server);
}

/// Without the option or a source that retains its log, a cluster has what conf/cluster.conf sets.
double retention_seconds_of(const CapacityOptions& options) {
    constexpr double kOfClusterConf = 26 * 3600;
    if (options.retention_ms) return static_cast<double>(*options.retention_ms) / 1000;
    if (!options.from.empty()) {
        auto server = connect_to_source(options);
        const auto reply = server ? server->call({"CONFIG", "GET", "log-retention"}) : fail(server.error());
        if (const double seconds = reply ? std::atof((*reply)["log-retention"].text.c_str()) : 0; seconds > 0)
            return seconds;
    }
    return options.demand.cluster ? kOfClusterConf : 0;
}

Result<std::vector<DataSample>> take_samples(const CapacityOptions& options) {
    std::vector<DataSample> samples;
    if (!options.file.empty()) {
        bool has_indexes = false;
        auto sample = sample_file(options.file, has_indexes);
        if (!sample) return fail(sample.error());
        if (has_indexes && !options.search_bytes)
            fmt::print(stderr, "The estimate leaves out the file's search indexes: give --search-memory\n");
        samples.push_back(std::move(*sample));
    } else if (!options.from.empty()) {
        auto server = connect_to_source(options);
        if (!server) return fail(server.error());
        return sample_server(*server);
    } else {
        const auto plain = TrialServer::start(options.server, false);
        if (!plain) return fail(plain.error());
        for (const ImaginedKeys& keys : options.imagined) {
            auto sample = imagine(**plain, keys, samples.size());
            if (!sample) return fail(sample.error());
            samples.push_back(std::move(*sample));
        }
    }
    return samples;
}

Result<DataSize> measure_all(const CapacityOptions& options) {
    const auto search_bytes = measure_search(options);
    if (!search_bytes) return fail(search_bytes.error());
    const auto samples = take_samples(options);
    if (!samples) return fail(samples.error());
    const auto server = TrialServer::start(options.server, options.demand.cluster);
    if (!server) return fail(server.error());
    const auto empty = (*server)->use();
    if (!empty) return fail(empty.error());
    DataSize size;
    size.search_bytes = *search_bytes;
    size.process_bytes = static_cast<double>(empty->resident_bytes);
    std::vector<double> bytes_by_slot(kSlots);
    for (const DataSample& sample : *samples) {
        if (auto measured = sample.measure(**server, options.demand.cluster, size); !measured)
            return fail(measured.error());
        sample.add_slot_bytes(bytes_by_slot);
    }
    size.largest_slot_bytes = std::ranges::max(bytes_by_slot);
    return size;
}

/// Sizes are rounded up, so that a machine of the printed size is large enough.
std::string readable(const Figure& figure) {
    if (figure.unit == Figure::Unit::count) return fmt::format("{:.0f}", figure.value);
    constexpr const char* kUnits[] = {"B", "KB", "MB", "GB", "TB", "PB"};
    double value = figure.value;
    size_t unit = 0;
    for (; value >= 1000 && unit + 1 < std::size(kUnits); ++unit) value /= 1000;
    const int decimals = value < 10 && unit != 0 ? 1 : 0;
    const double scale = std::pow(10, decimals);
    return fmt::format("{:.{}f} {}{}", std::ceil(value * scale) / scale, decimals, kUnits[unit],
                       figure.unit == Figure::Unit::bytes_per_second ? "/s" : "");
}

void print(const std::vector<Figure>& figures, bool json) {
    if (!json) {
        for (const Figure& figure : figures)
            fmt::print("{:<22}{:>9}  {}\n", figure.name, readable(figure), figure.reason);
        return;
    }
    std::string_view before = "{\n";
    for (const Figure& figure : figures) {
        // Names and reasons are this program's own words: nothing in them needs escaping.
        fmt::print("{}  \"{}\": {{\"value\": {:.0f}, \"reason\": \"{}\"}}", before, figure.name, figure.value,
                   figure.reason);
        before = ",\n";
    }
    fmt::print("\n}}\n");
}

}  // namespace

int run_capacity(const std::vector<std::string>& arguments) {
    const auto options = parse_capacity_options(arguments);
    const auto data = options ? measure_all(*options) : Result<DataSize>(fail(options.error()));
    if (!data) return report_failure("capacity", data.error());
    using Unit = Figure::Unit;
    std::vector<Figure> figures = {
        {"keys", data->keys, Unit::count, "in the current data"},
        {"memory", memory_of(*data, options->demand.in_memory), Unit::bytes,
         "for one idle node that holds all current data; size machines by memory_per_node"},
        {"disk", disk_of(*data, options->demand.in_memory), Unit::bytes,
         "for one node that holds all current data, before any overwrites"}};
    if (data->search_bytes != 0)
        figures.push_back({"search_memory", data->search_bytes, Unit::bytes,
                           "for one copy of the search indexes; the other figures include it"});
    Demand demand = options->demand;
    demand.retention_seconds = retention_seconds_of(*options);
    const ClusterSize size = size_cluster(*data, demand);
    figures.insert(figures.end(), size.figures.begin(), size.figures.end());
    print(figures, options->json);
    return size.nodes == 0 ? kExitDamaged : 0;
}

}  // namespace torc
