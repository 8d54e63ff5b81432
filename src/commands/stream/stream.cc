// The commands that add, list and remove stream entries. XREAD is in stream_read.cc, and consumer groups are
// in stream_group.cc and stream_claim.cc.

#include <algorithm>
#include <utility>

#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/large_values.h"
#include "commands/stream/idempotent_add.h"
#include "commands/stream/stream_argument.h"
#include "commands/stream/stream_references.h"
#include "resp/number.h"
#include "types/common/page_stream.h"

namespace torc {
namespace {
namespace stream_cc {

// ---- trimming

/// With `~`, Redis trims whole nodes of this size (stream-node-max-entries).
constexpr int64_t kEntriesPerNode = 100;

struct Trim {
    enum class By : uint8_t { nothing, length, id } by = By::nothing;
    bool roughly = false;
    int64_t length = 0;
    StreamId lowest;
    int64_t limit = 0;  // 0 means no limit
    bool names_limit = false;
    References references = References::keep;
    bool names_references = false;
};

enum class Parsed : uint8_t { option, other, failed };

/// Parses the option of XADD or XTRIM at `i`, and advances `i` to its last word.
Parsed parse_trim(Call& call, size_t& i, Trim& trim) {
    const auto refuse = [&](std::string_view why) {
        call.reply.error(why);
        return Parsed::failed;
    };
    if (const auto references = references_option(call.args[i])) {
        if (std::exchange(trim.names_references, true)) return Parsed::other;
        trim.references = *references;
        return Parsed::option;
    }
    const bool by_length = word_is(call.args[i], "maxlen");
    if ((!by_length && !word_is(call.args[i], "minid")) || i + 1 >= call.args.size()) return Parsed::other;
    if (trim.by != Trim::By::nothing)
        return refuse("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    trim.by = by_length ? Trim::By::length : Trim::By::id;
    ++i;
    if ((call.args[i] == "~" || call.args[i] == "=") && i + 1 < call.args.size())
        trim.roughly = call.args[i++] == "~";
    if (by_length) {
        const auto length = parse_integer(call.args[i]);
        if (!length) return refuse(errors::kNotInteger);
        if (*length < 0) return refuse("ERR The MAXLEN argument must be >= 0.");
        trim.length = *length;
        return Parsed::option;
    }
    const auto lowest = stream_id_argument(call, call.args[i]);
    if (!lowest) return Parsed::failed;
    trim.lowest = *lowest;
    return Parsed::option;
}

Parsed parse_limit(Call& call, size_t& i, Trim& trim) {
    if (!word_is(call.args[i], "limit") || i + 1 >= call.args.size()) return Parsed::other;
    const auto max_count = parse_integer(call.args[++i]);
    if (!max_count || *max_count < 0) {
        call.reply.error(!max_count ? errors::kNotInteger : "ERR The LIMIT argument must be >= 0.");
        return Parsed::failed;
    }
    trim.limit = *max_count;
    trim.names_limit = true;
    return Parsed::option;
}

/// Checks LIMIT against the other options, which may follow it. Returns false after replying with an error.
bool check_limit(Call& call, const Trim& trim) {
    if (!trim.names_limit || trim.roughly) return true;
    return refuse_with(call,
                       trim.limit != 0 && trim.by == Trim::By::nothing
                           ? "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"
                           : "ERR syntax error, LIMIT cannot be used without the special ~ option");
}

/// Removes the oldest entries. ACKED skips those that a group still needs.
int64_t trim_with_references(Call& call, StreamValue& stream, const Trim& trim, int64_t max_count) {
    if (max_count == 0) return 0;
    const StreamNotes notes(call, call.args[1]);
    GroupReferences groups(stream.groups(), notes);
    PageStream pages(stream.pages(), call.args[1]);
    const bool takes_all = trim.references == References::remove;
    const StreamId last = takes_all || max_count <= 0 ? StreamId::highest() : groups.last_read_by_all();
    std::vector<StreamId> ids;
    size_t seen = 0, oldest = 0;  // `oldest` counts the ids that precede every entry that stays
    for (StreamCursor cursor = stream.first();
         !cursor.at_end() && static_cast<int64_t>(ids.size()) < max_count; cursor.next()) {
        if (cursor.id() > last || (trim.by == Trim::By::id && cursor.id() >= trim.lowest)) break;
        if (takes_all || !groups.want(cursor.id())) ids.push_back(cursor.id());
        if (++seen == ids.size()) oldest = seen;
    }
    // Erased one by one, each entry would be copied for undoing.
    stream.erase_oldest(oldest);
    if (oldest != 0) notes.trimmed(stream.size());
    const StreamId max_deleted = stream.highest_deleted_id();
    for (size_t i = 0; i < ids.size(); ++i) {
        if (takes_all) groups.forget(ids[i]);
        if (i >= oldest && stream.erase(ids[i])) notes.deleted(ids[i]);
        if (pages.is_on()) stream.pages()->pass();
    }
    // A trimmed entry doesn't count as deleted.
    if (stream.highest_deleted_id() != max_deleted) notes.state(max_deleted_state(max_deleted));
    stream.set_highest_deleted_id(max_deleted);
    pages.end();
    groups.put_back();
    return static_cast<int64_t>(ids.size());
}

/// Returns the number of removed entries.
int64_t apply_trim(Call& call, StreamValue& stream, const Trim& trim) {
    const auto size = static_cast<int64_t>(stream.size());
    int64_t count = 0;
    if (trim.by == Trim::By::length) {
        count = std::max<int64_t>(0, size - trim.length);
    } else if (trim.by == Trim::By::id) {
        count = static_cast<int64_t>(stream.index_of(trim.lowest));
    }
    if (trim.references != References::keep) {
        // Redis trims exactly then, even with `~`, but LIMIT still counts whole nodes.
        if (trim.limit != 0 && trim.limit < size)
            count = std::min(count, trim.limit - trim.limit % kEntriesPerNode);
        return trim_with_references(call, stream, trim, count);
    }
    if (trim.limit != 0) count = std::min(count, trim.limit);
    // redis-server removes whole nodes then.
    if (trim.roughly && count != size) count -= count % kEntriesPerNode;
    stream.erase_oldest(static_cast<size_t>(count));
    return count;
}

// ---- XADD

constexpr std::string_view kTooSmall =
    "ERR The ID specified in XADD is equal or smaller than the target stream top item";

/// Resolves `*`, `5-*` or `5-3` to the new entry's id. Returns nothing after replying with an error.
std::optional<StreamId> new_id(Call& call, std::string_view word, StreamId last) {
    const auto next = last.next_of(call.least_sequence);
    if (word == "*") {
        const StreamId now{static_cast<uint64_t>(call.now_ms), call.least_sequence};
        if (now > last) return now;
        return next ? next
                    : call.refuse(
                          "ERR The stream has exhausted the last possible ID, unable to add more items");
    }
    if (word.ends_with("-*")) {
        const auto id = stream_id_argument(call, word.substr(0, word.size() - 2));
        if (!id) return std::nullopt;
        if (id->ms > last.ms)
            return StreamId{id->ms, std::max<uint64_t>(id->ms == 0 ? 1 : 0, call.least_sequence)};
        if (id->ms < last.ms || !next || next->ms != id->ms) return call.refuse(kTooSmall);
        return next;
    }
    const auto id = stream_id_argument(call, word);
    if (!id) return std::nullopt;
    if (*id <= last) return call.refuse(kTooSmall);
    return id;
}

void add_entry(Call& call, FoundStream& found, StreamId id, Args entry, const Trim& trim) {
    const std::string_view key = call.args[1];
    found.stream.append(id, entry);
    const int64_t trimmed = apply_trim(call, found.stream, trim);
    store_stream(call, key, found);
    call.keys.add_event(key, "xadd");
    if (trimmed != 0) call.keys.add_event(key, "xtrim");
    reply_id(call, id);
}

/// XADD * with IDMP or IDMPAUTO. A duplicate is a write too: on a cluster its reply then means that a quorum
/// has the entry, even if the first attempt ended in doubt.
void add_once(Call& call, FoundStream& found, const IdempotencyOption& option, std::string_view id_word,
              Args entry, const Trim& trim) {
    const std::string_view key = call.args[1];
    const std::string message = option.message_of(entry);
    const auto next = new_id(call, id_word, found.stream.last_id());
    if (!next) return;
    StreamProducers producers = producers_of(call, found.stream);
    const auto known = option.is_replayed ? std::nullopt : producers.find(option.producer, message);
    const StreamNotes notes(call, key);
    if (known) {
        producers.count_duplicate();
        notes.producers(producers);
        producers.put_back();
        store_stream(call, key, found, BlockedReaders::keep_waiting);
        return reply_id(call, *known);
    }
    if (call.keys.is_followed()) {
        const std::string id = next->text();
        std::vector<std::string_view> words = {"XADD", key, id};
        words.insert(words.end(), entry.begin(), entry.end());
        call.keys.note_for_replicas(words);
    }
    producers.remember(option.producer, message, *next);
    notes.remembered(producers, option.producer, message, *next);
    producers.put_back();
    add_entry(call, found, *next, entry, trim);
}

void xadd(Call& call) {
    Trim trim;
    IdempotencyOption idempotency;
    bool only_if_there = false;
    size_t i = 2;
    for (; i < call.args.size() && call.args[i] != "*"; ++i) {
        if (word_is(call.args[i], "nomkstream")) {
            only_if_there = true;
            continue;
        }
        if (const size_t words = idempotency_option_words(call.args, i); words != 0) {
            if (!take_idempotency_option(call, i, idempotency)) return;
            i += words - 1;
            continue;
        }
        Parsed parsed = parse_trim(call, i, trim);
        if (parsed == Parsed::other) parsed = parse_limit(call, i, trim);
        if (parsed == Parsed::failed) return;
        if (parsed == Parsed::other) break;
    }
    const size_t words = call.args.size() - std::min(i + 1, call.args.size());
    const std::string_view id_word = i < call.args.size() ? call.args[i] : std::string_view();
    const bool lacks_id = i >= call.args.size();
    const bool has_full_id = !lacks_id && id_word != "*" && !id_word.ends_with("-*");
    const auto full_id = has_full_id ? parse_stream_id(id_word) : std::nullopt;
    if (has_full_id && !full_id) return call.reply.error(kBadStreamId);
    if (!lacks_id && idempotency.is_given() && !idempotency.is_replayed && id_word != "*")
        return call.reply.error("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
    if (!check_limit(call, trim)) return;
    if (words < 2 || words % 2 != 0)
        return call.reply.error("ERR wrong number of arguments for 'xadd' command");
    if (full_id == StreamId{})
        return call.reply.error("ERR The ID specified in XADD must be greater than 0-0");

    auto found = find_stream_to_change(call, call.args[1]);
    if (!found) return;
    if (!found->exists && only_if_there) return call.reply.null();
    const Args entry = call.args.subspan(i + 1);
    if (idempotency.is_given()) return add_once(call, *found, idempotency, id_word, entry, trim);
    if (const auto id = new_id(call, id_word, found->stream.last_id()))
        add_entry(call, *found, *id, entry, trim);
}

void xtrim(Call& call) {
    Trim trim;
    for (size_t i = 2; i < call.args.size(); ++i) {
        Parsed parsed = parse_trim(call, i, trim);
        if (parsed == Parsed::other) parsed = parse_limit(call, i, trim);
        if (parsed == Parsed::failed) return;
        if (parsed == Parsed::other) return call.reply.error(errors::kSyntax);
    }
    if (trim.by == Trim::By::nothing && trim.limit == 0)
        return call.reply.error("ERR syntax error, XTRIM must be called with a trimming strategy");
    if (!check_limit(call, trim)) return;
    auto found = find_stream_to_change(call, call.args[1]);
    if (!found) return;
    const int64_t removed = apply_trim(call, found->stream, trim);
    if (removed != 0) store_stream(call, call.args[1], *found, BlockedReaders::keep_waiting);
    call.reply.integer(removed);
}

// ---- looking

void xlen(Call& call) {
    if (const auto found = find_stream(call, call.args[1]))
        call.reply.integer(static_cast<int64_t>(found->stream.size()));
}

void range(Call& call, bool backwards) {
    int64_t max_count = -1;
    const auto ids = backwards ? stream_range_argument(call, call.args[3], call.args[2])
                               : stream_range_argument(call, call.args[2], call.args[3]);
    if (!ids) return;
    if (call.args.size() > 4) {
        if (call.args.size() != 6 || !word_is(call.args[4], "count"))
            return call.reply.error(errors::kSyntax);
        const auto count = parse_integer(call.args[5]);
        if (!count) return call.reply.error(errors::kNotInteger);
        max_count = std::max<int64_t>(0, *count);
    }
    const auto found = find_stream(call, call.args[1]);
    if (!found) return;
    if (found->exists && max_count == 0) return call.reply.null_array();
    const size_t mark = call.reply.begin_deferred();
    int64_t count = 0;
    StreamCursor cursor =
        ids->is_empty ? StreamCursor() : found->stream.from(backwards ? ids->last : ids->first, backwards);
    for (; !cursor.at_end() && count != max_count; cursor.next(), ++count) {
        if (backwards ? cursor.id() < ids->first : cursor.id() > ids->last) break;
        reply_entry(call, cursor);
    }
    call.reply.end_deferred_array(mark, static_cast<size_t>(count));
}

void xrange(Call& call) {
    range(call, false);
}
void xrevrange(Call& call) {
    range(call, true);
}

// ---- changing what there is

void xdel(Call& call) {
    auto found = find_stream_to_change(call, call.args[1]);
    if (!found) return;
    if (!found->exists) return call.reply.integer(0);
    const auto ids = stream_id_arguments(call, call.args.subspan(2));
    if (!ids) return;
    int64_t removed = 0;
    for (const StreamId id : *ids) removed += found->stream.erase(id) ? 1 : 0;
    if (removed != 0) store_stream(call, call.args[1], *found, BlockedReaders::keep_waiting);
    call.reply.integer(removed);
}

/// XSETID key last-id [ENTRIESADDED count] [MAXDELETEDID id]
void xsetid(Call& call) {
    const auto id = stream_id_argument(call, call.args[2]);
    if (!id) return;
    std::optional<int64_t> added;
    std::optional<StreamId> deleted;
    for (size_t i = 3; i < call.args.size(); ++i) {
        if (i + 1 < call.args.size() && word_is(call.args[i], "entriesadded")) {
            added = parse_integer(call.args[++i]);
            if (!added) return call.reply.error(errors::kNotInteger);
            if (*added < 0) return call.reply.error("ERR entries_added must be positive");
        } else if (i + 1 < call.args.size() && word_is(call.args[i], "maxdeletedid")) {
            deleted = stream_id_argument(call, call.args[++i]);
            if (!deleted) return;
            if (*id < *deleted)
                return call.reply.error(
                    "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
        } else {
            return call.reply.error(errors::kSyntax);
        }
    }
    auto found = find_stream_to_change(call, call.args[1]);
    if (!found) return;
    if (!found->exists) return call.reply.error(errors::kNoSuchKey);
    StreamValue& stream = found->stream;
    if (*id < stream.highest_deleted_id())
        return call.reply.error(
            "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
    if (stream.size() != 0 && *id < stream.last().id())
        return call.reply.error("ERR The ID specified in XSETID is smaller than the target stream top item");
    if (stream.size() != 0 && added && static_cast<uint64_t>(*added) < stream.size())
        return call.reply.error(
            "ERR The entries_added specified in XSETID is smaller than the target stream length");
    stream.set_last_id(*id);
    if (added) stream.set_entries_added(static_cast<uint64_t>(*added));
    if (deleted && *deleted != StreamId{}) stream.set_highest_deleted_id(*deleted);
    store_stream(call, call.args[1], *found);
    call.reply.ok();
}

/// True if the options have DELREF or ACKED. Redis 7.0 has no command for such a trim, which changes the
/// groups or keeps entries among those that it removes.
bool trims_by_references(Args options) {
    return std::ranges::any_of(options, [](std::string_view word) {
        return references_option(word).value_or(References::keep) != References::keep;
    });
}

/// Sends the length that is left, since an approximate trim might stop elsewhere on a replica.
void send_length(ReplicaFeed& feed) {
    const std::string_view key = feed.args()[1];
    const auto value = feed.ran().keys.peek(key);
    if (!value) return;
    const StreamValue stream(value->bytes, named_pages(feed.ran().keys, key, value->bytes));
    feed.send({"XTRIM", key, "MAXLEN", "=", std::to_string(stream.size())});
}

void replicate_xtrim(ReplicaFeed& feed) {
    if (trims_by_references(feed.args().subspan(2))) return replicate_notes(feed);
    send_length(feed);
}

/// Sends the entry with the id from the reply, and then the trim. An idempotent add has noted its entry,
/// unless that was a duplicate.
void replicate_xadd(ReplicaFeed& feed) {
    const Args args = feed.args();
    const auto ids = feed.reply_strings();
    if (ids.size() != 1) return feed.send_values();
    size_t at = 2;
    bool trims = false, is_idempotent = false;
    while (at < args.size()) {
        if (word_is(args[at], "nomkstream") || references_option(args[at])) {
            ++at;
        } else if (const size_t words = idempotency_option_words(args, at); words != 0) {
            is_idempotent = true;
            at += words;
        } else if (word_is(args[at], "limit")) {
            at += 2;
        } else if (word_is(args[at], "maxlen") || word_is(args[at], "minid")) {
            trims = true;
            ++at;
            at += at < args.size() && (args[at] == "=" || args[at] == "~") ? 2 : 1;
        } else {
            break;
        }
    }
    if (is_idempotent) {
        replicate_notes(feed);
        if (trims) send_length(feed);
        return;
    }
    feed.send_with_rest({"XADD", args[1], ids[0]}, at + 1);
    if (trims) trims_by_references(args.subspan(2, at - 2)) ? replicate_notes(feed) : send_length(feed);
}

constexpr std::string_view kTrimNotes = "May also remove entries, if MAXLEN or MINID is given";
constexpr KeySpec kAdds[] = {{.flags = kKeyRW | kKeyUpdate, .notes = kTrimNotes}};
constexpr uint64_t kReadSlow = kCatRead | kCatStream | kCatSlow;
constexpr uint64_t kWriteFast = kCatWrite | kCatStream | kCatFast;

/// An id that the client chooses must be above all others, so it needs the whole stream.
Blindness xadd_blindness(Args args) {
    return args[2] == "*" ? Blindness::adds : Blindness::none;
}

constexpr CommandSpec kCommands[] = {
    blind_if(xadd_blindness,
             restated(on_write({"xadd", -5, kWrite | kDenyOom | kFast, kWriteFast, kAdds, xadd},
                               {'t', kNoEvent}, replicate_xadd),
                      replicate_xadd)),
    on_write({"xdel", -3, kWrite | kFast, kWriteFast, kDeletes, xdel}, {'t', "xdel"}, replicate_verbatim),
    {"xlen", 2, kReadonly | kFast, kCatRead | kCatStream | kCatFast, kMeasures, xlen},
    {"xrange", -4, kReadonly, kReadSlow, kReads, xrange},
    {"xrevrange", -4, kReadonly, kReadSlow, kReads, xrevrange},
    on_write({"xsetid", -3, kWrite | kDenyOom | kFast, kWriteFast, kUpdates, xsetid}, {'t', "xsetid"},
             replicate_verbatim),
    restated(on_write({"xtrim", -4, kWrite, kCatWrite | kCatStream | kCatSlow, kDeletes, xtrim},
                      {'t', "xtrim"}, replicate_xtrim),
             replicate_xtrim),
};

}  // namespace stream_cc
}  // namespace

std::span<const CommandSpec> stream_commands() {
    return stream_cc::kCommands;
}

}  // namespace torc
