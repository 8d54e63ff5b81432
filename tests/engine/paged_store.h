// A store on a simulated disk with the pages of one collection, a model of them, and a node's housekeeping.
#pragma once

#include <gtest/gtest.h>

#include <cstring>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random/rng.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scanner.h"
#include "engine/maintenance/compaction.h"
#include "engine/maintenance/space_guard.h"
#include "engine/store.h"
#include "engine/store_live_index.h"
#include "sim/sim_disk.h"
#include "tests/engine/store_fixture.h"

namespace torc {

class PagedStore {
  public:
    using Pages = std::map<PageNumber, std::string>;
    static constexpr const char* kPath = "data";
    static constexpr uint64_t kSegmentBytes = 16 << 10;
    static constexpr SpaceId kSpace = pages_of(0);
    static constexpr SlotId kSlot = 7;
    static constexpr uint64_t kCollection = 77;

    /// Makes so many pages. In `space` 0 they are cells of keys, which have the names of pages.
    explicit PagedStore(PageNumber pages, size_t page_bytes = 400, uint64_t segment_bytes = kSegmentBytes,
                        SpaceId space = kSpace)
        : limits{.segment_bytes = segment_bytes}, space_(space) {
        EXPECT_TRUE(open());
        for (PageNumber page = 0; page < pages; ++page) frame([&] { put(page, random_bytes(page_bytes)); });
    }

    Result<RecoveryReport> open(const std::string& directory = kPath) {
        close();
        Store::Options options;
        options.directory = directory;
        options.databases = 1;
        options.log.segment_bytes = limits.segment_bytes;
        auto opened = Store::open(disk, clock, options);
        if (!opened) return fail(opened.error());
        store = std::move(*opened);
        auto report = store->load();
        if (!report) return report;
        index = std::make_unique<StoreLiveIndex>(*store);
        compaction = std::make_unique<Compaction>(store->segments(), store->log(), *index, clock);
        guard = std::make_unique<SpaceGuard>(store->segments(), store->log(), clock);
        return report;
    }
    void close() {
        guard.reset();
        compaction.reset();
        store.reset();
    }
    /// As after kill -9.
    RecoveryReport restart() {
        disk.crash();
        return open().value();
    }

    /// One frame of the log, written if the disk allows. The four calls below go inside.
    template <class Body>
    Lsn frame(Body&& body) {
        Lsn lsn = 0;
        {
            const std::lock_guard lock(store->shard_lock(shard_of(kSlot)));
            store->begin(batch, clock.now_ms);
            body();
            lsn = store->commit(batch);
        }
        store->log().flush();
        return lsn;
    }
    void put(PageNumber page, const std::string& bytes) {
        const PageName name(kCollection, page);
        if (holds_pages(space_))
            store->put_page(batch, space_, ref(name), fetch(page), bytes);
        else
            store->put(batch, space_, ref(name), fetch(page), ValueType::cell, bytes, kNoExpiry);
        model[page] = bytes;
    }
    void splice(PageNumber page, size_t offset, size_t removed, const std::string& added) {
        const PageName name(kCollection, page);
        Record* record = fetch(page);
        const PageSplice made{offset, removed, added.size()};
        model[page].replace(offset, removed, added);
        if (!holds_pages(space_)) {
            store->put_spliced_cell(batch, ref(name), record, model[page], {&made, 1});
            return;
        }
        const size_t size_before = record->value_size();
        record = store->splice_value(batch, space_, ref(name), record, offset, removed, added.size());
        std::memcpy(record->mutable_value() + offset, added.data(), added.size());
        store->touch_page(batch, space_, ref(name), record, size_before, {&made, 1});
    }
    /// A small splice that shifts the rest of the page, so that applying it twice or not at all shows.
    void edit(PageNumber page) {
        const size_t size = model.at(page).size();
        const size_t removed = size > 400 ? 9 : 3;
        splice(page, rng.below(size - removed), removed, random_bytes(6));
    }
    void erase(PageNumber page) {
        const PageName name(kCollection, page);
        store->erase(batch, space_, ref(name), fetch(page), Store::Removal::deleted);
        model.erase(page);
    }

    void edit_all() {
        for (const auto& entry : model) frame([&] { edit(entry.first); });
    }

    /// Mirrors StoreMaintenance::step().
    void maintain() {
        const bool sealing = store->log().background_step();
        const bool checkpointing = store->checkpoint_step(guard->needs_checkpoint());
        limits.checkpoint_bytes = store->checkpoint_stats().dirty_bytes;
        const auto step = compaction->step(guard->limits(limits));
        guard->look(limits, sealing || checkpointing || (step && !step->idle));
        store->limit_dirty_bytes(guard->dirty_limit_bytes());
        store->set_room_for_images(guard->has_room_for_checkpoint());
        clock.now_ms += 10;
    }
    void seal() { EXPECT_TRUE(store->log().close()); }
    /// One step of a compaction that takes every segment it may. False when it has nothing to do.
    bool compact_step() {
        const auto step = compaction->step(
            {.segment_bytes = limits.segment_bytes, .max_space_percent = 105, .slack_segments = 0});
        clock.now_ms += 200;
        return !step || !step->idle;
    }
    void compact() {
        for (int steps = 0; steps < 1000 && compact_step();) ++steps;
    }

    /// All pages below this number that can be read.
    Pages contents(PageNumber bound = 64) {
        const std::lock_guard lock(store->shard_lock(shard_of(kSlot)));
        Pages pages;
        for (PageNumber page = 0; page < bound; ++page)
            if (const Record* const record = fetch(page)) pages[page] = record->value();
        return pages;
    }
    uint64_t dirty_pages() const { return store->checkpoint_stats().dirty_pages; }

    struct Found {
        std::string path;
        uint64_t offset = 0;
        uint64_t value_offset = 0;
    };
    /// The delta records in the directory, in the order of the log.
    std::vector<Found> deltas() {
        auto& segments = store->segments();
        std::vector<Found> found;
        for (const SegmentInfo& info : segments.list()) {
            const auto file = segments.segment(info.id).value();
            SegmentScanner scanner(*file, segments.directory_id(), kSegmentHeaderBytes, info.bytes, false);
            for (auto step = scanner.next().value(); step.kind != SegmentScanner::Kind::end;
                 step = scanner.next().value()) {
                if (step.record.kind == format::RecordKind::delta)
                    found.push_back({segments.segment_path(info.id), step.offset,
                                     step.offset + sizeof(format::RecordHeader) + step.record.key.size()});
            }
        }
        return found;
    }

    std::string random_bytes(size_t size) {
        std::string bytes(size, '\0');
        for (char& byte : bytes) byte = static_cast<char>(rng.next());
        if (!holds_pages(space_))  // no cell may look like the head of a paged one
            for (char& byte : bytes) byte = static_cast<char>(byte & 0x0f);
        return bytes;
    }

    SimDisk disk;
    TestClock clock;
    Rng rng{1};
    CompactionLimits limits;
    Pages model;
    WriteBatch batch;
    std::unique_ptr<Store> store;
    std::unique_ptr<StoreLiveIndex> index;
    std::unique_ptr<Compaction> compaction;
    std::unique_ptr<SpaceGuard> guard;

  private:
    KeyRef ref(const PageName& name) const { return name.ref(kSlot, store->hash_seed()); }

    /// Null when the page is absent or damaged.
    Record* fetch(PageNumber page) {
        const PageName name(kCollection, page);
        const Lookup found = store->lookup(space_, ref(name));
        if (found.state != Lookup::State::cold) return found.record;
        const auto stored = store->segments().read(found.address, 0);
        if (!stored || !store->install(space_, ref(name), found.address, *stored)) return nullptr;
        store->unpin(space_, ref(name));
        return store->lookup(space_, ref(name)).record;
    }

    const SpaceId space_;
};

}  // namespace torc
