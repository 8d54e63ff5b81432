#include "node/peers/use_reporter.h"

#include <utility>

namespace torc {
namespace {

constexpr size_t kRememberedReports = 16384;
/// A peer with more unsent bytes misses reports, so that they don't crowd out its writes.
constexpr size_t kMaxQueuedForReports = size_t{8} << 20;

}  // namespace

void UseReporter::report(const KeyRef& key) {
    const NodeId coordinator = remote_coordinator_of(plans_.plan(key.shard()));
    // LFU counts every use, whereas the other policies only keep the second of the last one.
    if (coordinator == 0 || (!local_.store().counts_frequency() && !is_first_use_of_second(key))) return;
    const PeerLink* const link = links_.dialled(coordinator);
    if (link == nullptr || link->version() < bus_since::kUses ||
        link->socket->backlog_bytes() + key.bytes.size() > kMaxQueuedForReports)
        return;
    message_.clear();
    append_message(message_, UsedMessage{key.bytes});
    links_.send_coalesced(coordinator, message_);
}

/// It is true again if another key has taken the entry. The record's own access time can't tell, because
/// reading a record from disk sets it too.
bool UseReporter::is_first_use_of_second(const KeyRef& key) {
    if (reported_.empty()) reported_.resize(kRememberedReports);
    const auto entry =
        static_cast<uint32_t>((key.hash >> 32) + static_cast<uint64_t>(local_.wall_ms() / 1000));
    return std::exchange(reported_[key.hash % kRememberedReports], entry) != entry;
}

}  // namespace torc
