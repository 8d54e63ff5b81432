// Whichever record the end of the log loses, a large value is consistent afterwards or answers with an error.
#include "keyspace/cells/torn_values.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "engine/check/directory_files.h"
#include "engine/format/loss_mark.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scanner.h"
#include "export/directory_export.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

using testing::HasSubstr;

/// Pieces of Lua, in which `c` is redis.call, `k` the key and `v` a long string.
struct LargeValueKind {
    std::string_view name;
    std::string_view add, remove;  // the element `i`
    std::string_view read;         // returns all elements, and asserts that the value agrees with itself
};

std::ostream& operator<<(std::ostream& out, const LargeValueKind& kind) {
    return out << kind.name;
}

constexpr LargeValueKind kLargeValueKinds[] = {
    {"List", "c(i % 3 == 0 and 'LPUSH' or 'RPUSH', k, i .. v)", "c('LREM', k, 1, i .. v)",
     "local all = c('LRANGE', k, 0, -1) assert(#all == c('LLEN', k)) "
     "for n, e in ipairs(all) do assert(e:match('^%d+v+$') and c('LINDEX', k, n - 1) == e) end return all"},
    {"Numbers", "local n = {} for j = 1, 40 do n[j] = 1000000 + i end c('RPUSH', k, unpack(n))",
     "c('LPOP', k, 40)",
     "local all = c('LRANGE', k, 0, -1) assert(#all == c('LLEN', k)) "
     "for _, e in ipairs(all) do assert(e:match('^100%d%d%d%d$')) end return all"},
    {"Set", "c('SADD', k, i .. v)", "c('SREM', k, i .. v)",
     "local all = c('SMEMBERS', k) assert(#all == c('SCARD', k)) "
     "for _, e in ipairs(all) do assert(c('SISMEMBER', k, e) == 1) end return all"},
    {"Hash", "c('HSET', k, i, v)", "c('HDEL', k, i)",
     "local all = c('HKEYS', k) assert(#all == c('HLEN', k)) "
     "for _, e in ipairs(all) do assert(c('HGET', k, e) == v) end return all"},
    {"ExpiringHash", "c('HSET', k, i, v) if i > 50 then c('HEXPIRE', k, 1000 + i, 'FIELDS', 1, i) end",
     "c('HDEL', k, i)",
     "local all = c('HKEYS', k) assert(#all == c('HLEN', k)) "
     "for _, e in ipairs(all) do assert(c('HGET', k, e) == v) end return all"},
    {"SortedSet", "c('ZADD', k, i * 7 % 50, i .. v)", "c('ZREM', k, i .. v)",
     "local all = c('ZRANGE', k, 0, -1) assert(#all == c('ZCARD', k)) "
     "for n, e in ipairs(all) do assert(c('ZRANK', k, e) == n - 1) end return all"},
    {"Stream",
     "c('XADD', k, '*', 'f', v, 'n', i) redis.pcall('XGROUP', 'CREATE', k, 'g' .. i % 2, 0) "
     "c('XREADGROUP', 'GROUP', 'g' .. i % 2, 'c' .. i % 9, 'CLAIM', 99999, 'STREAMS', k, '>')",
     "for _, e in ipairs(c('XRANGE', k, '-', '+', 'COUNT', 1)) do c('XACK', k, 'g0', e[1]) c('XDEL', k, "
     "e[1]) end",
     "local all = c('XRANGE', k, '-', '+') assert(#all == c('XLEN', k)) "
     "for _, e in ipairs(all) do assert(e[2][2] == v) end "
     "for _, g in ipairs{'g0', 'g1'} do local sum, left = c('XPENDING', k, g), #c('XPENDING', k, g, '-', "
     "'+', 9999) "
     "assert(sum[1] == left) "
     "for _, e in ipairs(sum[4] or {}) do left = left - #c('XPENDING', k, g, '-', '+', 9999, e[1]) end "
     "assert(left == 0) end return all"},
    {"Json", "c('JSON.SET', k, '$', '{}', 'NX') c('JSON.SET', k, '$.f' .. i, cjson.encode{v})",
     "c('JSON.DEL', k, '$.f' .. i)",
     "local all = c('JSON.OBJKEYS', k) assert(#all == c('JSON.OBJLEN', k)) "
     "for _, e in ipairs(all) do assert(c('JSON.TYPE', k, '.' .. e)) end return all"},
};

/// The first parameter makes the server the only node of a cluster.
class TornValues : public ClusterFixture,
                   public testing::WithParamInterface<std::tuple<bool, LargeValueKind>> {
  protected:
    static constexpr int kFilled = 150, kChanges = 12;

    static const LargeValueKind& kind() { return std::get<1>(GetParam()); }
    void begin() {
        std::get<0>(GetParam()) ? start_cluster({}, {}, 1) : start();
        client_ = &connect();
    }
    std::string run(std::string_view lua) {
        return (*client_)(
            fmt::format("EVAL \"local c, k, v = redis.call, KEYS[1], ('v'):rep(300) {}\" 1 key", lua));
    }
    std::string each(int first, int last, std::string_view lua) {
        return run(fmt::format("for i = {}, {} do {} end return 1", first, last, lua));
    }

    /// Returns the offset of each record in the newest segment.
    std::vector<uint64_t> crash_after_changes() {
        stop_cluster();
        disk = std::make_unique<SimDisk>(7);
        begin();
        EXPECT_EQ(each(1, kFilled, kind().add), ":1\r\n");
        stop_cluster();
        begin();
        for (int i = 1; i <= kChanges; ++i) {
            EXPECT_EQ(each(kFilled + i, kFilled + i, kind().add), ":1\r\n");
            if (i % 3 == 0) each(i, i, kind().remove);
        }
        stop_cluster(false);
        const DirectoryFiles files = read_directory(*disk, config->text("dir")).value();
        segment_ = files.segments.back().path;
        const auto file = disk->open(segment_, false).value();
        SegmentScanner scanner(*file, files.manifest.directory_id, kSegmentHeaderBytes, file->size().value(),
                               true);
        std::vector<uint64_t> offsets;
        for (auto step = scanner.next(); step->kind == SegmentScanner::Kind::record; step = scanner.next())
            offsets.push_back(step->offset);
        return offsets;
    }

    /// Returns nothing for a cluster node, whose directory can't be exported.
    std::optional<uint64_t> keys_left_out_of_export() {
        if (std::get<0>(GetParam())) return std::nullopt;
        RdbWriter out([](std::string_view) { return Result<void>(); });
        return export_directory(*disk, config->text("dir"), out, [](double) {}).value().unreadable;
    }

    /// Returns false for -CORRUPT.
    bool is_served() {
        const std::string reply = run(kind().read);
        if (reply.starts_with('*')) return true;
        EXPECT_THAT(reply, HasSubstr("CORRUPT"));
        return false;
    }

    Connection* client_ = nullptr;
    std::string segment_;
};

TEST_P(TornValues, AreConsistentOrCorruptWhicheverRecordIsLost) {
    size_t served = 0, refused = 0;
    for (size_t n = 0;; ++n) {
        SCOPED_TRACE(n);
        const std::vector<uint64_t> offsets = crash_after_changes();
        if (n >= offsets.size()) break;
        disk->flip_bit(segment_, offsets[n] + offsetof(format::RecordHeader, lsn), 1);
        const auto left_out = n % 2 == 1 ? keys_left_out_of_export() : std::nullopt;
        begin();
        const bool was_served = is_served();
        // An export doesn't miss a page of an index.
        const bool has_index = kind().name == "Stream" || kind().name == "SortedSet";
        ASSERT_TRUE(!left_out || *left_out == (was_served ? 0U : 1U) || (has_index && !was_served));
        ++(was_served ? served : refused);
        stop_cluster(false);
        begin();
        ASSERT_EQ(is_served(), was_served);
        // Reads may not need the page that is missing.
        if (!was_served || each(1000, 1040, kind().add).starts_with("-CORRUPT")) {
            ASSERT_EQ((*client_)("DEL key"), ":1\r\n");
            ASSERT_EQ(each(1000, 1040, kind().add), ":1\r\n");
        }
        ASSERT_TRUE(is_served());
    }
    EXPECT_GT(served, 0U);
    EXPECT_GT(refused, 0U);
}

TEST_P(TornValues, IntactValuesAreKept) {
    begin();
    for (const auto& [first, last, adds] :
         {std::tuple(1, 2500, true), {100, 2400, false}, {3000, 3300, true}}) {
        ASSERT_EQ(each(first, last, adds ? kind().add : kind().remove), ":1\r\n");
        const std::string before = run(kind().read);
        ASSERT_TRUE(before.starts_with('*')) << before;
        stop_cluster();
        ASSERT_TRUE(mark_loss(*disk, config->text("dir"), 0));
        begin();
        ASSERT_TRUE(run(kind().read) == before);
        EXPECT_EQ(read_loss_mark(*disk, config->text("dir")), std::nullopt);
    }
}

INSTANTIATE_TEST_SUITE_P(, TornValues, testing::Combine(testing::Bool(), testing::ValuesIn(kLargeValueKinds)),
                         [](const auto& test) {
                             return fmt::format("{}{}", std::get<0>(test.param) ? "Cluster" : "Single",
                                                std::get<1>(test.param).name);
                         });

}  // namespace
}  // namespace torc
