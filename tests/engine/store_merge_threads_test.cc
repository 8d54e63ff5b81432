// Merges beside other work: threads that write, fetch, unload and scan, and backups.
#include <atomic>
#include <thread>

#include "base/random/rng.h"
#include "engine/check/directory_check.h"
#include "engine/maintenance/backup.h"
#include "tests/engine/make_backup.h"
#include "tests/engine/tiered_store.h"

namespace torc {
namespace {

/// A client with keys of its own. As a server does, it reads cold keys without the lock, so a merge can
/// overtake each fetch.
class RacingClient {
  public:
    static constexpr int kKeys = 60;

    RacingClient(TieredStore& tiers, int number)
        : tiers_(tiers), store_(*tiers.store), first_(number * kKeys), rng_(static_cast<uint64_t>(number)) {}

    void step() {
        const std::string name = TieredStore::name(first_ + static_cast<int>(rng_.below(kKeys)));
        const KeyRef key = tiers_.ref(name);
        std::unique_lock guard(store_.shard_lock(key.shard()));
        Record* record = fetch(key, guard);
        const auto known = model.find({0, name});
        ASSERT_EQ(record == nullptr ? TieredStore::kAbsent : record->value(),
                  known == model.end() ? TieredStore::kAbsent : known->second.bytes)
            << name;
        store_.begin(batch_, 1);
        const uint64_t choice = rng_.below(4);
        if (choice == 0 && record != nullptr) {
            store_.erase(batch_, 0, key, std::exchange(record, nullptr), Store::Removal::deleted);
            model.erase(known);
        } else if (choice == 1) {
            const std::string value = std::to_string(rng_.next());
            record = store_.put(batch_, 0, key, record, ValueType::string, value, kNoExpiry);
            model[{0, name}] = {value};
        }
        store_.commit(batch_);
        store_.log().flush();
        if (record != nullptr && !rng_.one_in(4)) store_.unload(0, key.slot, record);
    }

    /// Its keys don't change meanwhile, so all must be met.
    void scan() {
        std::multiset<std::string> names;
        for (uint64_t cursor = tiers_.scan(0, 0, names); cursor != 0;) cursor = tiers_.scan(0, cursor, names);
        for (int i = first_; i < first_ + kKeys; ++i)
            ASSERT_EQ(names.contains(TieredStore::name(i)), model.contains({0, TieredStore::name(i)})) << i;
    }

    TieredStore::Model model;

  private:
    Record* fetch(const KeyRef& key, std::unique_lock<ShardLock>& guard) {
        for (std::vector<LogAddress> not_these;;) {
            const Lookup found = store_.lookup_except(0, key, not_these);
            if (found.state != Lookup::State::cold) {
                store_.unpin(0, key);
                return found.record;
            }
            guard.unlock();
            const auto stored = store_.read(0, key, found.address);
            if (rng_.one_in(8)) std::this_thread::yield();
            guard.lock();
            if (stored && stored->key != key.bytes) not_these.push_back(found.address);
            if (stored && stored->key == key.bytes) store_.install(0, key, found.address, *stored);
        }
    }

    TieredStore& tiers_;
    Store& store_;
    const int first_;
    Rng rng_;
    WriteBatch batch_;
};

TEST(StoreMergeThreads, NoWriteIsLostAndNoDeletedKeyReturns) {
    constexpr int kClients = 2, kRounds = 25;
    TieredStore tiers(2 * kSlotsPerShard);
    std::vector<RacingClient> clients;
    clients.reserve(kClients);
    for (int i = 0; i < kClients; ++i) clients.emplace_back(tiers, i);
    std::atomic<int> steps{0};
    {
        std::vector<std::jthread> threads;
        threads.reserve(kClients);
        for (RacingClient& client : clients) {
            threads.emplace_back([&steps, &client](const std::stop_token& stop) {
                while (!stop.stop_requested() && !::testing::Test::HasFailure()) {
                    client.step();
                    if (steps.fetch_add(1) % 200 == 0) client.scan();
                }
            });
        }
        for (int round = 0; round < kRounds && !HasFailure(); ++round) {
            for (const int before = steps; steps < before + 50 && !HasFailure();) std::this_thread::yield();
            ASSERT_TRUE(tiers.store->merge_all(false));
            tiers.seal();
            for (int i = 0; i < 10; ++i) tiers.compact_step();
        }
    }
    for (const RacingClient& client : clients) tiers.model.insert(client.model.begin(), client.model.end());
    EXPECT_GE(tiers.store->table_stats().merges, uint64_t{kRounds});
    tiers.check(kClients * RacingClient::kKeys);
    tiers.restart();
    tiers.check(kClients * RacingClient::kKeys);
}

TEST(StoreMergeThreads, HelpersMergeBesideClientsCompactionAndStops) {
    constexpr int kHelpers = 3;
    constexpr uint64_t kMerges = 300;
    TieredStore tiers(8 * kSlotsPerShard);
    RacingClient client(tiers, 0);
    std::atomic<int> helped{0};
    {
        std::vector<std::jthread> helpers(kHelpers);
        for (std::jthread& helper : helpers) {
            helper = std::jthread([&](const std::stop_token& stop) {
                for (; !stop.stop_requested(); std::this_thread::yield())
                    helped += tiers.store->help_merge() ? 1 : 0;
            });
        }
        for (int round = 1; (tiers.store->table_stats().merges < kMerges || helped < 100) && !HasFailure();
             ++round) {
            for (int i = 0; i < 10; ++i) client.step();
            ASSERT_TRUE(tiers.store->merge_step(false));
            if (round % 8 == 0) tiers.seal();
            tiers.compact_step();
            if (round % 50 == 0) {
                ASSERT_TRUE(
                    tiers.store->merge_all(false));  // it stops the job, and makes the next step plan one
            }
        }
    }
    tiers.model = client.model;
    tiers.check(RacingClient::kKeys);
    tiers.restart();
    tiers.check(RacingClient::kKeys);
}

TEST(StoreMergeBackup, ABackupAtAnyStepOfAMergeOutlivesTheTablesThatItLinks) {
    for (int steps = 0; steps < 8; ++steps) {
        TieredStore tiers;
        tiers.fill(40);
        tiers.merge();
        tiers.set("key:1", "second");
        tiers.unload("key:1");
        tiers.begin_merge();
        tiers.erase("key:2");
        tiers.set("key:1", "third");
        for (int i = 0; i < steps; ++i) tiers.merge_step();
        ASSERT_EQ(make_backup(tiers.store->segments(), tiers.store->log(), "data/backups/one").value().tables,
                  1u);
        const TieredStore::Model saved = tiers.model;
        tiers.fill(40, "later");
        tiers.merge();
        tiers.compact();

        tiers.options.directory = "data/backups/one";
        const DirectoryFiles files = read_directory(tiers.disk, tiers.options.directory).value();
        EXPECT_TRUE(check_directory(tiers.disk, files, {}).value().clean());
        tiers.model = saved;
        tiers.restart();
        tiers.check(40);
    }
}

}  // namespace
}  // namespace torc
