// The member functions of RingMove and RingState (ring.h).
#include <algorithm>
#include <map>
#include <set>

#include "cluster/ring/ring.h"

namespace torc {
namespace {

using OwnersByDatacenter = std::map<std::string_view, std::set<NodeId>>;

OwnersByDatacenter token_owners(const RingState& ring, const std::vector<Token>& tokens) {
    OwnersByDatacenter owners;
    for (const Token& token : tokens) owners[ring.member(token.owner)->datacenter].insert(token.owner);
    return owners;
}

bool each_owner_holds_all(const RingState& ring, const std::vector<Token>& tokens, uint32_t factor) {
    return std::ranges::all_of(token_owners(ring, tokens),
                               [&](const auto& datacenter) { return datacenter.second.size() <= factor; });
}

}  // namespace

std::string RingMove::describe() const {
    if (kind == Kind::set_factor)
        return "the replication factor is changing to " + std::to_string(replication_factor);
    return "node " + node_name(subject) + " is joining or leaving";
}

std::string_view move_kind_name(RingMove::Kind kind) {
    constexpr std::string_view kNames[] = {"none", "join", "leave", "replace", "replication-factor"};
    return kNames[static_cast<size_t>(kind)];
}

const RingMember* RingState::member(NodeId id) const {
    const auto found = std::ranges::lower_bound(members, id, {}, &RingMember::id);
    return found != members.end() && found->id == id ? &*found : nullptr;
}

bool RingState::is_spare(NodeId id) const {
    const bool arrives = move && move->adds_owner() && move->subject == id;
    return member(id) != nullptr && !arrives && !holds_tokens(tokens, id);
}

bool RingState::takes_spares(std::string_view datacenter) const {
    return coordinators == Coordinators::one && each_owner_holds_all(*this, tokens, replication_factor) &&
           token_owners(*this, tokens)[datacenter].size() == replication_factor;
}

RingMode RingState::mode() const {
    const bool has_grown = coordinators == Coordinators::grown;
    if (!colocation.is_changing()) {  // a moving key needs transactions
        if (members.empty() || allows_one_group(coordinators)) return RingMode::one;
        if (coordinators == Coordinators::all) return RingMode::all;
        if (coordinators == Coordinators::provisional) return RingMode::provisional;
        if (allows_one_group(Coordinators::one) && !(has_grown && has_spares())) return RingMode::undecided;
    }
    return has_grown ? RingMode::grown : RingMode::sharded;
}

bool RingState::may_switch_to_one() const {
    const RingMode present = mode();
    return present == RingMode::undecided || present == RingMode::provisional;
}

std::string_view RingState::obstacle_to_provisional() const {
    if (has_several_datacenters()) return "it has several datacenters";
    if (!allows_one_group(Coordinators::one)) return "it has more nodes than replicas";
    return linearizable.empty() ? "" : "it has linearizable keys";
}

bool RingState::has_several_datacenters() const {
    return std::ranges::adjacent_find(members, std::not_equal_to(), &RingMember::datacenter) != members.end();
}

bool RingState::has_spares() const {
    return std::ranges::any_of(members, [this](const RingMember& each) { return is_spare(each.id); });
}

bool RingState::allows_one_group(Coordinators setting) const {
    return setting == Coordinators::one && !members.empty() &&
           each_owner_holds_all(*this, tokens, replication_factor) &&
           (!move || each_owner_holds_all(*this, move->tokens, next_factor()));
}

Result<void> RingState::check_coordinators(Coordinators setting) const {
    if (coordinators != Coordinators::grown || setting != Coordinators::one || allows_one_group(setting))
        return {};
    return fail(ErrorKind::invalid,
                "one coordinator needs every node to hold every key; drain the ring to replication-factor "
                "nodes first");
}

std::string RingState::describe_switch() const {
    if (announces_rules()) return std::string(kKeysAreMoving);
    return std::string(next_swap ? "a SWAPDB is in progress" : kLevelSwitchUnderWay);
}

bool RingState::regroups_with(Coordinators setting) const {
    return !linearizable.empty() && has_one_group != allows_one_group(setting);
}

}  // namespace torc
