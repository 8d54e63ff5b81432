// This node's copy of a group's data, as the protocol sees it: its position, its latest entries, and the work
// that is changing it outside the group's mutex.
#pragma once

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "consensus/state/backlog.h"
#include "consensus/state/entry_queue.h"

namespace torc::consensus {

/// Finds how many of a copy's entries the node's log has made durable.
class LogProgress {
  public:
    explicit LogProgress(uint64_t logged) : logged_(logged), latest_{logged, 0} {}

    /// The entries up to this number are durable.
    uint64_t logged() const { return logged_; }
    bool is_waiting() const { return logged_ != latest_.number; }

    /// The log has the entries up to `number` at `lsn`.
    void note(uint64_t number, Lsn lsn) { latest_ = {number, std::max(lsn, latest_.lsn)}; }

    /// Entries that were noted between two calls become durable together, so that no memory is needed for
    /// each.
    void advance(Lsn durable) {
        if (!is_waiting()) return;
        if (latest_.lsn <= durable) {
            logged_ = latest_.number;
            marks_.clear();
            return;
        }
        const auto waiting = std::ranges::upper_bound(marks_, durable, {}, &Mark::lsn);
        if (waiting != marks_.begin()) logged_ = (waiting - 1)->number;
        marks_.erase(marks_.begin(), waiting);
        if (marks_.empty() || marks_.back().number != latest_.number) marks_.push_back(latest_);
    }

  private:
    struct Mark {
        uint64_t number = 0;
        Lsn lsn = 0;
    };
    uint64_t logged_;
    Mark latest_;
    std::vector<Mark> marks_;
};

struct LocalCopy {
    /// A reason to forget the position. It takes effect once no work is under way, so that whatever the work
    /// stores still has the old generation. A later one in this list overrides an earlier one.
    enum class Discard : uint8_t { no, outdated, damaged, not_owned };
    enum class Transfer : uint8_t { none, sealing, sealed };

    explicit LocalCopy(const Position& last) : backlog(last), log(last.number) {}

    const Position& last() const { return backlog.last(); }
    const Position& received() const { return queue.empty() ? last() : queue.last(); }

    /// True if last() may be named in a vote: no entry is about to be added.
    bool has_firm_position() const { return changes == 0 && !applying && discard == Discard::no; }
    bool is_at_rest() const { return has_firm_position() && transfer == Transfer::none; }
    /// True if nothing but the queue will move the copy, so that entries may be queued behind received().
    bool takes_entries() const {
        return changes == 0 && (!applying || is_applying_queue) && discard == Discard::no &&
               transfer == Transfer::none;
    }

    void append(const Term& term, std::initializer_list<std::string_view> parts, Lsn lsn) {
        backlog.append(term, parts);
        log.note(last().number, lsn);
    }
    void drop_queue() {
        queue.clear();
        is_applying_queue = false;
    }
    /// Nothing counts as logged afterwards.
    void move_to(const Position& position) {
        drop_queue();
        backlog.reset(position);
        log = LogProgress(0);
    }

    Backlog backlog;
    EntryQueue queue;
    LogProgress log;
    unsigned changes = 0;                  // commands between begin_change() and end_change()
    std::optional<Group::Entry> applying;  // between begin_apply() and its end
    bool is_applying_queue = false;        // `applying` is the queue's front
    Transfer transfer = Transfer::none;
    Discard discard = Discard::no;
};

}  // namespace torc::consensus
