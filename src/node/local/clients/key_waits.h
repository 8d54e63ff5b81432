// Commands that wait for elements (BLPOP and its kin), by the keys that they name, first come first served.
//
// A write that may have given a key elements notes the key (keyspace/keyspace.h). Once its locks are
// released, the thread that wrote runs the waiting commands, whole, in the order in which they came
// (node/local/dispatch/serve_waits.h); their connections' own threads send the replies. So nobody who asks
// later gets what somebody waits for.
//
// On a cluster a change has to reach other replicas, and who decides may be another node by then. So the
// first who waits is called, and tries again as if it came anew. Of a stream's readers all are, but
// only the first of each group. If a called client of another node doesn't try again in time, the others
// are called too.
//
// The waits of a key stand in *queues*. If the first reader of a consumer group gets nothing, so would the
// others, and they aren't looked at. So a write costs the commands that it serves, plus one for each group.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/types.h"
#include "commands/command.h"
#include "node/local/clients/wake_handle.h"

namespace torc {

/// Its reply may come later by itself, and the connection's next command only after it.
inline bool may_wait_for_elements(const CommandSpec& spec) {
    return (spec.flags & kBlocking) != 0 && !spec.keys.empty();
}

/// What a peer's executor says instead of a reply: the connection there may be gone, and what it would be
/// given lost. XREAD takes nothing away, and is served at once.
inline constexpr std::string_view kCalledReply = "-CALLED";

inline constexpr std::string_view kUnblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK";

/// One waiting command. Whoever takes it from `waiting` to another state goes on with it; nobody else.
struct KeyWait {
    enum class State : uint8_t { waiting, running, replied, called, ended };

    enum class Kind : uint8_t {
        plain,     // pops and XREAD
        of_group,  // wants new entries of `group`, and nothing else
        claiming,  // XREADGROUP with CLAIM
    };
    struct Queue {
        Kind kind = Kind::plain;
        std::string group;
        friend auto operator<=>(const Queue&, const Queue&) = default;
    };

    const CommandSpec* spec = nullptr;
    Queue queue;
    std::vector<std::string> words;
    std::vector<std::string> keys;
    DbId db = 0;  // as SELECT counts
    int protocol = 2;
    std::string user;
    uint64_t users_generation = 0;  // as of which the user may run it
    std::shared_ptr<WakeHandle> handle;
    uint64_t ticket = 0;  // who came earlier has a lower one
    std::atomic<State> state{State::waiting};
    std::atomic<int64_t> again_ms{
        0};  // when it's tried even if nothing was written; 0: time gives it nothing

    int64_t call_expires_ns = 0;  // monotonic; 0: no answer to a call is awaited. Only for its own thread

    // Written while `running`, read once it has `replied`.
    std::string reply;
    Lsn lsn = 0;

    bool take(State to) {
        State expected = State::waiting;
        return state.compare_exchange_strong(expected, to);
    }
};

/// Any thread.
class KeyWaits {
  public:
    /// How many commands wait. Who holds a key's lock sees those that wait for it.
    const std::atomic<size_t>& count() const { return count_; }

    /// The keys' locks are held.
    void add(const std::shared_ptr<KeyWait>& wait);
    void remove(const KeyWait& wait);
    /// Has the command routed and run again. Returns false if it no longer waits.
    bool call(KeyWait& wait);
    /// The first wait in each queue of a key.
    std::vector<std::shared_ptr<KeyWait>> firsts(DbId db, std::string_view key) const;
    /// The wait that follows `wait` in its queue of this key, even if it has been removed; null: there's
    /// none.
    std::shared_ptr<KeyWait> next(std::string_view key, const KeyWait& wait) const;
    /// The ticket of who came last.
    uint64_t newest() const;
    /// Keys of a database that somebody waits for.
    std::vector<std::string> keys_of(DbId db) const;
    /// How many, of all databases.
    size_t key_count() const;

  private:
    static std::string name_of(DbId db, std::string_view key);

    std::atomic<size_t> count_{0};
    mutable std::mutex mutex_;
    uint64_t last_ticket_ = 0;
    using ByTicket = std::map<uint64_t, std::shared_ptr<KeyWait>>;
    std::unordered_map<std::string, std::map<KeyWait::Queue, ByTicket>> waits_;
};

}  // namespace torc
