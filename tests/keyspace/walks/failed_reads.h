// Helpers for tests that make the n-th read of a walk fail.
#pragma once

#include <gtest/gtest.h>

#include <mutex>
#include <set>
#include <string>

#include "keyspace/keyspace.h"
#include "sim/sim_disk.h"

namespace torc {

/// Makes the n-th read from now on fail, until the end of the scope.
class FailingRead {
  public:
    FailingRead(SimDisk& disk, uint64_t n, bool fails_later_reads = false)
        : disk_(disk), at_(disk.read_operations() + n) {
        disk.fail_read_at(at_, ErrorKind::io, fails_later_reads);
    }
    ~FailingRead() { disk_.clear_faults(); }
    FailingRead(const FailingRead&) = delete;
    FailingRead& operator=(const FailingRead&) = delete;

    bool has_failed() const { return disk_.read_operations() >= at_; }

  private:
    SimDisk& disk_;
    uint64_t at_;
};

inline void unload_to_log(Store& store, std::string_view name) {
    store.log().flush();
    const KeyRef key = make_key_ref(name, store.hash_seed());
    const std::lock_guard guard(store.shard_lock(key.shard()));
    Record* const record = store.lookup(0, key).record;
    ASSERT_TRUE(record != nullptr && store.unload(0, key.slot, record)) << name;
}

/// The lines of a reply that begin with a hash tag.
inline std::set<std::string> tagged_names(const std::string& reply) {
    std::set<std::string> names;
    for (size_t at = reply.find("\n{"); at != std::string::npos; at = reply.find("\n{", at + 1))
        names.insert(reply.substr(at + 1, reply.find('\r', at) - at - 1));
    return names;
}

}  // namespace torc
