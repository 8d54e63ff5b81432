#include "repl/cell/group_changes.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/hashing/hash.h"
#include "base/scratch.h"
#include "repl/collection/atom_codec.h"
#include "repl/versions/byte_difference.h"
#include "repl/versions/varint.h"

namespace torc {
namespace {
namespace group_changes_cc {

enum class PendingTag : uint8_t { group, given, acknowledged };

/// The last change of each id; nothing if it was acknowledged.
using PendingChanges = std::map<StreamId, std::optional<PendingEntry>>;

struct ChangedGroup {
    std::optional<StreamGroup> before, after;  // their outlines
    PendingChanges pending;
};
using ChangedGroups = std::map<std::string_view, ChangedGroup>;

bool read_pending_changes(ByteReader& from, ChangedGroups& into) {
    for (ChangedGroup* group = nullptr; from.left() != 0;) {
        const auto tag = static_cast<PendingTag>(from.fixed<uint8_t>());
        if (tag == PendingTag::group) {
            group = &into[from.text()];
            continue;
        }
        if (group == nullptr || tag > PendingTag::acknowledged) return false;
        const StreamId id{from.fixed<uint64_t>(), from.fixed<uint64_t>()};
        std::optional<PendingEntry>& entry = group->pending[id];
        entry.reset();
        if (tag == PendingTag::given)
            entry = PendingEntry{id, from.fixed<int64_t>(), from.fixed<uint64_t>(), from.fixed<uint32_t>()};
    }
    return from.ok();
}

/// The consumers of `group` that `other` lacks, or has in another state.
std::vector<StreamConsumer> differing_consumers(const StreamGroup& group, const StreamGroup& other) {
    std::vector<StreamConsumer> differing;
    group.walk_consumers([&](const StreamConsumer& consumer) {
        if (other.find_consumer(consumer.name) != consumer) differing.push_back(consumer);
    });
    return differing;
}

bool has_consumer(const StreamGroup& group, const StreamConsumer& consumer) {
    const auto found = group.find_consumer(consumer.name);
    return found && found->number == consumer.number;
}

/// False if the consumer has a pending id below the bound that it is given.
bool set_oldest(StreamGroup& group, const StreamConsumer& wanted) {
    const auto consumer = group.find_consumer(wanted.number);
    if (!consumer) return false;
    bool fits = true;
    group.walk_pending(*consumer, {}, [&](const PendingEntry& first) {
        fits = wanted.oldest <= first.id;
        return false;
    });
    if (fits && consumer->oldest != wanted.oldest) group.set_oldest(wanted.number, wanted.oldest);
    return fits;
}

/// A write may give the number of a consumer that it removes to another one. So changed entries are taken
/// away first, and given out again once the consumers are right.
bool replay_group(StreamGroup& group, const StreamGroup& before, const StreamGroup& after,
                  const PendingChanges& pending) {
    for (const auto& [id, entry] : pending) group.acknowledge(id);
    for (const StreamConsumer& gone : differing_consumers(before, after))
        if (!has_consumer(after, gone) && group.remove_consumer(gone.name) != size_t{0}) return false;
    std::map<uint32_t, StreamConsumer> changed;
    for (const StreamConsumer& consumer : differing_consumers(after, before)) {
        if (!has_consumer(before, consumer)) group.add_consumer(consumer.name, consumer.number);
        group.set_times(consumer);
        changed.emplace(consumer.number, consumer);
    }
    for (const auto& [id, entry] : pending) {
        if (!entry) continue;
        const auto consumer = after.find_consumer(entry->consumer);
        if (!consumer) return false;
        group.give(*entry);
        changed.emplace(consumer->number, *consumer);
    }
    group.last_id = after.last_id;
    group.entries_read = after.entries_read;
    return std::ranges::all_of(changed, [&](const auto& one) { return set_oldest(group, one.second); });
}

bool has_changed(const ChangedGroup& group) {
    if (!group.before || !group.after || !group.pending.empty()) return true;
    std::string before, after;
    group.before->save(before);
    group.after->save(after);
    return before != after;
}

}  // namespace group_changes_cc
}  // namespace

void GroupChanges::may_change(const StreamGroups& groups) {
    if (!outline_before_) outline_before_ = groups.outline();
}

void GroupChanges::begin(std::string_view group, bool is_acknowledged, StreamId id) {
    using group_changes_cc::PendingTag;
    if (last_group_ != group) {
        last_group_ = group;
        pending_ += static_cast<char>(PendingTag::group);
        append_text(pending_, group);
    }
    pending_ += static_cast<char>(is_acknowledged ? PendingTag::acknowledged : PendingTag::given);
    append_le(pending_, id.ms);
    append_le(pending_, id.sequence);
}

void GroupChanges::give(std::string_view group, const PendingEntry& entry) {
    begin(group, false, entry.id);
    append_le(pending_, entry.delivered_ms);
    append_le(pending_, entry.deliveries);
    append_le(pending_, entry.consumer);
}

void GroupChanges::acknowledge(std::string_view group, StreamId id) {
    begin(group, true, id);
}

std::string GroupChanges::encode(const StreamGroups& now) const {
    if (!outline_before_) return {};
    const std::string outline = now.outline();
    if (pending_.empty() && outline == *outline_before_) return {};
    std::string steps, changes;
    TORC_CHECK(append_difference(steps, *outline_before_, outline, ChangeShape::many_places, SIZE_MAX / 2));
    append_varint(changes, outline.size());
    append_text(changes, steps);
    append_le(changes, hash64(outline, 0));
    return changes + pending_;
}

void GroupChanges::clear() {
    outline_before_.reset();
    pending_.clear();
    release_if_large(pending_);
    last_group_.reset();
}

bool replay_group_changes(StreamGroups& groups, std::string_view changes) {
    using namespace group_changes_cc;
    ByteReader from(changes);
    const uint64_t size = from.varint();
    const std::string before = groups.outline();
    std::string after;
    ChangedGroups changed;
    if (!apply_difference(after, before, from.text(), size) || hash64(after, 0) != from.fixed<uint64_t>() ||
        !are_sound_groups(after) || !read_pending_changes(from, changed))
        return false;
    for (StreamGroup& group : StreamGroups(before, {}).all()) changed[group.name()].before = std::move(group);
    for (StreamGroup& group : StreamGroups(after, {}).all()) changed[group.name()].after = std::move(group);
    for (const auto& [name, change] : changed) {
        if (!change.after) {
            groups.erase(name);
        } else if (has_changed(change)) {
            const StreamGroup fresh(name);
            StreamGroup group = groups.find(name).value_or(fresh);
            if (!replay_group(group, change.before ? *change.before : fresh, *change.after, change.pending))
                return false;
            groups.put(group);
        }
    }
    return true;
}

}  // namespace torc
