// Tables on a simulated disk, and the entries that they should hold.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/hashing/hash.h"
#include "base/io/file_cache.h"
#include "engine/table/table_cursor.h"
#include "engine/table/table_writer.h"
#include "sim/sim_disk.h"

namespace torc {

struct OwnedTableEntry {
    static constexpr uint64_t kHashSeed = 77;

    SlotId slot = 0;
    SpaceId space = 0;
    std::string key, value;
    int64_t expire_at_ms = kNoExpiry;

    static OwnedTableEntry of(const TableEntry& entry) {
        return {entry.key.slot, entry.space, std::string(entry.key.bytes), std::string(entry.value),
                entry.expire_at_ms};
    }
    KeyRef ref() const { return {key, hash64(key, kHashSeed), slot}; }
    TableEntry view() const {
        return {.space = space, .key = ref(), .value = value, .expire_at_ms = expire_at_ms};
    }
    friend bool operator==(const OwnedTableEntry&, const OwnedTableEntry&) = default;
};

class TableFixture : public ::testing::Test {
  protected:
    using Entries = std::vector<OwnedTableEntry>;
    using State = TableLookup::State;
    static constexpr ShardId kShard = 3;
    static constexpr SlotId kFirstSlot = kShard * kSlotsPerShard;
    static constexpr TableWriter::Limits kSmallParts{.part_entries = 100};

    TableFixture() { EXPECT_TRUE(disk_.make_directory("data")); }

    static Entries sorted(Entries entries) {
        std::ranges::sort(
            entries, [](const auto& a, const auto& b) { return is_before_in_table(a.view(), b.view()); });
        return entries;
    }
    /// In two slots and three spaces; every fourth has an expiry.
    static Entries some_entries(size_t count, size_t value_bytes = 180) {
        constexpr SpaceId kSpaces[] = {0, 5, kPagesOf};
        Entries entries;
        for (size_t i = 0; i < count; ++i) {
            entries.push_back({static_cast<SlotId>(kFirstSlot + i % 2 * 7), kSpaces[i % 3],
                               fmt::format("key:{}", i), fmt::format("{:.<{}}", i, value_bytes),
                               i % 4 == 0 ? static_cast<int64_t>(1000 + i * 7919 % count) : kNoExpiry});
        }
        return sorted(std::move(entries));
    }

    Result<uint64_t> try_write(uint64_t id, const Entries& entries,
                               const TableWriter::Limits& limits = kSmallParts) {
        auto writer = TableWriter::create(files_, id, kShard);
        if (!writer) return fail(writer.error());
        (*writer)->set_limits(limits);
        for (const OwnedTableEntry& entry : entries) {
            if (auto added = (*writer)->add(entry.view(), entry.expire_at_ms); !added)
                return fail(added.error());
        }
        return (*writer)->finish(10, "annex");
    }
    std::shared_ptr<Table> write(uint64_t id, const Entries& entries,
                                 const TableWriter::Limits& limits = kSmallParts) {
        EXPECT_TRUE(try_write(id, entries, limits));
        return open(id);
    }
    std::shared_ptr<Table> open(uint64_t id) { return Table::open(files_, id).value(); }

    /// Copies a table as a merge does.
    std::shared_ptr<Table> rewrite(const std::shared_ptr<Table>& from, uint64_t id) {
        const auto writer = TableWriter::create(files_, id, kShard).value();
        TableCursor cursor(from);
        while (const TableEntry* entry = cursor.next().value())
            EXPECT_TRUE(writer->copy(cursor, entry->expire_at_ms));
        for (const TableRange& range : cursor.damage()) writer->add_damage(range);
        EXPECT_TRUE(writer->finish(from->footer().watermark));
        return open(id);
    }

    static Entries read_all(TableCursor& cursor) {
        Entries entries;
        while (const TableEntry* entry = cursor.next().value())
            entries.push_back(OwnedTableEntry::of(*entry));
        return entries;
    }
    /// Also checks that an entry that is found is the right one.
    State look_up(const Table& table, const OwnedTableEntry& entry) {
        const TableLookup found = table.find(entry.space, entry.ref(), buffer_).value();
        if (found.state == State::found) {
            EXPECT_EQ(OwnedTableEntry::of(found.entry), entry);
        }
        if (found.state != State::absent) {
            EXPECT_TRUE(table.may_contain(entry.space, entry.slot, entry.ref().hash));
        }
        return found.state;
    }
    size_t count_in_state(const Table& table, const Entries& entries, State state) {
        return static_cast<size_t>(std::ranges::count_if(
            entries, [&](const auto& entry) { return look_up(table, entry) == state; }));
    }

    SimDisk disk_;
    int64_t counted_bytes_ = 0;
    FileCache cache_{disk_};
    TableFiles files_{cache_,
                      {.directory = "data",
                       .directory_id = 42,
                       .hash_seed = OwnedTableEntry::kHashSeed,
                       .count_bytes = [this](int64_t change) { counted_bytes_ += change; }}};
    TableBuffer buffer_;
};

}  // namespace torc
