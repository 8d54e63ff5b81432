// The follower's side of comparing some shards with the leader's (copy_reader.h). It changes nothing in the
// store: the leader's cells, pages and absences for the keys that differ go into a redo file.
//
// The leader may be written meanwhile. Each key is compared at some moment after the transfer began, and the
// entries since then bring it up to date.
//
// Thread rule: on a thread that may block, one call at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes/byte_reader.h"
#include "node/linearizable/state_transfer/copy_reader.h"
#include "node/linearizable/state_transfer/large_key_fetch.h"

namespace torc {

class CopyComparison {
  public:
    /// `file` must outlive this. Other comparisons may write to it too.
    CopyComparison(GroupCopy copy, std::vector<ShardId> shards, RedoFile& file);

    struct Step {
        std::string question;  // empty: the comparison is complete
        uint64_t keys = 0;     // that the answer has added to the file
        uint64_t bytes = 0;    // of their cells and pages
    };
    /// Takes the answer to the last question, which is empty at first. The next question asks for about
    /// `answer_bytes`. After an error the comparison can't go on.
    Result<Step> step(std::string_view answer, size_t answer_bytes);

  private:
    /// A slot with differing leaves.
    struct Slot {
        SlotId slot = 0;
        LeafMask leaves = 0;
        std::optional<std::vector<SlotKey>> keys = std::nullopt;  // this node's, once they are listed
        std::string from = {};                                    // the names before it are compared
        std::string to = {};                                      // of the last question; empty: all names
    };

    Result<std::string> next_question(size_t answer_bytes);
    std::string ask_leaves();
    Result<std::string> ask_keys(size_t answer_bytes);
    Result<void> take_leaves(ByteReader& from);
    Result<void> take_keys(ByteReader& from);
    Result<void> take_large(std::string_view answer);
    Result<void> write_cells(std::string_view changes);

    const GroupCopy copy_;
    const std::vector<ShardId> shards_;
    RedoFile& file_;
    TransferQuestion asked_ = TransferQuestion::position;
    size_t shards_asked_ = 0;
    std::deque<Slot> slots_;
    size_t slots_asked_ = 0;
    std::deque<LargeKeyFetch> large_;
    uint64_t keys_ = 0, bytes_ = 0;  // for the next Step
};

}  // namespace torc
