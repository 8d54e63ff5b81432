// The leader's answers to the questions by which a follower compares its copy (copy_comparison.h). Everything
// is read under shard locks, so no answer shows a change whose entry isn't in the backlog yet.
// docs/internals/bus-protocol.md has the questions.
//
// Thread rule: on a thread that may block, one call at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes/byte_reader.h"
#include "node/linearizable/state_transfer/slot_keys.h"

namespace torc {

/// The first byte of a question.
enum class TransferQuestion : uint8_t {
    position = 0,  // TransferServer answers this and the next from the group
    entries = 1,
    leaves = 2,
    keys = 3,
    pages = 4,
};

/// The first byte of an answer to TransferQuestion::pages.
enum class PagesAnswer : uint8_t { change = 0, snapshot = 1, fetched = 2 };

class CopyReader {
  public:
    /// A follower may ask for answers of about this size at most.
    static constexpr size_t kLargestAnswerBytes = size_t{1} << 20;

    explicit CopyReader(GroupCopy copy) : copy_(std::move(copy)) {}

    /// `invalid`: the question is malformed. `corrupt`: the key that damaged_key() names can't be read. Other
    /// errors may pass. `now_ms` is the cluster's time.
    Result<std::string> answer(std::string_view question, int64_t now_ms);
    const std::string& damaged_key() const { return last_key_; }
    /// True if it keeps a slot's listing, which the next question will need.
    bool has_listing() const { return listing_.has_value(); }

  private:
    struct Range;
    struct KeysAnswer;
    struct Listing {
        SlotId slot = 0;
        LeafMask leaves = 0;
        std::vector<SlotKey> keys;
    };

    Result<std::string> answer_leaves(ByteReader& from);
    Result<std::string> answer_keys(ByteReader& from);
    Result<std::string> answer_pages(ByteReader& from, int64_t now_ms);
    static Range read_range(ByteReader& from);
    /// Returns false if the answer became full before the range's end.
    Result<bool> compare_range(const Range& range, KeysAnswer& answer);
    /// Appends the key's cell or its absence. Returns false instead for a collection that needs its pages.
    Result<bool> append_key(std::string& changes, std::string_view name, KeptBlocks* kept = nullptr);

    const GroupCopy copy_;
    std::optional<Listing> listing_;
    std::string last_key_;
};

}  // namespace torc
