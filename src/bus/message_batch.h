// The body of `publish` from bus_since::kMessageAcks on: numbered messages for subscribers
// (node/peers/message_relay.h). A message's number is the sender's monotonic time in nanoseconds, raised
// where needed so that the numbers of one run rise.
//
// Thread rule: values. They refer to bytes that belong to the caller.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bus/bus_message.h"

namespace torc {

struct MessageBatch {
    struct Entry {
        int64_t number = 0;
        PublishMessage message;
    };
    struct Channel {
        bool is_shard_channel = false;
        std::string_view name;
    };
    /// Messages that the sender has given up before they were acknowledged. They precede the entries.
    struct Gap {
        int64_t last_number = 0;
        std::vector<Channel> channels = {};  // empty if they were too many to name
    };

    uint64_t actor = 0;   // the sender's run
    int64_t sent_ns = 0;  // on the clock of the numbers
    std::optional<Gap> gap = std::nullopt;
    std::vector<Entry> entries = {};
};

void append_message(std::string& frame, const MessageBatch& batch);
/// False for the body of a single PublishMessage.
bool is_message_batch(std::string_view body);
std::optional<MessageBatch> decode_message_batch(std::string_view body);

}  // namespace torc
