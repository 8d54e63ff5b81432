// The bodies of BusKind::transfer: a follower's request, and a piece of the leader's answer
// (docs/internals/bus-protocol.md). Views point into the decoded bytes. Thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "consensus/position.h"

namespace torc {

struct TransferRequest {
    uint64_t channel = 0;   // the follower has one request at a time on each
    uint64_t sequence = 0;  // a request that is sent again keeps it
    uint64_t offset = 0;    // of the wanted piece in the answer
    GroupId group = 0;
    Term term;
    std::string_view question = {};  // empty unless the offset is 0
};

/// The leader's group just after an answer was read.
struct LeaderState {
    uint64_t last = 0;  // the number of its last entry
    int64_t time_ms = 0;
    bool lacks_majority = false;  // it can't commit without the follower
};

struct TransferReply {
    uint64_t channel = 0;
    uint64_t sequence = 0;
    bool is_refused = false;  // the follower may ask again from offset 0
    LeaderState leader = {};
    uint64_t answer_bytes = 0;
    uint32_t answer_checksum = 0;
    uint64_t offset = 0;
    std::string_view piece = {};
};

void append_message(std::string& frame, const TransferRequest& request);
void append_message(std::string& frame, const TransferReply& reply);
/// Nothing if the body is malformed.
std::optional<std::variant<TransferRequest, TransferReply>> decode_transfer_body(std::string_view body);

}  // namespace torc
