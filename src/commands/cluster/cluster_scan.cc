#include "commands/cluster/cluster_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <string>
#include <vector>

#include "cluster/wire/slots.h"
#include "commands/keys/scanned_keys.h"
#include "types/table/type_table.h"

namespace torc {
namespace {
namespace cluster_scan_cc {

using Tag = std::array<char, 3>;

/// Three letters or digits are enough to reach every slot.
std::vector<Tag> find_tags() {
    constexpr std::string_view kCharacters = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    std::vector<Tag> tags(kSlots);
    for (const char first : kCharacters)
        for (const char second : kCharacters)
            for (const char third : kCharacters) {
                const Tag tag{first, second, third};
                Tag& known = tags[crc16({tag.data(), tag.size()}) % kSlots];
                if (known[0] == 0) known = tag;
            }
    return tags;
}

std::string cursor_at(uint64_t cursor) {
    static const std::vector<Tag> tags = find_tags();
    const Tag& tag = tags[cursor % kSlots];
    return fmt::format("0-{{{}}}-{}", std::string_view(tag.data(), tag.size()), cursor / kSlots);
}

/// The slot of all keys that can match, if they have only one that can't change during the scan.
std::optional<SlotId> slot_of_pattern(std::string_view pattern, const Colocation* colocation) {
    const std::string_view literal = pattern.substr(0, pattern.find_first_of("*?[\\"));
    const size_t open = literal.find('{'), close = literal.find('}', open);
    const bool has_tag = close != std::string_view::npos && close > open + 1;
    if (!has_tag && literal.size() != pattern.size()) return std::nullopt;
    if (colocation != nullptr &&
        (colocation->rules.find(literal) != nullptr || colocation->is_moving(literal)))
        return std::nullopt;
    return key_slot(literal);
}

bool is_type_name(std::string_view word) {
    return std::ranges::any_of(type_rows(), [word](const TypeRow& row) {
        return row.type != ValueType::cell && word_is(row.name, word);
    });
}

std::optional<uint64_t> number_of_cursor(std::string_view cursor) {
    const size_t open = cursor.find("-{"), close = cursor.find("}-", open);
    if (close == std::string_view::npos) return std::nullopt;
    const std::string_view position = cursor.substr(close + 2);
    if (position.empty() || position.find_first_not_of("0123456789") != std::string_view::npos)
        return std::nullopt;
    uint64_t rest = 0;
    std::from_chars(position.data(), position.data() + position.size(), rest);
    return (rest * kSlots + crc16(cursor.substr(open + 2, close - open - 2)) % kSlots) % ScanCursor::kLimit;
}

}  // namespace cluster_scan_cc
}  // namespace

std::optional<ScanCursor> parse_tagged_cursor(std::string_view cursor) {
    const std::optional<uint64_t> number = cluster_scan_cc::number_of_cursor(cursor);
    return number ? std::optional(ScanCursor::decode(*number)) : std::nullopt;
}

void cluster_scan(Call& call, ClusterView& /*view*/) {
    using cluster_scan_cc::cursor_at;
    auto options = scan_options(call, 2, ScanOf::cluster_keys);
    if (!options) return;
    if (options->by_type && !cluster_scan_cc::is_type_name(options->type))
        return call.reply.error(fmt::format("ERR unknown type name '{}'", options->type));
    const std::optional<uint64_t> cursor = cluster_scan_cc::number_of_cursor(call.args[1]);
    const auto at = cursor ? std::optional(ScanCursor::decode(*cursor)) : std::nullopt;
    if (!at && call.args[1] != "0") return call.reply.error("ERR Invalid cursor");
    if (at && options->slot && at->slot != options->slot)
        return call.reply.error("ERR Cursor slot mismatch with SLOT argument");

    const auto matching = cluster_scan_cc::slot_of_pattern(options->pattern, call.keys.colocation());
    const auto only = options->slot ? options->slot : matching;
    options->slot = only;
    ScannedKeys found(call, *options);
    if (matching && matching != only) return found.reply("0");
    // The call wasn't routed to the slot that comes next, so this node may not have its keys.
    if (!at || (only && at->slot < *only)) return found.reply(cursor_at(only.value_or(0)));
    if (only && at->slot != *only) return found.reply("0");
    const uint64_t next = found.scan_from(cursor.value_or(0));
    found.reply(next == 0 ? "0" : cursor_at(next));
}

}  // namespace torc
