// Merges another replica's copy of a heavy collection into this node's, by questions and answers of bounded
// size. The peer answers from a snapshot (page_snapshots.h), and both copies may be written meanwhile.
//
// If this node has the collection, ranges are compared (repl/paged/range_comparison.h) and the difference is
// merged at the end. If it lacks it or is far behind, the peer checks its pages and sends them unchanged. No
// key refers to them until the last has arrived. Either way the key changes in one frame of the log.
//
//   question                                 answer
//   [0][1: knows paged groups]               [snapshot 8][head]
//   [1][snapshot 8][about ranges]            of the ranges
//   [2][snapshot 8][first page 4]            for each page from there on: [0], or [1][text]
//
// A released version ends its first question after the [0], and gets a stream's head in the form that it
// knows.
//
// Thread rule: on a thread that may block, one at a time. Each call locks the key's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "keyspace/cells/locked_cell.h"
#include "repl/paged/range_comparison.h"

namespace torc {

class CollectionFetch {
  public:
    /// `wanted`: a valid head that the peer has had. The fetch ends as soon as this copy has all of it.
    CollectionFetch(CellStore cells, WatchTable& watches, std::string_view key, std::string_view wanted,
                    size_t max_siblings);

    /// Returns the next question, or "" at the end. `answer` is the peer's last answer, and is absent at
    /// first and after a refusal. Errors: `refused` if the fetch is impossible now, `corrupt` if this copy
    /// can't be read.
    Result<std::string> step(std::optional<std::string_view> answer, int64_t now_ms);
    /// Frees the copied pages that no key refers to, without blocking. A restart frees them too.
    void abandon();

  private:
    Result<std::string> begin_again();
    Result<std::string> opened(LockedCell& mine, std::string_view answer, int64_t now_ms);
    Result<std::string> compare(LockedCell& mine, std::optional<std::string_view> answer);
    Result<std::string> copy(LockedCell& mine, std::string_view answer);
    Result<std::string> take_copy(LockedCell& mine);
    Result<std::string> copy_instead();
    bool is_comparable(std::string_view mine);

    CellStore cells_;
    WatchTable& watches_;
    const std::string key_, wanted_;
    const PagedJoinLimits limits_;
    unsigned tries_ = 0;
    bool must_copy_ = false;
    uint64_t snapshot_ = 0;
    std::string theirs_;  // the snapshot's head
    std::optional<RangeComparison> comparison_;
    std::optional<PageOwner> copied_;  // pages that no key names yet
    PageNumber next_page_ = 0;
};

/// The approximate number of bytes that each side reads for one question.
uint64_t fetch_step_bytes(const ClusterCore& cluster);
/// The three questions, for a caller that stores the result itself.
std::string snapshot_question();
std::string ranges_question(uint64_t snapshot, std::string_view ranges);
std::string pages_question(uint64_t snapshot, PageNumber first);

/// The peer's side. `refused`: the question is malformed, or the key holds that collection no more.
/// `corrupt`: this copy can't be read.
Result<std::string> answer_fetch(CellStore cells, std::string_view key, std::string_view question,
                                 int64_t now_ms);

}  // namespace torc
