// Feeds the RuleLearner with this node's transactions, and asks the ring for the rules that it finds.
//
// Thread rule: the worker's thread. All workers sample and count, and the first one learns.
#pragma once

#include "keyspace/workspace/fetched_data.h"
#include "node/transactions/watched_keys.h"
#include "transaction/rule_learner.h"

namespace torc {

/// For a transaction that has found all its keys. `watched` may be null. `finds_keys`: it runs a script that
/// has used undeclared keys.
void sample_transaction(const ExecutorParts& parts, const FetchedData& fetched, const WatchedKeys* watched,
                        bool finds_keys);

class RuleProposer {
  public:
    explicit RuleProposer(ExecutorParts& parts) : parts_(parts) {}

    void on_timer();
    /// While this is true, each command that isn't a transaction must be counted.
    bool counts_commands() const { return uses_ != nullptr; }
    void count_ordinary_command(const RouteInput& in) const;

  private:
    using PrefixBytes = std::map<std::string, uint64_t, std::less<>>;

    void end_window();
    void propose(ColocationEdit edit);
    std::optional<uint64_t> max_bytes_of_cached_prefix() const;
    std::vector<RulePattern> outgrown_prefixes() const;
    PrefixBytes bytes_of_prefixes() const;

    ExecutorParts& parts_;
    std::shared_ptr<PrefixUses> uses_;
    RuleLearner learner_;
    int64_t window_end_ms_ = 0;
    bool is_window_spoiled_ = false;  // the rules were changing
    int64_t proposed_ms_ = 0, pause_ms_ = 0;
};

}  // namespace torc
