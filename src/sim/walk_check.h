// Sends KEYS, SCAN, DBSIZE and FLUSHDB, for the rules of walk_history.h:
//
//   databases 0 and 1   the workload's o:* keys
//   database 2          keys that are written by SET NX, for which fallback replicas don't count
//   database 3          the same, with a flush now and then. A flush that failed may still delete keys, so
//   the
//                       clients then move on to the next database
//
// Thread rule: the simulator's.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "base/random/rng.h"
#include "sim/guarantee_check.h"
#include "sim/history.h"
#include "sim/walk_history.h"

namespace torc {

class WalkCheck final : public GuaranteeCheck {
  public:
    /// Describes the o:* keys.
    struct Options {
        unsigned databases = 0;     // that have such keys: 0, 1 or 2
        bool fewer_copies = false;  // they have two replicas
        bool sloppy_quorum = true;
    };
    /// `workload` is the history that has the writes of the o:* keys. It may still grow.
    WalkCheck(SimCluster& cluster, SimRequests& requests, const History& workload, const Options& options,
              uint64_t seed);

    void step(int64_t now_us) override;
    void read_back() override;
    void judge(const Exemptions& exemptions, GuaranteeFindings& findings) const override;

  private:
    void write_key(DbId db);
    void flush();
    void walk(DbId db);
    /// Sends KEYS or DBSIZE.
    void walk_at_once(DbId db, const std::string& command);
    void scan(DbId db, const std::shared_ptr<WalkResult>& walk, const std::string& cursor, int retries);
    /// Returns the o:* keys of a database.
    std::map<std::string, WrittenKey> workload_keys(DbId db, const Exemptions& exemptions) const;

    SimCluster& cluster_;
    SimRequests& requests_;
    const History& workload_;
    const Options options_;
    Rng rng_;
    std::map<DbId, WalkHistory> histories_;
    DbId flushed_db_;
    bool is_flushing_ = false;
    uint64_t keys_written_ = 0;
    /// Until then the cluster had no node besides the replicas of an o:* key.
    int64_t without_fallback_us_ = -1;
};

}  // namespace torc
