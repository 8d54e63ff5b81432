#include "sim/mixed_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>

#include "engine/format/pages.h"
#include "node/local/core/node_core.h"
#include "sim/cluster_probes.h"
#include "sim/key_label.h"
#include "sim/mixed_commands.h"
#include "sim/workload.h"

namespace torc {
namespace {

constexpr int64_t kOneSecondUs = 1'000'000;

struct Reads {
    std::string size, all;
    std::vector<std::string> arguments = {};
    size_t words_each = 1;
    bool has_order = true;
};

const std::map<std::string, Reads>& reads_by_type() {
    static const std::map<std::string, Reads> reads = {
        {"list", {"LLEN", "LRANGE", {"0", "-1"}}},
        {"hash", {"HLEN", "HGETALL", {}, 2, false}},
        {"set", {"SCARD", "SMEMBERS", {}, 1, false}},
        {"zset", {"ZCARD", "ZRANGE", {"0", "-1", "WITHSCORES"}, 2}},
        {"stream", {"XLEN", "XRANGE", {"-", "+"}}}};
    return reads;
}

std::string flat(const ReplyTree& reply) {
    std::string text = reply.text;
    for (const ReplyTree& item : reply.items) text += " " + flat(item);
    return text;
}

/// Describes one machine's copy of a key.
class CopyOnMachine {
  public:
    CopyOnMachine(SimCluster& cluster, unsigned machine, const std::string& key)
        : cluster_(cluster), machine_(machine) {
        const std::string type = ask({"TYPE", key}).text;
        lines = {type, "expiry " + ask({"PEXPIRETIME", key}).text};
        if (type == "string") lines.push_back(ask({"GET", key}).text);
        if (type == "stream") lines.push_back(flat(ask({"XINFO", "STREAM", key, "FULL", "COUNT", "0"})));
        if (type == "ReJSON-RL") lines.push_back(ask({"JSON.GET", key}).text);
        if (type == "MBbloom--") read_filter(key);
        if (reads_by_type().contains(type)) read_elements(key, reads_by_type().at(type));
    }

    std::vector<std::string> lines;
    std::string fault;

  private:
    ReplyTree ask(std::vector<std::string> words) {
        words.insert(words.begin(), {"TORC.WITH", "R", "one"});
        ReplyTree reply;
        if (!Workload::ask(cluster_, machine_, words, reply) || reply.kind == '-')
            fault = fmt::format("{}: {}", words[3], reply.text);
        return reply;
    }

    void read_filter(const std::string& key) {
        lines.push_back(flat(ask({"BF.INFO", key})));
        lines.push_back(ask({"DUMP", key}).text);
    }

    void read_elements(const std::string& key, const Reads& reads) {
        std::vector<std::string> words = {reads.all, key};
        words.insert(words.end(), reads.arguments.begin(), reads.arguments.end());
        const ReplyTree all = ask(words);
        std::vector<std::string> elements(all.items.size() / reads.words_each);
        for (size_t i = 0; i < all.items.size(); ++i)
            elements[i / reads.words_each] += flat(all.items[i]) + " ";
        if (!reads.has_order) std::ranges::sort(elements);
        lines.insert(lines.end(), elements.begin(), elements.end());
        if (const std::string size = ask({reads.size, key}).text; size != std::to_string(elements.size()))
            fault = fmt::format("{} is {}, and there are {}", reads.size, size, elements.size());
    }

    SimCluster& cluster_;
    const unsigned machine_;
};

/// Returns "" when all copies are right.
std::string fault_of(SimCluster& cluster, const std::string& key) {
    std::vector<std::string> first;
    for (const unsigned machine : running_machines(cluster)) {
        const CopyOnMachine copy(cluster, machine, key);
        if (!copy.fault.empty()) return fmt::format("{} at machine {}: {}", key, machine, copy.fault);
        if (first.empty()) first = copy.lines;
        if (first == copy.lines) continue;
        const auto [here, there] = std::ranges::mismatch(copy.lines, first);
        return fmt::format("{}, a {}: machine {} has '{:.2000}', another '{:.2000}'", key, first[0], machine,
                           here == copy.lines.end() ? "" : *here, there == first.end() ? "" : *there);
    }
    return {};
}

}  // namespace

std::vector<std::string> check_mixed_keys(SimCluster& cluster) {
    std::vector<std::string> wrong;
    for (const std::string_view key : kMixedKeys) {
        std::string fault = fault_of(cluster, std::string(key));
        // The key may have expired, or been evicted, between two reads.
        for (int again = 0; again < 3 && !fault.empty(); ++again) {
            cluster.run_for(kOneSecondUs);
            fault = fault_of(cluster, std::string(key));
        }
        if (!fault.empty()) wrong.push_back(std::move(fault));
    }
    return wrong;
}

std::vector<std::string> check_that_pages_go(SimCluster& cluster, std::vector<std::string> keys) {
    constexpr int kMostSeconds = 30;
    keys.insert(keys.end(), kMixedKeys.begin(), kMixedKeys.end());
    std::map<DbId, std::vector<std::string>> by_db;
    for (const std::string& key : keys) by_db[split_label(key).db].push_back(key);
    for (auto& [db, words] : by_db) {
        words.insert(words.begin(), "DEL");
        ReplyTree reply;
        if (!Workload::ask(cluster, running_machines(cluster).front(), words, reply) || reply.kind != ':')
            return {"the collections can't be deleted: " + reply.text};
    }
    std::vector<std::string> wrong;
    for (int looks = 0; looks == 0 || (!wrong.empty() && looks < 10 * kMostSeconds); ++looks) {
        cluster.run_for(kOneSecondUs / 10);
        wrong.clear();
        for (const unsigned at : running_machines(cluster)) {
            const SimMachine& machine = cluster.machine(at);
            const uint64_t pages = machine.process->node().core().store->db_size(pages_of(0));
            if (pages != 0 && !machine.has_flipped_bit)
                wrong.push_back(fmt::format("machine {} keeps {} pages of no key", at, pages));
        }
    }
    return wrong;
}

}  // namespace torc
