#include "cluster/ring/token_search.h"

#include <algorithm>
#include <limits>
#include <numeric>

#include "base/check.h"

namespace torc {
namespace {

// The price of moving a replica that needn't move, in squares of a replica too many or too few. Measured with
// bench/ring_balance.cc up to 32 nodes: 6 moves up to 1.19 of a joiner's ideal share, and 10 moves 1.10.
constexpr int64_t kMovePrice = 10;
// How much a first replica too many counts beside a replica too many. A token is one of the former and
// `replication_factor` of the latter. With 1, five nodes are not always balanced in the largest blocks.
constexpr int64_t kPrimaryWeight = 3;
constexpr int64_t kSquare = kShareUnit * kShareUnit;
constexpr int64_t kCostUnit = 64;
// A few hundred milliseconds. Only circles with very unequal weights or racks come near.
constexpr int64_t kWork = 100'000'000;

/// Spreads ties over the circle, so that a node's tokens don't stand together.
uint64_t mix(uint64_t place, uint64_t node) {
    uint64_t z = place * 0x9e3779b97f4a7c15ULL + node * 0xd1b54a32d192ed03ULL + 1;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ULL;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebULL;
    return z ^ (z >> 31);
}

std::vector<LocalNode> places_of(const Circle& circle, unsigned block) {
    std::vector<LocalNode> places;
    for (unsigned shard = 0; shard < kShards; shard += block) places.push_back(circle[shard]);
    return places;
}

}  // namespace

TokenSearch::TokenSearch(const Circle& before, const Circle& start, std::span<const uint16_t> racks,
                         std::span<const FairShare> shares, uint32_t replication_factor, unsigned block)
    : block_(block),
      places_(kShards / block),
      circle_(places_of(start, block)),
      racks_(racks),
      shares_(shares),
      rule_(circle_, racks, replication_factor),
      replicas_(rule_.replicas()),
      reach_(places_),
      held_(racks.size()),
      tokens_(racks.size()),
      change_(racks.size()),
      scratch_(replicas_),
      work_left_(kWork / block) {
    const std::vector<LocalNode> places_before = places_of(before, block);
    PlacementRule rule_before(places_before, racks, replication_factor);
    replicas_before_ = rule_before.replicas();
    before_.resize(size_t{places_} * replicas_before_);
    lists_.resize(size_t{places_} * replicas_);
    for (unsigned place = 0; place < places_; ++place) {
        rule_before.pick(places_before, place, before_.data() + size_t{place} * replicas_before_);
        reach_[place] = static_cast<uint16_t>(rule_.pick(circle_, place, list(place)));
        for (unsigned rank = 0; rank < replicas_; ++rank) ++held_[list(place)[rank]];
        ++tokens_[circle_[place]];
    }
    int64_t sum = 0;
    int64_t sharing = 0;
    for (const FairShare& share : shares) {
        sum += share.replicas;
        sharing += share.replicas > 0;
    }
    for (const FairShare& share : shares)
        relative_.push_back(kCostUnit * (sum / sharing) / std::max<int64_t>(share.replicas, 1));
}

int64_t TokenSearch::cost(LocalNode node, int64_t replicas, int64_t primaries) const {
    const FairShare& share = shares_[node];
    const int64_t too_many = replicas * kShareUnit - share.replicas / block_;
    const int64_t too_often = primaries * kShareUnit - share.primaries / block_;
    return (too_many * too_many + kPrimaryWeight * too_often * too_often) * relative_[node];
}

unsigned TokenSearch::strangers(unsigned place, const LocalNode* list) const {
    const LocalNode* before = before_.data() + size_t{place} * replicas_before_;
    unsigned count = 0;
    for (unsigned rank = 0; rank < replicas_; ++rank)
        count += std::find(before, before + replicas_before_, list[rank]) == before + replicas_before_;
    return count;
}

template <class Visit>
void TokenSearch::for_each_reaching(unsigned place, Visit&& visit) {
    // Lists that begin further back look less far beyond, so the first that doesn't get here ends it.
    for (unsigned back = 0; back < places_; ++back) {
        const unsigned from = steps_back(place, back);
        if (reach_[from] <= back) return;
        visit(from);
    }
}

void TokenSearch::find_effect(unsigned place, LocalNode node, Effect& effect) {
    const LocalNode present = circle_[place];
    circle_[place] = node;
    effect.known = true;
    effect.moved = 0;
    effect.replicas.clear();
    unsigned back = 0, beyond = 1;  // how far it looks from the place
    const auto change = [&](LocalNode whose, int64_t by) {
        if (change_[whose] == 0) effect.replicas.emplace_back(whose, 0);
        change_[whose] += by;
    };
    for_each_reaching(place, [&](unsigned from) {
        const unsigned looked_at = rule_.pick(circle_, from, scratch_.data());
        work_left_ -= looked_at;
        back = steps_back(place, from);
        beyond = std::max({beyond, looked_at - std::min(looked_at, back), reach_[from] - back});
        const LocalNode* now = list(from);
        if (std::equal(now, now + replicas_, scratch_.data())) return;
        effect.moved += static_cast<int64_t>(strangers(from, scratch_.data())) - strangers(from, now);
        for (unsigned rank = 0; rank < replicas_; ++rank) {
            if (now[rank] == scratch_[rank]) continue;
            change(now[rank], -1);
            change(scratch_[rank], 1);
        }
    });
    circle_[place] = present;
    // A node may be there several times, when its changes added up to 0 in between.
    for (auto& [whose, by] : effect.replicas) by = std::exchange(change_[whose], 0);
    // The first list further back that doesn't get here may do so when tokens at its way change.
    back = std::min(back + 1, places_ - 1);
    effect.first = steps_back(place, back);
    effect.end = effect.first + std::min(back + beyond, places_);
}

int64_t TokenSearch::price(unsigned place, LocalNode node, const Effect& effect) const {
    const LocalNode present = circle_[place];
    constexpr int64_t kOneMove = kMovePrice * kSquare * kCostUnit;
    int64_t sum = effect.moved * kOneMove;
    bool node_done = false, present_done = false;
    const auto add = [&](LocalNode whose, int64_t by) {
        // A token is one first replica, wherever it lies.
        const int64_t first = whose == node ? 1 : whose == present ? -1 : 0;
        sum += cost(whose, held_[whose] + by, tokens_[whose] + first) -
               cost(whose, held_[whose], tokens_[whose]);
        // The price of its moves leaves a joiner a few places short, which matters if those are blocks.
        if (whose == joiner_ && block_ > 1) sum -= by * kOneMove;
        node_done |= whose == node;
        present_done |= whose == present;
    };
    for (const auto& [whose, by] : effect.replicas)
        if (by != 0) add(whose, by);
    if (!node_done) add(node, 0);
    if (!present_done) add(present, 0);
    return sum;
}

void TokenSearch::commit(unsigned place, LocalNode node) {
    --tokens_[circle_[place]];
    ++tokens_[node];
    circle_[place] = node;
    for_each_reaching(place, [&](unsigned from) {
        LocalNode* now = list(from);
        for (unsigned rank = 0; rank < replicas_; ++rank) --held_[now[rank]];
        reach_[from] = static_cast<uint16_t>(rule_.pick(circle_, from, now));
        for (unsigned rank = 0; rank < replicas_; ++rank) ++held_[now[rank]];
    });
}

void TokenSearch::give(LocalNode node, unsigned count) {
    joiner_ = node;
    // Each token given away changes few of them.
    std::vector<Effect> effects(places_);
    while (tokens_[node] < count) {
        int64_t best = std::numeric_limits<int64_t>::max();
        uint64_t best_tie = 0;
        unsigned where = places_;
        for (unsigned place = 0; place < places_; ++place) {
            const LocalNode present = circle_[place];
            if (present == node || tokens_[present] == 1) continue;
            Effect& effect = effects[place];
            if (!effect.known && work_left_ > 0) find_effect(place, node, effect);
            const int64_t now = effect.known ? price(place, node, effect) : 0;
            const uint64_t tie = mix(place, node);
            if (now > best || (now == best && tie > best_tie)) continue;
            best = now;
            best_tie = tie;
            where = place;
        }
        if (where == places_) return;
        commit(where, node);
        for (Effect& effect : effects)
            if (effect.depends_on(where, places_)) effect.known = false;
    }
}

bool TokenSearch::settle_one(unsigned place) {
    const LocalNode present = circle_[place];
    if (tokens_[present] == 1 || work_left_ <= 0) return false;
    int64_t best = 0;
    LocalNode to = present;
    Effect effect;
    for (LocalNode node = 0; node < racks_.size(); ++node) {
        if (node == present || shares_[node].replicas == 0) continue;
        find_effect(place, node, effect);
        const int64_t now = price(place, node, effect);
        if (now >= best) continue;
        best = now;
        to = node;
    }
    if (to == present) return false;
    commit(place, to);
    return true;
}

void TokenSearch::settle(std::span<const ShardId> shards) {
    std::vector<unsigned> order;
    for (const ShardId shard : shards)
        if (shard % block_ == 0) order.push_back(shard / block_);
    std::ranges::sort(order, {}, [&](unsigned place) { return mix(place, shards.size()); });
    for (bool better = true; better && work_left_ > 0;) {
        better = false;
        for (const unsigned place : order) better |= settle_one(place);
    }
}

void TokenSearch::settle_all() {
    std::vector<ShardId> all(kShards);
    std::iota(all.begin(), all.end(), ShardId{0});
    settle(all);
}

Circle TokenSearch::circle() const {
    Circle circle;
    for (unsigned shard = 0; shard < kShards; ++shard) circle[shard] = circle_[shard / block_];
    return circle;
}

bool TokenSearch::is_balanced_within(int64_t percent) const {
    const auto is_within = [&](int64_t places, int64_t share) {
        return places * block_ * kShareUnit * 100 <= share * (100 + percent);
    };
    for (LocalNode node = 0; node < shares_.size(); ++node)
        if (!is_within(held_[node], shares_[node].replicas) ||
            !is_within(tokens_[node], shares_[node].primaries))
            return false;
    return true;
}

int64_t TokenSearch::moved_replicas() const {
    int64_t moved = 0;
    for (unsigned place = 0; place < places_; ++place)
        moved += strangers(place, lists_.data() + size_t{place} * replicas_);
    return moved * block_;
}

}  // namespace torc
