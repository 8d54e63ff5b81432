#include "commands/stream/group_replication.h"

#include <utility>

#include "commands/large_values.h"
#include "commands/stream/stream_argument.h"
#include "types/stream/stream_groups.h"
#include "types/stream/stream_value.h"

namespace torc {
namespace {
namespace group_replication_cc {

/// Sends one consumer's part of a group, as the command has left it.
class ConsumerFeed {
  public:
    ConsumerFeed(ReplicaFeed& feed, std::string_view key, std::string_view group, std::string_view consumer)
        : feed_(feed), key_(key), group_name_(group), consumer_(consumer) {
        const auto value = feed.ran().keys.peek(key);
        if (!value) return;
        stream_ = StreamValue(value->bytes, named_pages(feed.ran().keys, key, value->bytes));
        if (auto found = stream_.groups().find(group)) group_ = std::move(*found);
    }

    /// Sends the entries that the command has delivered, which are those that bear its time.
    void send_delivered_now() const {
        send_consumer();
        if (const auto consumer = group_.find_consumer(consumer_))
            group_.walk_pending(*consumer, {}, [&](const PendingEntry& entry) {
                if (entry.delivered_ms == feed_.ran().now_ms) send_pending(entry);
                return true;
            });
        send_position();
    }

    /// Sends the state of the entries in `ids`, which ends at the first word that is no id.
    void send_claimed(Args ids) const {
        send_consumer();
        for (const std::string_view word : ids) {
            const auto id = parse_stream_id(word);
            if (!id) break;
            const auto found = group_.pending().find(*id);
            if (!found)
                feed_.send({"XACK", key_, group_name_, word});
            else if (group_.consumer_name(found->consumer) == consumer_)
                send_pending(*found);
        }
        send_position();
    }

  private:
    void send_consumer() const { feed_.send({"XGROUP", "CREATECONSUMER", key_, group_name_, consumer_}); }
    void send_pending(const PendingEntry& entry) const {
        feed_.send({"XCLAIM", key_, group_name_, consumer_, "0", entry.id.text(), "TIME",
                    std::to_string(entry.delivered_ms), "RETRYCOUNT", std::to_string(entry.deliveries),
                    "FORCE", "JUSTID"});
    }
    void send_position() const {
        feed_.send({"XGROUP", "SETID", key_, group_name_, group_.last_id.text(), "ENTRIESREAD",
                    std::to_string(group_.entries_read)});
    }

    ReplicaFeed& feed_;
    std::string_view key_, group_name_, consumer_;
    StreamValue stream_;  // group_ reads from it
    StreamGroup group_{{}};
};

}  // namespace group_replication_cc
}  // namespace

/// XREADGROUP GROUP group consumer ...
void replicate_xreadgroup(ReplicaFeed& feed) {
    const Args args = feed.args();
    for (const KeyChange* const change : feed.changes())
        group_replication_cc::ConsumerFeed(feed, change->key, args[2], args[3]).send_delivered_now();
}

/// XAUTOCLAIM key group consumer ...
void replicate_xautoclaim(ReplicaFeed& feed) {
    // The reply ends with the ids that left the group because the stream no longer has them.
    if (!feed.ran().reply.ends_with("\r\n*0\r\n")) return feed.send_values();
    const Args args = feed.args();
    group_replication_cc::ConsumerFeed(feed, args[1], args[2], args[3]).send_delivered_now();
}

/// XCLAIM key group consumer min-idle-time id [id ...] ...
void replicate_xclaim(ReplicaFeed& feed) {
    const Args args = feed.args();
    group_replication_cc::ConsumerFeed(feed, args[1], args[2], args[3]).send_claimed(args.subspan(5));
}

}  // namespace torc
