// bench-load: fills a server with known values, or reads and writes them for a time and checks every answer.
//
//   bench-load fill --port P --keys N [--size B] [--connections C] [--depth D]
//   bench-load run  --port P --keys N [--size B] [--connections C] [--depth D] --seconds S | --operations N
//                   [--writes PERCENT] [--zipf THETA] [--rate OPS_PER_SECOND] [--owners FILE]
//   bench-load fill|run ... --into HSET|SADD|RPUSH|ZADD --elements M
//   bench-load pace --port P --keys N --rate OPS_PER_SECOND [--connections C] [--operations N]
//   bench-load run|pace ... COMMAND...
//
// run waits for a connection's replies before it sends more on it. pace doesn't (open_loop.h), and goes on
// until its standard input is closed. Its `late_us` is the longest that it was late itself.
//
// Each COMMAND is a pattern (command_pattern.h), and they take the place of GET and SET. <random> stays below
// --keys.
//
// With --into each key is a collection, and every operation a write of one element: HSET and ZADD change one
// of M that it has, SADD and RPUSH add one. fill gives each its M.
//
// With --owners the connections are spread over the nodes of a cluster, and each is asked its own keys
// (key_owners.h) instead of all going through --port.
//
// Prints one line of name=value pairs. `missing` counts keys that were not found, `wrong` values that are not
// the key's; with `fill` before, both must be 0.
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "base/text/command_line.h"
#include "command_pattern.h"
#include "key_owners.h"
#include "load_client.h"
#include "open_loop.h"
#include "zipfian.h"

namespace {

using Clock = std::chrono::steady_clock;

struct Load {
    bool fill = false, pace = false;
    int port = 6379;
    uint64_t keys = 1'000'000;
    size_t size = 100;
    int connections = 8, depth = 1;
    double seconds = 10, writes = 0, zipf = 0, rate = 0;
    uint64_t operations = 0;  // 0: until the time is over
    std::string owners;
    std::string into;       // the command that writes elements; empty: GET and SET
    uint64_t elements = 10;  // of each collection
    std::vector<std::string> commands;
};

/// Reads the value as a double, so that counts can be written as 1e6.
template <class Number>
torc::CommandLine::Setter number_into(Number& into) {
    return [&into](const std::string& value) {
        into = static_cast<Number>(std::atof(value.c_str()));
        return torc::Result<void>();
    };
}

Load parse(int argc, char** argv) {
    Load load;
    const std::string verb = argc < 2 ? "" : argv[1];
    load.fill = verb == "fill";
    load.pace = verb == "pace";
    if (!load.fill && !load.pace && verb != "run")
        throw std::runtime_error("say fill, run or pace; see the head of bench/load.cc");
    if (load.fill) load.depth = 64;
    torc::CommandLine line("see the head of bench/load.cc");
    line.option("--port", number_into(load.port));
    line.option("--keys", number_into(load.keys));
    line.option("--size", number_into(load.size));
    line.option("--connections", number_into(load.connections));
    line.option("--depth", number_into(load.depth));
    line.option("--seconds", number_into(load.seconds));
    line.option("--writes", number_into(load.writes));
    line.option("--zipf", number_into(load.zipf));
    line.option("--rate", number_into(load.rate));
    line.option("--operations", number_into(load.operations));
    line.option("--elements", number_into(load.elements));
    line.option("--into", load.into);
    line.option("--owners", load.owners);
    const auto commands =
        line.parse(std::vector<std::string>(argv + 2, argv + argc), load.fill ? 0 : SIZE_MAX);
    if (!commands) throw std::runtime_error(commands.error().message);
    load.commands = *commands;
    if (load.keys == 0 || load.connections < 1 || (load.pace && load.rate <= 0))
        throw std::runtime_error("--keys, --connections and the --rate of pace must be above 0");
    if (!load.owners.empty() && (load.fill || load.pace || load.zipf > 0 || !load.commands.empty()))
        throw std::runtime_error("--owners goes with evenly spread keys of run only");
    if (!load.into.empty() && !bench::writes_elements(load.into))
        throw std::runtime_error("--into takes HSET, SADD, RPUSH or ZADD");
    return load;
}

/// Hot keys must not be neighbours, so ranks are spread over the key space: an odd factor modulo a power of
/// two is a permutation of it, and numbers past the last key take another turn.
uint64_t scattered(uint64_t rank, uint64_t keys) {
    uint64_t space = 1;
    while (space < keys) space *= 2;
    uint64_t number = rank;
    do {
        number = (number * 0x9e3779b97f4a7c15ULL + 0x7f4a7c15ULL) & (space - 1);
    } while (number >= keys);
    return number;
}

class Work {
  public:
    explicit Work(const Load& load)
        : load_(load), zipf_(load.zipf > 0 ? load.keys : 1, load.zipf > 0 ? load.zipf : 0.5) {
        if (!load.commands.empty()) patterns_.emplace(load.commands, load.keys);
    }

    /// Adds and sends one batch of keys of `owner`, or of all without one; false when there is nothing left
    /// to do.
    bool give(bench::LoadClient& client, const bench::Owner* owner, bench::Outcome& outcome) {
        int added = 0;
        while (added < load_.depth && add(client, owner)) ++added;
        client.send(outcome);
        return added != 0;
    }

    /// Likewise for one operation, which it doesn't send.
    bool add(bench::LoadClient& client, const bench::Owner* owner) {
        if (load_.fill) return add_to_fill(client);
        if (load_.operations > 0 && given_ == load_.operations) return false;
        ++given_;
        if (patterns_) {
            client.add_command(patterns_->next());
            return true;
        }
        const uint64_t number = owner != nullptr ? owner->numbers[random_() % owner->numbers.size()]
                                : load_.zipf > 0 ? scattered(zipf_(random_), load_.keys)
                                                 : random_() % load_.keys;
        if (!load_.into.empty())
            client.add_element(load_.into, number,
                               bench::adds_elements(load_.into) ? ++fresh_ : random_() % load_.elements);
        else if (static_cast<double>(random_() % 10000) < load_.writes * 100)
            client.add_set(number);
        else
            client.add_get(number);
        return true;
    }

  private:
    bool add_to_fill(bench::LoadClient& client) {
        if (given_ == (load_.into.empty() ? load_.keys : load_.keys * load_.elements)) return false;
        if (load_.into.empty())
            client.add_set(given_);
        else
            client.add_element(load_.into, given_ / load_.elements, given_ % load_.elements);
        ++given_;
        return true;
    }

    const Load& load_;
    bench::Zipfian zipf_;
    std::mt19937_64 random_{42};
    uint64_t fresh_ = uint64_t{std::random_device{}()} << 16;  // elements that an earlier run hasn't added
    uint64_t given_ = 0;
    std::optional<bench::CommandPatterns> patterns_;
};

double percentile(std::vector<uint32_t>& sorted, double share) {
    if (sorted.empty()) return 0;
    return sorted[std::min(sorted.size() - 1,
                           static_cast<size_t>(share * static_cast<double>(sorted.size())))];
}

/// `took` is in seconds. Returns the exit code.
int report(bench::Outcome& outcome, double took) {
    auto& times = outcome.batch_us;
    std::ranges::sort(times);
    std::printf(
        "operations=%llu errors=%llu missing=%llu wrong=%llu seconds=%.2f rps=%.0f p50_us=%.0f p99_us=%.0f "
        "p999_us=%.0f "
        "max_us=%.0f\n",
        static_cast<unsigned long long>(outcome.operations), static_cast<unsigned long long>(outcome.errors),
        static_cast<unsigned long long>(outcome.missing), static_cast<unsigned long long>(outcome.wrong),
        took, static_cast<double>(outcome.operations) / took, percentile(times, 0.5), percentile(times, 0.99),
        percentile(times, 0.999), times.empty() ? 0.0 : static_cast<double>(times.back()));
    if (outcome.errors > 0) std::fprintf(stderr, "first error: %s\n", outcome.first_error.c_str());
    return outcome.errors + outcome.missing + outcome.wrong == 0 ? 0 : 1;
}

int run(const Load& load) {
    Work work(load);
    bench::Outcome outcome;
    std::vector<std::unique_ptr<bench::LoadClient>> clients;
    std::vector<pollfd> polled;
    const auto owners =
        load.owners.empty() ? std::vector<bench::Owner>() : bench::read_owners(load.owners, load.keys);
    const auto owner_of = [&](size_t client) {
        return owners.empty() ? nullptr : &owners[client % owners.size()];
    };
    for (int i = 0; i < load.connections; ++i) {
        const auto* owner = owner_of(static_cast<size_t>(i));
        clients.push_back(
            std::make_unique<bench::LoadClient>(owner != nullptr ? owner->port : load.port, load.size));
        polled.push_back({clients.back()->socket(), POLLIN, 0});
    }
    const auto start = Clock::now();
    const auto elapsed = [&] { return std::chrono::duration<double>(Clock::now() - start).count(); };
    bool over = false;
    double due = 0;  // operations that the rate has allowed to be sent so far are compared with this
    while (true) {
        bool waiting = false;
        for (size_t i = 0; i < clients.size(); ++i) {
            auto& client = clients[i];
            over = over || (!load.fill && load.operations == 0 && elapsed() > load.seconds);
            const bool allowed = load.rate <= 0 || due <= elapsed() * load.rate;
            if (!over && allowed && client->idle()) {
                over = !work.give(*client, owner_of(i), outcome);
                due += load.depth;
            }
            waiting = waiting || !client->idle();
        }
        if (!waiting && over) break;
        // With a rate there may be nothing to wait for but the time.
        ::poll(polled.data(), polled.size(), waiting && load.rate <= 0 ? 10'000 : 1);
        for (size_t i = 0; i < clients.size(); ++i)
            if (polled[i].revents != 0) clients[i]->receive(outcome);
    }
    return report(outcome, elapsed());
}

int pace(const Load& load) {
    Work work(load);
    bench::Outcome outcome;
    outcome.batch_us.reserve(1 << 24);  // growing would delay commands
    std::vector<std::unique_ptr<bench::LoadClient>> clients(static_cast<size_t>(load.connections));
    for (auto& client : clients) client = std::make_unique<bench::LoadClient>(load.port, load.size);
    const auto start = Clock::now();
    const auto late = bench::run_open_loop(
        clients, load.rate, [&](bench::LoadClient& client) { return work.add(client, nullptr); }, outcome);
    std::printf("late_us=%.0f ", std::chrono::duration<double, std::micro>(late).count());
    return report(outcome, std::chrono::duration<double>(Clock::now() - start).count());
}

}  // namespace

int main(int argc, char** argv) {
    try {
        const Load load = parse(argc, argv);
        return load.pace ? pace(load) : run(load);
    } catch (const std::exception& failure) {
        std::fprintf(stderr, "bench-load: %s\n", failure.what());
        return 2;
    }
}
