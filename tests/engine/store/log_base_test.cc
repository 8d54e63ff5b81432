// Switching the log on is atomic: a restart finds either the previous save or the new one.
#include "engine/format/pages.h"
#include "engine/maintenance/backup.h"
#include "tests/engine/make_backup.h"
#include "tests/engine/tiered_store.h"

namespace torc {
namespace {

/// Has saved keys and pages in a table, in the log and in RAM, and has changed some with the log off.
struct StoreWithUnsavedChanges : TieredStore {
    static constexpr int kKeys = 8;

    StoreWithUnsavedChanges() {
        fill(kKeys);
        set_page(0, "saved");
        merge();
        fill(4, std::string(6000, 'v'));  // the base needs two segments
        fill(2, "other", kNoExpiry, 1);
        set_page(1, "saved");
        for (const int key : {0, 1}) unload(name(key));
        EXPECT_TRUE(store->log().sync());
        EXPECT_TRUE(store->set_log_enabled(false));
        saved = model;
        set("key:2", "unsaved");
        erase("key:5");
        flush_db(1);
        for (const PageNumber page : {0U, 1U, 2U}) set_page(page, "unsaved");
    }
    void set_page(PageNumber page, const std::string& bytes) {
        set(std::string(PageName(1, page).ref(0, 0).bytes), bytes, kNoExpiry, pages_of(0));
    }
    void reopen_and_check(bool must_be_new) {
        disk.clear_faults();
        EXPECT_EQ(open().unreadable_ranges, 0U);
        settle();
        if (!must_be_new && get("key:2") != "unsaved") model = saved;
        check(kKeys);
    }

    Model saved;
};

TEST(LogBase, ACrashAtAnyOperationLeavesOneWholeSave) {
    for (uint64_t n = 1; !HasFailure(); ++n) {
        for (const bool loses_power : {false, true}) {
            SCOPED_TRACE(n);
            StoreWithUnsavedChanges t;
            t.disk.stop_at(t.disk.operations() + n);
            const bool is_on = t.store->set_log_enabled(true).has_value();
            if (!t.disk.stopped()) return;
            loses_power ? t.disk.power_loss(n) : t.disk.crash();
            t.reopen_and_check(is_on);
            if (loses_power) continue;
            t.set("key:0", "logged after the restart");
            t.restart();
            t.check();
        }
    }
}

TEST(LogBase, AFullDiskAtAnyOperationLeavesOneWholeSave) {
    for (uint64_t n = 1; !HasFailure(); ++n) {
        SCOPED_TRACE(n);
        StoreWithUnsavedChanges t;
        const uint64_t failing = t.disk.operations() + n;
        t.disk.fail_at(failing, ErrorKind::no_space, true);
        const bool is_on = t.store->set_log_enabled(true).has_value();
        if (t.disk.operations() < failing) return;
        t.check();
        t.disk.clear_faults();
        if (!is_on) (void)t.store->log().close();  // as a shutdown does
        t.disk.crash();
        t.reopen_and_check(is_on);
    }
}

TEST(LogBase, ARetrySucceedsAfterAFailureAtAnyOperation) {
    for (uint64_t n = 1; !HasFailure(); ++n) {
        SCOPED_TRACE(n);
        StoreWithUnsavedChanges t;
        const uint64_t failing = t.disk.operations() + n;
        t.disk.fail_at(failing, ErrorKind::io, false);
        if (!t.store->set_log_enabled(true)) t.erase("key:0");
        if (t.disk.operations() < failing) {
            EXPECT_EQ(t.files(".table").size(), 1U);
            return;
        }
        ASSERT_TRUE(t.store->set_log_enabled(true));
        t.disk.power_loss(n);
        t.reopen_and_check(true);
    }
}

TEST(LogBase, AChangeIsDurableOnlyInASyncedLog) {
    StoreWithUnsavedChanges t;
    EXPECT_FALSE(t.store->is_durable(t.store->log().synced_lsn()));
    ASSERT_TRUE(t.store->set_log_enabled(true));
    const Lsn next = t.store->log().synced_lsn() + 1;
    t.set("key:0", "logged");
    EXPECT_FALSE(t.store->is_durable(next));
    ASSERT_TRUE(t.store->log().sync());
    EXPECT_TRUE(t.store->is_durable(next));
}

TEST(LogBase, CompactionAndBackupsLeaveAnUnfinishedBaseAlone) {
    StoreWithUnsavedChanges t;
    t.seal();
    t.disk.set_capacity(t.disk.used_bytes() + 8000);
    ASSERT_FALSE(t.store->set_log_enabled(true));
    t.disk.set_capacity(UINT64_MAX);
    t.compact();
    EXPECT_FALSE(make_backup(t.store->segments(), t.store->log(), "data/backups/one"));
    t.disk.crash();
    t.model = t.saved;
    t.reopen_and_check(false);
}

}  // namespace
}  // namespace torc
