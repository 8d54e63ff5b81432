#include "node/local/core/savepoint.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "keyspace/cells/cell_store.h"
#include "node/local/core/worker_core.h"

namespace torc {

void Savepoint::begin() {
    TORC_CHECK(!is_open_);
    is_open_ = true;
    if (worker_.run.cells == nullptr) return;
    // A script may hold as much memory for its copies as for its reply. The restored cells share one log
    // frame.
    constexpr size_t kMinBytes = size_t{64} << 20;
    const auto reply_bytes = static_cast<size_t>(worker_.live.max_reply_bytes.load());
    worker_.run.cells->undo.begin(std::clamp(reply_bytes, kMinBytes, kSizeLimits.collection_bytes));
}

void Savepoint::begin_with_named_keys() {
    TORC_CHECK(!is_open_);
    CellUndo& undo = worker_.run.cells->undo;
    undo.begin_for(worker_.run.known, kSizeLimits.collection_bytes, worker_.now_ms);
    is_open_ = undo.is_recording();
}

size_t Savepoint::max_bytes() const {
    return worker_.run.cells != nullptr ? worker_.run.cells->undo.max_bytes() : RecordUndo::kMaxBytes;
}

bool Savepoint::add_key(DbId db, std::string_view key, bool is_written) {
    const RunningCommand& run = worker_.run;
    TORC_CHECK(is_open_ && run.locks.holds(run.shard_of_key(key)));
    if (run.cells != nullptr) return run.cells->undo.note(run.name_of(db, key).view(), worker_.now_ms);
    return records_.note(run.store.physical_db(db), make_key_ref(key, run.store.hash_seed()), is_written,
                         worker_.now_ms);
}

void Savepoint::keep() {
    if (!std::exchange(is_open_, false)) return;
    worker_.run.cells != nullptr ? worker_.run.cells->undo.end() : records_.clear();
}

void Savepoint::roll_back() {
    TORC_CHECK(is_open_);
    is_open_ = false;
    RunningCommand& run = worker_.run;
    run.pages.drop();
    if (run.cells != nullptr) {
        worker_.keyspaces[0]->finish();  // pending changes become cells, which are then restored
        run.cells->undo.roll_back(run.batch, worker_.now_ms);
    } else {
        records_.roll_back(run.batch);
    }
    run.changes.clear();
    run.patched_changes.clear();
    run.long_contexts.clear();
    run.ready.clear();
    run.news.clear();
    worker_.effects.clear();
}

void Savepoint::roll_back_command() {
    worker_.run.pages.drop();
    worker_.run.pages.wanted.clear();
    worker_.run.news.take_back();
}

void Savepoint::begin_inner_command() {
    worker_.run.pages.begin_step();
    worker_.run.pages.luck = 0;  // each command gets its own random seed
}

void Savepoint::roll_back_inner_command() {
    worker_.run.pages.undo_step();
    worker_.run.news.take_back();
}

}  // namespace torc
