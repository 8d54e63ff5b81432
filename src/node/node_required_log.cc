// The part of Node that keeps the log on for linearizable keys, whatever `appendonly` says. Without the log,
// replicas that restart in turn would forget committed entries. The log then stays on until the next start.
#include "base/io/log.h"
#include "node/node.h"
#include "node/node_parts.h"

namespace torc {
namespace {

constexpr int64_t kRetryRequiredLogNs = 1'000'000'000;

bool ring_requires_log(const ClusterCore& cluster) {
    return cluster.topology()->ring->has_levels();
}

}  // namespace

void Node::require_log_at_start() {
    const Config& config = core_->config;
    const bool may_found = config.text("cluster-linearizable") == "yes";
    bool is_required = false;
    if (core_->cluster == nullptr) {
        // The store opens before the ring is read, so this errs on the side of the log.
        is_required = may_found || core_->environment.disk.exists(config.text("dir") + "/" +
                                                                  std::string(kPromiseFileName));
    } else if (core_->required_log == RequiredLog::on) {
        is_required = ring_requires_log(*core_->cluster) ||
                      (may_found && core_->cluster->topology()->ring->state().cluster_id == 0);
    }
    core_->required_log = is_required ? RequiredLog::on : RequiredLog::no;
}

void Node::keep_required_log() {
    if (core_->required_log == RequiredLog::no) {
        if (!ring_requires_log(*core_->cluster)) return;
        core_->required_log = RequiredLog::starting;
    }
    const bool overrides = !core_->config.live.appendonly.load();
    if (std::exchange(parts_->overrides_appendonly, overrides) != overrides && overrides)
        log_warning(
            "appendonly no is ignored: this node logs all writes, because linearizable keys need that");
    // A CONFIG SET that began earlier may have switched the log off again.
    if (core_->required_log == RequiredLog::on && core_->store->log_enabled()) return;
    const int64_t now_ns = core_->environment.clock.monotonic_ns();
    if (now_ns < parts_->next_log_attempt_ns) return;
    parts_->next_log_attempt_ns = now_ns + kRetryRequiredLogNs;
    Result<void> started = apply_log_setting();
    if (started && overrides) started = core_->store->log().sync();
    if (started)
        core_->required_log = RequiredLog::on;
    else
        parts_->required_log_trouble.say("The log for linearizable keys can't be started: " +
                                         started.error().message);
}

}  // namespace torc
