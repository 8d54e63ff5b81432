// Finds a stream's receipts in the backlog of a group that this node leads. After a failover thousands of
// streams ask at once, so the first question indexes the backlog by stream and the others use that index. No
// index exists while nobody asks.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "consensus/group_table.h"
#include "node/linearizable/leader/leader_messages.h"

namespace torc {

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
