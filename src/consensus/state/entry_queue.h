// Entries that a follower has received and not yet applied. It also joins the pieces of a large entry.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "consensus/group.h"
#include "consensus/state/messages.h"

namespace torc::consensus {

class EntryQueue {
  public:
    bool empty() const { return count_ == 0; }
    /// Only if not empty.
    const Position& last() const { return last_; }
    /// Bytes received of the entry after the last whole one.
    uint64_t partial() const { return pieces_.size(); }

    /// The message must follow what was pushed before, or restart with the entry after the last whole one.
    void push(const Append& append);
    /// Only if not empty. The view stays valid until the next front() or release_memory(), also over clear().
    Group::Entry front();
    /// Appends up to `max_count` entries that follow front() and came in the same message.
    void peek(std::vector<Group::Entry>& into, size_t max_count) const;
    /// Removes the entry that front() returned.
    void pop();
    void clear();
    /// Frees the buffers if nothing was pushed since the last call.
    void release_memory();

  private:
    struct RunHeader {
        Position first;
        uint64_t count = 0;
    };
    void begin_run(const Append& append, uint64_t count);

    // Runs arrive in one buffer while the other is read, so that an entry never moves while it is applied.
    std::string arriving_, reading_;
    size_t read_at_ = 0, front_end_ = 0;
    RunHeader run_;  // the rest of the run that is being read
    std::string pieces_;
    uint64_t count_ = 0;
    Position last_;
    bool was_used_ = false;
};

}  // namespace torc::consensus
