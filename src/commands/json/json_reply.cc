#include "commands/json/json_reply.h"

#include <array>

#include "base/text/ascii.h"
#include "types/json/json_number.h"

namespace torc {
namespace {

void reply_json_text(ReplyWriter& reply, JsonDocument& document, JsonItem item) {
    if (!is_json_reference(item)) return reply.bulk(item);
    std::string text;
    document.append_text(text, item);
    reply.bulk(text);
}

void reply_json_container(ReplyWriter& reply, JsonDocument& document, JsonItem item, JsonShape shape,
                          size_t depth) {
    const bool is_object = json_kind(item) == JsonKind::object;
    const size_t size = document.size_of(item);
    if (shape == JsonShape::tagged) {
        reply.array(1 + (is_object ? 2 * size : size));
        reply.simple(is_object ? "{" : "[");
    } else {
        is_object ? reply.map(size) : reply.array(size);
    }
    size_t count = 0;
    std::string scratch;
    for (JsonChildren children(document, item); children.next(); ++count) {
        if (reply.overflowed()) return;
        if (is_object) reply.bulk(json_unescaped(json_contents(children.name()), scratch));
        reply_json(reply, document, children.item(), shape, depth + 1);
    }
    if (count != size) throw_json_damaged();
}

}  // namespace

std::string_view json_kind_name(JsonKind kind) {
    constexpr std::array<std::string_view, 7> kNames = {"null",   "boolean", "integer", "number",
                                                        "string", "array",   "object"};
    return kNames[static_cast<size_t>(kind)];
}

void reply_json_number(ReplyWriter& reply, JsonItem number) {
    const JsonNumber read = read_json_number(number);
    if (read.integer)
        reply.integer(*read.integer);
    else if (read.large)
        reply.big_number(number);
    else
        reply.double_(read.real);
}

JsonShape json_shape_argument(const ReplyWriter& reply, std::string_view word, std::string_view text_word) {
    if (!reply.resp3()) throw JsonError{"ERR FORMAT argument is not supported on RESP2"};
    if (word_is(word, text_word)) return JsonShape::text;
    if (word_is(word, "expand1")) return JsonShape::scalars;
    if (word_is(word, "expand")) return JsonShape::expanded;
    throw JsonError{"ERR wrong reply format"};
}

void reply_json(ReplyWriter& reply, JsonDocument& document, JsonItem item, JsonShape shape, size_t depth) {
    check_stored_json_depth(depth);
    const JsonKind kind = json_kind(item);
    if (shape == JsonShape::text || (shape == JsonShape::scalars && kind >= JsonKind::string))
        return reply_json_text(reply, document, item);
    if (kind == JsonKind::null) return reply.null();
    if (is_json_number(kind)) return reply_json_number(reply, item);
    if (kind == JsonKind::boolean)
        return shape == JsonShape::tagged ? reply.simple(item == "true" ? "true" : "false")
                                          : reply.boolean(item == "true");
    const auto scope = document.views();
    if (kind != JsonKind::string) return reply_json_container(reply, document, item, shape, depth);
    std::string scratch;
    reply.bulk(document.bytes_of(item, scratch));
}

}  // namespace torc
