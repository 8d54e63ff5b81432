// Keeps the order of a connection's forwarded commands when one of them is sent again (invariant 20).
//
// The first attempts are in order, because they take one link. A second attempt could run after a command
// that the client sent later: `GET k`, `DEL k` would answer nil. Two commands *conflict* if they share a key
// and one of them writes.
//
//   a conflicting command                                      the retry
//   is later, and may have run                                 is refused
//   is later, and in flight                                    waits, since that one may be returned too
//   is earlier, and returned or in flight by another topology  waits, since it would overtake that one
//
// A command that may touch any key conflicts with all others. It refuses only reads, so that a ring change
// doesn't fail a pipeline of scripts on different keys.
//
// Thread rule: the connection's thread.
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <deque>
#include <string_view>

namespace torc {

/// The keys of a command, as hashes. Equal names in different databases count as one key.
class TouchedKeys {
  public:
    /// A command with more keys counts as touching any key.
    static constexpr size_t kMaxKeys = 64;

    void add(std::string_view key);
    /// For scripts, flushes and walks.
    void add_any() { has_any_ = true; }

    bool empty() const { return hashes_.empty() && !has_any_; }
    bool shares_named_key(const TouchedKeys& other) const;
    bool may_share_key(const TouchedKeys& other) const {
        return has_any_ || other.has_any_ || shares_named_key(other);
    }

  private:
    boost::container::small_vector<uint64_t, 1> hashes_;  // ascending
    bool has_any_ = false;
};

class RetryOrder {
  public:
    /// Numbers the commands from 1 on.
    using Place = uint64_t;
    enum class Verdict : uint8_t { send, wait, refuse };
    struct Command {
        TouchedKeys keys;
        bool writes = false;
        uint64_t reply = 0;  // its number in the ReplyQueue, which the parts of a split command share
    };

    /// Appends a command, which is in flight by that version of the topology.
    Place add(Command command, uint64_t topology);

    // ---- These need the place of a command that hasn't ended.
    void note_sent_again(Place place, uint64_t topology);
    /// The attempt didn't run, or was a read whose reply is lost.
    void note_returned(Place place) { at(place).state = State::returned; }
    void note_ended(Place place, bool is_error);
    /// May the command be sent again, by that topology? The time is linear in the other commands in flight.
    Verdict judge(Place place, uint64_t topology) const;

  private:
    enum class State : uint8_t { in_flight, returned, may_have_run, never_ran };
    struct Entry : Command {
        State state = State::in_flight;
        uint64_t topology = 0;
        Place command = 0;  // of its first part
    };

    Entry& at(Place place) { return entries_.at(place - first_); }

    std::deque<Entry> entries_;  // from the oldest command that hasn't ended
    Place first_ = 1;
};

}  // namespace torc
