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

struct TransactionSample {
    SampledKeys keys;
    bool finds_keys = false;  // it runs a script that has ever used undeclared keys
};

struct SampleWindow {
    std::vector<TransactionSample> samples;  // of the first transactions
    uint64_t transactions = 0;

    /// Scales a count in the samples up to all transactions. There must be a sample.
    uint64_t estimate(uint64_t sampled) const { return sampled * transactions / samples.size(); }
};

/// For some namespaces (key_namespace.h), the uses of their keys by commands that aren't transactions.
using PrefixUses = std::map<std::string, std::atomic<uint64_t>, std::less<>>;

class TransactionSampler {
  public:
    /// A window takes samples until it has either maximum. Learning from them stalls a worker.
    static constexpr size_t kMaxSamples = 1024, kMaxKeys = 32'768;
    static constexpr size_t kMaxKeysPerSample = 256;

    /// Counts a transaction on so many keys. Returns true if it should be added.
    bool count(size_t keys) {
        return transactions_.fetch_add(1, std::memory_order_relaxed) < kMaxSamples &&
               keys_.fetch_add(keys, std::memory_order_relaxed) < kMaxKeys;
    }
    void add(TransactionSample sample) {
        const std::lock_guard guard(mutex_);
        samples_.push_back(std::move(sample));
    }
    SampleWindow end_window() {
        const std::lock_guard guard(mutex_);
        keys_ = 0;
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
    std::atomic<uint64_t> transactions_{0}, keys_{0};
    mutable std::mutex mutex_;
    std::vector<TransactionSample> samples_;
    std::shared_ptr<PrefixUses> prefix_uses_;
};

}  // namespace torc
