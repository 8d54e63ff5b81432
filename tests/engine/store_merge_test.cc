// Merges against a model: with random work between their steps, and with a fault at each of their disk
// operations.
#include "engine/format/pages.h"
#include "tests/engine/tiered_store.h"

namespace torc {
namespace {

constexpr int kModelKeys = 60;

void change_something(TieredStore& t, Rng& rng) {
    const std::string name = t.name(static_cast<int>(rng.below(kModelKeys)));
    const auto db = static_cast<DbId>(rng.one_in(4) ? 1 : 0);
    const std::string page(PageName(9, static_cast<PageNumber>(rng.below(6))).bytes());
    const int64_t soon_ms = t.clock.now_ms + static_cast<int64_t>(rng.below(20'000));
    switch (rng.below(8)) {
        case 0:
            return t.erase(name, db);
        case 1:
            return t.fetch(name, db);
        case 2:
        case 3:
            return t.unload(name, db);
        case 4:  // most of the page stays, so that a delta is logged
            if (rng.one_in(8)) return t.erase(page, pages_of(db));
            return t.set(page, std::string(200, 'p') + std::to_string(rng.next()), kNoExpiry, pages_of(db));
        default:
            t.set(name, std::to_string(rng.next()), rng.one_in(3) ? soon_ms : kNoExpiry, db);
    }
}

void run_model(uint64_t seed, int rounds) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    TieredStore t(seed % 2 == 0 ? 2 : 18, seed);
    Rng rng(seed);
    uint64_t merges = 0;
    for (int round = 0; round < rounds && !::testing::Test::HasFailure(); ++round) {
        for (uint64_t i = rng.below(6); i > 0; --i) change_something(t, rng);
        t.clock.now_ms += 20;
        if (rng.one_in(2)) {
            ASSERT_TRUE(t.store->merge_step(false));
        }
        if (rng.one_in(4)) t.store->help_merge();
        for (uint64_t i = rng.below(4); i > 0; --i) t.compact_step();
        if (rng.one_in(8)) t.seal();
        if (rng.one_in(30)) t.store->checkpoint();
        if (rng.one_in(40)) t.expire(1000);
        if (rng.one_in(150)) t.flush_db(static_cast<DbId>(rng.below(2)));
        if (rng.one_in(200)) {
            ASSERT_TRUE(t.store->set_log_enabled(false));
            for (uint64_t i = rng.below(6); i > 0; --i) change_something(t, rng);
            ASSERT_TRUE(t.store->set_log_enabled(true));
        }
        if (rng.one_in(80)) {
            merges += t.store->table_stats().merges;
            t.store->log().flush();
            t.disk.crash();
            t.open();
        }
        if (rng.one_in(20) && t.store->has_exact_counts()) t.check(kModelKeys);
    }
    EXPECT_GT(merges + t.store->table_stats().merges, 3U);
    t.settle();
    for (const int64_t ms : {30'000, 200, 200}) t.expire(ms);
    EXPECT_EQ(t.store->db_expires(0) + t.store->db_expires(1), 0U);
    t.merge();
    t.check(kModelKeys);
}

TEST(StoreMerge, AgreesWithAModel) {
    run_model(2, 200);
}

TEST(StoreMerge, AgreesWithAModelForLong) {
    for (uint64_t seed = 3; seed <= 6 && !HasFailure(); ++seed) run_model(seed, 1000);
}

/// Two shards with tables, and changes in the log that are synced.
void prepare_merge(TieredStore& t, Rng& rng) {
    for (int i = 0; i < 100; ++i) change_something(t, rng);
    t.merge();
    for (int i = 0; i < 60; ++i) change_something(t, rng);
    for (int i = 0; i < kModelKeys; i += 2) t.unload(t.name(i));
    t.store->log().flush();
    ASSERT_TRUE(t.store->log().sync());
    t.clock.now_ms += 100;
}

bool has_state(TieredStore& t, const TieredStore::Model& state) {
    uint64_t size = 0;
    for (const SpaceId db : {SpaceId{0}, SpaceId{1}, pages_of(0), pages_of(1)}) size += t.store->db_size(db);
    return size == state.size() && std::ranges::all_of(state, [&](const auto& entry) {
               return t.get(entry.first.second, entry.first.first) == entry.second.bytes;
           });
}

/// After a loss of power, the store must be as it was after one of the writes that weren't synced yet.
TEST(StoreMerge, SurvivesACrashAtEveryDiskOperation) {
    for (const bool loses_power : {false, true}) {
        uint64_t operation = 1;
        for (bool has_stopped = true; has_stopped && !HasFailure(); ++operation) {
            SCOPED_TRACE("operation " + std::to_string(operation));
            TieredStore t(32);
            Rng rng(7);
            prepare_merge(t, rng);
            std::vector<TieredStore::Model> states{t.model};
            t.disk.stop_at(t.disk.operations() + operation);
            while (t.store->table_stats().merges < 4 && t.merge_step()) {
                change_something(t, rng);
                states.push_back(t.model);
            }
            if (!t.disk.stopped()) t.compact();
            has_stopped = t.disk.stopped();
            loses_power ? t.disk.power_loss(operation) : t.disk.crash();
            EXPECT_EQ(t.open().unreadable_ranges, 0U);
            t.settle();
            const auto state =
                std::ranges::find_if(states, [&](const auto& one) { return has_state(t, one); });
            ASSERT_NE(state, states.end());
            t.model = *state;
            t.check(kModelKeys);
            EXPECT_EQ(t.files(".table").size(), 2U);
        }
        EXPECT_GT(operation, 15U);
    }
}

TEST(StoreMerge, SurvivesAnErrorAtEveryDiskOperation) {
    for (const bool is_read : {false, true}) {
        for (uint64_t operation = 1; !HasFailure(); operation += is_read ? 3 : 1) {
            SCOPED_TRACE("operation " + std::to_string(operation));
            TieredStore t(32);
            Rng rng(7);
            prepare_merge(t, rng);
            const uint64_t at = (is_read ? t.disk.read_operations() : t.disk.operations()) + operation;
            const ErrorKind kind = is_read || operation % 2 == 0 ? ErrorKind::io : ErrorKind::no_space;
            is_read ? t.disk.fail_read_at(at, kind, false) : t.disk.fail_at(at, kind, false);
            t.finish_merges();
            if ((is_read ? t.disk.read_operations() : t.disk.operations()) < at) break;
            t.check(kModelKeys);
            t.store->log().retry();
            for (int i = 0; i < 10; ++i) change_something(t, rng);
            for (int i = 0; i < 2; ++i) {
                t.clock.now_ms += 20'000;
                t.finish_merges();
            }
            EXPECT_GE(t.store->table_stats().merges, 4U);
            EXPECT_FALSE(t.store->is_table_damaged(0) || t.store->is_table_damaged(1));
            t.compact();
            t.restart();
            t.check(kModelKeys);
        }
    }
}

}  // namespace
}  // namespace torc
