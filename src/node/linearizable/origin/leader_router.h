// Takes a command on the linearizable keys of one group to that group's leader. If this node leads, the
// command runs here; otherwise it joins the connection's stream (command_stream.h), which sends it.
//
// Thread rule: the worker's thread.
#pragma once

#include <expected>
#include <map>

#include "node/linearizable/origin/stream_table.h"
#include "node/routing/leaderless_routers.h"

namespace torc {

inline constexpr std::string_view kTooLargeForLeader = "ERR the command is too large for the cluster's bus";

class LeaderRouter final : public PartSender {
  public:
    struct Parts {
        WorkerCore& worker;
        PeerLayer& peers;
        const CommandRules& rules;
        const CommandPacker& packer;
        LeaderlessRouters& leaderless;
        LeaderDirectory& leaders;
        StreamTable& streams;
    };
    explicit LeaderRouter(const Parts& parts) : parts_(parts) {}

    /// Any command but WATCH and EXEC. `slot` is that of one of its keys, or any for a command without keys.
    Routed route(const RouteInput& in, SlotId slot);
    Routed route_watch(const RouteInput& in, SlotId slot);
    Routed route_exec(const RouteInput& in, SlotId slot);

    /// For an executor that runs one shard's part of a flush (CommandSplitter).
    Routed route_flush_part(const RouteInput& in, ShardId shard);

    Routed admit_parts(const RouteInput& in, std::span<const CommandPart> parts) override;
    void send_part(const RouteInput& in, ForwardedRequest request) override;

    /// Adds to the time that groups have been without a leader, and forgets those that have one again.
    void time_elections(int64_t elapsed_ms);

  private:
    struct Way {
        CommandStream& stream;
        Term term;
        bool runs_directly;
    };

    std::expected<Way, Routed> find_way(const RouteInput& in, GroupId group, bool writes,
                                        bool may_run_directly);
    GroupId group_of(ShardId shard) const { return parts_.leaders.views().group_of(shard); }
    Routed wait_for_leader(const RouteInput& in, GroupId group);
    bool is_unreachable(GroupId group);
    bool may_read_own_copy(const RouteInput& in, SlotId slot) const;
    bool redirects(const RouteInput& in, SlotId slot, bool writes);
    Routed run_directly(const RouteInput& in, const Way& way) const;
    void send_exec(const RouteInput& in, CommandStream& stream, QueuedSelects selects) const;

    const Parts parts_;
    /// For how long commands have found these groups without a leader. The commands of a pipeline, which are
    /// routed one after another, thus don't each wait for the whole time.
    std::map<GroupId, int64_t> leaderless_ms_;
    uint64_t epoch_ = 0;  // of the ring that these times belong to
};

}  // namespace torc
