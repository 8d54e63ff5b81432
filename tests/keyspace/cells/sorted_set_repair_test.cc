#include "keyspace/cells/sorted_set_repair.h"

#include <fmt/format.h>

#include "engine/format/loss_mark.h"
#include "repl/paged/paged_cell.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

/// The parameter makes the server the only node of a cluster.
class SortedSetRepair : public ClusterFixture, public testing::WithParamInterface<bool> {
  protected:
    void begin() {
        GetParam() ? start_cluster({}, {}, 1) : start();
        client_ = &connect();
    }
    /// Runs Lua in which `c` is redis.call, `k` the key and `m(i)` a long member.
    std::string run(std::string_view lua) {
        return (*client_)(
            fmt::format("EVAL \"local c, k, m = redis.call, KEYS[1], "
                        "function(i) return i .. ('v'):rep(100) end {}\" 1 key",
                        lua));
    }
    /// `change` gets the pages of the set's hash table.
    template <class Change>
    void change_hash_table(const Change& change) {
        LargeValueWalk walk({*node->core().store, GetParam() ? &core() : nullptr, *disk, config->text("dir")},
                            0);
        ASSERT_TRUE(walk.run([&](const LargeValueWalk::Value& /*value*/, ChangedPages& pages) {
            CellPages of_cell(pages);
            PageShare hashed(GetParam() ? static_cast<PageSet&>(of_cell.elements) : pages, 0);
            change(hashed);
            return std::nullopt;
        }));
        ASSERT_TRUE(walk.make_durable());
    }

    /// Member i has the score i, or i + 0.5 if i is a multiple of 3.
    void make_broken_set() {
        stop_cluster();
        disk = std::make_unique<SimDisk>(7);
        begin();
        run("for i = 1, 300 do c('ZADD', k, i, m(i)) end c('EXPIRE', k, 1000)");
        change_hash_table([](PageSet& hashed) {
            for (PageNumber page = 0; page < 20; ++page) hashed.write(page, "");
        });
        // A lost member that is added again is in the ordered pages twice, with one score or two.
        run("for i = 1, 300 do if i % 3 < 2 then c('ZADD', k, i % 3 == 0 and i + 0.5 or i, m(i)) end end");
        ASSERT_NE(run("return c('ZCARD', k)"), ":300\r\n");
    }
    void stop_with_third_format() {
        stop_cluster();
        Manifest manifest = load_manifest(*disk, config->text("dir")).value();
        manifest.version = kManifestWithDeltas;
        ASSERT_TRUE(store_manifest(*disk, config->text("dir"), manifest));
    }
    void expect_sound_set() {
        EXPECT_EQ(run("for i = 1, 300 do assert(c('ZRANK', k, m(i)) == i - 1) "
                      "assert(tonumber(c('ZSCORE', k, m(i))) == (i % 3 == 0 and i + 0.5 or i)) end "
                      "assert(c('TTL', k) > 0) return #c('ZRANGE', k, 0, -1)"),
                  ":300\r\n");
        EXPECT_FALSE(needs_sorted_set_repair(*disk, config->text("dir")));
    }
    void start_and_die() {
        {
            Node dying(*config, {*disk, clock, 42, [] {}, allocator_use});
            if (dying.open()) (void)dying.load();
        }
        disk->power_loss(disk->operations());
        disk->clear_faults();
    }

    Connection* client_ = nullptr;
};

TEST_P(SortedSetRepair, RestoresMembersAndRemovesRepeatedOnes) {
    make_broken_set();
    stop_with_third_format();
    begin();
    expect_sound_set();
    stop_cluster(false);
    begin();
    expect_sound_set();
    EXPECT_EQ(run("for i = 1, 300 do assert(c('ZREM', k, m(i)) == 1) end return c('EXISTS', k)"), ":0\r\n");
}

TEST_P(SortedSetRepair, PrecedesTheSearchForTornValues) {
    make_broken_set();
    stop_cluster();
    ASSERT_TRUE(mark_loss(*disk, config->text("dir")));
    begin();
    expect_sound_set();
}

TEST_P(SortedSetRepair, LeavesASetAloneWhosePagesAreMalformed) {
    make_broken_set();
    change_hash_table([](PageSet& hashed) { hashed.write(0, "x"); });
    const std::string size = run("return c('ZCARD', k)");
    stop_with_third_format();
    begin();
    EXPECT_EQ(run("return c('ZCARD', k)"), size);
}

using SortedSetRepairWithFaults = SortedSetRepair;

TEST_P(SortedSetRepairWithFaults, IsRepeatedAfterAPowerLossAtAnyMoment) {
    for (uint64_t n = 1;; ++n) {
        SCOPED_TRACE(n);
        make_broken_set();
        stop_with_third_format();
        const uint64_t last = disk->operations() + n;
        disk->stop_at(last);
        start_and_die();
        const bool was_complete = disk->operations() < last;
        begin();
        expect_sound_set();
        if (was_complete || HasFailure()) break;
    }
}

TEST_P(SortedSetRepairWithFaults, IsRepeatedAfterAnyFailedRead) {
    for (uint64_t n = 1;; n += 1 + n / 32) {
        SCOPED_TRACE(n);
        make_broken_set();
        stop_with_third_format();
        const uint64_t failing = disk->read_operations() + n;
        disk->fail_read_at(failing, ErrorKind::io, false);
        start_and_die();
        const bool was_complete = disk->read_operations() < failing;
        begin();
        expect_sound_set();
        if (was_complete || HasFailure()) break;
    }
}

INSTANTIATE_TEST_SUITE_P(, SortedSetRepair, testing::Bool());
INSTANTIATE_TEST_SUITE_P(, SortedSetRepairWithFaults, testing::Values(false));

}  // namespace
}  // namespace torc
