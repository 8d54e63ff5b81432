// The JSON.* commands that read. With JSONPath a command answers with an array, which has an entry for each
// match. With a legacy path it answers for the first match alone.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <unordered_set>
#include <vector>

#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/json/json_access.h"
#include "commands/json/json_reply.h"
#include "types/json/json_select.h"

namespace torc {
namespace {
namespace json_read_cc {

constexpr unsigned kRead = Keyspace::kCounted | Keyspace::kUsed;

/// Appends the first match, or an array of all. Returns false if there is no first one. Stops early once
/// `out` is longer than `room`.
bool append_matches(std::string& out, OpenJson& json, const JsonPath& path, bool only_first, size_t room) {
    if (!only_first) out += '[';
    const size_t begin = out.size();
    const auto append = [&](JsonItem item) {
        if (out.size() != begin) out += ',';
        json.document().append_text(out, item);
        json.require_room(out.size());
        return !only_first && out.size() <= room;
    };
    const size_t count = select_json(json.document(), path.selectors, std::cref(append));
    if (!only_first) out += ']';
    return !only_first || count != 0;
}

/// Replies with an array, for which answer(item) writes an entry for each match. The command's reply has
/// begun at `begin`.
template <class Answer>
void reply_for_each(Call& call, size_t begin, OpenJson& json, const JsonPath& path, const Answer& answer) {
    const size_t mark = call.reply.begin_deferred();
    const auto answer_if_room = [&](JsonItem item) {
        json.require_room(call.reply.position() - begin);
        answer(item);
        return !call.reply.overflowed();
    };
    call.reply.end_deferred_array(mark,
                                  select_json(json.document(), path.selectors, std::cref(answer_if_room)));
}

struct GetOptions {
    JsonSpacing spacing;
    JsonShape shape = JsonShape::text;
    std::vector<size_t> paths;  // their positions
};

GetOptions get_options(Call& call) {
    GetOptions options;
    for (size_t i = 2; i < call.args.size(); ++i) {
        const std::string_view word = call.args[i];
        const auto value = [&] {
            if (++i == call.args.size()) refuse_json_arity(call);
            return call.args[i];
        };
        if (word_is(word, "indent"))
            options.spacing.indent = value();
        else if (word_is(word, "newline"))
            options.spacing.newline = value();
        else if (word_is(word, "space"))
            options.spacing.space = value();
        else if (word_is(word, "format"))
            options.shape = json_shape_argument(call.reply, value(), "string");
        else if (!word_is(word, "noescape"))
            options.paths.push_back(i);
    }
    if (options.paths.empty()) options.paths.push_back(call.args.size());
    return options;
}

void reply_expanded(Call& call, OpenJson& json, const GetOptions& options) {
    const size_t begin = call.reply.position();
    call.reply.array(options.paths.size());
    for (const size_t at : options.paths) {
        if (call.reply.overflowed()) return;
        reply_for_each(call, begin, json, json_path_argument(call, at),
                       [&](JsonItem item) { reply_json(call.reply, json.document(), item, options.shape); });
    }
}

/// Several paths give an object with a member for each. One JSONPath among them gives all of them arrays.
std::string text_of_paths(Call& call, OpenJson& json, std::span<const size_t> paths) {
    const bool only_first =
        std::ranges::all_of(paths, [&](size_t at) { return is_legacy_json_path(json_path_text(call, at)); });
    const size_t room = call.reply.room();
    std::string text;
    const auto append = [&](size_t at) {
        if (!append_matches(text, json, json_path_argument(call, at), only_first, room))
            refuse_json(kJsonNoPath);
    };
    if (paths.size() == 1) {
        append(paths[0]);
        return text;
    }
    std::unordered_set<std::string_view> seen;
    for (const size_t at : paths) {
        if (text.size() > room || !seen.insert(call.args[at]).second) continue;
        text.append(text.empty() ? "{" : ",").append(json_quoted(call.args[at])).append(":");
        append(at);
    }
    text += '}';
    return text;
}

// JSON.GET key [INDENT text] [NEWLINE text] [SPACE text] [FORMAT shape] [path ...]
void get(Call& call) {
    const GetOptions options = get_options(call);
    const auto value = find_json(call, call.args[1], kRead);
    if (!value) return call.reply.null();
    OpenJson json(call, call.args[1], value);
    if (options.shape != JsonShape::text) return reply_expanded(call, json, options);
    const std::string text = text_of_paths(call, json, options.paths);
    if (options.spacing.is_none()) return call.reply.bulk(text);
    const std::string spaced =
        spaced_json(text, options.spacing, std::min(call.reply.room(), json.room_bytes()));
    json.require_room(spaced.size());
    call.reply.bulk(spaced);
}

// JSON.MGET key [key ...] path. As in Redis, other types and a malformed path give nulls.
void mget(Call& call) {
    const auto path = parse_json_path(call.args.back());
    const Args keys = call.args.subspan(1, call.args.size() - 2);
    call.reply.array(keys.size());
    JsonBudget budget;
    std::string text;
    for (const std::string_view key : keys) {
        if (call.reply.overflowed()) return;
        const auto value = call.keys.look(key, kRead | kInParts);
        if (!path || !value || value->type != ValueType::json) {
            call.reply.null();
            continue;
        }
        OpenJson json(call, key, value, &budget);
        text.clear();
        const bool is_found = append_matches(text, json, *path, path->is_legacy, call.reply.room());
        is_found ? call.reply.bulk(text) : call.reply.null();
    }
}

/// A command's replies where it finds nothing. An empty text stands for the null reply.
struct Misses {
    std::string_view key_with_json_path;
    std::string_view key_with_legacy_path;
    std::string_view legacy_path;
};

void reply_miss(Call& call, std::string_view error) {
    if (!error.empty()) refuse_json(error);
    call.reply.null();
}

/// Calls answer(document, item, is_legacy) for the matches of the path that follows the key in args[key_at].
template <class Answer>
void answer_matches(Call& call, size_t key_at, const Misses& misses, const Answer& answer) {
    const auto value = find_json(call, call.args[key_at], kRead);
    const bool is_legacy = is_legacy_json_path(json_path_text(call, key_at + 1));
    if (!value) return reply_miss(call, is_legacy ? misses.key_with_legacy_path : misses.key_with_json_path);
    OpenJson json(call, call.args[key_at], value);
    const JsonPath path = json_path_argument(call, key_at + 1);
    if (!is_legacy)
        return reply_for_each(call, call.reply.position(), json, path,
                              [&](JsonItem item) { answer(json.document(), item, false); });
    const size_t count = select_json(json.document(), path.selectors, [&](JsonItem item) {
        answer(json.document(), item, true);
        return false;
    });
    if (count == 0) reply_miss(call, misses.legacy_path);
}

/// False, with null replied, if the item is of another kind. For a legacy path that is an error:
/// `legacy_error`, or one that names both kinds.
bool has_kind(Call& call, JsonItem item, JsonKind kind, bool is_legacy, std::string_view legacy_error = {}) {
    if (json_kind(item) == kind) return true;
    if (is_legacy && !legacy_error.empty()) refuse_json(legacy_error);
    if (is_legacy)
        refuse_json(fmt::format("WRONGTYPE wrong type of path value - expected {} but found {}",
                                json_kind_name(kind), json_kind_name(json_kind(item))));
    call.reply.null();
    return false;
}

void reply_sizes(Call& call, JsonKind kind, const Misses& misses, std::string_view legacy_error = {}) {
    answer_matches(call, 1, misses, [&](JsonDocument& document, JsonItem item, bool is_legacy) {
        if (has_kind(call, item, kind, is_legacy, legacy_error))
            call.reply.integer(static_cast<int64_t>(document.size_of(item)));
    });
}

constexpr std::string_view kNoObject = "ERR Path does not exist or not an object";

void strlen(Call& call) {
    reply_sizes(call, JsonKind::string, {kJsonNoKey, {}, kJsonNoPath});
}

void arrlen(Call& call) {
    reply_sizes(call, JsonKind::array, {kJsonNoKey, {}, kJsonNoPath},
                "ERR Path does not exist or not an array");
}

void objlen(Call& call) {
    reply_sizes(call, JsonKind::object, {kNoObject, {}, {}});
}

void objkeys(Call& call) {
    answer_matches(call, 1, {kJsonNoKey, {}, {}}, [&](JsonDocument& document, JsonItem item, bool is_legacy) {
        if (!has_kind(call, item, JsonKind::object, is_legacy, kNoObject)) return;
        const size_t mark = call.reply.begin_deferred();
        size_t count = 0;
        std::string scratch;
        for (JsonChildren members(document, item); members.next(); ++count)
            call.reply.bulk(json_unescaped(json_contents(members.name()), scratch));
        call.reply.end_deferred_array(mark, count);
    });
}

void type(Call& call) {
    if (call.reply.resp3()) call.reply.array(1);
    answer_matches(call, 1, {}, [&](JsonDocument&, JsonItem item, bool) {
        call.reply.bulk(json_kind_name(json_kind(item)));
    });
}

void resp(Call& call) {
    answer_matches(call, 1, {{}, {}, kJsonNoPath}, [&](JsonDocument& document, JsonItem item, bool) {
        reply_json(call.reply, document, item, JsonShape::tagged);
    });
}

/// A start behind the end means the last element, and a stop of 0 the end.
int64_t index_in_array(JsonDocument& document, JsonItem array, JsonItem wanted, int64_t start, int64_t stop) {
    const auto size = static_cast<int64_t>(document.size_of(array));
    const int64_t first = std::max<int64_t>(0, start < 0 ? size + start : std::min(start, size - 1));
    const int64_t end = stop <= 0 ? size + stop : stop;
    JsonChildren elements(document, array, static_cast<size_t>(first));
    for (int64_t index = first; index < end && elements.next(); ++index)
        if (json_equal(document, wanted, elements.item(), JsonEquality::by_kind)) return index;
    return -1;
}

// JSON.ARRINDEX key path value [start [stop]]
void arrindex(Call& call) {
    if (call.args.size() > 6) refuse_json_arity(call);
    const int64_t start = call.args.size() > 4 ? json_integer_argument(call.args[4]) : 0;
    const int64_t stop = call.args.size() > 5 ? json_integer_argument(call.args[5]) : 0;
    const std::string wanted = json_argument(call.args[3]);
    answer_matches(call, 1, {kJsonNoPath, kJsonNoPath, kJsonNoPath},
                   [&](JsonDocument& document, JsonItem item, bool is_legacy) {
                       if (has_kind(call, item, JsonKind::array, is_legacy))
                           call.reply.integer(index_in_array(document, item, wanted, start, stop));
                   });
}

// JSON.DEBUG MEMORY key [path]: the stored size of the document, or the size of a part's text.
void debug_memory(Call& call) {
    if (!find_json(call, call.args[2], Keyspace::kNoTrace))
        return is_legacy_json_path(json_path_text(call, 3)) ? call.reply.integer(0) : call.reply.array(0);
    answer_matches(call, 2, {{}, {}, kJsonNoPath}, [&](JsonDocument& document, JsonItem item, bool) {
        if (item.data() == document.root().data())
            return call.reply.integer(static_cast<int64_t>(document.stored_bytes()));
        std::string text;
        document.append_text(text, item);
        call.reply.integer(static_cast<int64_t>(text.size()));
    });
}

void debug_help(Call& call) {
    constexpr std::string_view kLines[] = {
        "MEMORY <key> [<path>]",
        "    Return the bytes that a document takes, or the values that a path selects.",
    };
    reply_help(call, "JSON.DEBUG", kLines);
}

constexpr KeySpec kAllButLast[] = {{.flags = kKeyRO | kKeyAccess, .last_key = -2}};
constexpr KeySpec kSecondWord[] = {{.flags = kKeyRO, .begin_index = 2}};

constexpr CommandSpec kDebugSubcommands[] = {
    json_read_row<debug_memory>("memory", -3, kSecondWord),
    {"help", 2, kLoading | kStale, kCatJson, {}, debug_help},
};

constexpr CommandSpec kCommands[] = {
    json_read_row<get>("json.get", -2),
    json_read_row<mget>("json.mget", -3, kAllButLast),
    json_read_row<type>("json.type", -2),
    json_read_row<resp>("json.resp", -2),
    json_read_row<strlen>("json.strlen", -2),
    json_read_row<arrlen>("json.arrlen", -2),
    json_read_row<arrindex>("json.arrindex", -4),
    json_read_row<objlen>("json.objlen", -2),
    json_read_row<objkeys>("json.objkeys", -2),
    {"json.debug", -2, 0, kCatJson, {}, nullptr, kDebugSubcommands},
};

}  // namespace json_read_cc
}  // namespace

std::span<const CommandSpec> json_read_commands() {
    return json_read_cc::kCommands;
}

}  // namespace torc
