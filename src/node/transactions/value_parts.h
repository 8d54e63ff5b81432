// Takes the large values that an attempt stores to their shards before it commits, in parts of about 256 KB
// (docs/internals/transactions.md). A value that is only renamed or copied is read part by part from its
// source, so no node ever holds more of it than that beside its store.
//
// Thread rule: the executor's thread. The functions outside the class are thread-safe.
#pragma once

#include <deque>

#include "keyspace/workspace/key_changes.h"
#include "rdb/value_pieces.h"

namespace torc {

class ValueParts {
  public:
    /// Returns false if it can't be written as commands. The exceptions of its pages pass through.
    [[nodiscard]] bool add(const LargeChange& change);

    bool is_done() const { return values_.empty(); }
    /// Returns the size of all parts that were sent.
    uint64_t bytes() const { return bytes_; }
    /// The next round of `read_part` and `stage` steps, which is never empty. Needs !is_done().
    std::vector<ShardStep> take_steps();
    /// Takes the reply to a `read_part`. Returns false if it is malformed.
    [[nodiscard]] bool add_reply(StepReply reply);

  private:
    struct Value {
        StepKey target;
        std::optional<StepKey> source;  // until its last part has been read
        uint64_t cursor = 0;
        std::deque<std::string> parts = {};  // that haven't been sent
        uint32_t sent = 0;
    };

    static bool add_pieces(Value& value, std::string pieces);

    std::deque<Value> values_;
    uint64_t bytes_ = 0;
};

/// The reply to a `read_part`, for a value without stored pieces. The exceptions of its pages pass through.
StepReply read_value_part(const PieceSource& value, uint64_t cursor);

}  // namespace torc
