#include "node/peers/peer_layer.h"

#include <algorithm>
#include <utility>

#include "control/control_plane.h"
#include "node/local/core/shared_users.h"
#include "node/local/scripting/shared_functions.h"

namespace torc {
namespace {

MetadataSync::Tables metadata_tables(NodeCore& node) {
    return {*node.shared_users, *node.shared_functions, node.store->shard_lock(Store::kUndeclaredKeys)};
}

}  // namespace

PeerLayer::PeerLayer(WorkerCore& worker, std::function<void()> flush_batches,
                     const MakeExecutor& make_executor)
    : cluster(*worker.node.cluster),
      paused(worker.paused),
      local(worker),
      clock(worker.node.environment.clock, local.settings()),
      plans(cluster, clock),
      own_copy(cluster, plans, clock, worker.node.environment.clock, worker.traffic.reads),
      levels(cluster, local.settings()),
      lsns(worker.node),
      links(cluster, plans, lsns, std::move(flush_batches)),
      fencing(cluster, plans, links, worker.node.control->counters().pauses),
      sources(cluster, plans, links, clock),
      grantor(cluster, local.settings(), plans, links, clock, worker.index, worker.count),
      leases(cluster, local.settings(), worker.node.environment.clock, plans, own_copy, links, grantor),
      uses(local, plans, links),
      metadata(metadata_tables(worker.node), links, clock, worker.host),
      scripts(links, clock),
      invalidations(worker.node.tracking, cluster, links, clock, worker.clients),
      subscribers(worker, plans, links, clock, invalidations),
      ops(clock, cluster.extensions),
      steps(local, ops),
      handover(cluster, plans, ops, clock, worker.clients, paused),
      runner(make_executor, local, cluster, links),
      executors(make_executor),
      messages(worker.node, plans, links, ops, clock),
      events(worker.node.notifier, worker.node.channels, plans, links, messages, clock) {}

int64_t PeerLayer::latest_start_ms(const ForwardSource& source, int64_t deadline_ms) const {
    const PeerLink* const link = links.find(source.link);
    if (link == nullptr || (source.op & ForwardSource::kRelayBit) != 0) return deadline_ms;
    return cluster.extensions.latest_start_ms(link->peer, deadline_ms);
}

std::weak_ptr<void> PeerLayer::mark_work() {
    const std::shared_ptr<void> mark = std::make_shared<bool>();
    ops.keep_until_done(mark);
    executors.keep_until_done(mark);
    runner.keep_until_done(mark);
    return mark;
}

int64_t PeerLayer::wait_within_deadline_ms(const ClientCore& client, int64_t wait_ms) const {
    constexpr int64_t kRefusalLeadMs = 200;
    const int64_t deadline_ms = client.cluster.request.deadline_ms;
    if (deadline_ms == 0) return wait_ms;
    return std::clamp<int64_t>(deadline_ms - local.deadline_time_ms() - kRefusalLeadMs, 1, wait_ms);
}

int64_t PeerLayer::replica_timeout_ms(const ClientCore& client) const {
    const RequestOptions& request = client.cluster.request;
    const int64_t timeout_ms = clock.request_timeout_ms();
    if (request.deadline_ms == 0) return timeout_ms;
    const int64_t left_ms = latest_start_ms(request.source, request.deadline_ms) - local.deadline_time_ms();
    return std::clamp(left_ms * 3 / 4, timeout_ms / 16, timeout_ms);
}

void PeerLayer::relay_events(const CommandEvents& command) {
    command.for_each(
        [this](std::span<const KeyEvent> some) { events.relay(some); },
        [this](const CommandEvents::Message& message) {
            messages.send_to_all({message.kind == ChannelKind::shard, message.channel, message.text});
        });
}

}  // namespace torc
