// Looks for a better circle by giving one token at a time to another node.
//
// A circle costs the squares of what nodes hold (as replicas, and as first replicas) beside their fair share,
// relative to it, and a price for each replica that isn't where it was. What giving one token away does to
// that is found from the few preference lists that reach the token. All arithmetic is on integers, ties are
// broken by a hash of the place, and work is bounded by counting, not by a clock: the answer is a function of
// the arguments. Only token_allocator.cc uses this.
//
// The search sees a block of neighbouring shards as one place, with one token and one preference list.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "cluster/ring/fair_share.h"
#include "cluster/ring/placement.h"

namespace torc {

class TokenSearch {
  public:
    /// `before` is where replicas are now; the search begins at `start`. How many replicas a shard has, and
    /// on how many racks, must not depend on nodes that have no token in `start`. Nodes whose fair share is
    /// nothing get no tokens. `block` is the number of shards in a place, a power of two. All shards of a
    /// place have the same token in `start`, and the same replicas in `before`.
    TokenSearch(const Circle& before, const Circle& start, std::span<const uint16_t> racks,
                std::span<const FairShare> shares, uint32_t replication_factor, unsigned block);

    /// Gives `node`, which held nothing before, the token that costs least until it has `count`.
    void give(LocalNode node, unsigned count);
    /// Gives the token of each place that begins at one of `shards` in turn to the node where it costs least,
    /// until none moves any more.
    void settle(std::span<const ShardId> shards);
    /// The same for all tokens.
    void settle_all();

    Circle circle() const;
    /// True if no node holds, or comes first in, more than `percent` above its fair share.
    bool is_balanced_within(int64_t percent) const;
    /// How many replicas of shards aren't where they were.
    int64_t moved_replicas() const;

  private:
    /// The change to the preference lists if a node got the token of a place. It doesn't depend on loads.
    struct Effect {
        bool known = false;
        int64_t moved = 0;                                    // replicas that aren't where they were
        std::vector<std::pair<LocalNode, int64_t>> replicas;  // who would hold more or fewer of them
        unsigned first = 0, end = 0;  // it depends on these places' tokens; beyond the last: round the circle
        bool depends_on(unsigned place, unsigned places) const {
            return (place >= first && place < end) || place + places < end;
        }
    };
    int64_t cost(LocalNode node, int64_t replicas, int64_t primaries) const;
    void find_effect(unsigned place, LocalNode node, Effect& effect);
    /// Returns the rise in cost if `node` got the token of `place`, with this effect.
    int64_t price(unsigned place, LocalNode node, const Effect& effect) const;
    void commit(unsigned place, LocalNode node);
    bool settle_one(unsigned place);
    /// Calls visit(k) for every place k whose list depends on the token at `place`.
    template <class Visit>
    void for_each_reaching(unsigned place, Visit&& visit);
    LocalNode* list(unsigned place) { return lists_.data() + size_t{place} * replicas_; }
    unsigned strangers(unsigned place, const LocalNode* list) const;
    unsigned steps_back(unsigned place, unsigned steps) const { return (place - steps) & (places_ - 1); }

    unsigned block_;
    unsigned places_;
    std::optional<LocalNode> joiner_;
    std::vector<LocalNode> circle_;  // by place
    std::span<const uint16_t> racks_;
    std::span<const FairShare> shares_;
    PlacementRule rule_;
    unsigned replicas_ = 0;
    unsigned replicas_before_ = 0;
    std::vector<int64_t> relative_;  // by node: how much its squares count, by the size of its share

    std::vector<LocalNode> before_;   // lists at the start of the search
    std::vector<LocalNode> lists_;    // of circle_
    std::vector<uint16_t> reach_;     // how far the list of each place looks
    std::vector<int64_t> held_;       // by node: replicas of places
    std::vector<int64_t> tokens_;     // by node: also the places it is first replica of
    std::vector<int64_t> change_;  // by node: scratch of find_effect(), all 0 between its calls
    std::vector<LocalNode> scratch_;
    int64_t work_left_ = 0;  // list entries it may still look at
};

}  // namespace torc
