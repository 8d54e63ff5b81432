// The member functions of RingState (ring.h).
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

bool each_owner_holds_all(const RingState& ring, const std::vector<Token>& tokens) {
    return std::ranges::all_of(token_owners(ring, tokens), [&](const auto& datacenter) {
        return datacenter.second.size() <= ring.replication_factor;
    });
}

}  // namespace

const RingMember* RingState::member(NodeId id) const {
    const auto found = std::ranges::lower_bound(members, id, {}, &RingMember::id);
    return found != members.end() && found->id == id ? &*found : nullptr;
}

bool RingState::is_spare(NodeId id) const {
    const bool arrives = move && move->kind != RingMove::Kind::leave && move->subject == id;
    return member(id) != nullptr && !arrives && !holds_tokens(tokens, id);
}

bool RingState::takes_spares(std::string_view datacenter) const {
    return coordinators == Coordinators::one && each_owner_holds_all(*this, tokens) &&
           token_owners(*this, tokens)[datacenter].size() == replication_factor;
}

bool RingState::may_switch() const {
    return coordinators == Coordinators::automatic && allows_one_group(Coordinators::one);
}

bool RingState::allows_one_group(Coordinators setting) const {
    return setting == Coordinators::one && !members.empty() && each_owner_holds_all(*this, tokens) &&
           (!move || each_owner_holds_all(*this, move->tokens));
}

bool RingState::regroups_with(Coordinators setting) const {
    return !linearizable.empty() && has_one_group != allows_one_group(setting);
}

}  // namespace torc
