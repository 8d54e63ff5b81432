// The leases of running backups. Each pins the archive from an LSN on, until it is closed or unused for its
// time. Not thread-safe. Errors are whole replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "base/random/rng.h"
#include "base/result.h"
#include "base/time.h"
#include "base/types.h"

namespace torc {

class BackupLeases {
  public:
    static constexpr size_t kMaxLeases = 64;

    /// Numbers are random, so that a client's lease from before a restart is nobody else's.
    BackupLeases(const Clock& clock, uint64_t seed) : clock_(clock), rng_(seed) {}

    /// A new lease pins the whole archive.
    Result<int64_t> open(int64_t seconds);
    /// Extends the lease, and releases the log up to `copied`.
    Result<void> renew(int64_t lease, Lsn copied = 0);
    Result<void> close(int64_t lease);
    /// Ends the leases whose time is over. Returns how many.
    size_t expire();
    /// Ends all leases because the disk is nearly full, which their holders are told.
    void revoke_all();

    size_t size() const { return leases_.size(); }
    /// The lowest of all leases. Nothing if there is none.
    std::optional<Lsn> pinned_from() const;

  private:
    struct Lease {
        int64_t length_ns = 0, ends_ns = 0;
        Lsn copied = 0;
    };

    const Clock& clock_;
    Rng rng_;
    std::map<int64_t, Lease> leases_, revoked_;
};

}  // namespace torc
