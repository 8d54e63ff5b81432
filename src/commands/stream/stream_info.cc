// XINFO.
#include <fmt/format.h>

#include <algorithm>

#include "commands/errors.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/server/reply_field.h"
#include "commands/stream/group_access.h"
#include "commands/stream/released_entries.h"
#include "commands/stream/stream_progress.h"
#include "resp/number.h"
#include "types/stream/stream_producers.h"

namespace torc {
namespace {
namespace stream_info_cc {

/// Entries in one node of redis-server's tree, which clients may look at to guess memory.
constexpr size_t kEntriesPerNode = 100;

void reply_entry_or_null(Call& call, const StreamCursor& cursor) {
    cursor.at_end() ? call.reply.null() : reply_entry(call, cursor);
}

void reply_producers(Call& call, const ProducerFigures& figures) {
    reply_field(call.reply, "idmp-duration", figures.settings.duration_s);
    reply_field(call.reply, "idmp-maxsize", figures.settings.max_messages);
    reply_field(call.reply, "pids-tracked", figures.producers);
    reply_field(call.reply, "iids-tracked", figures.messages);
    reply_field(call.reply, "iids-added", figures.added);
    reply_field(call.reply, "iids-duplicates", figures.duplicates);
}

/// Begins the map of XINFO STREAM with the fields that both forms have. Only a stream with idempotent
/// producers shows those of Redis 8.6, since older clients count the fields.
void reply_head(Call& call, const StreamValue& stream, size_t further_fields) {
    const auto producers = producer_figures(stream.groups(), call.now_ms);
    call.reply.map(7 + (producers ? 6 : 0) + further_fields);
    const auto nodes = static_cast<int64_t>((stream.size() + kEntriesPerNode - 1) / kEntriesPerNode);
    reply_field(call.reply, "length", stream.size());
    reply_field(call.reply, "radix-tree-keys", nodes);
    reply_field(call.reply, "radix-tree-nodes", nodes + 1);
    reply_field(call.reply, "last-generated-id", stream.last_id().text());
    reply_field(call.reply, "max-deleted-entry-id", stream.highest_deleted_id().text());
    reply_field(call.reply, "entries-added", stream.entries_added());
    const StreamCursor first = stream.first();
    reply_field(call.reply, "recorded-first-entry-id", (first.at_end() ? StreamId{} : first.id()).text());
    if (producers) reply_producers(call, *producers);
}

void reply_progress(Call& call, const StreamGroup& group, const StreamValue& stream) {
    call.reply.bulk("entries-read");
    group.entries_read == StreamGroup::kUnknown ? call.reply.null() : call.reply.integer(group.entries_read);
    call.reply.bulk("lag");
    const auto behind = lag(group, stream);
    behind ? call.reply.integer(*behind) : call.reply.null();
}

/// Lists up to `max_count` pending entries of the consumer, or of the group if that is null. 0 means all.
void reply_pending(Call& call, const StreamGroup& group, const StreamConsumer* consumer, size_t max_count) {
    const size_t mark = call.reply.begin_deferred();
    size_t count = 0;
    const auto look = [&](const PendingEntry& entry) {
        if (max_count != 0 && count == max_count) return false;
        ++count;
        call.reply.array(consumer != nullptr ? 3 : 4);
        call.reply.bulk(entry.id.text());
        if (consumer == nullptr) call.reply.bulk(group.consumer_name(entry.consumer));
        call.reply.integer(shown_delivery_ms(group, entry));
        call.reply.integer(static_cast<int64_t>(entry.deliveries));
        return true;
    };
    consumer == nullptr ? group.pending().walk({}, look) : group.walk_pending(*consumer, {}, look);
    call.reply.end_deferred_array(mark, count);
}

/// Returns nothing for a group that has never had released entries.
std::optional<int64_t> count_released(const StreamGroup& group) {
    const auto nameless = group.find_consumer("");
    if (!nameless) return std::nullopt;
    if (is_hidden_consumer(*nameless)) return nameless->pending;
    int64_t count = 0;
    group.walk_pending(*nameless, {}, [&](const PendingEntry& entry) {
        count += is_released(group, entry) ? 1 : 0;
        return true;
    });
    return count == 0 ? std::nullopt : std::optional(count);
}

/// Only a group that has used XNACK shows the field of Redis 8.8, since older clients refuse unknown fields.
void reply_full_group(Call& call, const StreamGroup& group, const StreamValue& stream, size_t max_count) {
    const auto released = count_released(group);
    call.reply.map(released ? 8 : 7);
    reply_field(call.reply, "name", group.name());
    reply_field(call.reply, "last-delivered-id", group.last_id.text());
    reply_progress(call, group, stream);
    reply_field(call.reply, "pel-count", static_cast<int64_t>(group.pending().size()));
    if (released) reply_field(call.reply, "nacked-count", *released);
    call.reply.bulk("pending");
    reply_pending(call, group, nullptr, max_count);
    call.reply.bulk("consumers");
    call.reply.array(shown_consumer_count(group));
    group.walk_consumers([&](const StreamConsumer& consumer) {
        if (is_hidden_consumer(consumer)) return;
        call.reply.map(5);
        reply_field(call.reply, "name", consumer.name);
        reply_field(call.reply, "seen-time", consumer.seen_ms);
        reply_field(call.reply, "active-time", consumer.active_ms);
        reply_field(call.reply, "pel-count", int64_t{consumer.pending});
        call.reply.bulk("pending");
        reply_pending(call, group, &consumer, max_count);
    });
}

void reply_full(Call& call, const StreamValue& stream, size_t max_count) {
    reply_head(call, stream, 2);
    call.reply.bulk("entries");
    const size_t mark = call.reply.begin_deferred();
    size_t count = 0;
    for (StreamCursor cursor = stream.first(); !cursor.at_end() && (max_count == 0 || count < max_count);
         cursor.next(), ++count)
        reply_entry(call, cursor);
    call.reply.end_deferred_array(mark, count);
    call.reply.bulk("groups");
    call.reply.array(client_group_count(stream.groups()));
    for (const StreamGroup& group : client_groups(stream.groups()))
        reply_full_group(call, group, stream, max_count);
}

/// XINFO STREAM key [FULL [COUNT count]]
void stream(Call& call) {
    const size_t words = call.args.size();
    const bool full = words > 3 && word_is(call.args[3], "full");
    size_t max_count = 10;
    const bool with_count = full && words == 6 && word_is(call.args[4], "count");
    if (words > 3 && !(full && (words == 4 || with_count))) return reply_too_many_words(call, "XINFO");
    if (with_count) {
        const auto count = parse_integer(call.args[5]);
        if (!count) return call.reply.error(errors::kNotInteger);
        max_count = *count < 0 ? 10 : static_cast<size_t>(*count);
    }
    const auto found = find_stream(call, call.args[2]);
    if (!found) return;
    if (!found->exists) return call.reply.error(errors::kNoSuchKey);
    if (full) return reply_full(call, found->stream, max_count);
    reply_head(call, found->stream, 3);
    reply_field(call.reply, "groups", static_cast<int64_t>(client_group_count(found->stream.groups())));
    call.reply.bulk("first-entry");
    reply_entry_or_null(call, found->stream.first());
    call.reply.bulk("last-entry");
    reply_entry_or_null(call, found->stream.last());
}

void groups(Call& call) {
    const auto found = find_stream(call, call.args[2]);
    if (!found) return;
    if (!found->exists) return call.reply.error(errors::kNoSuchKey);
    call.reply.array(client_group_count(found->stream.groups()));
    for (const StreamGroup& group : client_groups(found->stream.groups())) {
        call.reply.map(6);
        reply_field(call.reply, "name", group.name());
        reply_field(call.reply, "consumers", static_cast<int64_t>(shown_consumer_count(group)));
        reply_field(call.reply, "pending", static_cast<int64_t>(group.pending().size()));
        reply_field(call.reply, "last-delivered-id", group.last_id.text());
        reply_progress(call, group, found->stream);
    }
}

void consumers(Call& call) {
    const auto found = find_stream(call, call.args[2]);
    if (!found) return;
    if (!found->exists) return call.reply.error(errors::kNoSuchKey);
    const auto group = found->stream.groups().find(call.args[3]);
    if (!group)
        return call.reply.error(
            fmt::format("NOGROUP No such consumer group '{}' for key name '{}'", call.args[3], call.args[2]));
    call.reply.array(shown_consumer_count(*group));
    group->walk_consumers([&](const StreamConsumer& consumer) {
        if (is_hidden_consumer(consumer)) return;
        call.reply.map(4);
        reply_field(call.reply, "name", consumer.name);
        reply_field(call.reply, "pending", int64_t{consumer.pending});
        reply_field(call.reply, "idle", std::max<int64_t>(0, call.now_ms - consumer.seen_ms));
        reply_field(call.reply, "inactive",
                    consumer.active_ms < 0 ? -1 : std::max<int64_t>(0, call.now_ms - consumer.active_ms));
    });
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "CONSUMERS <key> <groupname>",      "    Show the consumers of a group.", "GROUPS <key>",
        "    Show the groups of a stream.", "STREAM <key> [FULL [COUNT <count>]", "    Show a stream.",
    };
    reply_help(call, "XINFO", kLines);
}

constexpr KeySpec kReadsSecond[] = {{.flags = kKeyRO | kKeyAccess, .begin_index = 2}};
constexpr uint64_t kReadSlow = kCatRead | kCatStream | kCatSlow;

constexpr CommandSpec kSubcommands[] = {
    {"consumers", 4, kReadonly, kReadSlow, kReadsSecond, consumers},
    {"groups", 3, kReadonly, kReadSlow, kReadsSecond, groups},
    {"help", 2, kLoading | kStale, kCatStream | kCatSlow, {}, help},
    {"stream", -3, kReadonly, kReadSlow, kReadsSecond, stream},
};

constexpr CommandSpec kCommands[] = {
    {"xinfo", -2, 0, kCatSlow, {}, nullptr, kSubcommands},
};

}  // namespace stream_info_cc
}  // namespace

std::span<const CommandSpec> stream_info_commands() {
    return stream_info_cc::kCommands;
}

}  // namespace torc
