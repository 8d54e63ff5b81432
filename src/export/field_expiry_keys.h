// Carries the expiry of hash fields in a snapshot for replicas of unknown releases. Redis 7.0 can't load such
// a hash, and Redis 7.4 and Valkey 9 can't load each other's.
//
// So the snapshot has the hashes without expiry, and the times in string keys of their own. A script in the
// stream applies them if the replica has HPEXPIREAT, and deletes those keys. They have expired already, so a
// replica hides them from its clients, and a primary that loads the file drops them.
//
// The script must enter the stream before any change of such a hash does. That holds if a snapshot calls
// expect() before it lets the hash change, and the stream asks take_script() before each addition.
//
// Thread rule: one thread at a time adds keys. Any thread may call the other functions.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "rdb/rdb_writer.h"

namespace torc {

class FieldExpiryKeys {
  public:
    /// `out` outlives this. `id` makes the names of the keys unique.
    FieldExpiryKeys(RdbWriter& out, std::string_view id);

    /// Notes that the snapshot will have a hash whose fields expire.
    void expect() { is_expected_ = true; }
    bool is_expected() const { return is_expected_; }
    /// Returns the command in RESP, once after expect(), and otherwise nothing.
    std::string take_script();

    /// Works as RdbWriter::add_key(), for a value of any type.
    void add_key(unsigned db, std::string_view key, std::string_view payload, int64_t expire_at_ms);
    /// Call it after the last key.
    void finish();

  private:
    struct Times {
        std::string
            bytes;  // for each field: the hash's name, the field and the time, each behind a u32 length
        uint64_t written_keys = 0;
    };
    void write(unsigned db, Times& times);

    RdbWriter& out_;
    const std::string prefix_;
    std::map<unsigned, Times> times_;  // by database; they are stored beside their hashes, in case of SWAPDB
    std::atomic<bool> is_expected_{false}, is_script_taken_{false};
};

}  // namespace torc
