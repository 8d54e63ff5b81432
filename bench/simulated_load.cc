// Runs ordinary commands on five simulated nodes, for bench/instructions. Simulated time makes the count of
// instructions repeatable, where real nodes under valgrind suspect each other and take slower paths.
//
// It prints the name and the number of commands of each case. The first call of counted_section() has no
// commands, and shows what the nodes do anyway in the time of a case.
#include <fmt/format.h>

#include <functional>
#include <memory>

#include "base/check.h"
#include "base/io/log.h"
#include "sim/sim_connection.h"
#include "sim/sim_units.h"

extern "C" [[gnu::noinline]] void counted_section(const std::function<void()>& work) {
    work();
    asm volatile("" ::: "memory");  // no tail call
}

namespace torc {
namespace {

constexpr unsigned kNodes = 5, kDepth = 16, kPipelines = 250, kKeys = kDepth * kPipelines;
constexpr int64_t kPipelineUs = 2 * kMs;

struct Case {
    std::string_view name;
    std::string_view arguments;  // for each key, whose number takes the place of {}
    unsigned keys = 1;
};

constexpr Case kCases[] = {{"SET", " key:{} 0123456789"}, {"GET", " key:{}"},
                           {"INCR", " counter:{}"},       {"HSET", " hash:{} field 0123456789"},
                           {"MGET", " key:{}", 4},        {"MSET", " key:{} 9876543210", 4},
                           {"DEL", " key:{}", 4}};

std::vector<std::string> pipelines_of(const Case& each) {
    std::vector<std::string> pipelines(kPipelines);
    for (unsigned key = 0; key < kKeys; ++key) {
        std::string& pipeline = pipelines[key / kDepth];
        if (key % each.keys == 0) pipeline += each.name;
        pipeline += fmt::format(fmt::runtime(each.arguments), key);
        if ((key + 1) % each.keys == 0) pipeline += "\r\n";
    }
    return pipelines;
}

void form(SimCluster& cluster) {
    for (unsigned node = 0; node < kNodes; ++node) {
        cluster.add_machine();
        if (node != 0)
            cluster.machine(node).seeds = {fmt::format("{}:{}", SimNet::host_of(0), SimNet::kBusPort)};
        TORC_CHECK(cluster.start(node).has_value());
    }
    do cluster.run_for(kSecond);
    while (!cluster.is_quiet());
    cluster.run_for(8 * kSecond);  // a new coordinator reads from a quorum before each write
}

void run() {
    set_log_level(LogLevel::nothing);
    SimCluster cluster({.anti_entropy_seconds = 3600, .varies_paging = false});
    form(cluster);
    std::string replies;
    std::vector<std::unique_ptr<SimConnection>> clients;
    clients.reserve(kNodes);
    for (unsigned node = 0; node < kNodes; ++node)
        clients.push_back(std::make_unique<SimConnection>(
            cluster, node, 1, [&](const std::string& bytes) { replies += bytes; }));
    const auto count = [&](const std::vector<std::string>& pipelines) {
        counted_section([&] {
            for (size_t i = 0; i < pipelines.size(); ++i) {
                clients[i % kNodes]->send(pipelines[i]);
                cluster.run_for(kPipelineUs);
            }
            cluster.run_for(kSecond - kPipelineUs * static_cast<int64_t>(pipelines.size()));
        });
    };
    count({});
    for (const Case& each : kCases) {
        count(pipelines_of(each));
        TORC_CHECK(!replies.empty() && !replies.contains('-'));
        replies.clear();
        fmt::print("{} {}\n", each.name, kKeys / each.keys);
    }
}

}  // namespace
}  // namespace torc

int main() {
    torc::run();
}
