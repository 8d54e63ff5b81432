#include "node/local/psync/snapshot_job.h"

#include <fmt/format.h>

#include <utility>

#include "base/io/log.h"
#include "base/random/secure_random.h"
#include "bus/worker_host.h"
#include "node/local/psync/replica_source.h"

namespace torc {
namespace {

constexpr unsigned kBucketsAtOnce = 512;  // then the thread looks after other work

}  // namespace

SnapshotJob::SnapshotJob(ReplicaSource& source, WorkerHost& host, Disk& disk, std::string path,
                         bool field_expiry, std::function<void()> on_end)
    : source_(source),
      host_(host),
      field_expiry_(field_expiry),
      on_end_(std::move(on_end)),
      draft_(disk, std::move(path)),
      out_([this](std::string_view piece) { return write(piece); }),
      field_expiry_keys_(out_, fmt::format("{:016x}", secure_random_seed())) {}

void SnapshotJob::begin() {
    source_.begin_snapshot(out_, field_expiry_ ? nullptr : &field_expiry_keys_);
    host_.run_blocking([self = shared_from_this()] { self->step(); });
}

Result<void> SnapshotJob::write(std::string_view piece) {
    // The file is created only now, because begin() runs on an I/O thread with all shards locked.
    if (!draft_.has_begun())
        if (auto begun = draft_.begin_unnamed(); !begun) return begun;
    return draft_.append(piece);
}

double SnapshotJob::progress() const {
    return source_.snapshot_progress();
}

void SnapshotJob::step() {
    const Result<bool> stepped = source_.step_snapshot(kBucketsAtOnce);
    const bool has_more = stepped.value_or(false);
    if (has_more && !out_.failed()) return host_.run_blocking([self = shared_from_this()] { self->step(); });
    source_.end_snapshot(has_more);
    field_expiry_keys_.finish();
    outcome_ = stepped ? out_.end() : fail(stepped.error());
    if (outcome_)
        log_notice("Snapshot for replicas: {} keys, {} bytes", out_.keys(), bytes());
    else
        log_warning("The snapshot for Redis replicas fails: {}", error().message);
    state_.store(outcome_ ? State::done : State::failed, std::memory_order_release);
    on_end_();
}

}  // namespace torc
