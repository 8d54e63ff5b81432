// The executors for those merges and reads of peers that can't be served at once. Each link has eight, chosen
// by shard, so that a key that must come from the disk holds up few others.
//
// Thread rule: the worker's thread.
#pragma once

#include <array>
#include <boost/unordered/unordered_flat_map.hpp>
#include <memory>
#include <utility>

#include "node/peers/bus_executor.h"
#include "node/peers/peer_links.h"

namespace torc {

class LinkExecutors {
  public:
    explicit LinkExecutors(MakeExecutor make_executor) : make_executor_(std::move(make_executor)) {}

    BusExecutor& get(const PeerLink& link, ShardId shard) {
        std::unique_ptr<BusExecutor>& executor = by_link_[link.number][shard % kPerLink];
        if (executor == nullptr) executor = make_executor_();
        return *executor;
    }
    /// Null if the executor was never needed.
    const BusExecutor* find(const PeerLink& link, ShardId shard) const {
        const auto found = by_link_.find(link.number);
        return found == by_link_.end() ? nullptr : found->second[shard % kPerLink].get();
    }
    void on_link_down(LinkNumber link) { by_link_.erase(link); }
    void clear() { by_link_.clear(); }

    /// As BusExecutor::has_moving_fetch(), for any of them.
    bool has_moving_fetch() {
        bool found = false;
        for (const auto& [link, executors] : by_link_)
            for (const auto& executor : executors)
                found |= executor != nullptr && executor->has_moving_fetch();
        return found;
    }
    /// Makes each executor keep `mark` until its present requests are answered.
    void keep_until_done(const std::shared_ptr<void>& mark) {
        for (const auto& [link, executors] : by_link_)
            for (const auto& executor : executors)
                if (executor != nullptr) executor->keep_until_answered(mark);
    }

  private:
    static constexpr size_t kPerLink = 8;

    const MakeExecutor make_executor_;
    boost::unordered_flat_map<LinkNumber, std::array<std::unique_ptr<BusExecutor>, kPerLink>> by_link_;
};

}  // namespace torc
