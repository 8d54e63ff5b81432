#include "node/leaderless/quorum/read_quorum.h"

namespace torc {

ReadQuorum::ReadQuorum(const ShardPlan& plan, Terms terms)
    : Quorum(plan, terms.level, false), plan_(&plan), terms_(terms) {
    if (plan.self_owns()) count(static_cast<size_t>(plan.self));
}

void ReadQuorum::discount_own_copy() {
    own_damaged_ = true;
    // Any one of the others may have missed what this node alone acknowledged with another.
    if (terms_.level == Consistency::one) terms_.level = Consistency::quorum;
    Quorum others(*plan_, terms_.level, false);
    for (size_t place = 0; place < plan_->replicas.size(); ++place)
        if (counted(place) && !plan_->replicas[place].self) others.count(place);
    Quorum::operator=(others);
}

void ReadQuorum::add_former(NodeId node, size_t replicas) {
    if (!awaits_former(node)) former_.push_back(node);
    former_minority_ = std::min(former_minority_, replicas / 2);
}

bool ReadQuorum::finds_earlier_writes() const {
    if (!own_damaged_ || met()) return met() && overlaps_former_quorums();
    for (size_t place = 0; place < plan_->owners; ++place)
        if (!plan_->replicas[place].self && !counted(place)) return false;
    return answers() > 0 && overlaps_former_quorums();
}

/// A write from before the switch reached a majority of the replicas of that time. Each of those is still a
/// replica, is awaited, or has handed the write to all present replicas. So a minority may be silent.
bool ReadQuorum::overlaps_former_quorums() const {
    if (!lacks_former()) return true;
    size_t silent = former_.size();
    for (size_t place = 0; place < plan_->owners; ++place)
        if (!counted(place) && !awaits_former(plan_->replicas[place].id)) ++silent;
    return silent <= former_minority_ && terms_.level != Consistency::all && !own_damaged_;
}

/// A read may show an unacknowledged write, which the next replicas must not miss. The move may also have
/// ended unnoticed. A sloppy read ignores new replicas that are down, since they have to catch up again.
bool ReadQuorum::overlaps_next_quorums() const {
    const auto stays = [](const Replica& replica) { return replica.owner && replica.next_owner; };
    if (terms_.level == Consistency::one || own_damaged_) return true;
    if (std::ranges::all_of(plan_->replicas, stays)) return true;
    if (terms_.level == Consistency::all) return has_all_next_replicas();
    // This level must also find a write that has only one datacenter's majority.
    const bool is_split = terms_.level == Consistency::each_quorum;
    const Quorum next = after_move(*plan_, terms_.level);
    return std::ranges::all_of(plan_->replicas, [&](const Replica& member) {
        Quorum unanswered = next, new_and_down = next;
        for (size_t place = 0; place < plan_->replicas.size(); ++place) {
            const Replica& replica = plan_->replicas[place];
            const bool is_elsewhere = is_split && replica.datacenter != member.datacenter;
            if (is_elsewhere || !counted(place)) unanswered.count(place);
            if (is_elsewhere || (!replica.owner && !replica.usable)) new_and_down.count(place);
        }
        return !member.next_owner || !unanswered.met() || (terms_.sloppy && new_and_down.met());
    });
}

/// A write at level `one` may have reached any one of them.
bool ReadQuorum::has_all_next_replicas() const {
    for (size_t place = 0; place < plan_->replicas.size(); ++place) {
        const Replica& replica = plan_->replicas[place];
        const bool is_ignored = terms_.sloppy && !replica.owner && !replica.usable;
        if (replica.next_owner && !counted(place) && !is_ignored) return false;
    }
    return true;
}

}  // namespace torc
