#include "node/local/saving/backup_leases.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace torc {

Result<int64_t> BackupLeases::open(int64_t seconds) {
    if (leases_.size() >= kMaxLeases)
        return fail(ErrorKind::refused, fmt::format("ERR {} backups hold leases already", kMaxLeases));
    const auto number = static_cast<int64_t>(rng_.next() >> 1 | 1);
    const int64_t length_ns = seconds * 1'000'000'000;
    leases_[number] = {length_ns, clock_.monotonic_ns() + length_ns, 0};
    return number;
}

Result<void> BackupLeases::renew(int64_t lease, Lsn copied) {
    const auto found = leases_.find(lease);
    if (found == leases_.end())
        return fail(ErrorKind::not_found, revoked_.contains(lease)
                                              ? "NOLEASE the lease was ended because the disk is nearly full"
                                              : "NOLEASE the lease has expired, or the server has restarted");
    found->second.ends_ns = clock_.monotonic_ns() + found->second.length_ns;
    found->second.copied = std::max(found->second.copied, copied);
    return {};
}

Result<void> BackupLeases::close(int64_t lease) {
    auto known = renew(lease);
    leases_.erase(lease);
    return known;
}

size_t BackupLeases::expire() {
    return std::erase_if(leases_, [now_ns = clock_.monotonic_ns()](const auto& lease) {
        return lease.second.ends_ns <= now_ns;
    });
}

void BackupLeases::revoke_all() {
    if (!leases_.empty()) revoked_ = std::exchange(leases_, {});
}

std::optional<Lsn> BackupLeases::pinned_from() const {
    std::optional<Lsn> lowest;
    for (const auto& [number, lease] : leases_) lowest = std::min(lowest.value_or(UINT64_MAX), lease.copied);
    return lowest;
}

}  // namespace torc
