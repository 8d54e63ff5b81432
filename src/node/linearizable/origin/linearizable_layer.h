// The classes of this folder, put together for one worker. They take a command on linearizable keys from its
// client to the group's leader and back, exactly once (docs/internals/linearizable.md):
//
//   LevelRouter -> LeaderRouter -> CommandStream  ==bus==>  LeaderServer -> LeaderSession
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/linearizable/groups/group_layer.h"
#include "node/linearizable/leader/leader_server.h"
#include "node/linearizable/origin/level_router.h"

namespace torc {

class LinearizableLayer {
  public:
    struct Parts {
        WorkerCore& worker;
        PeerLayer& peers;
        GroupLayer& groups;
        const CommandRules& rules;
        const CommandPacker& packer;
        Forwarder& forwarder;
        LeaderlessRouters& leaderless;
        const MakeExecutor& make_executor;
    };
    /// Connects itself to the entry writer.
    explicit LinearizableLayer(const Parts& parts);

    LevelRouter& router() { return router_; }
    /// Ends all streams, sessions and executors.
    void stop();

    // ---- the loop
    /// Resends commands, runs those that have waited, and lets committed replies go.
    void end_turn();
    /// Has the loop run once more if commands have brought work since end_turn().
    void before_frames();
    void on_timer();

    // ---- commands and connections: see ClusterHooks
    /// For a command that has run with ClusterClient::entry.
    void ran(ClientCore& client, size_t mark);
    void end_watch(ClientCore& client) { streams_.end_watch(client); }
    void forget(ClientCore& client) { streams_.forget(client); }

    // ---- the bus
    /// Returns false if the message is malformed.
    bool on_message(LinkNumber link, const BusFrameReader::Message& message);
    void on_link_up() { leaders_.on_links_changed(); }
    void on_link_down(LinkNumber link);

  private:
    struct LargeEntry {
        Awaited awaited;
        WriteWindows::Share share;
    };

    bool has_paused_clients() const;
    bool has_work() const;
    void poll();
    void count_large_entry(ClientCore& client, const Awaited& awaited);
    void release_large_entries();
    void call_leaderless_waiters();
    std::string_view receipts_of(ClientCore& client, std::string_view reply);

    WorkerCore& worker_;
    PeerLayer& peers_;
    GroupLayer& groups_;
    LeaderLinks links_;
    LeaderDirectory leaders_;
    LeaderServer server_;
    StreamTable streams_;
    LevelRouter router_;
    std::vector<LargeEntry> large_entries_;  // that this thread has made, until they are committed

    bool is_awaiting_ = false;       // GroupViews::await()
    bool has_held_ = false;          // a reply was held since the last poll()
    bool delays_handovers_ = false;  // a HandoverDelay was added
    int64_t last_tick_ms_ = 0;
    int64_t answers_due_ns_ = 0;             // the next value of GroupTable::answered_until_ms
    uint64_t epoch_at_tick_ = 0;             // of the ring
    std::string receipts_, loopback_frame_;  // scratch
};

}  // namespace torc
