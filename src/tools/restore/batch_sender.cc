#include "tools/restore/batch_sender.h"

#include <cstring>
#include <map>
#include <utility>

#include "cluster/wire/slots.h"

namespace torc {
namespace {

constexpr size_t kSenderLanes = 4;
constexpr size_t kBatchKeys = 4000, kBatchBytes = 1 << 20;
/// A batch of this size is sent alone, so that memory never holds several huge values.
constexpr size_t kLoneBatchBytes = 32 << 20;

/// In a queue, the name and the value's bytes follow it.
struct QueuedKey {
    uint64_t value_bytes;
    int64_t expire_at_ms;
    uint32_t name_bytes;
    uint16_t db, is_string;
};

/// By database. The batches view the queues.
std::map<unsigned, KeyBatch> batches_of_queues(const std::vector<std::string>& queues) {
    std::map<unsigned, KeyBatch> batches;
    for (std::string_view rest : queues) {
        while (!rest.empty()) {
            QueuedKey key{};
            std::memcpy(&key, rest.data(), sizeof key);
            rest.remove_prefix(sizeof key);
            KeyBatch& batch = batches[key.db];
            batch.db = key.db;
            batch.keys.push_back(
                {rest.substr(0, key.name_bytes),
                 {rest.substr(key.name_bytes, key.value_bytes), key.expire_at_ms, key.is_string != 0}});
            rest.remove_prefix(key.name_bytes + key.value_bytes);
        }
    }
    return batches;
}

Result<RestoreReport> send_queues(ClusterConnection* link, const std::vector<std::string>& queues,
                                  WriteRules rules, bool is_cluster) {
    RestoreReport sum;
    for (const auto& [db, batch] : batches_of_queues(queues)) {
        auto report = rules.is_dry_run ? compare_batch(*link, batch, rules)
                                       : write_batch(*link, batch, rules, is_cluster);
        if (!report) return report;
        sum.add(*report);
    }
    return sum;
}

}  // namespace

BatchSender::BatchSender(const ServerAccess& access, const WriteRules& rules, bool is_cluster,
                         size_t queue_bytes)
    : rules_(rules), is_cluster_(is_cluster), max_queued_bytes_(queue_bytes), lanes_(kSenderLanes) {
    for (Lane& lane : lanes_) lane.link = std::make_unique<ClusterConnection>(access);
}

Result<void> BatchSender::add(unsigned db, std::string_view key, const PastValue& value) {
    const QueuedKey head{value.bytes.size(), value.expire_at_ms, static_cast<uint32_t>(key.size()),
                         static_cast<uint16_t>(db), value.is_string};
    Queue& queue = queues_[shard_of(key_slot(key))];
    queue.bytes.append(reinterpret_cast<const char*>(&head), sizeof head).append(key).append(value.bytes);
    ++queue.keys;
    queued_bytes_ += sizeof head + key.size() + value.bytes.size();
    while (queued_bytes_ > max_queued_bytes_)
        if (auto sent = send_next_queues(); !sent) return sent;
    return {};
}

Result<void> BatchSender::wait_for(Lane& lane) {
    if (!lane.outcome.valid()) return {};
    const Result<RestoreReport> outcome = lane.outcome.get();
    if (!outcome) return fail(outcome.error());
    report_.add(*outcome);
    return {};
}

Result<void> BatchSender::send_next_queues() {
    std::vector<std::string> taken;
    size_t keys = 0, bytes = 0;
    while (bytes < queued_bytes_ && keys < kBatchKeys && bytes < kBatchBytes) {
        Queue& queue = queues_[next_queue_++ % queues_.size()];
        if (queue.keys == 0) continue;
        keys += std::exchange(queue.keys, 0);
        bytes += queue.bytes.size();
        taken.emplace_back().swap(queue.bytes);
    }
    queued_bytes_ -= bytes;
    Lane& lane = lanes_[next_lane_++ % lanes_.size()];
    if (auto waited = wait_for(lane); !waited) return waited;
    lane.outcome =
        std::async(std::launch::async, send_queues, lane.link.get(), std::move(taken), rules_, is_cluster_);
    if (bytes < kLoneBatchBytes) return {};
    auto waited = wait_for(lane);
    lane.link->disconnect();
    return waited;
}

Result<RestoreReport> BatchSender::finish() {
    while (queued_bytes_ != 0)
        if (auto sent = send_next_queues(); !sent) return fail(sent.error());
    for (Lane& lane : lanes_)
        if (auto waited = wait_for(lane); !waited) return fail(waited.error());
    return report_;
}

}  // namespace torc
