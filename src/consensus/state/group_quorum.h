// The roles of a group's nodes, and which sets of them may decide. In a joint step a decision needs a
// majority of the owners and one of the next owners.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "consensus/group.h"

namespace torc::consensus {

class GroupQuorum {
  public:
    GroupQuorum() = default;
    explicit GroupQuorum(GroupMembers members) : members_(std::move(members)), replicas_(members_.owners) {
        for (const NodeId node : members_.next_owners) {
            if (!has(replicas_, node)) replicas_.push_back(node);
        }
        members_.is_joint = members_.is_joint && !members_.next_owners.empty();
        voters_ = members_.is_joint ? replicas_ : members_.owners;
    }

    const GroupMembers& members() const { return members_; }
    uint64_t epoch() const { return members_.epoch; }
    /// Both lists are in the order of preference. Replicas are the voters and the learners.
    const std::vector<NodeId>& voters() const { return voters_; }
    const std::vector<NodeId>& replicas() const { return replicas_; }
    bool is_owner(NodeId node) const { return has(members_.owners, node); }
    bool is_voter(NodeId node) const { return has(voters_, node); }
    bool is_replica(NodeId node) const { return has(replicas_, node); }
    /// True if any two voters form a majority.
    bool decides_in_pairs() const { return !members_.is_joint && voters_.size() <= 3; }

    /// `agrees`: NodeId -> bool.
    bool has_majority(const auto& agrees) const {
        return in_each_set([&](const Nodes& set) { return count(set, agrees) > set.size() / 2; });
    }

    /// The vote of an amnesiac says nothing about what is committed, so it counts only if all agree.
    bool elects(const auto& agrees, const auto& is_amnesiac) const {
        const auto counts = [&](NodeId node) { return agrees(node) && !is_amnesiac(node); };
        return in_each_set([&](const Nodes& set) {
            return count(set, counts) > set.size() / 2 || (!set.empty() && count(set, agrees) == set.size());
        });
    }

    /// True if the voter's copy has nothing that the candidate's lacks. At the zero position a copy consists
    /// of the keys from before the group began, which an amnesiac may have lost. `Copy`: a PreVote or a Vote.
    template <class Copy>
    bool may_vote_for(const Copy& candidate, NodeId voter, const Copy& own) const {
        if (candidate.last.number == 0 && candidate.is_amnesiac && is_owner(voter) && !own.is_amnesiac)
            return false;
        return own.last <= candidate.last;
    }

    /// The highest value that a majority has reached. `value_of`: NodeId -> uint64_t.
    uint64_t reached_by_majority(const auto& value_of) const {
        uint64_t best = 0;
        for (const NodeId voter : voters_) {
            const uint64_t value = value_of(voter);
            if (value > best && has_majority([&](NodeId node) { return value_of(node) >= value; }))
                best = value;
        }
        return best;
    }

  private:
    using Nodes = std::vector<NodeId>;

    static bool has(const Nodes& set, NodeId node) { return std::ranges::find(set, node) != set.end(); }
    static size_t count(const Nodes& set, const auto& test) {
        size_t found = 0;
        for (const NodeId node : set) found += test(node) ? 1 : 0;
        return found;
    }
    bool in_each_set(const auto& test) const {
        return test(members_.owners) && (!members_.is_joint || test(members_.next_owners));
    }

    GroupMembers members_;
    Nodes replicas_, voters_;
};

}  // namespace torc::consensus
