// The classes of this folder, put together for one worker. The folders above it do their work through these:
// they look up plans, send requests, wait for answers and run commands locally. Each member may use only the
// members before it.
//
// Thread rule: the worker's thread. Any thread may read `times`.
#pragma once

#include <functional>
#include <memory>

#include "node/peers/background_steps.h"
#include "node/peers/consistency_levels.h"
#include "node/peers/event_relay.h"
#include "node/peers/fencing.h"
#include "node/peers/handover_gate.h"
#include "node/peers/invalidation_relay.h"
#include "node/peers/lease_holder.h"
#include "node/peers/link_executors.h"
#include "node/peers/local_replica.h"
#include "node/peers/local_runner.h"
#include "node/peers/loop_clock.h"
#include "node/peers/lsn_sync.h"
#include "node/peers/message_relay.h"
#include "node/peers/metadata_sync.h"
#include "node/peers/own_copy.h"
#include "node/peers/peer_links.h"
#include "node/peers/pending_ops.h"
#include "node/peers/repair_queues.h"
#include "node/peers/script_relay.h"
#include "node/peers/shard_plans.h"
#include "node/peers/source_probe.h"
#include "node/peers/subscriber_sync.h"
#include "node/peers/transfer_rate.h"
#include "node/peers/use_reporter.h"
#include "node/peers/write_windows.h"
#include "stats/hedging.h"
#include "stats/request_times.h"

namespace torc {

struct PeerLayer {
    /// `flush_batches` is for PeerLinks, and `make_executor` for all that runs commands.
    PeerLayer(WorkerCore& worker, std::function<void()> flush_batches, const MakeExecutor& make_executor);

    /// The result expires when all work that may hold cells on this thread now has ended. A GC epoch waits
    /// for that. Don't call it again before then.
    std::weak_ptr<void> mark_work();
    /// The deadline time until which a command may start: its deadline, or later if the node that forwarded
    /// it has promised to wait. A node that only relays the command can't promise that.
    int64_t latest_start_ms(const ForwardSource& source, int64_t deadline_ms) const;
    bool is_too_late(const ForwardSource& source, int64_t deadline_ms) const {
        return __builtin_expect(deadline_ms < local.deadline_time_ms(), 0) &&
               latest_start_ms(source, deadline_ms) < local.deadline_time_ms();
    }
    /// The stricter check for a command that has just arrived, which its sender can send again.
    bool may_be_too_late(const ForwardSource& source, int64_t deadline_ms) const {
        return __builtin_expect(deadline_ms < local.latest_deadline_time_ms(), 0) &&
               latest_start_ms(source, deadline_ms) < local.latest_deadline_time_ms();
    }
    /// Shortens the wait of a forwarded command, so that a refusal reaches its sender before that reports
    /// INDOUBT.
    int64_t wait_within_deadline_ms(const ClientCore& client, int64_t wait_ms) const;
    /// How long the client's command may wait for other replicas. A forwarded one gets three quarters of the
    /// time that it has left, so that the replies behind it still arrive.
    int64_t replica_timeout_ms(const ClientCore& client) const;
    /// See ClusterHooks. Only the node's first worker calls it.
    void relay_events(const CommandEvents& command);

    ClusterCore& cluster;
    PausedClients& paused;
    LocalReplica local;
    LoopClock clock;
    ShardPlans plans;
    OwnCopy own_copy;
    ConsistencyLevels levels;
    LsnSync lsns;
    PeerLinks links;
    Fencing fencing;
    SourceProbe sources;
    LeaseGrantor grantor;
    LeaseHolder leases;
    UseReporter uses;
    MetadataSync metadata;
    ScriptRelay scripts;
    InvalidationRelay invalidations;
    SubscriberSync subscribers;
    WriteWindows windows{cluster, plans, links, clock};
    PendingOps ops;
    RepairQueues repairs{cluster, links, ops, clock};
    BackgroundSteps steps;
    HandoverGate handover;
    LocalRunner runner;
    LinkExecutors executors;
    MessageRelay messages;
    EventRelay events;
    TransferRate transfer_rate;
    Hedging hedging;
    RequestTimes times;
};

}  // namespace torc
