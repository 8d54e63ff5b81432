// A model of read leases (docs/internals/leases.md): three replicas of one key, with lost, late and refused
// messages, restarts, and clocks that differ in speed by a tenth. A copy is the set of the writes that it
// has. No read may lack a write that was acknowledged or read before it began. Each rule is left out once,
// and must be missed.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "base/random/rng.h"
#include "keyspace/cluster_state/read_leases.h"
#include "tests/model_runs.h"

namespace torc {
namespace {

enum class LeaseRule : uint8_t {
    none,
    writes_wait_for_holders,
    reads_wait_for_holders,
    grants_wait_for_writes,
    grants_name_misses,
    grants_name_misses_of_others,
    changed_slots_are_not_served,
    lapsed_leases_need_later_grants,
    leases_allow_for_drift,
    restarts_assume_promises,
};

class LeaseModel {
  public:
    LeaseModel(uint64_t seed, LeaseRule left_out) : rng_(seed), left_out_(left_out) {
        for (Replica& replica : replicas_) replica.clock_percent = rng_.one_in(2) ? 100 : 110;
        read_odds_ = 2 + rng_.below(30);
        restarts_ = rng_.one_in(3);
        delays_writes_ = rng_.one_in(2);
        holders_ = rng_.one_in(4) ? 1 : kNodes;
    }

    /// Returns false at the first stale read.
    bool play() {
        for (; now_ms_ < 4000 && !has_stale_read_; now_ms_ += 4) {
            while (!network_.empty() && network_.begin()->first <= now_ms_)
                network_.extract(network_.begin()).mapped()();
            if (rng_.one_in(80)) break_something();
            for (size_t node = 0; node < kNodes; ++node) work(node);
        }
        return !has_stale_read_;
    }
    uint64_t leased_reads() const { return leased_reads_; }

  private:
    static constexpr size_t kNodes = 3;
    static constexpr int64_t kPromiseMs = ReadLeases::kPromiseMs, kTimeoutMs = 2 * kPromiseMs,
                             kLongAgo = -1000;
    using Writes = uint64_t;

    /// A write, or a quorum read. A read first collects copies, and writes their union back if they differ.
    struct Operation {
        int64_t begun_ms = 0;
        Writes writes = 0;
        std::optional<Writes> must_read = std::nullopt;
        bool is_repair = false;
        std::array<bool, kNodes> answered = {};
        bool has_replied = false;
        Writes in_all_answers = ~Writes{0};
    };
    struct Promise {
        int64_t until_ms = kLongAgo;
        std::optional<int64_t> requested_ms = std::nullopt;
        uint64_t last_operation = 0;  // that the grant waits for
        bool has_missed = true;
    };
    struct Process {
        std::map<uint64_t, Operation> operations;
        std::array<Promise, kNodes> promises;
        int64_t no_grants_until_ms = kLongAgo;
        std::array<int64_t, kNodes> granted_ms = {kLongAgo, kLongAgo, kLongAgo};
        int64_t requested_ms = kLongAgo, changed_ms = kLongAgo, resumed_ms = kLongAgo;
        uint64_t misses = 0;
        std::array<bool, kNodes> compared = {};
    };
    struct Replica {
        Writes copy = 0;
        int64_t clock_percent = 100;
        Process process;
    };
    /// Messages keep their order. Those of an earlier connection are lost.
    struct Link {
        int64_t busy_until_ms = 0;
        uint64_t connection = 0;
    };

    bool keeps(LeaseRule rule) const { return rule != left_out_; }
    int64_t clock_ms(size_t node) const { return now_ms_ * replicas_[node].clock_percent / 100; }
    Process& at(size_t node) { return replicas_[node].process; }

    void send(size_t from, size_t to, const std::function<void()>& arrive) {
        if (from == to) return arrive();
        Link& link = links_[from][to];
        link.busy_until_ms = std::max(link.busy_until_ms, now_ms_ + static_cast<int64_t>(rng_.below(8)));
        network_.emplace(link.busy_until_ms, [&link, connection = link.connection, arrive] {
            if (link.connection == connection) arrive();
        });
    }

    void reconnect(size_t a, size_t b) {
        for (const auto& [from, to] : {std::pair(a, b), std::pair(b, a)}) {
            ++links_[from][to].connection;
            at(from).promises[to].has_missed = true;
            at(from).promises[to].requested_ms.reset();
        }
    }

    void restart(size_t node) {
        at(node) = {};
        for (size_t other = 0; other < kNodes; ++other) reconnect(node, other);
        if (!keeps(LeaseRule::restarts_assume_promises)) return;
        at(node).no_grants_until_ms = clock_ms(node) + kPromiseMs;
        for (Promise& promise : at(node).promises) promise.until_ms = at(node).no_grants_until_ms;
    }

    void break_something() {
        const size_t node = rng_.below(kNodes), other = (node + 1 + rng_.below(kNodes - 1)) % kNodes;
        if (restarts_ && rng_.one_in(2)) restart(node);
        if (rng_.one_in(3)) return reconnect(node, other);
        stall(node, other);
    }

    void stall(size_t node, size_t other) {
        const int64_t until_ms = now_ms_ + static_cast<int64_t>(rng_.below(500));
        for (Link* const link : {&links_[node][other], &links_[other][node]})
            if (!rng_.one_in(4)) link->busy_until_ms = std::max(link->busy_until_ms, until_ms);
    }

    void merge(size_t node, Writes writes) {
        if ((writes & ~replicas_[node].copy) != 0) at(node).changed_ms = at(node).requested_ms;
        replicas_[node].copy |= writes;
    }

    void begin(size_t node, const Operation& operation) {
        const uint64_t id = ++last_operation_;
        at(node).operations[id] = operation;
        const bool is_refused = rng_.one_in(5);
        for (size_t other = 0; other < kNodes; ++other) {
            if (is_refused && other != node && !rng_.one_in(4)) continue;
            send(node, other, [this, node, other, id, writes = operation.writes] {
                merge(other, writes);
                send(other, node, [this, node, other, id, copy = replicas_[other].copy] {
                    const auto found = at(node).operations.find(id);
                    if (found == at(node).operations.end()) return;
                    found->second.answered[other] = true;
                    found->second.in_all_answers &= copy;
                    if (found->second.must_read) found->second.writes |= copy;
                });
            });
        }
    }

    bool may_reply(size_t node, const Operation& operation) {
        if (std::ranges::count(operation.answered, true) < 2) return false;
        if (!keeps(operation.must_read || operation.is_repair ? LeaseRule::reads_wait_for_holders
                                                              : LeaseRule::writes_wait_for_holders))
            return true;
        for (size_t other = 0; other < kNodes; ++other) {
            const int64_t promised_ms = at(node).promises[other].until_ms;
            // A write holds later grants back, so it waits only for the leases from before it.
            const int64_t end_ms = std::min(promised_ms, operation.begun_ms + kPromiseMs);
            if (!operation.answered[other] && clock_ms(node) < end_ms) return false;
        }
        return true;
    }

    /// Returns true if the operation has ended.
    bool advance(size_t node, Operation& operation) {
        if (!operation.has_replied && may_reply(node, operation)) {
            operation.has_replied = true;
            if (operation.must_read) {
                has_stale_read_ |= (*operation.must_read & ~operation.writes) != 0;
                if (operation.writes == operation.in_all_answers)
                    visible_ |= operation.writes;
                else
                    begin(node, {.begun_ms = clock_ms(node), .writes = operation.writes, .is_repair = true});
                return true;
            }
            visible_ |= operation.writes;
        }
        if (std::ranges::count(operation.answered, false) == 0) return true;
        if (clock_ms(node) < operation.begun_ms + kTimeoutMs) return false;
        for (size_t other = 0; other < kNodes; ++other)
            at(node).promises[other].has_missed |=
                !operation.must_read &&
                (!operation.answered[other] || keeps(LeaseRule::grants_name_misses_of_others));
        return true;
    }

    void request_leases(size_t holder) {
        at(holder).requested_ms = clock_ms(holder);
        for (size_t grantor = 0; grantor < kNodes; ++grantor) {
            send(holder, grantor, [this, holder, grantor, requested_ms = clock_ms(holder)] {
                Promise& promise = at(grantor).promises[holder];
                if (promise.requested_ms) return;
                promise = {clock_ms(grantor) + kPromiseMs, requested_ms, last_operation_, promise.has_missed};
            });
            if (!at(holder).compared[grantor]) compare(holder, grantor);
        }
    }

    void compare(size_t holder, size_t other) {
        send(holder, other, [this, holder, other, misses = at(holder).misses, own = replicas_[holder].copy] {
            merge(other, own);
            send(other, holder, [this, holder, other, misses, copy = replicas_[other].copy] {
                merge(holder, copy);
                if (at(holder).misses == misses) at(holder).compared[other] = true;
            });
        });
    }

    void grant(size_t grantor, size_t holder) {
        Promise& promise = at(grantor).promises[holder];
        if (!promise.requested_ms || clock_ms(grantor) < at(grantor).no_grants_until_ms) return;
        const Promise granted = promise;
        const int64_t requested_ms = *promise.requested_ms;
        for (const auto& [id, operation] : at(grantor).operations)
            if (id <= granted.last_operation && !operation.must_read &&
                keeps(LeaseRule::grants_wait_for_writes))
                return;
        promise = {.until_ms = granted.until_ms, .has_missed = false};
        send(grantor, holder, [this, grantor, holder, requested_ms, has_missed = granted.has_missed] {
            if (clock_ms(holder) >= at(holder).granted_ms[grantor] + ReadLeases::kValidMs)
                at(holder).resumed_ms = clock_ms(holder);
            at(holder).granted_ms[grantor] = requested_ms;
            if (!has_missed || !keeps(LeaseRule::grants_name_misses)) return;
            ++at(holder).misses;
            at(holder).compared = {};
        });
    }

    bool has_lease(size_t node) {
        const int64_t since_ms = std::ranges::min(at(node).granted_ms);
        const int64_t valid_ms = keeps(LeaseRule::leases_allow_for_drift) ? ReadLeases::kValidMs : kPromiseMs;
        if (at(node).resumed_ms >= since_ms && keeps(LeaseRule::lapsed_leases_need_later_grants))
            return false;
        return clock_ms(node) < since_ms + valid_ms && std::ranges::count(at(node).compared, false) == 0 &&
               (at(node).changed_ms < since_ms || !keeps(LeaseRule::changed_slots_are_not_served));
    }

    void write(size_t node) {
        if (delays_writes_) stall(node, (node + 1 + rng_.below(kNodes - 1)) % kNodes);
        begin(node, {.begun_ms = clock_ms(node), .writes = Writes{1} << writes_++});
    }

    void work(size_t node) {
        if (node < holders_ && clock_ms(node) >= at(node).requested_ms + ReadLeases::kRenewMs)
            request_leases(node);
        if (rng_.one_in(200) && writes_ < 64) write(node);
        const bool has_unseen_write = (replicas_[node].copy & ~visible_) != 0;
        if (has_lease(node)) {
            has_stale_read_ |= (visible_ & ~replicas_[node].copy) != 0;
            if (has_unseen_write) {  // the worst moment to fall silent
                stall(node, (node + 1) % kNodes);
                stall(node, (node + 2) % kNodes);
            }
            visible_ |= replicas_[node].copy;
            ++leased_reads_;
        } else if (rng_.one_in(has_unseen_write && delays_writes_ ? read_odds_ : read_odds_ * read_odds_)) {
            begin(node, {.begun_ms = clock_ms(node), .must_read = visible_});
        }
        auto& operations = at(node).operations;
        for (auto next = operations.begin(); next != operations.end();)
            next = advance(node, next->second) ? operations.erase(next) : std::next(next);
        for (size_t holder = 0; holder < kNodes; ++holder) grant(node, holder);
    }

    Rng rng_;
    const LeaseRule left_out_;
    uint64_t read_odds_ = 0;
    size_t holders_ = 0;  // the first nodes; the others request no leases
    bool restarts_ = false, delays_writes_ = false;
    std::array<Replica, kNodes> replicas_;
    std::array<std::array<Link, kNodes>, kNodes> links_;
    std::multimap<int64_t, std::function<void()>> network_;
    int64_t now_ms_ = 0;
    uint64_t last_operation_ = 0, writes_ = 0, leased_reads_ = 0;
    Writes visible_ = 0;  // to some client
    bool has_stale_read_ = false;
};

TEST(LeaseRules, NoReadIsStale) {
    uint64_t leased_reads = 0;
    for (uint64_t seed = 1; seed <= model_runs(900); ++seed) {
        LeaseModel model(seed, LeaseRule::none);
        EXPECT_TRUE(model.play()) << "seed " << seed;
        leased_reads += model.leased_reads();
    }
    EXPECT_GT(leased_reads, 100 * model_runs(900));
}

TEST(LeaseRules, EachIsNeeded) {
    for (int rule = 1; rule <= static_cast<int>(LeaseRule::restarts_assume_promises); ++rule) {
        uint64_t seed = 1;
        while (seed < 3000 && LeaseModel(seed, static_cast<LeaseRule>(rule)).play()) ++seed;
        EXPECT_LT(seed, 3000u) << "rule " << rule;
    }
}

}  // namespace
}  // namespace torc
