// The streams of one worker's connections (command_stream.h). The table creates them when they are needed,
// passes on the events that concern them, and destroys them when they are idle or their connection closes.
//
// Thread rule: the worker's thread. Only stream_of(), end_watch() and forget() may be called from within a
// command.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "node/linearizable/origin/command_stream.h"

namespace torc {

class StreamTable {
  public:
    explicit StreamTable(CommandStream::Shared shared) : shared_(std::move(shared)) {}

    CommandStream& stream_of(ClientCore& client, GroupId group) {
        CommandStream* const last = linearizable_state(client).last_stream;
        return __builtin_expect(last != nullptr && last->group() == group, 1) ? *last
                                                                              : find_or_add(client, group);
    }
    void end_watch(ClientCore& client);
    void forget(ClientCore& client);

    /// Returns false if the message is malformed.
    bool on_reply(std::string_view message);
    /// Lets the committed replies of commands that ran directly go.
    void release_held();
    /// After a change of leaders, links or the topology.
    void check_attempts();
    void on_timer(int64_t elapsed_ms);
    /// See CommandStream::has_work_from_before().
    bool has_work_from_before(int64_t ns) const;
    /// Destroys all streams.
    void stop();

  private:
    CommandStream& find_or_add(ClientCore& client, GroupId group);
    static void unlink(const CommandStream& stream);

    CommandStream::Shared shared_;
    /// By their serial numbers. A failover resends in this order, which is roughly that of the clients'
    /// arrival.
    std::map<uint64_t, CommandStream> streams_;
    uint64_t last_serial_ = 0;
};

}  // namespace torc
