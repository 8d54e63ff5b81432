// The two parts of a merge that let a forwarded write be finished without its coordinator
// (docs/internals/replication.md, "Finishing a write").
//
// Pure functions of bytes; thread-safe. Decoders return nothing for malformed bytes, and views point into
// them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes/coding.h"
#include "base/config/consistency.h"
#include "cluster/wire/node_id.h"

namespace torc {

/// MergeMessage::receipt: tells the node that forwarded a write what the coordinator is going to reply.
struct WriteReceipt {
    NodeId origin = 0;   // the node that forwarded the command
    uint64_t op = 0;     // ForwardMessage::op
    uint64_t stamp = 0;  // ForwardMessage::stamp, which unlike `op` is unique among the origin's threads
    uint64_t actor = 0;  // of the coordinator
    Consistency level = Consistency::quorum;
    std::string_view reply;  // RESP

    /// A write gets a receipt only if its changes and its reply together have at most so many bytes.
    static constexpr size_t kMaxWriteBytes = 4096;
};

/// MergeMessage::author: the coordinator of a write that another node sends again.
struct WriteAuthor {
    NodeId node = 0;
    uint64_t actor = 0;
    uint64_t incarnation = 0;  // at most the one in which it ran the write
};

void append_write_receipt(std::string& bytes, const WriteReceipt& receipt);
/// The receipt's origin, without decoding the rest; 0 if there are too few bytes.
inline NodeId origin_of_receipt(std::string_view bytes) {
    return bytes.size() < sizeof(NodeId) ? 0 : load_le<NodeId>(bytes.data());
}
std::optional<WriteReceipt> decode_write_receipt(std::string_view bytes);

std::string encode_write_author(const WriteAuthor& author);
std::optional<WriteAuthor> decode_write_author(std::string_view bytes);

}  // namespace torc
