#include "peers.h"

#include <fmt/format.h>
#include <strings.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "connection.h"
#include "words.h"

namespace redis_tests {
namespace {

using namespace std::chrono_literals;

constexpr int kBusOffset = 10000;

Reply ask(const ServerProcess& node, const std::vector<std::string>& words) {
    Connection connection(node.port());
    connection.send(encode_command(words));
    return connection.read(10s);
}

/// Of a map as RESP2 has it.
std::string field(const Reply& map, const std::string& name) {
    for (size_t i = 0; i + 1 < map.items.size(); i += 2)
        if (map.items[i].text == name) return map.items[i + 1].text;
    return {};
}

void await_rest(const ServerProcess& node, int members) {
    const auto is_settled = [](const Reply& member) {
        return field(member, "ring") == "member" && field(member, "state") == "alive" &&
               field(member, "unsettled-shards") == "0";
    };
    const auto deadline = std::chrono::steady_clock::now() + 120s;
    while (std::ranges::count_if(ask(node, {"TORC.MEMBERS"}).items, is_settled) != members) {
        if (std::chrono::steady_clock::now() > deadline)
            throw Unplayable("the cluster doesn't come to rest: " + node.last_output());
        std::this_thread::sleep_for(100ms);
    }
}

bool has_spares(const ServerProcess& node) {
    const Reply ring = ask(node, {"TORC.RING"});
    const auto name = std::ranges::find(ring.items, "spares", &Reply::text);
    return name != ring.items.end() && !std::next(name)->items.empty();
}

void shard_spares(const ServerProcess& node, int members) {
    for (int tries = 0; has_spares(node); ++tries) {
        if (tries == 120) throw Unplayable("the ring isn't sharded: " + node.last_output());
        ask(node, {"TORC.RING", "COORDINATORS", "AUTO"});
        std::this_thread::sleep_for(1s);
    }
    await_rest(node, members);
}

bool coordinates_all(const ServerProcess& node) {
    const Reply ranges = ask(node, {"CLUSTER", "SLOTS"});
    return ranges.items.size() == 1 &&
           ranges.items[0].items.at(2).items.at(1).text == std::to_string(node.port());
}

}  // namespace

Peers::Peers(ServerProcess& first, int count, const std::string& program, std::vector<std::string> arguments)
    : entry_(&first) {
    if (count == 0) return;
    arguments.insert(arguments.end(),
                     {"--cluster-seeds", fmt::format("127.0.0.1:{}", first.port() + kBusOffset)});
    for (int i = 0; i < count; ++i) await_rest(processes_.emplace_back(program, arguments), i + 2);
    await_rest(first, count + 1);
    if (count >= 3) shard_spares(first, count + 1);
    std::this_thread::sleep_for(3s);  // for two seconds a new coordinator asks the others first
    for (const ServerProcess& peer : processes_) others_.push_back(&peer);
    if (!coordinates_all(first)) return;
    entry_ = &processes_.front();
    others_.front() = &first;
}

void Peers::share_setting(const std::vector<std::string>& words) const {
    if (words.size() < 2 || ::strcasecmp(words[0].c_str(), "config") != 0 ||
        ::strcasecmp(words[1].c_str(), "set") != 0)
        return;
    if (std::ranges::find(words, "requirepass") != words.end()) return;  // of users they hear by themselves
    for (const ServerProcess* const other : others_) ask(*other, words);
}

}  // namespace redis_tests
