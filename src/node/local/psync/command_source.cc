#include "node/local/psync/command_source.h"

#include "base/io/log.h"
#include "keyspace/key_news.h"
#include "node/local/psync/snapshots.h"

namespace torc {

void CommandSource::start(WorkerHost& /*host*/) {
    listeners_.fetch_or(KeyNews::kFollowed);
}

void CommandSource::stop() {
    listeners_.fetch_and(~static_cast<unsigned>(KeyNews::kFollowed));
}

void CommandSource::begin_snapshot(RdbWriter& out, bool field_expiry) {
    snapshots_.begin(snapshots_.for_followers, out, field_expiry);
}

Snapshot::State CommandSource::step_snapshot(unsigned buckets) {
    const Snapshot::State state = snapshots_.for_followers.step(buckets);
    if (state == Snapshot::State::spoiled)
        log_notice(
            "A database was flushed or swapped while a snapshot for replicas was being made: they must "
            "synchronize again");
    if (state == Snapshot::State::failed)
        log_warning("The snapshot for replicas fails: {}", snapshots_.for_followers.error().message);
    return state;
}

void CommandSource::end_snapshot(bool gives_up) {
    if (gives_up) snapshots_.for_followers.give_up();
    snapshots_.note_end();
}

double CommandSource::snapshot_progress() const {
    return snapshots_.for_followers.progress();
}

}  // namespace torc
