// The rows of the aggregations with WITHCURSOR that clients have yet to read from this node.
//
// Thread rule: any thread. Times are monotonic. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/result.h"
#include "resp/reply.h"

namespace torc {

class CursorTable {
  public:
    /// Ids are random, positive and below 2^53. Each holds `node_tag`, which is below 2^20.
    CursorTable(uint32_t node_tag, uint64_t random_seed);
    ~CursorTable();
    static uint32_t node_tag_of(uint64_t id);

    /// A cursor is found only with the index and the user that made it.
    struct Handle {
        uint64_t id = 0;
        std::string_view index, user;
    };
    /// Writes the reply of FT.CURSOR READ.
    Result<void> read(const Handle& cursor, std::optional<uint64_t> count, int64_t now_ms, ReplyWriter& reply);
    Result<void> erase(const Handle& cursor);
    void erase_all_of(std::string_view index);
    void erase_idle(int64_t now_ms);

    /// These take no lock.
    uint64_t size() const;
    uint64_t bytes() const;
};

}  // namespace torc
