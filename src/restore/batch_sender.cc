#include "restore/batch_sender.h"

#include <utility>

namespace torc {
namespace {

constexpr size_t kSenderLanes = 3;
constexpr size_t kBatchKeys = 4000, kBatchBytes = 2 << 20;

}  // namespace

BatchSender::BatchSender(const TargetAccess& access, const WriteRules& rules, bool is_cluster)
    : rules_(rules), is_cluster_(is_cluster), lanes_(kSenderLanes) {
    for (Lane& lane : lanes_) lane.link = std::make_unique<TargetLink>(access);
}

Result<void> BatchSender::add(unsigned db, std::string_view key, PastValue value) {
    ++collected_keys_;
    collected_bytes_ += key.size() + value.bytes.size();
    KeyBatch& batch = collected_[db];
    batch.db = db;
    batch.keys.push_back({std::string(key), std::move(value)});
    return collected_keys_ < kBatchKeys && collected_bytes_ < kBatchBytes ? Result<void>() : send_collected();
}

Result<void> BatchSender::wait_for(Lane& lane) {
    if (!lane.outcome.valid()) return {};
    const Result<RestoreReport> outcome = lane.outcome.get();
    if (!outcome) return fail(outcome.error());
    report_.add(*outcome);
    return {};
}

Result<void> BatchSender::send_collected() {
    collected_keys_ = collected_bytes_ = 0;
    Lane& lane = lanes_[next_lane_++ % lanes_.size()];
    if (auto waited = wait_for(lane); !waited) return waited;
    auto send = [link = lane.link.get(), rules = rules_, is_cluster = is_cluster_,
                 batches = std::exchange(collected_, {})]() -> Result<RestoreReport> {
        RestoreReport sum;
        for (const auto& [db, batch] : batches) {
            auto report = rules.is_dry_run ? compare_batch(*link, batch, rules)
                                           : write_batch(*link, batch, rules, is_cluster);
            if (!report) return report;
            sum.add(*report);
        }
        return sum;
    };
    lane.outcome = std::async(std::launch::async, std::move(send));
    return {};
}

Result<RestoreReport> BatchSender::finish() {
    if (auto sent = send_collected(); !sent) return fail(sent.error());
    for (Lane& lane : lanes_)
        if (auto waited = wait_for(lane); !waited) return fail(waited.error());
    return report_;
}

}  // namespace torc
