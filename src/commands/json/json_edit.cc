// The JSON.* commands that change values of one kind: numbers, booleans, strings or arrays. They change every
// match. With JSONPath they answer for each, with null for another kind; with a legacy path for the last one.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <vector>

#include "commands/json/json_access.h"
#include "commands/json/json_commands.h"
#include "commands/json/json_reply.h"
#include "types/json/json_number.h"
#include "types/json/json_select.h"

namespace torc {
namespace {
namespace json_edit_cc {

struct Wanted {
    bool (*is_kind)(JsonKind);
    std::string_view legacy_error;  // if no match is of that kind
};
constexpr Wanted kNumbers{is_json_number, "ERR Path does not exist or does not contains a number"};
constexpr Wanted kBooleans{[](JsonKind kind) { return kind == JsonKind::boolean; },
                           "ERR Path does not exist or not a bool"};
constexpr Wanted kStrings{[](JsonKind kind) { return kind == JsonKind::string; },
                          "ERR Path does not exist or not a string"};
constexpr Wanted kArrays{[](JsonKind kind) { return kind == JsonKind::array; },
                         "ERR Path does not exist or not an array"};

struct Target {
    JsonDocument& document;
    const JsonLocation& location;
    JsonItem item;
};
/// Changes the target, and writes the reply for it.
using Edit = std::function<void(const Target&)>;

/// Calls `edit` for each match of the wanted kind, and `skip` for each other one. Returns the number of
/// matches.
size_t edit_matches(Call& call, const JsonPath& path, const Wanted& wanted, const Edit& edit,
                    const std::function<void()>& skip) {
    const auto value = find_json(call, call.args[1], Keyspace::kUsed);
    if (!value) refuse_json(kJsonNoKey);
    OpenJson json(call, call.args[1], value);
    JsonDocument& document = json.document();
    const std::vector<JsonMatch> matches = locate_json(document, path.selectors);
    std::string item;
    for (const JsonMatch& match : matches) {
        {
            // A change may have moved or removed the later matches.
            const auto scope = document.views();
            item = document.is_changed() ? document.find(match.location).value_or("null") : match.item;
        }
        wanted.is_kind(json_kind(item)) ? edit({document, match.location, item}) : skip();
    }
    json.store();
    return matches.size();
}

void reply_for_each(Call& call, const JsonPath& path, const Wanted& wanted, const Edit& edit) {
    const size_t mark = call.reply.begin_deferred();
    call.reply.end_deferred_array(mark,
                                  edit_matches(call, path, wanted, edit, [&call] { call.reply.null(); }));
}

void edit_and_reply(Call& call, const JsonPath& path, const Wanted& wanted, const Edit& edit) {
    if (!path.is_legacy) return reply_for_each(call, path, wanted, edit);
    const size_t begin = call.reply.position();
    bool is_found = false;
    const auto keep_last_reply = [&](const Target& target) {
        is_found = true;
        call.reply.rewind(begin);
        edit(target);
    };
    edit_matches(call, path, wanted, keep_last_reply, [] {});
    if (!is_found) refuse_json(wanted.legacy_error);
}

// JSON.NUMINCRBY key path number, and its kin. RESP3 gives an array for any path, RESP2 a text of JSON.
template <JsonOperation kOperation>
void calculate(Call& call) {
    const JsonPath path = json_path_argument(call, 2);
    const std::string argument = json_argument(call.args[3]);
    if (!is_json_number(json_kind(argument))) refuse_json("ERR bad input number");
    const JsonNumber operand = read_json_number(argument);
    const auto changed = [&operand](const Target& target) {
        std::string result = calculate_json(kOperation, read_json_number(target.item), operand);
        target.document.replace(target.location, result);
        return result;
    };
    if (call.reply.resp3())
        return reply_for_each(call, path, kNumbers,
                              [&](const Target& target) { reply_json_number(call.reply, changed(target)); });
    if (path.is_legacy)
        return edit_and_reply(call, path, kNumbers,
                              [&](const Target& target) { call.reply.bulk(changed(target)); });
    std::string text = "[";
    const auto add = [&text](std::string_view result) {
        text.append(text.size() == 1 ? "" : ",").append(result);
    };
    edit_matches(
        call, path, kNumbers, [&](const Target& target) { add(changed(target)); }, [&] { add("null"); });
    call.reply.bulk(text += ']');
}

// JSON.TOGGLE key path
void toggle(Call& call) {
    const JsonPath path = json_path_argument(call, 2);
    edit_and_reply(call, path, kBooleans, [&](const Target& target) {
        const bool result = target.item != "true";
        target.document.replace(target.location, result ? "true" : "false");
        path.is_legacy ? call.reply.bulk(result ? "true" : "false") : call.reply.integer(result ? 1 : 0);
    });
}

int64_t size_of(const Target& target) {
    return static_cast<int64_t>(target.document.size_of(target.item));
}

// JSON.STRAPPEND key [path] string
void strappend(Call& call) {
    const bool has_path = call.args.size() > 3;
    const JsonPath path = json_path_argument(call, has_path ? 2 : call.args.size());
    const std::string text = json_argument(call.args[has_path ? 3 : 2]);
    edit_and_reply(call, path, kStrings, [&](const Target& target) {
        if (const JsonKind kind = json_kind(text); kind != JsonKind::string)
            refuse_json(fmt::format("WRONGTYPE wrong type of path value - expected string but found {}",
                                    json_kind_name(kind)));
        call.reply.integer(size_of(target) + static_cast<int64_t>(target.document.size_of(text)));
        target.document.append_string(target.location, json_contents(text));
    });
}

void splice(const Target& target, int64_t index, int64_t removed, std::string_view added = {}) {
    target.document.splice(target.location, static_cast<size_t>(index), static_cast<size_t>(removed), added);
}

/// Inserts the values from args[first_value] on, at the end if there is no index.
void insert_values(Call& call, size_t first_value, std::optional<int64_t> index) {
    const Args values = call.args.subspan(first_value);
    std::string added;
    for (const std::string_view value : values)
        added.append(added.empty() ? "" : ",").append(json_argument(value));
    const size_t depth = json_depth(added);
    edit_and_reply(call, json_path_argument(call, 2), kArrays, [&](const Target& target) {
        const int64_t size = size_of(target);
        const int64_t at = !index ? size : *index < 0 ? size + *index : *index;
        if (at < 0 || at > size) refuse_json("ERR index out of bounds");
        if (depth != 0 && target.location.size() + 1 + depth > kMostJsonDepth) refuse_json(kJsonTooDeep);
        splice(target, at, 0, added);
        call.reply.integer(size + static_cast<int64_t>(values.size()));
    });
}

// JSON.ARRAPPEND key path value [value ...]
void arrappend(Call& call) {
    insert_values(call, 3, std::nullopt);
}

// JSON.ARRINSERT key path index value [value ...]
void arrinsert(Call& call) {
    insert_values(call, 4, json_integer_argument(call.args[3]));
}

/// The element that an index means, or the nearest one. 0 in an empty array.
int64_t nearest_index(int64_t index, int64_t size) {
    return std::max<int64_t>(0, index < 0 ? size + index : std::min(index, size - 1));
}

// JSON.ARRPOP key [FORMAT shape] [path [index]]
void arrpop(Call& call) {
    const bool has_format = call.args.size() > 3 && word_is(call.args[2], "format");
    const JsonShape shape =
        has_format ? json_shape_argument(call.reply, call.args[3], "strings") : JsonShape::text;
    const size_t path_at = has_format ? 4 : 2;
    const JsonPath path = json_path_argument(call, path_at);
    if (path.is_legacy && shape != JsonShape::text)
        refuse_json("ERR a legacy path allows only FORMAT STRINGS");
    const std::string_view index = call.args.size() > path_at + 1 ? call.args[path_at + 1] : "-1";
    edit_and_reply(call, path, kArrays, [&](const Target& target) {
        // Redis takes a malformed index for -1. Torc refuses it, but only where it would pop an element.
        const int64_t at = nearest_index(json_integer_argument(index), size_of(target));
        {
            const auto scope = target.document.views();
            const auto element = target.document.element(target.item, static_cast<size_t>(at));
            if (!element) return call.reply.null();
            reply_json(call.reply, target.document, *element, shape);
        }
        splice(target, at, 1);
    });
}

// JSON.ARRTRIM key path start stop
void arrtrim(Call& call) {
    const int64_t start = json_integer_argument(call.args[3]), stop = json_integer_argument(call.args[4]);
    edit_and_reply(call, json_path_argument(call, 2), kArrays, [&](const Target& target) {
        const int64_t size = size_of(target);
        const int64_t first = start >= size ? size : nearest_index(start, size);
        const int64_t end = std::clamp(nearest_index(stop, size) + 1, first, size);
        splice(target, end, size - end);
        splice(target, 0, first);
        call.reply.integer(end - first);
    });
}

constexpr CommandSpec kCommands[] = {
    json_write_row<calculate<JsonOperation::add>>("json.numincrby", 4, 0),
    json_write_row<calculate<JsonOperation::multiply>>("json.nummultby", 4, 0),
    json_write_row<calculate<JsonOperation::power>>("json.numpowby", 4, 0),
    json_write_row<toggle>("json.toggle", 3, kDenyOom),
    json_write_row<strappend>("json.strappend", -3, kDenyOom),
    json_write_row<arrappend>("json.arrappend", -4, kDenyOom),
    json_write_row<arrinsert>("json.arrinsert", -5, kDenyOom),
    json_write_row<arrpop>("json.arrpop", -2, 0),
    json_write_row<arrtrim>("json.arrtrim", 5, 0),
};

}  // namespace json_edit_cc
}  // namespace

std::span<const CommandSpec> json_edit_commands() {
    return json_edit_cc::kCommands;
}

}  // namespace torc
