// torc capacity: how many nodes of what size. Keys are sampled or imagined, a server of this command's own
// says what they take, and tools/scaling/cluster_size does the sums.
#include <fmt/format.h>
#include <unistd.h>

#include <cmath>
#include <cstdlib>

#include "base/config/directive_value.h"
#include "tools/command.h"
#include "tools/data_sample.h"
#include "tools/imagined_data.h"
#include "tools/scaling/cluster_size.h"
#include "tools/server_options.h"
#include "tools/trial_server.h"

namespace torc {
namespace {

struct CapacityWish {
    Demand demand;
    std::string file, from, user, server;
    std::vector<ImaginedKeys> imagined;
    bool json = false;
    ServerOptions source;
};

/// Beside this program, or wherever the shell would find it.
std::string usual_server() {
    char path[4096];
    const ssize_t length = ::readlink("/proc/self/exe", path, sizeof path);
    const std::string own(path, static_cast<size_t>(std::max<ssize_t>(length, 0)));
    const std::string beside = own.substr(0, own.rfind('/') + 1) + "torc-server";
    return ::access(beside.c_str(), X_OK) == 0 ? beside : "torc-server";
}

Result<void> set_number(const std::string& name, const std::string& text, double& into, double least,
                        double most) {
    char* end = nullptr;
    const double value = std::strtod(text.c_str(), &end);
    if (text.empty() || *end != '\0' || !(value >= least && value <= most))
        return fail(ErrorKind::invalid,
                    fmt::format("{} {}: a number from {} to {} is needed", name, text, least, most));
    into = value;
    return {};
}

Result<void> set_size(const std::string& name, const std::string& text, double& into) {
    int64_t bytes = 0;
    if (!parse_memory(text, bytes) || bytes <= 0)
        return fail(ErrorKind::invalid, fmt::format("{} {}: a size such as 16gb is needed", name, text));
    into = static_cast<double>(bytes);
    return {};
}

Result<void> set_option(CapacityWish& wish, const std::string& name, const std::string& value) {
    constexpr double kMostRate = 1e12;
    Demand& demand = wish.demand;
    if (name == "--reads") return set_number(name, value, demand.reads, 0, kMostRate);
    if (name == "--writes") return set_number(name, value, demand.writes, 0, kMostRate);
    if (name == "--node-rate") return set_number(name, value, demand.node_rate, 1, kMostRate);
    if (name == "--node-memory") return set_size(name, value, demand.node_memory);
    if (name == "--node-disk") return set_size(name, value, demand.node_disk);
    double number = 0;
    if (name == "--growth" || name == "--in-memory") {
        const auto set = set_number(name, value, number, 0, name == "--growth" ? 1e6 : 100);
        (name == "--growth" ? demand.growth : demand.in_memory) = number / 100;
        return set;
    }
    if (name == "--replicas") {
        const auto set = set_number(name, value, number, 1, 7);
        demand.replicas = static_cast<unsigned>(number);
        return set && number != std::floor(number)
                   ? fail(ErrorKind::invalid, "--replicas: a whole number is needed")
                   : set;
    }
    const auto keys = parse_imagined(value);
    if (!keys) return fail(keys.error());
    wish.imagined.push_back(*keys);
    return {};
}

Result<CapacityWish> parse_capacity_wish(const std::vector<std::string>& arguments) {
    CapacityWish wish;
    CommandLine line = torc_command_line();
    line.flag("--json", wish.json);
    line.flag("--single", [&] {
        wish.demand.cluster = false;
        wish.demand.replicas = 1;
    });
    line.option("--from", wish.from);
    line.option("--user", wish.user);
    line.option("--server", wish.server);
    for (const char* name : {"--reads", "--writes", "--node-rate", "--node-memory", "--node-disk", "--growth",
                             "--in-memory", "--replicas", "--keys"})
        line.option(name, [&wish, name](const std::string& value) { return set_option(wish, name, value); });
    wish.source.add_to(line);
    const auto operand = parse_operand(line, arguments);
    if (!operand) return fail(operand.error());
    wish.file = *operand;
    if (!wish.demand.cluster && wish.demand.replicas != 1)
        return fail(ErrorKind::invalid, "--single has no replicas");
    if ((wish.file.empty() ? 0 : 1) + (wish.from.empty() ? 0 : 1) + (wish.imagined.empty() ? 0 : 1) != 1)
        return fail(ErrorKind::invalid,
                    "missing data source: give a FILE, --from HOST:PORT or --keys; see torc --help");
    if (auto used = wish.source.check_use(); !used) return fail(used.error());
    if (wish.server.empty()) wish.server = usual_server();
    return wish;
}

Result<std::vector<DataSample>> take_samples(const CapacityWish& wish) {
    std::vector<DataSample> samples;
    if (!wish.file.empty()) {
        auto sample = sample_file(wish.file);
        if (!sample) return fail(sample.error());
        samples.push_back(std::move(*sample));
    } else if (!wish.from.empty()) {
        const auto address = wish.source.address(wish.from);
        if (!address) return fail(address.error());
        auto server = connect_as(wish.user, *address);
        if (!server) return fail(server.error());
        return sample_server(*server);
    } else {
        const auto plain = TrialServer::start(wish.server, false);
        if (!plain) return fail(plain.error());
        for (const ImaginedKeys& keys : wish.imagined) {
            auto sample = imagine(**plain, keys, samples.size());
            if (!sample) return fail(sample.error());
            samples.push_back(std::move(*sample));
        }
    }
    return samples;
}

Result<DataSize> measure_all(const CapacityWish& wish) {
    const auto samples = take_samples(wish);
    if (!samples) return fail(samples.error());
    const auto server = TrialServer::start(wish.server, wish.demand.cluster);
    if (!server) return fail(server.error());
    const auto empty = (*server)->use();
    if (!empty) return fail(empty.error());
    DataSize size;
    size.process_bytes = static_cast<double>(empty->resident_bytes);
    for (const DataSample& sample : *samples)
        if (auto measured = sample.measure(**server, wish.demand.cluster, size); !measured)
            return fail(measured.error());
    return size;
}

std::string readable(const Figure& figure) {
    if (figure.unit == Figure::Unit::count) return fmt::format("{:.0f}", figure.value);
    constexpr const char* kUnits[] = {"B", "KB", "MB", "GB", "TB", "PB"};
    double value = figure.value;
    size_t unit = 0;
    for (; value >= 1000 && unit + 1 < std::size(kUnits); ++unit) value /= 1000;
    return fmt::format("{:.{}f} {}{}", value, value < 10 && unit != 0 ? 1 : 0, kUnits[unit],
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
    const auto wish = parse_capacity_wish(arguments);
    const auto data = wish ? measure_all(*wish) : Result<DataSize>(fail(wish.error()));
    if (!data) return report_failure("capacity", data.error());
    using Unit = Figure::Unit;
    std::vector<Figure> figures = {{"keys", data->keys, Unit::count, "in the current data"},
                                   {"memory", memory_of(*data, wish->demand.in_memory), Unit::bytes,
                                    "for one node that holds all current data"},
                                   {"disk", disk_of(*data, wish->demand.in_memory), Unit::bytes,
                                    "for one node that holds all current data, before any overwrites"}};
    const ClusterSize size = size_cluster(*data, wish->demand);
    figures.insert(figures.end(), size.figures.begin(), size.figures.end());
    print(figures, wish->json);
    return size.nodes == 0 ? kExitDamaged : 0;
}

}  // namespace torc
