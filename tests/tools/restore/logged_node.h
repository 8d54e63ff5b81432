// A store on a temporary directory, whose files stand for a backup of it.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <map>
#include <memory>
#include <string>

#include "cluster/wire/slots.h"
#include "engine/format/segment_file.h"
#include "engine/table/table_format.h"
#include "tests/engine/store_fixture.h"
#include "tools/restore/moment.h"
#include "tools/restore/past_keys.h"
#include "tools/restore/scratch_directory.h"

namespace torc {

inline std::unique_ptr<ScratchDirectory> test_scratch() {
    return ScratchDirectory::make(std::filesystem::temp_directory_path()).value();
}

class LoggedNode {
  public:
    explicit LoggedNode(NodeId id = 0) : id_(id) {
        Store::Options options;
        options.directory = directory_;
        options.random_seed = id + 1;
        store = Store::open(posix_disk(), clock, options).value();
        EXPECT_TRUE(store->load());
        take_base();
    }

    /// One frame of the log. Returns its last LSN.
    template <class Body>
    Lsn frame(const Body& body) {
        store->begin(batch, clock.now_ms);
        body();
        return store->commit(batch);
    }
    /// These two go inside a frame, and need the old record in memory.
    void put(std::string_view key, std::string_view value, ValueType type = ValueType::string,
             int64_t expire_at_ms = kNoExpiry, DbId db = 0) {
        store->put(batch, db, ref(key), store->lookup(db, ref(key)).record, type, value, expire_at_ms);
    }
    void erase(std::string_view key) {
        store->erase(batch, 0, ref(key), store->lookup(0, ref(key)).record, Store::Removal::deleted);
    }
    Lsn set(std::string_view key, std::string_view value, ValueType type = ValueType::string,
            int64_t expire_at_ms = kNoExpiry, DbId db = 0) {
        return frame([&] { put(key, value, type, expire_at_ms, db); });
    }

    void take_base() { base_ = seal(); }
    PlannedNode backup() {
        PlannedNode node{id_, {}};
        node.files.base.manifest = base_;
        for (const ManifestTable& table : base_.tables)
            node.files.base_files.push_back(file(table_file_name(table.id)));
        const Manifest now = seal();
        for (const ManifestSegment& listed : now.segments) {
            const MomentFile segment = file(segment_file_name(listed.id));
            if (listed.highest_lsn <= base_.sealed_lsn)
                node.files.base_files.push_back(segment);
            else
                node.files.log.push_back(
                    {segment, {listed.id, listed.bytes, listed.lowest_lsn, listed.highest_lsn}});
        }
        return node;
    }

  private:
    KeyRef ref(std::string_view key) const { return {key, hash64(key, store->hash_seed()), key_slot(key)}; }
    MomentFile file(const std::string& name) const { return {name, path_in(directory_, name)}; }
    Manifest seal() {
        EXPECT_TRUE(store->log().roll());
        EXPECT_TRUE(store->log().sync());
        for (int steps = 0; steps < 100 && store->log().background_step();) ++steps;
        return load_manifest(posix_disk(), directory_).value();
    }

    NodeId id_;
    std::unique_ptr<ScratchDirectory> scratch_ = test_scratch();
    std::string directory_ = scratch_->path() + "/data";
    Manifest base_;

  public:
    TestClock clock;
    WriteBatch batch;
    std::unique_ptr<Store> store;
};

/// The keys of a plan, by "DB:KEY".
struct OpenedPast {
    explicit OpenedPast(const RestorePlan& plan, ValueTerms terms = {}, uint64_t memory_bytes = UINT64_MAX)
        : keys(PastKeys::open(plan, scratch->path(), terms, memory_bytes, [](double) {})) {}

    std::map<std::string, PastValue> values(const KeyFilter& filter = {}) {
        std::map<std::string, PastValue> found;
        const auto add = [&](unsigned db, std::string_view key, const PastValue& value) {
            EXPECT_EQ(keys->find(db, key).bytes, value.bytes) << key;
            EXPECT_TRUE(found.emplace(fmt::format("{}:{}", db, key), value).second) << key;
            return Result<void>();
        };
        EXPECT_TRUE(keys.value().walk(filter, add, [](double) {}));
        return found;
    }
    using Strings = std::map<std::string, std::string>;
    Strings strings(const KeyFilter& filter = {}) {
        Strings found;
        for (const auto& [name, value] : values(filter)) found[name] = value.bytes;
        return found;
    }

    std::unique_ptr<ScratchDirectory> scratch = test_scratch();
    Result<PastKeys> keys;
};

inline RestorePlan plan_of(Lsn moment, std::vector<PlannedNode> nodes) {
    RestorePlan plan;
    plan.moment = moment;
    plan.nodes = std::move(nodes);
    return plan;
}

}  // namespace torc
