#include "node/local/psync/replica_source.h"

#include "keyspace/key_news.h"
#include "node/local/psync/snapshots.h"

namespace torc {

void CommandSource::start(WorkerHost& /*host*/) {
    listeners_.fetch_or(KeyNews::kFollowed);
}

void CommandSource::stop() {
    listeners_.fetch_and(~static_cast<unsigned>(KeyNews::kFollowed));
}

void CommandSource::begin_snapshot(RdbWriter& out, FieldExpiryKeys* field_expiry) {
    snapshots_.begin(snapshots_.for_followers, out, field_expiry);
}

Result<bool> CommandSource::step_snapshot(unsigned buckets) {
    const Snapshot::State state = snapshots_.for_followers.step(buckets);
    if (state == Snapshot::State::spoiled)
        return fail(ErrorKind::busy, "a database was flushed or swapped meanwhile");
    if (state == Snapshot::State::failed) return fail(snapshots_.for_followers.error());
    return state == Snapshot::State::goes_on;
}

void CommandSource::end_snapshot(bool gives_up) {
    if (gives_up) snapshots_.for_followers.give_up();
    snapshots_.note_end();
}

double CommandSource::snapshot_progress() const {
    return snapshots_.for_followers.progress();
}

}  // namespace torc
