// Chooses the requests that clients send, and limits the length of each history by moving on to new keys.
//
//   active --> retired --> rest --> read --> delete --> rest --> read --> finished, ready to be checked
//
// A set of keys is retired after a number of operations, or earlier when the outcome of several writes is
// unknown, since each of those doubles the checker's work. The reads after a rest find writes that a later
// failure lost, and deleted keys that came back. The deletion also cleans up.
//
// Thread rule: the caller serializes all calls, including those of its clients (verify_client.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/random/rng.h"
#include "verify/key_history.h"

namespace torc::verify {

/// A set of keys whose history still grows.
struct KeysInUse {
    explicit KeysInUse(KeyHistory empty) : history(std::move(empty)) {}

    KeyHistory history;
    int64_t next_value = 1;
    int64_t last_value = 0;  // that a client read or wrote; conditional writes expect it
    unsigned clients = 0;    // that have an assignment for these keys
    unsigned deletions = 0;  // since it was retired
    bool is_retired = false;
    bool is_closing = false;  // one client at a time reads or deletes the keys
};

/// Requests that one client sends as a pipeline.
struct KeyAssignment {
    std::shared_ptr<KeysInUse> keys;
    std::vector<ClientRequest> requests;
};

class KeyRotation {
  public:
    struct Options {
        std::string prefix = {};  // of all keys. No key with this prefix may exist yet
        bool hash_tags = true;    // keys that are used together are in one slot
        bool is_sharded = false;  // pipelined commands on different slots may overtake each other
        unsigned sets_per_model = 1;
        unsigned operations_per_set = 100;
        int64_t rest_us = 3'000'000;
        /// Beyond this number, retired sets get no rest. At twice this number, no new work is assigned.
        size_t max_resting = 1000;
        std::vector<const DataModel*> models = {all_models().begin(), all_models().end()};
        std::vector<std::string_view> skipped_kinds = {};  // the names of requests that are never chosen
    };
    KeyRotation(Options options, uint64_t seed);

    /// Returns an assignment without keys if there is nothing to do at the moment.
    KeyAssignment assign(int64_t now_us);
    /// Returns a read of keys that are in use, if there are any. A client that never writes isn't held up by
    /// a deposed leader, and so sees its stale replies.
    KeyAssignment assign_read();
    /// Returns a request of this kind with a new value.
    ClientRequest make_request(KeysInUse& keys, const RequestKind& kind);
    /// Ends an assignment, after the client has completed all its operations in the history.
    void release(const std::shared_ptr<KeysInUse>& keys, int64_t now_us);

    /// Retires all keys. From now on the only work is to read and delete them, without a rest.
    void wind_down(int64_t now_us);
    /// Returns the histories that have ended since the last call.
    std::vector<KeyHistory> take_finished();
    /// Ends the histories that still wait for a read or deletion. No assignment may be open.
    void abandon();
    /// Returns the histories that haven't ended. No assignment may be open.
    std::vector<const KeyHistory*> open_histories() const;
    /// Returns the number of sets whose history hasn't ended.
    size_t unfinished() const { return unfinished_; }
    /// Returns the number of sets that ended without a read that found their keys gone.
    size_t left_behind() const { return left_behind_; }

  private:
    KeyAssignment assign_closing_step();
    KeyAssignment assign_work(int64_t now_us);
    const RequestKind& choose_kind(const DataModel& model);
    bool is_worn_out(const KeyHistory& history) const;
    void retire(std::shared_ptr<KeysInUse>& place, int64_t now_us);
    void rest(const std::shared_ptr<KeysInUse>& keys, int64_t now_us);
    void after_closing_step(const std::shared_ptr<KeysInUse>& keys, int64_t now_us);
    void finish(KeysInUse& keys, bool is_deleted);

    const Options options_;
    Rng rng_;
    std::vector<std::shared_ptr<KeysInUse>> active_;  // the models in turn; null until it is needed
    size_t last_place_ = 0;                           // in active_
    std::multimap<int64_t, std::shared_ptr<KeysInUse>> closing_;  // by the time of their next step
    std::vector<KeyHistory> finished_;
    uint64_t sets_made_ = 0;
    size_t unfinished_ = 0, left_behind_ = 0;
    bool is_winding_down_ = false;
};

}  // namespace torc::verify
