// Receipts make a resent command take effect once, as in RIFL (Lee and others, SOSP 2015). A write's entry
// carries its reply, and those earlier replies of its stream that the origin may lack and that no entry
// carries yet. A resent read is thus never run again after a later write of its connection.
//
//   receipts   u64 actor | u64 serial of the stream | one or more of: u64 number | u32 n | n bytes of reply
//
// Thread rule: one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "consensus/group_table.h"
#include "node/linearizable/leader/leader_messages.h"

namespace torc {

/// Collects the receipts for a stream's next entry.
class ReceiptWriter {
  public:
    /// An entry carries at most this much of earlier replies.
    static constexpr size_t kMaxEarlierBytes = size_t{32} << 10;
    /// A write's larger reply is left out of its receipt, which then holds an error that says so.
    static constexpr size_t kMaxReplyBytes = size_t{8} << 20;

    /// Adds the reply of a command that has changed nothing.
    void add(uint64_t number, std::string_view reply);
    /// The origin has the replies below this number.
    void drop_below(uint64_t number);
    /// False if some replies were too large to keep. A write must then wait until the origin has them.
    bool is_complete() const { return received_ >= dropped_end_; }
    /// Replaces `into` by the receipts for a write's entry, and forgets them. is_complete() must hold.
    void take(const StreamName& stream, uint64_t number, std::string_view reply, std::string& into);

  private:
    Buffer earlier_;
    uint64_t received_ = 0;
    uint64_t dropped_end_ = 0;
};

/// Walks the receipts of one entry. Malformed bytes end the walk.
class ReceiptReader {
  public:
    struct Receipt {
        uint64_t number = 0;
        std::string_view reply;
    };

    explicit ReceiptReader(std::string_view receipts);

    /// Its actor is 0 if the entry has no receipts.
    const StreamName& stream() const { return stream_; }
    std::optional<Receipt> next();

  private:
    StreamName stream_;
    std::string_view rest_;
};

/// Finds a stream's receipts in the backlog of a group that this node leads. After a failover thousands of
/// streams ask at once, so the first question indexes the backlog by stream and the others use that index. No
/// index exists while nobody asks.
class ReceiptIndex {
  public:
    struct Found {
        uint64_t entry = 0;  // the reply holds once this entry is committed
        std::string reply;
    };
    using ByNumber = std::map<uint64_t, Found>;

    explicit ReceiptIndex(GroupTable& table) : table_(table) {}

    /// The stream's receipts in the entries after `attempt.since`. Nothing if the backlog lacks some of these
    /// entries. The result means nothing unless this node serves in the attempt's term before and after the
    /// call.
    std::optional<ByNumber> find(const AttemptBegin& attempt);
    /// Drops the indexes that weren't used since the last call.
    void on_timer();

  private:
    struct Index {
        Term term;
        uint64_t after = 0, last = 0;  // it covers the entries between these numbers
        std::map<StreamName, std::vector<uint64_t>> entries;
        bool was_used = false;
    };

    static bool extend(Index& index, const Group& group, uint64_t since);

    GroupTable& table_;
    std::map<GroupId, Index> indexes_;
};

}  // namespace torc
