#include "keyspace/page_overlay.h"

#include <map>
#include <mutex>
#include <numeric>
#include <thread>

#include "tests/engine/store_fixture.h"

namespace torc {
namespace {

constexpr SlotId kSlot = 7;
constexpr uint64_t kCollection = 0x1234;
constexpr PageNumber kPages = 12;

using Model = std::map<PageNumber, std::string>;

class PageOverlayTest : public StoreTest {
  protected:
    /// Changes some page in some way, and the model likewise.
    void change(PageSet& pages, Model& model) {
        const auto page = static_cast<PageNumber>(rng_.below(kPages));
        const auto found = model.find(page);
        if (found == model.end()) {
            pages.write(page, model[page] = some_bytes());
            return;
        }
        std::string& bytes = found->second;
        const uint64_t how = rng_.below(10);
        if (how == 0) {
            pages.erase(page);
            model.erase(page);
        } else if (how == 1) {
            pages.edit(page) += "edited";
            bytes += "edited";
        } else if (how == 2) {
            pages.write(page, bytes = some_bytes());
        } else if (how == 3) {
            splice_several(pages, page, bytes);
        } else if (how == 4 && !bytes.empty()) {
            bytes.replace(rng_.below(bytes.size()), rng_.below(4), "xy");
            pages.write(page, bytes);
        } else {
            const size_t offset = rng_.below(bytes.size() + 1);
            const size_t removed = rng_.below(std::min<size_t>(bytes.size() - offset, 40) + 1);
            const std::string added = some_bytes().substr(0, rng_.below(40));
            std::memcpy(pages.splice(page, offset, removed, added.size()), added.data(), added.size());
            bytes.replace(offset, removed, added);
        }
    }

    void splice_several(PageSet& pages, PageNumber page, std::string& bytes) {
        std::vector<PageEdit> edits;
        for (size_t at = rng_.below(60); at + 20 < bytes.size(); at += edits.back().removed + rng_.below(60))
            edits.push_back({static_cast<uint32_t>(at), static_cast<uint32_t>(rng_.below(20)),
                             static_cast<uint32_t>(rng_.below(20))});
        char* const first = pages.splice_all(page, edits);
        const size_t size_before = bytes.size();
        for (const PageEdit& edit : edits) {
            if (edit.added == edit.removed) continue;  // these bytes are still there
            const size_t at = edit.offset + bytes.size() - size_before;
            const std::string added(edit.added, static_cast<char>('A' + rng_.below(26)));
            bytes.replace(at, edit.removed, added);
            added.copy(first + at, added.size());
        }
    }

    /// Another way than through pages, as the background threads have it.
    void change_without(Model& model) {
        auto& [page, bytes] = *model.begin();
        bytes = some_bytes();
        const PageName name(kCollection, page);
        const KeyRef key = name.ref(kSlot, store_->hash_seed());
        Record* const record = store_->lookup(pages_of(0), key).record;
        store_->begin(batch_, clock_.now_ms);
        store_->put(batch_, pages_of(0), key, record, kPageType, bytes, kNoExpiry);
        store_->commit(batch_);
    }

    void expect_same(PageSet& pages, const Model& model) {
        for (PageNumber page = 0; page < kPages + 2; ++page)
            if (rng_.one_in(3)) pages.prefetch(page);
        pages.load_prefetched();
        for (PageNumber page = 0; page < kPages; ++page) {
            const auto found = model.find(page);
            ASSERT_EQ(pages.is_at_hand(page), found != model.end()) << page;
            if (found == model.end()) continue;
            ASSERT_EQ(pages.read(page), found->second) << page;
        }
    }

    std::string some_bytes() {
        std::string bytes(rng_.below(300), '\0');
        std::iota(bytes.begin(), bytes.end(), static_cast<unsigned char>(rng_.next()));
        return bytes;
    }

    Rng rng_{1};
    int64_t now_ms_ = 0;
};

TEST_F(PageOverlayTest, KeepsOrTakesBackWhatACommandDid) {
    open(true);
    Model stored;
    for (int command = 0; command < 3000; ++command) {
        if (command % 500 == 499) reopen();
        const std::lock_guard guard(store_->shard_lock(shard_of(kSlot)));
        store_->begin(batch_, clock_.now_ms);
        PageOverlay overlay(*store_, batch_, now_ms_);
        overlay.cold.read_in_place = true;
        PageSet& pages = overlay.open(0, kSlot, kCollection);
        for (const auto& [page, bytes] : stored) ASSERT_EQ(pages.read(page), bytes) << page;
        Model model = stored;
        for (uint64_t step = rng_.below(4); step != 0; --step) {  // of an EXEC
            overlay.begin_step();
            const Model before = model;
            for (uint64_t changes = rng_.below(6); changes != 0; --changes) change(pages, model);
            ASSERT_NO_FATAL_FAILURE(expect_same(pages, model)) << command;
            if (!rng_.one_in(3)) continue;
            overlay.undo_step();
            model = before;
            ASSERT_NO_FATAL_FAILURE(expect_same(pages, model)) << command;
        }
        if (rng_.one_in(3)) {
            overlay.drop();
        } else {
            overlay.store();
            stored = model;
        }
        store_->commit(batch_);
    }
}

// A command that runs anew, a failed step of an EXEC and a rejected delta from another replica all take their
// changes back in one of these two ways.
TEST_F(PageOverlayTest, ChangesThatAreTakenBackLogNothing) {
    open(true);
    Model stored;
    for (int command = 0; command < 300; ++command) {
        if (command % 100 == 99) reopen();  // without a checkpoint
        const std::lock_guard guard(store_->shard_lock(shard_of(kSlot)));
        store_->begin(batch_, clock_.now_ms);
        PageOverlay overlay(*store_, batch_, now_ms_);
        overlay.cold.read_in_place = true;
        PageSet& pages = overlay.open(0, kSlot, kCollection);
        for (const auto& [page, bytes] : stored) ASSERT_EQ(pages.read(page), bytes) << page;
        Model model = stored;
        overlay.begin_step();
        for (int changes = 0; changes < 5; ++changes) change(pages, model);
        const bool is_kept = command % 3 == 0;
        if (command % 3 == 1) overlay.undo_step();
        if (command % 3 == 2) overlay.drop();
        overlay.store();
        const uint64_t before = store_->log().appended_bytes();
        store_->commit(batch_);
        EXPECT_EQ(store_->log().appended_bytes() != before, is_kept) << command;
        if (is_kept) stored = model;
    }
    EXPECT_NE(store_->checkpoint_stats().dirty_pages, 0U);
}

// It remembers where records are from one command to the next, as long as they can't have moved.
TEST_F(PageOverlayTest, SeesWhatHappensBetweenItsCommands) {
    open(true);
    PageOverlay overlay(*store_, batch_, now_ms_);
    overlay.cold.read_in_place = true;
    Model model;
    for (int hold = 0; hold < 1000; ++hold) {
        const std::lock_guard guard(store_->shard_lock(shard_of(kSlot)));
        for (uint64_t commands = rng_.below(4); commands != 0; --commands) {
            store_->begin(batch_, clock_.now_ms);
            PageSet& pages = overlay.open(0, kSlot, kCollection);
            ASSERT_NO_FATAL_FAILURE(expect_same(pages, model)) << hold;
            for (uint64_t changes = rng_.below(12); changes != 0; --changes) change(pages, model);
            overlay.store();
            store_->commit(batch_);
            if (!model.empty() && rng_.one_in(3)) change_without(model);
        }
    }
}

// Records are freed at once, so neither the cache nor prefetching may trust what it saw under an earlier
// hold.
TEST_F(PageOverlayTest, SeesPagesThatAnotherThreadHasMoved) {
    open(true);
    PageOverlay overlay(*store_, batch_, now_ms_);
    ShardLock& lock = store_->shard_lock(shard_of(kSlot));
    Model model;
    for (int round = 0; round < 200; ++round) {
        {
            const std::lock_guard guard(lock);
            store_->begin(batch_, clock_.now_ms);
            PageSet& pages = overlay.open(0, kSlot, kCollection);
            ASSERT_NO_FATAL_FAILURE(expect_same(pages, model)) << round;
            if (model.empty()) pages.write(0, model[0] = some_bytes());
            pages.prefetch(1);  // never loaded
            overlay.store();
            store_->commit(batch_);
        }
        std::thread([&] {
            const std::lock_guard guard(lock);
            change_without(model);
        }).join();
    }
}

TEST_F(PageOverlayTest, ANewPageReplacesAColdOneWithItsNumber) {
    const auto with_pages = [&](const auto& use) {
        const std::lock_guard guard(store_->shard_lock(shard_of(kSlot)));
        store_->begin(batch_, clock_.now_ms);
        PageOverlay overlay(*store_, batch_, now_ms_);
        overlay.cold.read_in_place = true;
        use(overlay.open(0, kSlot, kCollection));
        overlay.store();
        store_->commit(batch_);
    };
    open(true);
    PageNumber page = 0;
    for (const bool is_in_table : {false, true}) {
        SCOPED_TRACE(is_in_table);
        with_pages([&](PageSet& pages) { pages.write(page, "stray"); });
        ASSERT_TRUE(!is_in_table || store_->merge_all(false));
        reopen();
        ASSERT_TRUE(store_->settle_shard(shard_of(kSlot)));
        with_pages([&](PageSet& pages) { pages.write(page, "new"); });
        EXPECT_EQ(store_->db_size(pages_of(0)), page + 1);
        ASSERT_TRUE(store_->merge_all(false));
        reopen();
        with_pages([&](PageSet& pages) { EXPECT_EQ(pages.read(page), "new"); });
        EXPECT_EQ(store_->db_size(pages_of(0)), ++page);
    }
}

TEST_F(PageOverlayTest, PrefetchingPassesByColdPages) {
    open(true);
    for (const bool is_cold : {false, true}) {
        if (is_cold) reopen();
        const std::lock_guard guard(store_->shard_lock(shard_of(kSlot)));
        store_->begin(batch_, clock_.now_ms);
        PageOverlay overlay(*store_, batch_, now_ms_);
        PageSet& pages = overlay.open(0, kSlot, kCollection);
        if (is_cold) {
            overlay.cold.is_skipped = true;
            pages.prefetch(0);
            pages.load_prefetched();
            EXPECT_THROW(pages.read(0), PageIsCold);
            EXPECT_TRUE(overlay.wanted.empty());
            EXPECT_EQ(store_->stats().cold_reads, 0);
        } else {
            pages.write(0, "bytes");
        }
        overlay.store();
        store_->commit(batch_);
    }
}

}  // namespace
}  // namespace torc
