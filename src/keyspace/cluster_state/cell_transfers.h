// The large cells in transit between this node and its peers. Without this list each I/O thread would send
// its own copy.
//
// Thread rule: safe from any thread; a claim belongs to one.
#pragma once

#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/wire/node_id.h"

namespace torc {

class CellTransfers {
    using Claimed = std::set<std::pair<NodeId, std::string>>;

  public:
    class Claim {
      public:
        Claim() = default;
        Claim(const Claim&) = delete;
        Claim& operator=(const Claim&) = delete;
        ~Claim() { release(); }

        /// The object must hold no claim yet. Returns false if the transfer is claimed already.
        bool take(CellTransfers& all, NodeId peer, std::string_view key) {
            const std::lock_guard guard(all.mutex_);
            const auto [place, is_new] = all.claimed_.emplace(peer, key);
            if (!is_new) return false;
            all_ = &all;
            place_ = place;
            return true;
        }
        void release() {
            if (all_ == nullptr) return;
            const std::lock_guard guard(all_->mutex_);
            std::exchange(all_, nullptr)->claimed_.erase(place_);
        }
        explicit operator bool() const { return all_ != nullptr; }

      private:
        CellTransfers* all_ = nullptr;
        Claimed::iterator place_;
    };

  private:
    std::mutex mutex_;
    Claimed claimed_;
};

}  // namespace torc
