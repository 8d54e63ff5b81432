// A store with tables on a simulated disk, a model of its keys and pages, and checks that compare the two.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/io/file_cache.h"
#include "engine/index/hash_index.h"
#include "engine/log/record_heads.h"
#include "engine/maintenance/compaction.h"
#include "engine/store.h"
#include "engine/store_live_index.h"
#include "engine/table/table.h"
#include "sim/sim_disk.h"
#include "tests/engine/store_fixture.h"

namespace torc {

class TieredStore {
  public:
    static constexpr const char* kPath = "data";
    static constexpr const char* kAbsent = "(absent)";
    static constexpr const char* kDamaged = "(damaged)";
    static constexpr uint64_t kSegmentBytes = 16 << 10;
    static constexpr unsigned kDatabases = 2;

    struct Value {
        std::string bytes;
        int64_t expire_at_ms = kNoExpiry;
        friend bool operator==(const Value&, const Value&) = default;
    };
    using Model = std::map<std::pair<SpaceId, std::string>, Value>;

    /// The keys are spread over the first `slots` slots.
    explicit TieredStore(unsigned slots = 1, uint64_t seed = 1) : disk(seed), slots_(slots) {
        options.directory = kPath;
        options.databases = kDatabases;
        options.log.segment_bytes = kSegmentBytes;
        options.merging = Store::Options::Merging::eager;
        disk.set_cache_hits(2);
        open();
    }

    RecoveryReport open() {
        compaction_.reset();
        store.reset();
        store = Store::open(cache, clock, options).value();
        RecoveryReport report = store->load().value();
        index_ = std::make_unique<StoreLiveIndex>(*store);
        compaction_ = std::make_unique<Compaction>(store->segments(), store->log(), *index_, clock);
        return report;
    }
    /// As after kill -9, with the counts settled.
    void restart() {
        store->log().flush();
        disk.crash();
        open();
        settle();
    }
    void settle() {
        while (!store->has_exact_counts()) ASSERT_TRUE(store->merge_step(false));
    }

    KeyRef ref(std::string_view key) const {
        return {key, hash64(key, store->hash_seed()), static_cast<SlotId>(checksum32(key) % slots_)};
    }
    static std::string name(int number) { return "key:" + std::to_string(number); }

    /// Fetches the key as a command does, and runs body(key, record or null) in one frame. If the key is
    /// damaged, it is erased first when `replaces`; otherwise the body doesn't run and the result is false.
    template <class Body>
    bool with(SpaceId db, const std::string& name, bool replaces, Body&& body) {
        const KeyRef key = ref(name);
        const std::lock_guard guard(store->shard_lock(key.shard()));
        store->begin(batch, clock.now_ms);
        std::vector<LogAddress> not_these;
        Lookup found = store->lookup(db, key);
        for (; found.state == Lookup::State::cold; found = store->lookup_except(db, key, not_these)) {
            const auto stored = store->read(db, key, found.address);
            if (!stored || (stored->value_damaged && !replaces)) return false;
            if (stored->value_damaged)
                EXPECT_TRUE(
                    store->erase_cold(batch, db, key, found.address, *stored, Store::Removal::deleted));
            else if (!store->install(db, key, found.address, *stored))
                not_these.push_back(found.address);
        }
        store->unpin(db, key);
        body(key, found.record);
        store->commit(batch);
        return true;
    }
    void set(const std::string& name, const std::string& value, int64_t expire_at_ms = kNoExpiry,
             SpaceId db = 0) {
        with(db, name, true, [&](const KeyRef& key, Record* old) {
            if (holds_pages(db))
                store->put_page(batch, db, key, old, value);
            else
                store->put(batch, db, key, old, ValueType::string, value, expire_at_ms);
            model[{db, name}] = {value, expire_at_ms};
        });
    }
    void fill(int keys, const std::string& value = "value", int64_t expire_at_ms = kNoExpiry,
              SpaceId db = 0) {
        for (int i = 0; i < keys; ++i) set(name(i), value + std::to_string(i), expire_at_ms, db);
    }
    void erase(const std::string& name, SpaceId db = 0) {
        with(db, name, true, [&](const KeyRef& key, Record* old) {
            if (old != nullptr) store->erase(batch, db, key, old, Store::Removal::deleted);
            model.erase({db, name});
        });
    }
    /// Leaves the key as cold as it was.
    std::string get(const std::string& name, SpaceId db = 0) {
        const KeyRef key = ref(name);
        const std::lock_guard guard(store->shard_lock(key.shard()));
        for (std::vector<LogAddress> not_these;;) {
            const Lookup found = store->lookup_except(db, key, not_these);
            if (found.state == Lookup::State::absent) return kAbsent;
            if (found.record != nullptr) return std::string(found.record->value());
            const auto stored = store->read(db, key, found.address);
            if (!stored || (stored->key == name && stored->value_damaged)) return kDamaged;
            if (stored->key == name) return std::string(stored->value);
            not_these.push_back(found.address);
        }
    }
    void fetch(const std::string& name, SpaceId db = 0) {
        with(db, name, false, [](const KeyRef&, Record*) {});
    }
    void unload(const std::string& name, DbId db = 0) {
        store->log().flush();
        const KeyRef key = ref(name);
        const std::lock_guard guard(store->shard_lock(key.shard()));
        if (Record* const record = store->lookup(db, key).record) store->unload(db, key.slot, record);
    }
    void flush_db(DbId db) {
        store->begin(batch, clock.now_ms);  // no other thread runs
        store->flush_db(batch, db, false);
        store->commit(batch);
        std::erase_if(model, [&](const auto& entry) { return entry.first.first % kPagesOf == db; });
    }
    /// Lets time pass, and returns how many keys expired.
    unsigned expire(int64_t ms) {
        clock.now_ms += ms;
        const int64_t now_ms = clock.now_ms;
        unsigned removed = 0;
        const auto on_expired = [&](DbId db, const ExpiredKey& key) {
            EXPECT_LE(key.expire_at_ms, now_ms);
            EXPECT_EQ(model.erase({db, std::string(key.name)}), 1U) << key.name;
            ++removed;
        };
        for (unsigned before = UINT32_MAX; std::exchange(before, removed) != removed;) {
            store->expire_step(batch, now_ms, 0, 1, 100'000, on_expired);
            store->expire_cold(now_ms, on_expired);
        }
        return removed;
    }

    void merge(bool unloads = true) {
        const auto merged = store->merge_all(unloads);
        ASSERT_TRUE(merged) << merged.error().message;
    }
    /// Returns false when there was nothing to do, or it failed.
    bool merge_step() { return store->merge_step(false).value_or(false); }
    /// Begins the merge of a shard with a cold key, and stops after the watermark.
    void begin_merge() {
        clock.now_ms += 100;
        ASSERT_TRUE(merge_step());
    }
    void finish_merges() {
        for (clock.now_ms += 100; merge_step();) {
        }
    }
    /// One step of a compaction that takes every segment it may.
    bool compact_step() {
        const auto step = compaction_->step(
            {.segment_bytes = kSegmentBytes, .max_space_percent = 105, .slack_segments = 0});
        return !step || !step->idle;
    }
    void seal() {
        (void)store->log().roll();
        for (int steps = 0; steps < 1000 && store->log().background_step();) ++steps;
    }
    void compact() {
        seal();
        for (int steps = 0; steps < 2000 && compact_step(); ++steps) clock.now_ms += 1;
    }

    std::vector<std::string> files(std::string_view suffix) {
        std::vector<std::string> paths;
        const std::vector<std::string> names = disk.list(kPath).value();
        for (const std::string& file : names)
            if (file.ends_with(suffix)) paths.push_back(std::string(kPath) + "/" + file);
        return paths;
    }

    /// One step of a SCAN.
    uint64_t scan(DbId db, uint64_t cursor, std::multiset<std::string>& names) {
        const std::lock_guard guard(store->shard_lock(Store::scan_shard(cursor)));
        return store->scan_bucket(
            db, cursor, [&](Record* record, LogAddress address) { names.insert(name_of(record, address)); });
    }
    std::string name_of(const Record* record, LogAddress address) const {
        if (record != nullptr) return std::string(record->key());
        const auto stored = store->read(address);
        return stored ? std::string(stored->key) : kDamaged;
    }

    /// Compares values, walks and counts with the model. `gone`: names that must be absent unless the model
    /// has them.
    void check(int gone = 0) {
        for (const auto& [key, value] : model)
            ASSERT_EQ(get(key.second, key.first), value.bytes) << key.second;
        for (DbId db = 0; db < kDatabases; ++db) {
            std::multiset<std::string> names;
            uint64_t with_ttl = 0, pages = 0;
            for (const auto& [key, value] : model) {
                pages += key.first == pages_of(db) ? 1 : 0;
                if (key.first != db) continue;
                names.insert(key.second);
                with_ttl += value.expire_at_ms != kNoExpiry ? 1 : 0;
            }
            for (int i = 0; i < gone; ++i) {
                if (names.contains(name(i))) continue;
                ASSERT_EQ(get(name(i), db), kAbsent) << name(i);
            }
            ASSERT_EQ(store->db_size(db), names.size());
            ASSERT_EQ(store->db_expires(db), with_ttl);
            ASSERT_EQ(store->db_size(pages_of(db)), pages);
            check_walks(db, names);
        }
    }

    SimDisk disk;
    FileCache cache{disk};
    TestClock clock;
    Store::Options options;
    Model model;
    WriteBatch batch;
    std::unique_ptr<Store> store;

  private:
    void check_walks(DbId db, const std::multiset<std::string>& names) {
        std::multiset<std::string> walked, sliced, scanned;
        for (SlotId slot = 0; slot < static_cast<SlotId>(slots_); ++slot) {
            const std::lock_guard guard(store->shard_lock(shard_of(slot)));
            store->walk_slot(db, slot,
                             [&](Record* record, LogAddress at) { walked.insert(name_of(record, at)); });
            store->walk_slot(
                db, slot, [&](Record* record, LogAddress at) { sliced.insert(name_of(record, at)); },
                Among::outside_table);
            EXPECT_TRUE(store->table_slice(db, shard_of(slot))
                            .read(slot, slot + 1U,
                                  [&](const RecordView& record, LogAddress) { sliced.emplace(record.key); }));
        }
        for (uint64_t cursor = scan(db, 0, scanned); cursor != 0;) cursor = scan(db, cursor, scanned);
        ASSERT_EQ(walked, names);
        ASSERT_EQ(sliced, names);
        ASSERT_EQ(scanned, names);
    }

    unsigned slots_;
    std::unique_ptr<StoreLiveIndex> index_;
    std::unique_ptr<Compaction> compaction_;
};

}  // namespace torc
