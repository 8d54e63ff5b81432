// XDELEX and XACKDEL.
#include "commands/stream/stream_references.h"

#include <algorithm>
#include <utility>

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

StreamId GroupReferences::last_read_by_all() {
    StreamId last = StreamId::highest();
    for (const StreamGroup& group : all()) last = std::min(last, group.last_id);
    return last;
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
    Args words;  // the ids as they were written
    std::vector<StreamId> ids;
};

/// Reads [KEEPREF | DELREF | ACKED] and IDS count id [id ...], in any order. Returns the error, or an empty
/// string.
std::string_view parse_removal(Args options, Removal& removal) {
    bool names_references = false;
    for (size_t at = 0; at < options.size(); ++at) {
        const auto references = references_option(options[at]);
        if (references && !std::exchange(names_references, true)) {
            removal.references = *references;
            continue;
        }
        if (at + 1 == options.size() || !word_is(options[at], "ids")) return errors::kSyntax;
        const int64_t count = parse_integer(options[++at]).value_or(0);
        if (count <= 0) return "ERR Number of IDs must be a positive integer";
        if (static_cast<size_t>(count) >= options.size() - at)
            return "ERR The `numids` parameter must match the number of arguments";
        removal.words = options.subspan(at + 1, static_cast<size_t>(count));
        at += removal.words.size();
    }
    return removal.words.empty() ? errors::kSyntax : std::string_view();
}

constexpr int64_t kNotThere = -1, kRemoved = 1, kKept = 2;

void reply_outcomes(Call& call, const std::vector<int64_t>& outcomes) {
    call.reply.array(outcomes.size());
    for (const int64_t outcome : outcomes) call.reply.integer(outcome);
}

/// Reads the arguments from `first` on. Returns nothing if it has replied: with an error, or because the
/// stream or the group doesn't exist.
std::optional<Removal> removal_arguments(Call& call, size_t first, bool exists) {
    Removal removal;
    if (const std::string_view error = parse_removal(call.args.subspan(first), removal); !error.empty()) {
        return call.refuse(error);
    }
    if (!exists) {
        reply_outcomes(call, std::vector<int64_t>(removal.words.size(), kNotThere));
        return std::nullopt;
    }
    auto ids = stream_id_arguments(call, removal.words);
    if (!ids) return std::nullopt;
    removal.ids = std::move(*ids);
    return removal;
}

/// The groups may refer to an entry that the stream no longer has.
int64_t remove(StreamValue& stream, GroupReferences& groups, const StreamNotes& notes, References references,
               StreamId id) {
    if (references == References::respect && groups.want(id)) return kKept;
    if (references == References::remove) groups.forget(id);
    if (!stream.erase(id)) return kNotThere;
    notes.deleted(id);
    return kRemoved;
}

void xdelex(Call& call) {
    auto found = find_stream_to_change(call, call.args[1]);
    if (!found) return;
    const auto removal = removal_arguments(call, 2, found->exists);
    if (!removal) return;
    const StreamNotes notes(call, call.args[1]);
    GroupReferences groups(found->stream.groups(), notes);
    std::vector<int64_t> outcomes;
    for (const StreamId id : removal->ids)
        outcomes.push_back(remove(found->stream, groups, notes, removal->references, id));
    const bool has_removed = std::ranges::find(outcomes, kRemoved) != outcomes.end();
    if (has_removed || groups.has_changes()) {
        groups.put_back();
        store_stream(call, call.args[1], *found, BlockedReaders::keep_waiting);
    }
    if (has_removed) call.keys.add_event(call.args[1], "xdel");
    reply_outcomes(call, outcomes);
}

void xackdel(Call& call) {
    auto found = find_stream(call, call.args[1]);
    if (!found) return;
    auto group = found->stream.groups().find(call.args[2]);
    const auto removal = removal_arguments(call, 3, group.has_value());
    if (!removal || !group) return;
    std::vector<int64_t> outcomes(removal->ids.size(), kNotThere);
    std::vector<size_t> acknowledged;
    for (size_t i = 0; i < outcomes.size(); ++i)
        if (group->acknowledge(removal->ids[i])) acknowledged.push_back(i);
    if (acknowledged.empty()) return reply_outcomes(call, outcomes);

    found->stream.groups().put(*group);
    const StreamNotes notes(call, call.args[1]);
    GroupReferences groups(found->stream.groups(), notes);
    bool has_removed = false;
    for (const size_t i : acknowledged) {
        notes.acknowledged(call.args[2], removal->ids[i]);
        const int64_t outcome = remove(found->stream, groups, notes, removal->references, removal->ids[i]);
        has_removed |= outcome == kRemoved;
        outcomes[i] = outcome == kKept ? kKept : kRemoved;
    }
    groups.put_back();
    store_stream(call, call.args[1], *found, BlockedReaders::keep_waiting);
    if (has_removed) call.keys.add_event(call.args[1], "xdel");
    reply_outcomes(call, outcomes);
}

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
