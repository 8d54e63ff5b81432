#include "node/transactions/value_parts.h"

#include "resp/parser.h"

namespace torc {
namespace {

/// A hash's elements come in scan order, and may split pages of thirty times their size.
constexpr size_t kValuePartBytes = 2 * kValuePieceBytes;
constexpr size_t kPartsPerRound = 8;

ShardStep step_on(StepKind kind, const StepKey& key, uint64_t cursor) {
    return {.kind = kind, .shard = shard_of(key_slot(key.name)), .keys = {key}, .cursor = cursor};
}

}  // namespace

bool ValueParts::add(const LargeChange& change) {
    Value& value = values_.emplace_back(change.target, change.source);
    append_change_command(value.parts.emplace_back(), {{"del", split_cell_name(change.target.name).key}});
    if (value.source) return true;
    const auto add_piece = [&value](std::string_view piece) -> Result<void> {
        return add_pieces(value, std::string(piece)) ? Result<void>() : fail(ErrorKind::corrupt, "");
    };
    return send_value_pieces({change.value.type, change.value.bytes, change.pages, change.now_ms}, add_piece)
        .has_value();
}

/// The commands of a piece lack their key.
bool ValueParts::add_pieces(Value& value, std::string pieces) {
    if (!pieces.empty() && (value.parts.empty() || value.parts.back().size() >= kValuePartBytes))
        value.parts.emplace_back();
    RequestParser parser;
    std::vector<std::string_view> words;
    for (std::span<char> rest = pieces; !rest.empty(); words.clear()) {
        const ParseResult parsed = parser.parse(rest, {.max_bulk_bytes = INT32_MAX}, words);
        if (parsed.status != ParseStatus::command) return false;
        words.insert(words.begin() + 1, split_cell_name(value.target.name).key);
        append_change_command(value.parts.back(), words);
        rest = rest.subspan(parsed.consumed);
    }
    return true;
}

std::vector<ShardStep> ValueParts::take_steps() {
    Value& value = values_.front();
    std::vector<ShardStep> steps;
    // The first part begins with a deletion, which alone may write nothing.
    const bool has_elements = !value.source || value.cursor != 0;
    for (; has_elements && !value.parts.empty() && steps.size() < kPartsPerRound; value.parts.pop_front()) {
        steps.push_back(step_on(StepKind::stage, value.target, value.sent++));
        steps.back().payload = std::move(value.parts.front());
        bytes_ += steps.back().payload.size();
    }
    if (value.source)
        steps.push_back(step_on(StepKind::read_part, *value.source, value.cursor));
    else if (value.parts.empty())
        values_.pop_front();
    return steps;
}

bool ValueParts::add_reply(StepReply reply) {
    Value& value = values_.front();
    value.cursor = reply.cursor;
    if (reply.cursor == 0) value.source.reset();
    if (!add_pieces(value, std::move(reply.text))) return false;
    if (!value.source && value.parts.empty()) values_.pop_front();  // a scan may end without an element
    return true;
}

StepReply read_value_part(const PieceSource& value, uint64_t cursor) {
    StepReply reply{.cursor = cursor};
    do {
        const ValuePiece piece = value_piece(value, reply.cursor);
        reply.text += piece.bytes;
        reply.cursor = piece.next_cursor;
    } while (reply.cursor != 0 && reply.text.size() < kValuePartBytes);
    return reply;
}

}  // namespace torc
