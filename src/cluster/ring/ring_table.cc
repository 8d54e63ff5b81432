#include <algorithm>
#include <set>
#include <utility>

#include "cluster/ring/placement.h"
#include "cluster/ring/ring.h"
#include "cluster/ring/token_allocator.h"

namespace torc {
namespace {

/// How many nodes have tokens.
size_t holders_of(const std::vector<Token>& tokens) {
    std::set<NodeId> holders;
    for (const Token& token : tokens) holders.insert(token.owner);
    return holders.size();
}

}  // namespace

RingTable::RingTable(RingState state)
    : state_(std::move(state)), traits_(mode_row(state_.mode()).traits), owners_{}, next_owners_{}, walks_{} {
    nodes_.reserve(kShards * (state_.members.size() + (state_.move ? state_.next_factor() : 0)));
    place(state_.tokens, state_.replication_factor, owners_, &walks_);
    next_owners_ = owners_;
    if (state_.move) place(state_.move->tokens, state_.next_factor(), next_owners_, nullptr);
    traits_.has_one_coordinator |= have_one_order(owners_) && have_one_order(next_owners_);
    traits_.acts_as_one_server |= traits_.has_one_coordinator || state_.coordinators == Coordinators::grown;
    is_regrouping_ = state_.level_switch && state_.regroups_with(state_.level_switch->coordinators);
    for (const RingMember& member : state_.members) shares_.push_back({member.id, {}, {}});
    const auto share_of = [this](NodeId id) { return std::ranges::lower_bound(shares_, id, {}, &Share::id); };
    for (unsigned shard = 0; shard < kShards; ++shard) {
        for (const NodeId id : slice(owners_[shard])) share_of(id)->owned.set(shard);
        for (const NodeId id : slice(next_owners_[shard])) share_of(id)->next_owned.set(shard);
    }
}

void RingTable::place(const std::vector<Token>& tokens, uint32_t replication_factor, Lists& owners,
                      Lists* walks) {
    // Spares are no fallbacks: with them, both sides of a partition could acknowledge writes.
    std::vector<RingMember> members = state_.members;
    if (walks != nullptr)
        std::erase_if(members, [this](const RingMember& member) { return state_.is_spare(member.id); });
    RingPlacement placement(members, tokens, replication_factor);
    const bool wants_one = state_.coordinators == Coordinators::one || traits_.is_provisional;
    bool like_the_first = false;
    for (unsigned shard = 0; shard < kShards; ++shard) {
        if (like_the_first) {
            owners[shard] = owners[0];
            if (walks != nullptr) (*walks)[shard] = (*walks)[0];
            continue;
        }
        const auto first = static_cast<uint32_t>(nodes_.size());
        owners[shard] = {first, placement.append(shard, walks != nullptr, nodes_)};
        if (walks != nullptr) (*walks)[shard] = {first, static_cast<uint32_t>(nodes_.size()) - first};
        if (walks != nullptr && state_.coordinators == Coordinators::grown) (*walks)[shard] = owners[shard];
        // Where all hold everything, any order will do.
        if (shard == 0) like_the_first = wants_one && owners[0].count == holders_of(tokens);
    }
}

bool RingTable::have_one_order(const Lists& lists) const {
    return std::ranges::all_of(
        lists, [&](const Slice& list) { return std::ranges::equal(slice(list), slice(lists[0])); });
}

const RingTable::Share& RingTable::share(NodeId id) const {
    static const Share none;
    const auto at = std::ranges::lower_bound(shares_, id, {}, &Share::id);
    return at != shares_.end() && at->id == id ? *at : none;
}

NodeId RingTable::first_owner(ShardId shard, std::string_view datacenter) const {
    const std::span<const NodeId> all = owners(shard);
    const auto local = std::ranges::find_if(all, [&](NodeId id) {
        const RingMember* const member = state_.member(id);
        return member != nullptr && member->datacenter == datacenter;
    });
    return local != all.end() ? *local : all.empty() ? 0 : all.front();
}

KeyLevel RingTable::level_of(std::string_view key) const {
    const bool is_linearizable = state_.linearizable.covers(key);
    if (const auto& next = state_.level_switch) {
        if (next->keys.covers(key) != is_linearizable) return KeyLevel::switching;
        if (is_linearizable && is_regrouping_) return KeyLevel::switching;
    }
    return is_linearizable ? KeyLevel::linearizable : KeyLevel::leaderless;
}

bool RingTable::owns(NodeId id, ShardId shard) const {
    return std::ranges::find(owners(shard), id) != owners(shard).end();
}

bool RingTable::will_own(NodeId id, ShardId shard) const {
    return std::ranges::find(next_owners(shard), id) != next_owners(shard).end();
}

Copies RingTable::rank(std::span<const NodeId> owners, NodeId id) const {
    const auto at = std::ranges::find(owners, id);
    const RingMember* const member = state_.member(id);
    if (at == owners.end() || member == nullptr) return kAllOwners;
    return static_cast<Copies>(std::count_if(owners.begin(), at, [&](NodeId before) {
        return state_.member(before)->datacenter == member->datacenter;
    }));
}

Copies RingTable::rank(NodeId id, ShardId shard) const {
    const Copies now = rank(owners(shard), id);
    return state_.move ? std::min(now, rank(next_owners(shard), id)) : now;
}

std::vector<ShardId> RingTable::gained(NodeId id) const {
    std::vector<ShardId> shards;
    for_each_shard(next_owned(id) & ~owned(id), [&](ShardId shard) { shards.push_back(shard); });
    return shards;
}

}  // namespace torc
