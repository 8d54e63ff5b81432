// XREAD and XREADGROUP.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "commands/blocking.h"
#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/node_view.h"
#include "commands/stream/group_access.h"
#include "commands/stream/group_replication.h"
#include "commands/stream/released_entries.h"
#include "commands/stream/stream_progress.h"
#include "commands/timeout_argument.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace stream_read_cc {

struct ReadRequest {
    bool of_group = false;
    std::string_view group, consumer;
    size_t group_at = 0;                         // an index into the arguments
    int64_t max_count = 0;                       // of each stream; 0: all
    int64_t max_total_count = 0, max_bytes = 0;  // of the whole reply; 0: no limit
    std::optional<int64_t> deadline_ms;
    bool no_ack = false;
    std::optional<int64_t> claim_idle_ms;  // the minimum idle time of CLAIM
    size_t keys_at = 0;                    // an index into the arguments
    size_t keys = 0;

    std::string_view key(Call& call, size_t i) const { return call.args[keys_at + i]; }
    std::string_view id(Call& call, size_t i) const { return call.args[keys_at + keys + i]; }
};

/// Counts a reply's entries against COUNT, MAXCOUNT and MAXSIZE. The entry that reaches MAXSIZE is the last.
class ReadBudget {
  public:
    ReadBudget(const ReadRequest& request, const ReplyWriter& reply)
        : reply_(reply),
          begin_(reply.position()),
          max_bytes_(limit_of(request.max_bytes)),
          max_of_stream_(limit_of(request.max_count)),
          max_total_(limit_of(request.max_total_count)) {}

    /// Returns false if the reply is full. Otherwise at least one entry of the next stream fits.
    bool begin_stream() {
        of_stream_ = 0;
        return total_ == 0 || (total_ < max_total_ && !has_reached_size());
    }
    void count_entry() { ++of_stream_, ++total_; }
    /// The entries that the reply has of the present stream.
    size_t entries() const { return of_stream_; }
    /// At most so many more may follow.
    size_t entries_left() const {
        if (of_stream_ != 0 && has_reached_size()) return 0;
        return std::min(max_of_stream_ - of_stream_, max_total_ - total_);
    }
    bool has_room() const { return entries_left() != 0; }
    /// At least so many more may follow, whatever their size.
    size_t entries_sure_to_fit() const {
        return max_bytes_ == SIZE_MAX ? entries_left() : std::min<size_t>(entries_left(), 1);
    }

  private:
    static size_t limit_of(int64_t option) { return option == 0 ? SIZE_MAX : static_cast<size_t>(option); }
    bool has_reached_size() const { return reply_.position() - begin_ >= max_bytes_; }

    const ReplyWriter& reply_;
    const size_t begin_, max_bytes_, max_of_stream_, max_total_;
    size_t of_stream_ = 0, total_ = 0;
};

/// Returns false after replying with an error.
bool read_total_limit(Call& call, std::string_view option, std::string_view word, ReadRequest& request) {
    const bool is_count = word_is(option, "maxcount");
    const auto limit = parse_integer(word);
    if (!limit) return refuse_with(call, errors::kNotInteger);
    if (*limit <= 0)
        return refuse_with(
            call, fmt::format("ERR {} must be a positive integer", is_count ? "MAXCOUNT" : "MAXSIZE"));
    (is_count ? request.max_total_count : request.max_bytes) = *limit;
    return true;
}

/// Returns nothing after replying with an error.
std::optional<ReadRequest> read_request(Call& call, bool of_group) {
    ReadRequest request;
    request.of_group = of_group;
    for (size_t i = 1; i < call.args.size(); ++i) {
        const size_t left = call.args.size() - i - 1;
        const std::string_view word = call.args[i];
        if (word_is(word, "block") && left >= 1) {
            request.deadline_ms = deadline_argument(call, call.args[++i]);
            if (!request.deadline_ms) return std::nullopt;
        } else if (word_is(word, "count") && left >= 1) {
            const auto max_count = parse_integer(call.args[++i]);
            if (!max_count) return call.refuse(errors::kNotInteger);
            request.max_count = std::max<int64_t>(0, *max_count);
        } else if ((word_is(word, "maxcount") || word_is(word, "maxsize")) && left >= 1) {
            if (!read_total_limit(call, word, call.args[++i], request)) return std::nullopt;
        } else if (word_is(word, "group") && left >= 2) {
            if (!of_group)
                return call.refuse(
                    "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.");
            request.group_at = ++i;
            request.group = call.args[i];
            request.consumer = call.args[++i];
        } else if (of_group && word_is(word, "claim") && left >= 1) {
            request.claim_idle_ms = parse_integer(call.args[++i]);
            if (!request.claim_idle_ms)
                return call.refuse("ERR min-idle-time is not an integer or out of range");
            if (*request.claim_idle_ms < 0)
                return call.refuse("ERR min-idle-time must be a positive integer");
        } else if (word_is(word, "noack")) {
            if (!of_group)
                return call.refuse(
                    "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.");
            request.no_ack = true;
        } else if (word_is(word, "streams") && left >= 1) {
            if (left % 2 != 0)
                return call.refuse(
                    fmt::format("ERR Unbalanced {} list of streams: for each stream key an ID or '{}' must "
                                "be specified.",
                                of_group ? "XREADGROUP" : "XREAD", of_group ? '>' : '$'));
            request.keys_at = i + 1;
            request.keys = left / 2;
            break;
        } else {
            return call.refuse(errors::kSyntax);
        }
    }
    if (request.keys == 0) return call.refuse(errors::kSyntax);
    if (of_group && request.group_at == 0) return call.refuse("ERR Missing GROUP option for XREADGROUP");
    if (request.max_total_count != 0 && request.max_total_count < request.max_count)
        return call.refuse("ERR MAXCOUNT must be greater than or equal to COUNT");
    return request;
}

/// Returns the id after which each stream is read, or nothing after replying with an error.
std::optional<std::vector<StreamId>> places(Call& call, const ReadRequest& request) {
    std::vector<StreamId> ids;
    for (size_t i = 0; i < request.keys; ++i) {
        const std::string_view word = request.id(call, i);
        // Redis counts this lookup as a hit or miss, and the one for reading again.
        const auto found = find_stream(call, request.key(call, i), Keyspace::kCounted);
        if (!found) return std::nullopt;
        if (request.of_group && (!found->exists || !found->stream.groups().contains(request.group)))
            return call.refuse(
                fmt::format("NOGROUP No such key '{}' or consumer group '{}' in XREADGROUP with GROUP option",
                            request.key(call, i), request.group));
        if (word == "$") {
            if (request.of_group)
                return call.refuse(
                    "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history "
                    "of this "
                    "consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would "
                    "just "
                    "return an empty result set.");
            ids.push_back(found->stream.last_id());
        } else if (word == "+" && !request.of_group) {
            const StreamValue& stream = found->stream;
            ids.push_back(stream.size() == 0 ? stream.last_id()
                                             : stream.last().id().previous().value_or(StreamId{}));
        } else if (word == ">") {
            if (!request.of_group)
                return call.refuse(
                    "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
                    "<consumer> "
                    "option.");
            ids.push_back(StreamId::highest());
        } else {
            const auto id = stream_id_argument(call, word);
            if (!id) return std::nullopt;
            ids.push_back(*id);
        }
    }
    return ids;
}

void begin_stream(Call& call, std::string_view key) {
    if (!call.reply.resp3()) call.reply.array(2);
    call.reply.bulk(key);
}

/// Replies with the entries after `after`. If there are none, it returns false without a reply.
bool read_after(Call& call, std::string_view key, const StreamValue& stream, StreamId after,
                ReadBudget& budget) {
    const auto from = after.next();
    StreamCursor cursor = from ? stream.from(*from) : StreamCursor();
    if (cursor.at_end()) return false;
    begin_stream(call, key);
    const size_t mark = call.reply.begin_deferred();
    do {
        reply_entry(call, cursor);
        budget.count_entry();
        cursor.next();
    } while (!cursor.at_end() && budget.has_room() && !call.reply.overflowed());
    call.reply.end_deferred_array(mark, budget.entries());
    return true;
}

/// A stream that XREADGROUP has changed, and stores when it has read all others.
struct ChangedStream : FoundStream {
    BlockedReaders readers = BlockedReaders::keep_waiting;
};
using ChangedStreams = std::map<std::string_view, ChangedStream>;

/// A command may name a stream more than once.
ChangedStream& open_stream(Call& call, std::string_view key, ChangedStreams& streams) {
    const auto known = streams.find(key);
    if (known == streams.end())
        return streams.emplace(key, ChangedStream{*find_stream(call, key)}).first->second;
    call.keys.find(key);  // counts the hit
    return known->second;
}

void store_streams(Call& call, ChangedStreams& streams) {
    if (streams.size() > 1)
        for (auto& [key, changed] : streams) prepare_stream(call, key, changed);
    for (auto& [key, changed] : streams) store_stream(call, key, changed, changed.readers);
}

void deliver_again(Call& call, const StreamValue& stream, ActingConsumer& reader, const PendingEntry& entry) {
    const StreamCursor cursor = stream.from(entry.id);
    if (!cursor.at_end() && cursor.id() == entry.id) {
        reader.take(entry.id, call.now_ms, entry.deliveries + 1);
        return reply_entry(call, cursor);
    }
    call.reply.array(2);  // deleted since
    call.reply.bulk(entry.id.text());
    call.reply.null_array();
}

/// Replies with the consumer's pending entries after `after`.
void read_history(Call& call, std::string_view key, FoundStream& found, const ReadRequest& request,
                  StreamId after, ReadBudget& budget) {
    StreamGroup group = *found.stream.groups().find(request.group);
    ActingConsumer reader(call, key, group, request.consumer);
    begin_stream(call, key);
    const size_t mark = call.reply.begin_deferred();
    for (auto from = after.next(); from && budget.has_room();) {
        const size_t wanted = budget.entries_sure_to_fit();
        std::vector<PendingEntry> given;
        group.walk_pending(reader.consumer(), *from, [&](const PendingEntry& entry) {
            given.push_back(entry);
            return given.size() < wanted;
        });
        for (const PendingEntry& entry : given) {
            deliver_again(call, found.stream, reader, entry);
            budget.count_entry();
        }
        from = given.size() < wanted ? std::nullopt : given.back().id.next();
    }
    call.reply.end_deferred_array(mark, budget.entries());
    reader.finish(false);
    found.stream.groups().put(group);
}

/// With CLAIM, each entry comes with its idle time and its delivery count.
void reply_delivery(Call& call, const StreamCursor& entry, int64_t idle_ms, uint64_t deliveries) {
    call.reply.array(4);
    reply_entry_parts(call, entry);
    call.reply.integer(idle_ms);
    call.reply.integer(static_cast<int64_t>(deliveries));
}

/// Returns the released entries, and then those that have been idle long enough, the oldest first. Entries
/// that the stream no longer has stay with their consumers, as in Redis.
std::vector<PendingEntry> find_idle(Call& call, const StreamValue& stream, StreamGroup& group,
                                    const ReadRequest& request, size_t max_count) {
    std::vector<PendingEntry> idle;
    const auto is_full = [&] { return idle.size() == max_count; };
    group.index_by_time();
    if (group.find_consumer("").value_or(StreamConsumer{}).pending != 0)
        group.walk_by_time([&](PendingEntry entry) {
            if (!is_released(group, entry)) return entry.delivered_ms < kReleasedEndMs;
            entry.delivered_ms = 0;
            if (stream.contains(entry.id)) idle.push_back(entry);
            return !is_full();
        });
    group.walk_by_time([&](const PendingEntry& entry) {
        if (is_full() || call.now_ms - entry.delivered_ms < *request.claim_idle_ms) return false;
        if (!group.is_late(entry) && !is_released(group, entry) && stream.contains(entry.id))
            idle.push_back(entry);
        return true;
    });
    return idle;
}

void claim(Call& call, const StreamValue& stream, ActingConsumer& reader,
           const std::vector<PendingEntry>& entries, ReadBudget& budget) {
    for (const PendingEntry& entry : entries) {
        reply_delivery(call, stream.from(entry.id), call.now_ms - entry.delivered_ms, entry.deliveries);
        reader.take(entry.id, call.now_ms, entry.deliveries + 1);
        budget.count_entry();
        if (!budget.has_room()) return;
    }
}

/// Takes up to `max_count` late entries, and drops those that have been deleted.
std::vector<StreamId> take_late(const StreamValue& stream, StreamGroup& group, size_t max_count) {
    std::vector<StreamId> late;
    for (std::vector<StreamId> some; !(some = group.take_late(max_count - late.size())).empty();)
        for (const StreamId id : some)
            if (stream.contains(id)) late.push_back(id);
    return late;
}

/// Delivers new and claimed entries. If there are none, it returns false without a reply.
bool read_new(Call& call, std::string_view key, ChangedStream& found, const ReadRequest& request,
              ReadBudget& budget) {
    StreamGroup group = *found.stream.groups().find(request.group);
    const auto from = group.last_id.next();
    // The entries read, less those trimmed, give the probable index.
    const uint64_t read =
        static_cast<uint64_t>(group.entries_read) + found.stream.size() - found.stream.entries_added();
    StreamCursor cursor = from ? found.stream.from_near(*from, read) : StreamCursor();
    std::vector<PendingEntry> idle;
    if (request.claim_idle_ms) idle = find_idle(call, found.stream, group, request, budget.entries_left());
    const size_t sure_count = budget.entries_sure_to_fit();
    const std::vector<StreamId> late =
        take_late(found.stream, group, sure_count - std::min(sure_count, idle.size()));
    ActingConsumer reader(call, key, group, request.consumer);
    const bool any = !cursor.at_end() || !idle.empty() || !late.empty();
    if (any) {
        begin_stream(call, key);
        const size_t mark = call.reply.begin_deferred();
        claim(call, found.stream, reader, idle, budget);
        const auto deliver = [&](const StreamCursor& entry) {
            request.claim_idle_ms ? reply_delivery(call, entry, 0, 0) : reply_entry(call, entry);
            if (!request.no_ack) reader.take(entry.id(), call.now_ms, 1);
            budget.count_entry();
        };
        for (const StreamId id : late) deliver(found.stream.from(id));
        for (; !cursor.at_end() && budget.has_room(); cursor.next()) {
            deliver(cursor);
            advance(group, found.stream, cursor.id());
        }
        call.reply.end_deferred_array(mark, budget.entries());
    }
    reader.finish(request.no_ack ? !idle.empty() : any);
    // A cluster calls one waiting reader of a group at a time, so each passes on what it leaves.
    const bool passes_on = call.node.cluster() != nullptr && budget.entries() >= sure_count &&
                           (!cursor.at_end() || group.find_consumer(StreamGroup::kLateConsumer));
    found.stream.groups().put(group);
    if (passes_on) found.readers = BlockedReaders::may_be_served;
    return any;
}

/// Returns the time at which the first pending entry becomes idle enough for CLAIM.
int64_t first_claim_ms(const ChangedStreams& streams, const ReadRequest& request) {
    int64_t oldest_ms = std::numeric_limits<int64_t>::max() - *request.claim_idle_ms;
    for (const auto& named : streams) {
        const StreamValue& stream = named.second.stream;
        stream.groups().find(request.group)->walk_by_time([&](const PendingEntry& first) {
            if (!stream.contains(first.id)) return true;
            oldest_ms = std::min(oldest_ms, first.delivered_ms);
            return false;
        });
    }
    return oldest_ms + *request.claim_idle_ms;
}

/// Blocks the client. XREAD's `$` becomes a fixed id, so that the next run sees the entries added meanwhile.
void wait_from(Call& call, const ReadRequest& request, const std::vector<StreamId>& ids, int64_t claim_ms) {
    wait_for_elements(call, *request.deadline_ms, &ReplyWriter::null_array);
    if (call.client.block.kind == Block::Kind::none) return;
    again_ms(call.client.block) = claim_ms;
    if (!request.claim_idle_ms) queue_name_at(call.client.block) = static_cast<int64_t>(request.group_at);
    if (request.of_group) return;
    std::vector<std::string>& words = call.client.block.words;
    words.assign(call.args.begin(), call.args.end());
    for (size_t i = 0; i < request.keys; ++i) words[request.keys_at + request.keys + i] = ids[i].text();
}

void read(Call& call, bool of_group) {
    const auto request = read_request(call, of_group);
    if (!request) return;
    const auto ids = places(call, *request);
    if (!ids) return;
    const size_t mark = call.reply.begin_deferred();
    size_t streams = 0;
    ChangedStreams changed;
    ReadBudget budget(*request, call.reply);
    for (size_t i = 0; i < request->keys && budget.begin_stream(); ++i) {
        const std::string_view key = request->key(call, i);
        if (!of_group) {
            streams += read_after(call, key, find_stream(call, key)->stream, (*ids)[i], budget) ? 1 : 0;
        } else if (request->id(call, i) == ">") {
            streams += read_new(call, key, open_stream(call, key, changed), *request, budget) ? 1 : 0;
        } else {
            read_history(call, key, open_stream(call, key, changed), *request, (*ids)[i], budget);
            ++streams;
        }
    }
    const bool waits_to_claim = streams == 0 && request->deadline_ms && request->claim_idle_ms;
    const int64_t claim_ms = waits_to_claim ? first_claim_ms(changed, *request) : 0;
    store_streams(call, changed);
    if (streams != 0) {
        call.reply.resp3() ? call.reply.end_deferred_map(mark, streams)
                           : call.reply.end_deferred_array(mark, streams);
    } else if (request->deadline_ms) {
        wait_from(call, *request, *ids, claim_ms);
    } else {
        call.reply.null_array();
    }
}

void xread(Call& call) {
    read(call, false);
}
void xreadgroup(Call& call) {
    read(call, true);
}

constexpr KeySpec streams_behind(int begin_index, uint32_t flags = 0) {
    return {.flags = kKeyRO | kKeyAccess | flags,
            .begin = KeySpec::Begin::keyword,
            .begin_index = begin_index,
            .begin_keyword = "streams",
            .last_key = -1,
            .limit = 2};
}
constexpr KeySpec kReadsStreams[] = {streams_behind(1)};
constexpr KeySpec kReadsOfGroup[] = {streams_behind(4, kKeyChangesGroups)};
constexpr uint64_t kWaits = kCatStream | kCatSlow | kCatBlocking;

constexpr CommandSpec kCommands[] = {
    {"xread", -4, kReadonly | kBlocking | kMovableKeys, kCatRead | kWaits, kReadsStreams, xread},
    restated(on_write({"xreadgroup", -7, kWrite | kBlocking | kMovableKeys, kCatWrite | kWaits, kReadsOfGroup,
                       xreadgroup},
                      {'t', kNoEvent}, replicate_notes),
             replicate_notes),
};

}  // namespace stream_read_cc
}  // namespace

std::span<const CommandSpec> stream_read_commands() {
    return stream_read_cc::kCommands;
}

}  // namespace torc
