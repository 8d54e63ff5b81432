// The limit on all writes of one script or transaction.
#include "engine/format/pages.h"
#include "node/local/clients/client_core.h"
#include "node/local/dispatch/dispatch.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class WriteLimit : public ClusterFixture {
  protected:
    /// A batch counts each edit of a page, so that gigabytes of them take no memory.
    void edit_a_page(size_t gigabytes) {
        constexpr size_t kBytes = size_t{1} << 20;
        Store& store = *node->core().store;
        WriteBatch& batch = workers[0]->core().batch;
        store.limit_dirty_bytes(2 * kBytes);
        const PageName name(1, 0);
        const KeyRef key = name.ref(0, store.hash_seed());
        Record* const page = store.put_page(batch, pages_of(0), key, nullptr, std::string(kBytes, 'p'));
        store.commit(batch);
        const std::vector<PageSplice> edits(gigabytes << 10, PageSplice{0, kBytes, kBytes});
        store.touch_page(batch, pages_of(0), key, page, kBytes, edits);
    }

    void expect_limit_of(size_t gigabytes) {
        Connection& connection = connect();
        connection("MULTI\r\nSET k v\r\nECHO read");
        WorkerCore& worker = workers[0]->core();
        const ClientState* client = nullptr;
        worker.node.clients.for_each([&](ClientState& state) {
            if (state.in_multi) client = &state;
        });
        ASSERT_NE(client, nullptr);
        edit_a_page(gigabytes);
        for (const QueuedCommand& queued : client->queue)
            run_queued(worker, worker.node.clients.core_of(*client), queued);
        worker.run.store.commit(worker.batch);
        EXPECT_EQ(connection("DISCARD"), "-ERR a script or transaction can't write more than " +
                                             std::to_string(gigabytes) + " GB\r\n$4\r\nread\r\n+OK\r\n");
        EXPECT_EQ(connection("EXISTS k"), ":0\r\n");
    }
};

TEST_F(WriteLimit, ASingleServerStaysWithinALogFrame) {
    start();
    expect_limit_of(32);
}

TEST_F(WriteLimit, AClusterStaysWithinAMessage) {
    start_cluster({}, {}, 1);
    expect_limit_of(2);
}

}  // namespace
}  // namespace torc
