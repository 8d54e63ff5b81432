// The replies of one session on the leader. They leave in order, each when the group has committed and
// confirmed what it depends on.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/buffer.h"
#include "node/linearizable/groups/group_views.h"
#include "node/linearizable/leader/fifo.h"
#include "node/linearizable/leader/leader_links.h"
#include "node/linearizable/leader/leader_messages.h"

namespace torc {

class SessionReplies {
  public:
    SessionReplies(GroupViews& views, LeaderLinks& links, LinkNumber link, uint64_t attempt)
        : views_(views), links_(links), link_(link), attempt_(attempt) {}

    bool empty() const { return held_.empty(); }
    size_t bytes() const { return bytes_.size(); }

    void add(ReplyType type, uint64_t number, const Awaited& awaited, std::string_view bytes = {});
    /// Sends the replies that may leave.
    void release();
    /// Sends ReplyType::ended. The held replies never leave.
    void send_end(uint64_t first_without_effect);

  private:
    struct Held {
        ReplyType type = ReplyType::done;
        uint64_t number = 0;
        Awaited awaited;
        size_t bytes = 0;
    };

    bool try_to_send(const Held& reply, std::string_view bytes);

    GroupViews& views_;
    LeaderLinks& links_;
    const LinkNumber link_;
    const uint64_t attempt_;
    Fifo<Held> held_;
    Buffer bytes_;  // of the held replies, one after another
};

}  // namespace torc
