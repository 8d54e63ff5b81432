// Plays random histories of transactions against shards that are plain state machines. Steps are delayed,
// refused, lost and run late; executors die; and recovery starts at any moment, even for an attempt that
// still runs. Transactions append their numbers to lists, so each history gives a graph of dependencies,
// which must have no cycle.
//
// A leaderless shard may also lose its coordinator. That node's last write is merged when it returns, and
// locks lapse. Isolation ends there, but each outcome that a client is told must still be true.
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "base/mutant.h"
#include "base/random/rng.h"
#include "tests/model_runs.h"
#include "transaction/attempt.h"
#include "transaction/lock_table.h"
#include "transaction/step_codec.h"

namespace torc {
namespace {

constexpr ShardId kModelShards = 3;
constexpr int kModelTransactions = 30;

enum class ModelFaults : uint8_t { none, messages_and_executors, coordinators_too };

/// Each shard has one key, whose value is the list of the transactions that have appended to it.
class ModelShards final : public StepPort {
  public:
    ModelShards(uint64_t seed, ModelFaults faults) : rng(seed), faults(faults) {}

    void send(const ShardStep& step, OnReply on_reply) override {
        if (has_faults() && rng.one_in(12)) {
            const bool may_run = !rng.one_in(3);
            at(delay(),
               [on_reply, may_run] { on_reply({may_run ? StepStatus::in_doubt : StepStatus::failed}); });
            if (!may_run || rng.one_in(3)) return;
            on_reply = [](const StepReply&) {};
        }
        at(delay(), [this, step, on_reply] { serve(step, on_reply); });
    }
    void after_pause(std::function<void()> task) override { at(5, std::move(task)); }
    int64_t now_ms() const override { return now_ms_; }

    void at(int64_t delay_ms, std::function<void()> task) {
        events_.emplace(now_ms_ + delay_ms, std::move(task));
    }
    /// Returns false if steps still wait for each other at the end.
    bool run_until(int64_t end_ms) {
        while (!events_.empty() && events_.begin()->first <= end_ms) {
            const auto event = events_.extract(events_.begin());
            now_ms_ = event.key();
            event.mapped()();
        }
        return std::exchange(events_, {}).empty();
    }

    bool has_faults() const { return faults != ModelFaults::none; }
    bool has_failovers() const { return faults == ModelFaults::coordinators_too; }

    Rng rng;
    const ModelFaults faults;
    std::array<std::string, kModelShards> tables, lists;

  private:
    struct Write {
        ShardId shard;
        std::string table_before, table_after, appended;
    };

    static std::string bytes_of(HashValue& fields) {
        return fields.empty() ? "" : std::string(fields.bytes());
    }

    /// The fields of a hash and the elements of a list merge one by one.
    void merge(const Write& write) {
        HashValue before(write.table_before), after(write.table_after), merged(tables[write.shard]);
        before.walk([&](const HashField& field) {
            if (!after.find(field.name)) merged.erase(field.name);
        });
        after.walk([&](const HashField& field) {
            const auto earlier = before.find(field.name);
            if (!earlier || earlier->value != field.value) merged.put(field.name, field.value);
        });
        tables[write.shard] = bytes_of(merged);
        lists[write.shard] += write.appended;
    }

    int64_t delay() { return 1 + static_cast<int64_t>(rng.below(rng.one_in(10) ? 60 : 4)); }

    void serve(const ShardStep& step, const OnReply& on_reply) {
        constexpr int64_t kLapseMs = 150;
        const std::string before = tables[step.shard];
        HashValue fields(before);
        LockTable table(fields);
        const LockVerdict verdict = table.judge(step, [&](const AttemptId& attempt) {
            return has_failovers() && now_ms_ - table.lock_of(attempt)->locked_ms > kLapseMs;
        });
        if (verdict == LockVerdict::wait) return at(8, [this, step, on_reply] { serve(step, on_reply); });
        StepReply reply =
            verdict == LockVerdict::free ? table.run(step, now_ms_) : StepReply{StepStatus::conflict};
        const bool applies = reply.status == StepStatus::done && step.kind == StepKind::apply;
        const Write write{step.shard, before, bytes_of(fields), applies ? step.payload : ""};
        if (has_failovers() && table.has_changed() && now_ms_ < 8000 && rng.one_in(10)) {
            at(static_cast<int64_t>(rng.below(200)), [this, write] { merge(write); });
            return at(delay(), [on_reply] { on_reply({StepStatus::in_doubt}); });
        }
        merge(write);
        const std::string& list = lists[step.shard];
        if (step.kind == StepKind::validate && step.keys[0].expected != KeyVersion{list.size()})
            reply.status = StepStatus::changed;
        reply.cells.push_back({{list.size()}});
        at(delay(), [on_reply, reply] { on_reply(reply); });
    }

    int64_t now_ms_ = 0;
    std::multimap<int64_t, std::function<void()>> events_;
};

/// An executor's way to the shards, until it dies.
class MortalPort final : public StepPort {
  public:
    MortalPort(ModelShards& shards, int64_t dies_ms) : shards_(shards), dies_ms_(dies_ms) {}
    void send(const ShardStep& step, OnReply on_reply) override {
        shards_.send(step, [&shards = shards_, dies_ms = dies_ms_, on_reply](const StepReply& reply) {
            if (shards.now_ms() < dies_ms) on_reply(reply);
        });
    }
    void after_pause(std::function<void()> task) override { shards_.after_pause(std::move(task)); }
    int64_t now_ms() const override { return shards_.now_ms(); }

  private:
    ModelShards& shards_;
    const int64_t dies_ms_;
};

class ProtocolModel {
  public:
    ProtocolModel(uint64_t seed, bool is_linearizable)
        : is_linearizable_(is_linearizable),
          shards_(std::make_shared<ModelShards>(seed, seed % 5 == 0 ? ModelFaults::none
                                                      : is_linearizable || seed % 5 == 1
                                                          ? ModelFaults::messages_and_executors
                                                          : ModelFaults::coordinators_too)),
          rng_(shards_->rng) {}

    /// Returns what has gone wrong, or "".
    std::string play() {
        for (int number = 0; number < kModelTransactions; ++number)
            shards_->at(static_cast<int64_t>(rng_.below(1500)), [this, number] { begin(number); });
        for (int64_t ms = 0; ms < 10'000 && shards_->has_faults(); ms += 40)
            shards_->at(ms, [this] { sweep(); });
        if (!shards_->run_until(12'000)) return "deadlock";
        if (shards_->tables != decltype(shards_->tables){}) return "a lock table is left";
        const std::string torn = check_atomicity();
        return torn.empty() && !shards_->has_failovers() && has_cycle() ? "a cycle of dependencies" : torn;
    }
    int64_t commits() const {
        return std::ranges::count(all_, CommitOutcome::committed, &Transaction::outcome);
    }

  private:
    struct Transaction {
        std::weak_ptr<TransactionAttempt> attempt;
        std::vector<ShardId> unfetched;
        std::set<ShardId> unlocked;      // that it reads once it has its locks
        std::map<ShardId, size_t> read;  // the length of each list
        std::set<ShardId> written;
        StepKind kind = StepKind::lock;
        CommitOutcome outcome = CommitOutcome::in_doubt;
        int64_t began_ms = 0, ended_ms = INT64_MAX;
    };

    void begin(int number) {
        Transaction& one = all_[number];
        one.began_ms = shards_->now_ms();
        one.kind = rng_.one_in(3) ? StepKind::read : StepKind::lock;
        const uint64_t first = rng_.below(kModelShards), stride = 1 + rng_.below(2);
        for (uint64_t i = 1 + rng_.below(kModelShards); i != 0; --i)
            one.unfetched.push_back(static_cast<ShardId>((first + i * stride) % kModelShards));
        for (; one.kind == StepKind::lock && one.unfetched.size() > 1 && rng_.one_in(3);
             one.unfetched.pop_back())
            one.unlocked.insert(one.unfetched.back());
        const bool dies = shards_->has_faults() && rng_.one_in(6);
        const auto attempt = std::make_shared<TransactionAttempt>(
            std::make_shared<MortalPort>(
                *shards_, dies ? one.began_ms + static_cast<int64_t>(rng_.below(40)) : INT64_MAX),
            TransactionAttempt::Terms{.id = {1, static_cast<uint64_t>(number)},
                                      .age = {one.began_ms, rng_.next()},
                                      .is_linearizable = is_linearizable_,
                                      .patience_ms = 50,
                                      .expects_conflict = rng_.one_in(3)});
        one.attempt = attempt;
        fetch(number);
    }

    void fetch(int number) {
        Transaction& one = all_[number];
        std::vector<ShardStep> steps;
        for (; !one.unfetched.empty() && (steps.empty() || rng_.one_in(2)); one.unfetched.pop_back())
            steps.push_back({.kind = one.kind, .shard = one.unfetched.back(), .keys = {{"k"}}});
        if (steps.empty() && one.kind == StepKind::lock && !one.unlocked.empty()) {
            one.kind = StepKind::read;
            one.unfetched.assign(one.unlocked.begin(), one.unlocked.end());
            return fetch(number);
        }
        if (steps.empty() && (one.kind == StepKind::lock || one.unlocked.size() == 1)) return commit(number);
        if (steps.empty() && one.kind == StepKind::validate)
            return one.unlocked.empty() ? end(number, CommitOutcome::committed) : commit(number);
        if (steps.empty()) {
            one.kind = StepKind::validate;
            for (const auto& [shard, length] : one.read)
                if (one.unlocked.empty() || one.unlocked.contains(shard))
                    steps.push_back({.kind = one.kind,
                                     .shard = shard,
                                     .keys = {{.name = "k", .expected = KeyVersion{length}}}});
        }
        one.attempt.lock()->fetch(
            steps,
            [&one](const ShardStep& step, const StepReply& reply) {
                one.read[step.shard] = reply.cells[0].version.digest;
            },
            [this, number](const auto& failure) {
                failure ? end(number, CommitOutcome::aborted) : fetch(number);
            });
    }

    void commit(int number) {
        CommitRecord record;
        for (const auto& [shard, length] : all_[number].read) {
            if (rng_.one_in(3) || all_[number].unlocked.contains(shard)) continue;
            all_[number].written.insert(shard);
            record.push_back({shard, {"k"}, std::string(1, static_cast<char>(number))});
        }
        all_[number].attempt.lock()->commit(record,
                                            [this, number](CommitOutcome outcome) { end(number, outcome); });
    }

    void end(int number, CommitOutcome outcome) {
        all_[number].outcome = outcome;
        if (outcome == CommitOutcome::committed) all_[number].ended_ms = shards_->now_ms();
    }

    void sweep() {
        const auto shard = static_cast<ShardId>(rng_.below(kModelShards));
        HashValue fields(shards_->tables[shard]);
        for (const AttemptLock& lock : LockTable(fields).locks())
            recover_attempt(shards_, {lock.attempt, is_linearizable_, lock.primary}, {shard}, [](bool) {});
        for (const AttemptId& id : LockTable(fields).leftovers())
            if (all_[id.number].attempt.expired())
                shards_->send({StepKind::forget, shard, is_linearizable_, id}, [](const StepReply&) {});
    }

    bool has_effect(int number) const {
        return std::ranges::any_of(shards_->lists, [&](const std::string& list) {
            return list.contains(static_cast<char>(number));
        });
    }

    std::string check_atomicity() const {
        for (int number = 0; number < kModelTransactions; ++number) {
            const CommitOutcome outcome = all_[number].outcome;
            if (outcome == CommitOutcome::in_doubt && shards_->has_failovers()) continue;
            const bool counts =
                outcome == CommitOutcome::in_doubt ? has_effect(number) : outcome == CommitOutcome::committed;
            for (const ShardId shard : all_[number].written)
                if (std::ranges::count(shards_->lists[shard], static_cast<char>(number)) != (counts ? 1 : 0))
                    return "a change is missing, doubled, or of an aborted transaction";
        }
        return "";
    }

    bool has_cycle() const {
        std::array<uint64_t, kModelTransactions>
            follows{};  // a bit for each transaction that must come earlier
        for (int number = 0; number < kModelTransactions; ++number) {
            if (all_[number].outcome != CommitOutcome::committed && !has_effect(number)) continue;
            for (const auto& [shard, length] : all_[number].read) {
                for (size_t place = 0; const unsigned char writer : shards_->lists[shard]) {
                    if (place++ < length)
                        follows[number] |= uint64_t{1} << writer;
                    else if (writer != number)
                        follows[writer] |= uint64_t{1} << number;
                }
            }
            for (int other = 0; other < kModelTransactions; ++other)
                if (all_[other].ended_ms < all_[number].began_ms) follows[number] |= uint64_t{1} << other;
        }
        uint64_t placed = 0;
        for (int round = 0; round < kModelTransactions; ++round)
            for (int number = 0; number < kModelTransactions; ++number)
                if ((follows[number] & ~placed) == 0) placed |= uint64_t{1} << number;
        return std::popcount(placed) != kModelTransactions;
    }

    const bool is_linearizable_;
    const std::shared_ptr<ModelShards> shards_;
    Rng& rng_;
    std::array<Transaction, kModelTransactions> all_;
};

void expect_sound_histories(bool is_linearizable) {
    int64_t commits = 0;
    for (uint64_t seed = 1; seed <= model_runs(5000); ++seed) {
        ProtocolModel model(seed, is_linearizable);
        ASSERT_EQ(model.play(), "") << "seed " << seed;
        commits += model.commits();
    }
    EXPECT_GT(commits,
              static_cast<int64_t>(model_runs(5000)) * kModelTransactions / (is_linearizable ? 2 : 3));
}

void expect_caught(std::string_view name, bool is_linearizable) {
    enabled_mutant = name;
    uint64_t seed = 1;
    while (seed < 5000 && ProtocolModel(seed, is_linearizable).play().empty()) ++seed;
    enabled_mutant = {};
    EXPECT_LT(seed, 5000U) << name;
    EXPECT_EQ(ProtocolModel(seed, is_linearizable).play(), "") << name;
}

TEST(TransactionModel, LinearizableHistoriesAreStrictlySerializableAndLeaveNoLock) {
    expect_sound_histories(true);
}

TEST(TransactionModel, LeaderlessHistoriesKeepWhatIsAcknowledgedAndLeaveNoLock) {
    expect_sound_histories(false);
}

TEST(TransactionModel, EachLooserRuleIsCaught) {
    for (const std::string_view name :
         {"aborted-attempt-goes-on", "applied-without-lock", "record-dropped-early",
          "validation-ignores-locks", "nobody-gives-way", "reads-unconfirmed", "late-lock-granted",
          "read-keeps-locks"})
        expect_caught(name, true);
    expect_caught("recovery-unreported", false);
}

}  // namespace
}  // namespace torc
