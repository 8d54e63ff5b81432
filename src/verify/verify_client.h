// One client of the workload, without its socket. It makes the bytes to send, reads the replies, and records
// both in the histories.
//
// Thread rule: that of its KeyRotation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "resp/reply_tree.h"
#include "verify/key_rotation.h"

namespace torc::verify {

class VerifyClient {
  public:
    VerifyClient(KeyRotation& rotation, unsigned number, bool only_reads)
        : rotation_(rotation), only_reads_(only_reads), source_{.client = number} {}

    /// Returns the next pipeline to send to `node`, or "" if there is nothing to do at the moment. The client
    /// must not be waiting.
    std::string next_bytes(unsigned node, int64_t now_us);
    /// Takes bytes from the server, and returns the operations that they complete.
    std::vector<RecordedOperation> receive(std::string_view bytes, int64_t now_us);
    /// Must be called whenever the connection ends. Returns the operations that were in flight, whose outcome
    /// is now unknown. `why` becomes their error, and begins in lower case.
    std::vector<RecordedOperation> disconnect(std::string_view why, int64_t now_us);

    bool is_waiting() const { return !in_flight_.empty(); }
    /// Returns whether the next request continues the last one, as EXEC continues WATCH.
    bool has_follow_up() const { return follow_up_.has_value(); }

  private:
    struct InFlight {
        size_t index = 0;    // in the history
        size_t replies = 0;  // that it gets
    };

    RecordedOperation complete_next(RequestResult result, int64_t now_us);
    void learn_from(const RecordedOperation& operation);
    void release_if_done(int64_t now_us);

    KeyRotation& rotation_;
    const bool only_reads_;
    RequestSource source_;
    std::shared_ptr<KeysInUse> keys_;
    std::deque<InFlight> in_flight_;
    std::optional<ClientRequest> follow_up_;
    std::string unparsed_;
    std::vector<ReplyTree> replies_;  // to the first request in flight
    bool may_be_watching_ = false;    // a WATCH was not followed by a successful EXEC
    bool awaits_unwatch_ = false;     // the next reply belongs to no request
};

}  // namespace torc::verify
