#include "sim/freeze_race.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>

#include "cluster/wire/slots.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "resp/reply_tree.h"
#include "sim/workload.h"

namespace torc {
namespace {
namespace freeze_race_cc {

constexpr unsigned kDuringFreeze = 8, kAfterFreeze = 40;  // moments at which the clients send
constexpr int64_t kLongestWaitUs = 3'000'000;

class Race {
  public:
    Race(SimCluster& cluster, const std::string& name) : cluster_(cluster), tag_("{" + name + "}") {
        for (unsigned i = 0; i < cluster_.size(); ++i)
            if (cluster_.machine(i).serves() && !cluster_.machine(i).gone) machines_.push_back(i);
    }

    FreezeRaceReport run(const FreezeRace& race) {
        const unsigned first = owner(0), second = owner(1);
        push_jobs(first);
        slow_links(race.most_delay_us);
        cluster_.freeze(first);
        if (race.second_freeze_us != 0)
            cluster_.events.after(std::max<int64_t>(race.freeze_us - race.second_freeze_us, 0),
                                  [this, second] { cluster_.freeze(second); });
        for (unsigned i = 0; i < kDuringFreeze; ++i) {
            cluster_.run_for(race.freeze_us / kDuringFreeze);
            compete();
        }
        cluster_.thaw(first, race.unnoticed);
        cluster_.thaw(second, race.unnoticed);
        for (int64_t i = 0; i < kAfterFreeze; ++i) {
            cluster_.run_for(200 + 20 * i * i);
            compete();
        }
        slow_links(0);
        cluster_.run_for(kLongestWaitUs);
        return judge();
    }

  private:
    struct Competitor {
        unsigned machine = 0, lane = 0, lock = 0;
        std::weak_ptr<SimSession> session;
        std::string received;
    };

    unsigned owner(size_t place) const {
        const auto topology = cluster_.machine(machines_.front()).process->cluster().topology();
        const NodeId id = topology->ring->owners(shard_of(key_slot(tag_)))[place];
        return *std::ranges::find(machines_, id, [this](unsigned i) { return cluster_.machine(i).id; });
    }

    void push_jobs(unsigned machine) {
        std::vector<std::string> words = {"RPUSH", tag_ + "jobs"};
        for (size_t i = 0; i < (kDuringFreeze + kAfterFreeze) * machines_.size(); ++i)
            words.push_back(std::to_string(i));
        ReplyTree ignored;
        (void)Workload::ask(cluster_, machine, words, ignored);
    }

    void slow_links(int64_t most_us) {
        for (const unsigned from : machines_)
            for (const unsigned to : machines_)
                cluster_.net.set_clog(
                    from, to, static_cast<int64_t>(cluster_.rng.below(static_cast<uint64_t>(most_us) + 1)));
    }

    /// Uses new connections, so that no client waits for an earlier reply.
    void compete() {
        const unsigned lock = locks_++;
        const std::string commands =
            fmt::format("INCR {0}count\r\nSET {0}lock{1} mine NX\r\nLPOP {0}jobs\r\n", tag_, lock);
        for (const unsigned machine : machines_) {
            const auto client = competitors_.emplace_back(std::make_shared<Competitor>());
            *client = {machine, 1 + lock % 3, lock, {}, {}};
            SimProcess* const process = cluster_.machine(machine).process.get();
            process->loop(client->lane).post([process, client, commands] {
                client->session = process->connect(
                    client->lane, [client](const std::string& bytes) { client->received += bytes; });
                client->session.lock()->input(commands);
            });
        }
    }

    FreezeRaceReport judge() {
        FreezeRaceReport report;
        std::set<std::string> given;
        for (const auto& client : competitors_) {
            std::string_view rest = client->received;
            for (const std::string_view what : {"number", "lock", "job"}) {
                ReplyTree reply;
                const size_t used = parse_reply(rest, reply);
                rest.remove_prefix(used);
                report.in_doubt += used == 0 || reply.is_error("INDOUBT") ? 1 : 0;
                if (used == 0 || reply.kind == '-' || reply.is_null) continue;
                ++report.acknowledged;
                const std::string thing =
                    fmt::format("{} {}", what, what == "lock" ? std::to_string(client->lock) : reply.text);
                if (!given.insert(thing).second)
                    report.wrong.push_back(fmt::format("{}: {} was issued twice", tag_, thing));
            }
            SimProcess* const process = cluster_.machine(client->machine).process.get();
            process->loop(client->lane).post([process, client] {
                process->disconnect(client->session.lock());
            });
        }
        return report;
    }

    SimCluster& cluster_;
    const std::string tag_;
    std::vector<unsigned> machines_;
    std::vector<std::shared_ptr<Competitor>> competitors_;
    unsigned locks_ = 0;
};

}  // namespace freeze_race_cc
}  // namespace

FreezeRaceReport run_freeze_race(SimCluster& cluster, const std::string& name, const FreezeRace& race) {
    return freeze_race_cc::Race(cluster, name).run(race);
}

}  // namespace torc
