// Collects what the RuleLearner needs from all workers of a node, one window of time after another.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace torc {

/// The keys of one transaction, as clients name them, with the bytes of their values.
using SampledKeys = std::map<std::string, uint64_t>;

struct SampleWindow {
    std::vector<SampledKeys> samples;  // of the first transactions
    uint64_t transactions = 0;
};

/// For some prefixes, the uses of their keys by commands that aren't transactions.
using PrefixUses = std::map<std::string, std::atomic<uint64_t>, std::less<>>;

class TransactionSampler {
  public:
    static constexpr size_t kMaxSamples = 1024, kMaxKeysPerSample = 64;

    /// Counts a transaction. Returns true if its keys should be added.
    bool count() { return transactions_.fetch_add(1, std::memory_order_relaxed) < kMaxSamples; }
    void add(SampledKeys keys) {
        const std::lock_guard guard(mutex_);
        samples_.push_back(std::move(keys));
    }
    SampleWindow end_window() {
        const std::lock_guard guard(mutex_);
        return {std::exchange(samples_, {}), transactions_.exchange(0)};
    }

    /// The counters that workers add to. Null if no prefix is of interest.
    std::shared_ptr<PrefixUses> prefix_uses() const {
        const std::lock_guard guard(mutex_);
        return prefix_uses_;
    }
    void set_prefix_uses(std::shared_ptr<PrefixUses> uses) {
        const std::lock_guard guard(mutex_);
        prefix_uses_ = std::move(uses);
    }

  private:
    std::atomic<uint64_t> transactions_{0};
    mutable std::mutex mutex_;
    std::vector<SampledKeys> samples_;
    std::shared_ptr<PrefixUses> prefix_uses_;
};

}  // namespace torc
