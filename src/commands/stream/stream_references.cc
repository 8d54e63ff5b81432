// XDELEX and XACKDEL: removing entries with a say in what consumer groups still know of them.
#include "commands/stream/stream_references.h"

#include <algorithm>

#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/stream/group_access.h"
#include "resp/number.h"
#include "types/stream/stream_producers.h"

namespace torc {

std::optional<References> references_option(std::string_view word) {
    if (word_is(word, "keepref")) return References::keep;
    if (word_is(word, "delref")) return References::remove;
    if (word_is(word, "acked")) return References::respect;
    return std::nullopt;
}

std::vector<StreamGroup>& GroupReferences::all() {
    if (!all_) all_ = client_groups(groups_);
    return *all_;
}

bool GroupReferences::want(StreamId id) {
    return std::ranges::any_of(
        all(), [id](const StreamGroup& group) { return group.last_id < id || group.pending().find(id); });
}

void GroupReferences::forget(StreamId id) {
    for (StreamGroup& group : all()) {
        if (!group.acknowledge(id)) continue;
        changed_.insert(&group);
        notes_.acknowledged(group.name(), id);
    }
}

void GroupReferences::put_back() {
    for (StreamGroup* const group : changed_) groups_.put(*group);
}

namespace {
namespace stream_references_cc {

struct Removal {
    References references = References::keep;
    std::vector<StreamId> ids;
};

/// [KEEPREF | DELREF | ACKED] IDS count id [id ...], from `i` on. Null, with the error replied.
std::optional<Removal> removal_arguments(Call& call, size_t i) {
    Removal removal;
    const auto refuse = [&](std::string_view why) {
        call.reply.error(why);
        return std::nullopt;
    };
    if (const auto references = references_option(call.args[i])) {
        removal.references = *references;
        ++i;
    }
    if (i + 1 >= call.args.size() || !word_is(call.args[i], "ids")) return refuse(errors::kSyntax);
    const auto count = parse_integer(call.args[++i]);
    if (!count || *count <= 0) return refuse("ERR Number of IDs must be a positive integer");
    if (static_cast<size_t>(*count) != call.args.size() - i - 1)
        return refuse("ERR The `numids` parameter must match the number of arguments");
    for (const std::string_view word : call.args.subspan(i + 1)) {
        const auto id = stream_id_argument(call, word);
        if (!id) return std::nullopt;
        removal.ids.push_back(*id);
    }
    return removal;
}

constexpr int64_t kNotThere = -1, kRemoved = 1, kKept = 2;

/// The entry is in the stream.
int64_t remove(StreamValue& stream, GroupReferences& groups, const StreamNotes& notes, References references,
               StreamId id) {
    if (references == References::respect && groups.want(id)) return kKept;
    if (references == References::remove) groups.forget(id);
    if (stream.erase(id)) notes.deleted(id);
    return kRemoved;
}

/// Replies with the outcomes, and raises one event if any entry was removed.
void report(Call& call, const std::vector<int64_t>& outcomes) {
    if (std::ranges::find(outcomes, kRemoved) != outcomes.end()) call.keys.add_event(call.args[1], "xdel");
    call.reply.array(outcomes.size());
    for (const int64_t outcome : outcomes) call.reply.integer(outcome);
}

void xdelex(Call& call) {
    const auto removal = removal_arguments(call, 2);
    if (!removal) return;
    auto found = find_stream_to_change(call, call.args[1]);
    if (!found) return;
    const StreamNotes notes(call, call.args[1]);
    GroupReferences groups(found->stream.groups(), notes);
    std::vector<int64_t> outcomes;
    for (const StreamId id : removal->ids)
        outcomes.push_back(found->stream.contains(id)
                               ? remove(found->stream, groups, notes, removal->references, id)
                               : kNotThere);
    if (std::ranges::find(outcomes, kRemoved) != outcomes.end()) {
        groups.put_back();
        store_stream(call, call.args[1], *found, BlockedReaders::keep_waiting);
    }
    report(call, outcomes);
}

void xackdel(Call& call) {
    const auto removal = removal_arguments(call, 3);
    if (!removal) return;
    auto found = find_stream_to_change(call, call.args[1]);
    if (!found) return;
    std::vector<int64_t> outcomes(removal->ids.size(), kNotThere);
    auto group = found->stream.groups().find(call.args[2]);
    std::vector<size_t> acknowledged;
    for (size_t i = 0; group && i < outcomes.size(); ++i)
        if (group->acknowledge(removal->ids[i])) acknowledged.push_back(i);
    if (!acknowledged.empty()) {
        found->stream.groups().put(*group);
        const StreamNotes notes(call, call.args[1]);
        for (const size_t i : acknowledged) notes.acknowledged(call.args[2], removal->ids[i]);
        GroupReferences groups(found->stream.groups(), notes);
        for (const size_t i : acknowledged)
            outcomes[i] = remove(found->stream, groups, notes, removal->references, removal->ids[i]);
        groups.put_back();
        store_stream(call, call.args[1], *found, BlockedReaders::keep_waiting);
    }
    report(call, outcomes);
}

constexpr KeySpec kDeletes[] = {{.flags = kKeyRW | kKeyDelete}};
constexpr uint64_t kWriteFast = kCatWrite | kCatStream | kCatFast;

constexpr CommandSpec kCommands[] = {
    on_write({"xackdel", -6, kWrite | kFast, kWriteFast, kDeletes, xackdel}, {'t', kNoEvent},
             replicate_notes),
    on_write({"xdelex", -5, kWrite | kFast, kWriteFast, kDeletes, xdelex}, {'t', kNoEvent}, replicate_notes),
};

}  // namespace stream_references_cc
}  // namespace

std::span<const CommandSpec> stream_reference_commands() {
    return stream_references_cc::kCommands;
}

}  // namespace torc
