#include "repl/collection/racing_groups.h"

#include <algorithm>
#include <map>
#include <string>

#include "base/bytes/coding.h"
#include "repl/collection/cell_value.h"
#include "types/stream/stream_groups.h"

namespace torc {
namespace {

bool is_in_sight(const Dot& write, std::string_view sight, const Dot& entry) {
    if (same_entry(write, entry)) return entry.stamp <= write.stamp;
    for (size_t at = 0; at + kDotSize <= sight.size(); at += kDotSize)
        if (const Dot seen = load_dot(sight.data() + at); same_entry(seen, entry))
            return entry.stamp <= seen.stamp;
    return false;
}

/// A group as one write has left it.
struct WrittenGroup {
    StreamGroup state;
    Dot write;
    std::string_view sight;

    bool has_seen(const Dot& entry) const { return is_in_sight(write, sight, entry); }
    bool is_done_with(StreamId id, const Dot& entry) const {
        return id <= state.last_id && has_seen(entry) && !state.pending().find(id);
    }
};

/// `writes`: of one group, the latest first.
StreamGroup with_late_entries(std::span<const WrittenGroup> writes, std::span<const Atom> elements) {
    StreamGroup group = writes.front().state;
    for (const Atom& entry : elements) {
        const auto id = entry_id(entry.element);
        if (!id || group.last_id < *id || writes.front().has_seen(entry.dot)) continue;
        const auto is_done = [&](const WrittenGroup& other) { return other.is_done_with(*id, entry.dot); };
        if (std::ranges::none_of(writes, is_done)) group.add_late(*id);
    }
    return group;
}

}  // namespace

std::optional<Atom> sight_of(const Atom& groups, std::span<const Dot> writers, Texts& texts) {
    std::string sight;
    for (const Dot& writer : writers)
        if (!same_entry(writer, groups.dot))
            for (const uint64_t number : {writer.actor, writer.birth, writer.stamp}) append_le(sight, number);
    if (sight.empty() || groups.element.value.empty()) return std::nullopt;
    return Atom{{kSight, texts.emplace_front(std::move(sight))}, groups.dot};
}

void unite_groups(std::vector<Atom>& shown, std::vector<Atom>& beside, std::span<const Atom> sights,
                  Texts& texts) {
    const auto is_groups = [](const Atom& atom) { return atom.element.name == Elements::kGroups; };
    const auto latest = std::ranges::find_if(shown, is_groups);
    if (latest == shown.end()) return;
    std::vector<Atom> writes = {*latest};
    std::ranges::copy_if(beside, std::back_inserter(writes), is_groups);
    std::ranges::sort(writes, ranks_before, &Atom::dot);

    std::map<std::string_view, std::vector<WrittenGroup>> by_name;
    for (const Atom& write : writes) {
        const auto sight = std::ranges::find(sights, write.dot, &Atom::dot);
        if (sight != sights.end()) beside.push_back(*sight);
        for (const StreamGroup& group : StreamGroups(write.element.value, {}).all())
            by_name[group.name()].push_back(
                {group, write.dot, sight != sights.end() ? sight->element.value : std::string_view()});
    }
    std::string& united = texts.emplace_front();
    for (const auto& [name, of_group] : by_name) with_late_entries(of_group, shown).save(united);
    if (united == latest->element.value) return;
    beside.push_back(*latest);
    latest->element.value = united;
    latest->role = Atom::Role::total;
}

LateEntries::LateEntries(std::span<const Atom> atoms) {
    for (const Atom& write : atoms) {
        if (write.element.name != Elements::kGroups || write.element.value.empty()) continue;
        const auto sight = std::ranges::find_if(
            atoms, [&](const Atom& atom) { return atom.element.name == kSight && atom.dot == write.dot; });
        sights_.emplace_back(write.dot, sight != atoms.end() ? sight->element.value : std::string_view());
        for (const StreamGroup& group : StreamGroups(write.element.value, {}).all())
            last_id_ = std::max(last_id_, group.last_id);
    }
}

bool LateEntries::may_have(const Dot& entry) const {
    return !std::ranges::all_of(sights_,
                                [&](const auto& of) { return is_in_sight(of.first, of.second, entry); });
}

}  // namespace torc
