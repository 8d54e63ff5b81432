#include "keyspace/cells/cell_undo.h"

#include "keyspace/cells/cell_store.h"
#include "keyspace/keyspace.h"
#include "keyspace/stored_pages.h"
#include "tests/keyspace/walks/failed_reads.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

/// A list in pages is noted in an undo record that is far smaller than the list.
class UndoneCells : public ClusterFixture {
  protected:
    void SetUp() override {
        start_cluster({}, {}, 1);
        client_ = &connect();
        push();
        elements_ = (*client_)("LRANGE list 0 -1");
        pages_ = pages_after_freeing();
        ASSERT_GT(pages_, 0U);
        cells().undo.begin(8192);
        ASSERT_TRUE(cells().undo.note("list", now_ms()));
    }
    CellStore& cells() { return *workers[0]->core().run.cells; }
    int64_t now_ms() { return workers[0]->core().now_ms; }
    void push() {
        for (int i = 0; i < 60; ++i) (*client_)("RPUSH list " + std::string(500, 'v') + std::to_string(i));
    }
    uint64_t pages_after_freeing() {
        while (cells().store().free_pages_step(now_ms())) {
        }
        return cells().store().db_size(pages_of(0));
    }
    void expect_roll_back() {
        cells().undo.roll_back(batch_, now_ms());
        cells().store().commit(batch_);
        EXPECT_EQ(pages_after_freeing(), pages_);
        EXPECT_EQ((*client_)("LRANGE list 0 -1"), elements_);
    }

    Connection* client_ = nullptr;
    WriteBatch batch_;
    std::string elements_;
    uint64_t pages_ = 0;
};

TEST_F(UndoneCells, ADeletedCollectionOfAnySizeComesBack) {
    push();
    ASSERT_EQ((*client_)("DEL list"), ":1\r\n");
    push();
    expect_roll_back();
}

TEST_F(UndoneCells, AKeyThatLeftNoTombstoneComesBack) {
    const KeyRef key = make_key_ref("list", cells().store().hash_seed());
    cells().forget(batch_, key, cells().store().lookup(0, key).record);
    expect_roll_back();
}

TEST_F(UndoneCells, NewPagesAreRemovedEvenIfTheDiskFailedToConfirmTheirAbsence) {
    Store& store = cells().store();
    cells().undo.end();
    for (int i = 0; i < 1500; ++i) (*client_)("RPUSH list " + std::string(4000, 'v'));
    ASSERT_TRUE(store.merge_all(true));
    elements_ = (*client_)("LRANGE list 0 -1");
    pages_ = pages_after_freeing();
    const KeyRef key = make_key_ref("list", store.hash_seed());
    const PageOwner owner = *page_owner(ValueType::cell, store.lookup(0, key).record->value());
    std::vector<PageNumber> absent;
    for (PageNumber page = 0; page < owner.bound; ++page)
        if (StoredPages(store, key.slot, owner.collection).copy(page).state == PageCopy::State::absent)
            absent.push_back(page);

    cells().undo.begin_for(std::array{key}, 8192, now_ms());
    (*client_)("RPUSH list last");
    const FailingRead failing(*disk, 1, true);
    PageOverlay overlay(store, batch_, workers[0]->core().now_ms);
    overlay.snapshots = cells().cluster().snapshots.get();
    for (const PageNumber page : absent) overlay.open(0, key.slot, owner.collection).make(page) = "new";
    overlay.store();
    ASSERT_TRUE(failing.has_failed()) << "the table's filter has ruled out all absent pages";
    expect_roll_back();
}

TEST_F(UndoneCells, ADeletionThatIsKeptFreesItsPages) {
    ASSERT_EQ((*client_)("DEL list"), ":1\r\n");
    cells().undo.end();
    EXPECT_EQ(pages_after_freeing(), 0U);
}

}  // namespace
}  // namespace torc
