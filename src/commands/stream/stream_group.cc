// XGROUP and XACK.
#include <fmt/format.h>

#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/stream/group_access.h"
#include "resp/number.h"
#include "types/common/page_stream.h"

namespace torc {

namespace {
namespace stream_group_cc {

constexpr std::string_view kNeedsKey =
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the "
    "MKSTREAM option "
    "to create an empty stream automatically.";

/// Options behind XGROUP CREATE and SETID.
struct GroupOptions {
    bool make_stream = false;
    int64_t entries_read = StreamGroup::kUnknown;
};

std::optional<GroupOptions> group_options(Call& call, bool creates) {
    GroupOptions options;
    for (size_t i = 5; i < call.args.size(); ++i) {
        if (creates && word_is(call.args[i], "mkstream")) {
            options.make_stream = true;
        } else if (word_is(call.args[i], "entriesread") && i + 1 < call.args.size()) {
            const auto count = parse_integer(call.args[++i]);
            if (!count || *count < StreamGroup::kUnknown)
                return call.refuse(count ? "ERR value for ENTRIESREAD must be positive or -1"
                                         : errors::kNotInteger);
            options.entries_read = *count;
        } else {
            return call.refuse(
                fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try XGROUP HELP.",
                            call.args[1]));
        }
    }
    return options;
}

/// `$` is the last entry.
std::optional<StreamId> group_place(Call& call, const StreamValue& stream) {
    return call.args[4] == "$" ? stream.last_id() : stream_id_argument(call, call.args[4]);
}

void create(Call& call) {
    const auto options = group_options(call, true);
    if (!options) return;
    const std::string_view key = call.args[2];
    auto found = find_stream_to_change(call, key);
    if (!found) return;
    if (!found->exists && !options->make_stream) return call.reply.error(kNeedsKey);
    const auto id = group_place(call, found->stream);
    if (!id) return;
    if (found->stream.groups().contains(call.args[3]))
        return call.reply.error("BUSYGROUP Consumer Group name already exists");
    StreamGroup group(call.args[3]);
    group.last_id = *id;
    group.entries_read = options->entries_read;
    found->stream.groups().put(group);
    store_stream(call, key, *found, BlockedReaders::keep_waiting);
    call.reply.ok();
}

/// Finds the group of an XGROUP subcommand. Returns nothing after replying with an error.
std::optional<FoundGroup> group_argument(Call& call) {
    auto found = find_stream_to_change(call, call.args[2]);
    if (!found) return std::nullopt;
    if (!found->exists) return call.refuse(kNeedsKey);
    auto group = found->stream.groups().find(call.args[3]);
    if (!group)
        return call.refuse(
            fmt::format("NOGROUP No such consumer group '{}' for key name '{}'", call.args[3], call.args[2]));
    return FoundGroup{std::move(*found), std::move(*group)};
}

void setid(Call& call) {
    const auto options = group_options(call, false);
    if (!options) return;
    auto found = group_argument(call);
    if (!found) return;
    const auto id = call.args[4] == "-"   ? StreamId{}
                    : call.args[4] == "+" ? StreamId::highest()
                                          : group_place(call, found->found.stream);
    if (!id) return;
    found->group.last_id = *id;
    found->group.entries_read = options->entries_read;
    found->store(call, call.args[2], BlockedReaders::may_be_served);
    call.reply.ok();
}

void destroy(Call& call) {
    auto found = find_stream_to_change(call, call.args[2]);
    if (!found) return;
    if (!found->exists) return call.reply.error(kNeedsKey);
    PageStream stream(found->stream.pages(), call.args[2]);
    if (!found->stream.groups().erase(call.args[3])) return call.reply.integer(0);
    stream.end();
    store_stream(call, call.args[2], *found);
    call.reply.integer(1);
}

void createconsumer(Call& call) {
    auto found = group_argument(call);
    if (!found) return;
    auto [consumer, is_new] = found->group.consumer(call.args[4]);
    if (is_new) {
        consumer.seen_ms = call.now_ms;
        StreamNotes(call, call.args[2]).consumer_times(call.args[3], consumer);
        found->group.set_times(consumer);
        found->store(call, call.args[2], BlockedReaders::keep_waiting);
    }
    call.reply.integer(is_new ? 1 : 0);
}

/// Acknowledges a consumer's entries a few at a time, if they don't fit into memory. Returns their number.
size_t stream_out_pending(FoundGroup& found, std::string_view key, std::string_view name) {
    constexpr size_t kMaxAtOnce = 64;
    PageSet* const pages = found.found.stream.pages();
    const PageStream stream(pages, key);
    size_t count = 0;
    for (StreamId from; stream.is_on(); pages->pass()) {
        std::vector<StreamId> ids;
        if (const auto consumer = found.group.find_consumer(name))
            found.group.walk_pending(*consumer, from, [&](const PendingEntry& entry) {
                ids.push_back(entry.id);
                return ids.size() < kMaxAtOnce;
            });
        if (ids.empty()) break;
        for (const StreamId id : ids) found.group.acknowledge(id);
        count += ids.size();
        from = ids.back();
    }
    return count;
}

void delconsumer(Call& call) {
    auto found = group_argument(call);
    if (!found) return;
    const size_t streamed = stream_out_pending(*found, call.args[2], call.args[4]);
    const auto pending = found->group.remove_consumer(call.args[4]);
    if (!pending) return call.reply.integer(0);
    found->store(call, call.args[2], BlockedReaders::keep_waiting);
    call.reply.integer(static_cast<int64_t>(streamed + *pending));
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "CREATE <key> <groupname> <id|$> [option]",
        "    Create a consumer group that starts after this entry. Options:",
        "    * MKSTREAM: create the stream if it doesn't exist.",
        "    * ENTRIESREAD entries-read: the number of entries before that position.",
        "CREATECONSUMER <key> <groupname> <consumer>",
        "    Add a consumer to a group.",
        "DELCONSUMER <key> <groupname> <consumer>",
        "    Remove a consumer and its pending entries.",
        "DESTROY <key> <groupname>",
        "    Remove a group.",
        "SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]",
        "    Move a group's position to another entry.",
    };
    reply_help(call, "XGROUP", kLines);
}

void xack(Call& call) {
    auto found = find_stream(call, call.args[1]);
    if (!found) return;
    auto group = found->stream.groups().find(call.args[2]);
    if (!group) return call.reply.integer(0);
    const auto ids = stream_id_arguments(call, call.args.subspan(3));
    if (!ids) return;
    int64_t known = 0;
    for (const StreamId id : *ids) known += group->acknowledge(id) ? 1 : 0;
    if (known != 0) {
        found->stream.groups().put(*group);
        store_stream(call, call.args[1], *found, BlockedReaders::keep_waiting);
    }
    call.reply.integer(known);
}

void replicate_xgroup(ReplicaFeed& feed) {
    feed.send_with_rest({"XGROUP", feed.ran().spec.name}, 2);
    replicate_notes(feed);
}

constexpr KeySpec kInsertsSecond[] = {{.flags = kKeyRW | kKeyInsert, .begin_index = 2}};
constexpr KeySpec kUpdatesSecond[] = {{.flags = kKeyRW | kKeyUpdate, .begin_index = 2}};
constexpr KeySpec kDeletesSecond[] = {{.flags = kKeyRW | kKeyDelete, .begin_index = 2}};
constexpr uint64_t kWriteSlow = kCatWrite | kCatStream | kCatSlow;

constexpr CommandSpec kSubcommands[] = {
    on_write({"create", -5, kWrite | kDenyOom, kWriteSlow, kInsertsSecond, create}, {'t', "xgroup-create"},
             replicate_xgroup),
    on_write({"createconsumer", 5, kWrite | kDenyOom, kWriteSlow, kInsertsSecond, createconsumer},
             {'t', "xgroup-createconsumer"}, replicate_xgroup),
    on_write({"delconsumer", 5, kWrite, kWriteSlow, kDeletesSecond, delconsumer}, {'t', "xgroup-delconsumer"},
             replicate_xgroup),
    on_write({"destroy", 4, kWrite, kWriteSlow, kDeletesSecond, destroy}, {'t', "xgroup-destroy"},
             replicate_xgroup),
    {"help", 2, kLoading | kStale, kCatStream | kCatSlow, {}, help},
    on_write({"setid", -5, kWrite, kWriteSlow, kUpdatesSecond, setid}, {'t', "xgroup-setid"},
             replicate_xgroup),
};

constexpr CommandSpec kCommands[] = {
    on_write({"xack", -4, kWrite | kFast, kCatWrite | kCatStream | kCatFast, kUpdates, xack}, {'t', kNoEvent},
             replicate_verbatim),
    {"xgroup", -2, 0, kCatSlow, {}, nullptr, kSubcommands},
};

}  // namespace stream_group_cc
}  // namespace

std::span<const CommandSpec> stream_group_commands() {
    return stream_group_cc::kCommands;
}

}  // namespace torc
