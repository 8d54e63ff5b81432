#include "commands/stream/stream_argument.h"

#include <vector>

#include "base/scratch.h"
#include "base/text/ascii.h"
#include "commands/errors.h"
#include "commands/large_values.h"

namespace torc {
namespace {

void choose_stream_layout(Call& call, std::string_view key, StreamValue& stream) {
    stream.leave_pages();
    if (stream.wants_pages())
        if (PageSet* const pages = pages_of_value(call.keys, key, {})) stream.move_to_compact_pages(*pages);
}

}  // namespace

std::optional<FoundStream> find_stream(Call& call, std::string_view key, unsigned traces) {
    const auto value = call.keys.look(key, traces);
    if (!value) return FoundStream{};
    if (value->type != ValueType::stream) return call.refuse(errors::kWrongType);
    return FoundStream{StreamValue(value->bytes, named_pages(call.keys, key, value->bytes)), true,
                       value->expire_at_ms};
}

std::optional<FoundStream> find_existing_stream(Call& call) {
    auto found = find_stream_to_change(call, call.args[1]);
    if (!found || found->exists) return found;
    return call.refuse(errors::kNoSuchKey);
}

void prepare_stream(Call& call, std::string_view key, FoundStream& found) {
    choose_stream_layout(call, key, found.stream);
    prepare_put(call.keys, key, found.stream.bytes(), found.expire_at_ms);
}

void store_stream(Call& call, std::string_view key, FoundStream& found, BlockedReaders readers) {
    choose_stream_layout(call, key, found.stream);
    if (readers == BlockedReaders::may_be_served)
        call.keys.put(key, ValueType::stream, found.stream.bytes(), found.expire_at_ms);
    else
        call.keys.put_unannounced(key, ValueType::stream, found.stream.bytes(), found.expire_at_ms);
}

std::optional<StreamId> parse_stream_id(std::string_view word, uint64_t sequence) {
    const size_t dash = word.find('-');
    const auto ms = parse_digits(word.substr(0, dash));
    if (!ms) return std::nullopt;
    if (dash == std::string_view::npos) return StreamId{*ms, sequence};
    const auto given = parse_digits(word.substr(dash + 1));
    return given ? std::optional(StreamId{*ms, *given}) : std::nullopt;
}

std::optional<StreamId> stream_id_argument(Call& call, std::string_view word, uint64_t sequence) {
    const auto id = parse_stream_id(word, sequence);
    if (!id) call.reply.error(kBadStreamId);
    return id;
}

std::optional<std::vector<StreamId>> stream_id_arguments(Call& call, Args words) {
    std::vector<StreamId> ids;
    ids.reserve(words.size());
    for (const std::string_view word : words) {
        const auto id = stream_id_argument(call, word);
        if (!id) return std::nullopt;
        ids.push_back(*id);
    }
    return ids;
}

std::optional<StreamRange> stream_range_argument(Call& call, std::string_view first, std::string_view last) {
    StreamRange range;
    constexpr uint64_t kMax = std::numeric_limits<uint64_t>::max();
    const auto one = [&](std::string_view word, uint64_t sequence, bool is_first, StreamId& id) {
        if (word == "-") return id = {}, true;
        if (word == "+") return id = StreamId::highest(), true;
        const bool excluded = word.starts_with('(');
        const auto given = stream_id_argument(call, word.substr(excluded ? 1 : 0), sequence);
        if (!given) return false;
        id = *given;
        if (!excluded) return true;
        const auto beside = is_first ? id.next() : id.previous();
        if (!beside)
            return refuse_with(call, is_first ? "ERR invalid start ID for the interval"
                                              : "ERR invalid end ID for the interval");
        id = *beside;
        return true;
    };
    if (!one(first, 0, true, range.first) || !one(last, kMax, false, range.last)) return std::nullopt;
    range.is_empty = range.last < range.first;
    return range;
}

void reply_id(Call& call, StreamId id) {
    StreamId::Text text;
    call.reply.bulk(id.write_text(text));
}

void reply_entry(Call& call, const StreamCursor& entry) {
    call.reply.array(2);
    reply_entry_parts(call, entry);
}

void reply_entry_parts(Call& call, const StreamCursor& entry) {
    static thread_local std::vector<std::string_view> words;
    reply_id(call, entry.id());
    entry.read_words(words);
    call.reply.array(words.size());
    for (const std::string_view word : words) call.reply.bulk(word);
    release_if_large(words);
}

}  // namespace torc
