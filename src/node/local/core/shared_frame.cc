#include "node/local/core/shared_frame.h"

#include <algorithm>
#include <utility>

#include "node/local/clients/client_core.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

/// The log's buffer and its limits learn of the changes with the frame. A connection's batch bounds the
/// number of commands (ClientCore::kBatch).
constexpr size_t kMaxSharedFrameBytes = 64 << 10;

}  // namespace

Lsn SharedFrame::add_command(ClientCore& client, bool another_follows) {
    if (!is_open() && client.replies != nullptr) first_reply_ = client.replies->next_number();
    client_ = &client;
    if (another_follows && !worker_.run.news.any_wish() && worker_.batch.byte_size() < kMaxSharedFrameBytes) {
        worker_.locks.end_first(this);
        return 0;
    }
    worker_.locks.end_first(nullptr);
    return append();
}

void SharedFrame::close() {
    if (!is_open()) return;
    worker_.locks.end_first(nullptr);
    append();
}

void SharedFrame::end() {
    append();
}

Lsn SharedFrame::append() {
    ClientCore& client = *std::exchange(client_, nullptr);
    const Lsn lsn = worker_.run.store.commit(worker_.batch);
    if (lsn == 0) return 0;
    client.seen_lsn = std::max(client.seen_lsn, lsn);
    client.own_lsn = client.state->last_write_lsn = lsn;
    if (client.replies != nullptr) client.replies->logged_from(first_reply_, lsn);
    return lsn;
}

}  // namespace torc
