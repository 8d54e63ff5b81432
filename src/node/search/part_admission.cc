#include "node/search/part_admission.h"

#include <algorithm>

#include "node/routing/walk_admission.h"

namespace torc {
namespace {

constexpr std::string_view kSearchLacksLeader =
    "NOREPLICAS some linearizable keys of the index have no leader that a majority confirms";

}  // namespace

Routed PartAdmission::admit(const RouteInput& in, const IndexDefinition& index, const ShardSet& shards) {
    const bool has_run = in.client.fetch.search != nullptr;
    if (!has_run && !peers_.plans.is_alone()) {
        if (const Routed routed = admit_forwarded_walk(peers_, in, shards); routed != Routed::here)
            return routed;
        if (needs_whole_copies(peers_, in.client, in.spec()))
            if (const Routed routed = keys_.catch_up_for_walk(in, shards); routed != Routed::here)
                return routed;
    }
    if ((shards & ~peers_.plans.ring().owned(peers_.cluster.self)).any())
        return in.refuse("NOREPLICAS some keys have just moved to other nodes");
    if (moves_documents(index))
        return in.refuse("TRYAGAIN Keys that the index covers are moving to other slots");
    if (peers_.plans.ring().state().level_switch) return in.refuse(kKeyIsSwitching);
    if (peers_.plans.is_alone() || !covers_linearizable_keys(index)) return Routed::here;
    return has_run ? confirm_terms(in) : note_terms(in, shards);
}

/// The parts could count a moving key twice or never. All members know of a move before its first key moves.
bool PartAdmission::moves_documents(const IndexDefinition& index) const {
    const Colocation& colocation = peers_.plans.ring().state().colocation;
    if (!colocation.is_changing()) return false;
    const std::shared_ptr<KeptIndex> kept = indexer_.current()->find(index.name);
    const auto has_moving_rule = [&](const ColocationRules& rules, const ColocationRules& others) {
        return std::ranges::any_of(rules.all(), [&](const ColocationRule& rule) {
            return !std::ranges::contains(others.all(), rule) &&
                   (kept == nullptr || kept->may_hold(rule.keys));
        });
    };
    return has_moving_rule(colocation.rules, colocation.other) ||
           has_moving_rule(colocation.other, colocation.rules);
}

bool PartAdmission::covers_linearizable_keys(const IndexDefinition& index) const {
    const LinearizableKeys& keys = peers_.plans.ring().state().linearizable;
    return !keys.empty() && std::ranges::any_of(index.prefixes, [&](const std::string& prefix) {
        return keys.overlaps(prefix);
    });
}

Routed PartAdmission::note_terms(const RouteInput& in, const ShardSet& shards) {
    std::vector<Awaited>& groups = search_progress_of(in.client)->groups;
    groups.clear();
    bool leads_all = true;
    for_each_shard(shards, [&](ShardId shard) {
        const GroupId group = groups_.views.group_of(shard);
        const Leadership& leadership = groups_.views.leadership(group);
        leads_all &= leadership.is_serving;
        if (groups.empty() || groups.back().group != group) groups.push_back({group, leadership.term});
    });
    return leads_all ? Routed::here : in.refuse(kSearchLacksLeader);
}

bool PartAdmission::ask_for_confirmation(Awaited& awaited) {
    {
        const SharedGroup::Locked group = groups_.views.table()[awaited.group].lock();
        if (!group->begin_change(awaited.term)) return false;
        awaited.number = group->last().number;
        awaited.round = group->want_confirmation();
        group->end_change();
    }
    groups_.mark_dirty(awaited.group);
    return true;
}

Progress PartAdmission::progress_of(const SearchProgress& search) {
    for (const Awaited& awaited : search.groups)
        if (const Progress progress = groups_.views.progress(awaited); progress != Progress::committed)
            return peers_.clock.now_ms() < search.confirm_by_ms ? progress : Progress::term_ended;
    return Progress::committed;
}

Routed PartAdmission::confirm_terms(const RouteInput& in) {
    const std::shared_ptr<SearchProgress> search = search_progress_of(in.client);
    if (search->confirm_by_ms == 0) {
        search->confirm_by_ms = peers_.clock.now_ms() + peers_.clock.request_timeout_ms();
        // There are no terms if the keys have become linearizable during the query.
        const auto ask = [this](Awaited& awaited) { return ask_for_confirmation(awaited); };
        if (search->groups.empty() || !std::ranges::all_of(search->groups, ask))
            return in.refuse(kSearchLacksLeader);
    }
    if (const Progress progress = progress_of(*search); progress != Progress::pending)
        return progress == Progress::committed ? Routed::here : in.refuse(kSearchLacksLeader);
    (void)peers_.paused.pause(in.client, PauseReason::search, [this, search] {
        if (progress_of(*search) != Progress::pending) return true;
        peers_.local.host().wake_within(1);  // another thread may get the acknowledgements
        return false;
    });
    return Routed::wait;
}

}  // namespace torc
