// A MiniStore with an archive, driven as a node drives it.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "engine/archive/archive.h"
#include "engine/archive/retention.h"
#include "engine/format/segment_file.h"
#include "tests/engine/linkless_disk.h"
#include "tests/engine/mini_store.h"

namespace torc {

struct ArchivedStore {
    static constexpr uint64_t kNode = 7;
    static constexpr CompactionLimits kCompactAll{
        .segment_bytes = MiniStore::kSegmentBytes, .max_space_percent = 100, .slack_segments = 0};

    ArchivedStore(SimDisk& disk_in, SimClock& clock_in, const std::string& path = MiniStore::kPath)
        : disk(disk_in), clock(clock_in), directory(path), store(linking, clock, path) {}

    /// Also a restart, without a clean shutdown.
    void start(uint64_t node = kNode) {
        retention.reset();
        archive.reset();
        const auto report = store.open();
        ASSERT_TRUE(report) << report.error().message;
        const NodeHistory identity{node, hash64(directory, ++starts), {}, {}};
        archive = std::make_unique<Archive>(store.set(), store.log(), identity);
        archive->open(report->unreadable_ranges != 0);
        retention = std::make_unique<Retention>(*archive, clock);
    }
    /// Overwrites 20 keys, which takes about 3 KB of log, a second after the last call.
    void write(const std::string& value) {
        clock.advance_ms(1000);
        for (int i = 0; i < 20; ++i) store.put("key" + std::to_string(i), value + std::string(100, '.'));
    }
    Result<void> seal(bool with_base = false) { return archive->seal(clock.wall_ms(), with_base, false); }
    /// Seals, archives, and compacts away all that is dead.
    void maintain() {
        (void)store.seal();
        archive->collect();
        (void)store.compact(kCompactAll);
    }
    const Chain& chain() const { return archive->history().chains.back(); }

    /// Opens a base of the chain with its log up to `lsn`, which ends a segment.
    MiniStore::Contents contents_at(const Chain& of, const ChainBase& base, Lsn lsn) {
        const std::string copy = directory + "-copy" + std::to_string(++copies);
        EXPECT_TRUE(disk.make_directory(copy));
        ChainBase longer = base;
        for (const ChainSegment& segment : of.log_after(base.lsn())) {
            if (segment.highest_lsn > lsn) break;
            longer.manifest.segments.push_back(
                {segment.id, segment.bytes, segment.lowest_lsn, segment.highest_lsn});
        }
        for (const ChainFile& file : files_of(longer)) {
            EXPECT_TRUE(disk.hard_link(path_in(archive_folder(directory, of.id), file.name),
                                       path_in(copy, file.name)))
                << file.name;
        }
        EXPECT_TRUE(store_manifest(disk, copy, longer.manifest));
        MiniStore opened(disk, clock, copy);
        EXPECT_TRUE(opened.open());
        return opened.contents();
    }
    MiniStore::Contents archived_contents() {
        return contents_at(chain(), chain().bases.front(), UINT64_MAX);
    }

    SimDisk& disk;
    LinklessDisk linking{disk};
    SimClock& clock;
    std::string directory;
    MiniStore store;
    std::unique_ptr<Archive> archive;
    std::unique_ptr<Retention> retention;
    uint64_t starts = 0, copies = 0;
};

}  // namespace torc
