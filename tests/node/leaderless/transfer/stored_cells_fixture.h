// A node with cells in memory, in the log and in a table.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "tests/keyspace/walks/failed_reads.h"
#include "tests/node/cluster_fixture.h"

namespace torc {

class StoredCellsFixture : public ClusterFixture {
  protected:
    using Digests = std::map<std::string, uint64_t>;

    void SetUp() override { start_cluster({kB}, {}, 2); }
    Store& store() { return *node->core().store; }

    void write(const std::vector<std::string>& keys, const std::string& value = "v") {
        const std::string cell = cell_of(value, 99, stamp_now(++writes_));
        std::string changes;
        for (const std::string& key : keys) changes += change_of(key, cell);
        feed(*link_of(kB, false), frame_of(MergeMessage{0, MergeReason::repair, changes}));
        for (const std::string& name : keys) {  // the cell may have been merged with an earlier one
            const KeyRef key = make_key_ref(name, store().hash_seed());
            const std::lock_guard lock(store().shard_lock(key.shard()));
            const Record* const record = store().lookup(0, key).record;
            ASSERT_NE(record, nullptr) << name;
            written_[name] = CellView::of_valid(record->value()).digest();
        }
    }
    void write_to_log(const std::vector<std::string>& keys, const std::string& value = "v") {
        write(keys, value);
        for (const std::string& key : keys) unload_to_log(store(), key);
    }
    static std::vector<std::string> numbered(const std::string& prefix, size_t count) {
        std::vector<std::string> keys;
        for (size_t i = 0; i < count; ++i) keys.push_back(prefix + std::to_string(i));
        return keys;
    }
    /// Puts keys of the slot of {t} into each place where a key can be.
    void fill() {
        write_to_log({"{t}table", "{t}table and log", "{t}table and memory"});
        write({"{t}merged from memory"});
        ASSERT_TRUE(store().merge_all(true));
        write_to_log({"{t}table and log", "{t}log"});
        write_to_log({"{t}long"}, std::string(20'000, 'v'));  // takes a second read
        write({"{t}table and memory", "{t}memory"});
    }

    const SlotId slot_ = key_slot("{t}");
    Digests written_;
    int64_t writes_ = 0;
};

}  // namespace torc
