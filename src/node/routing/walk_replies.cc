#include "node/routing/walk_replies.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <ranges>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "cluster/wire/scan_cursor.h"
#include "cluster/wire/slots.h"
#include "resp/reply.h"
#include "resp/reply_tree.h"

namespace torc {
namespace {

constexpr std::string_view kKeyspaceHeading = "# Keyspace\r\n";

/// Returns the number that follows the first `label` in `text`, or 0.
uint64_t number_after_label(std::string_view text, std::string_view label) {
    uint64_t number = 0;
    if (const size_t at = text.find(label); at != std::string_view::npos)
        std::from_chars(text.data() + at + label.size(), text.data() + text.size(), number);
    return number;
}

uint64_t cursor_of_page(const ReplyTree& page) {
    return static_cast<uint64_t>(page.items[0].number());
}

}  // namespace

std::string combine_scans(std::span<const std::string_view> replies, uint64_t first_slot, uint64_t end_slot,
                          const Colocation& colocation) {
    std::vector<ReplyTree> pages(replies.size());
    std::ranges::transform(replies, pages.begin(), reply_tree);
    if (std::ranges::any_of(pages, [](const ReplyTree& page) { return page.items.size() != 2; }) ||
        cursor_of_page(pages.front()) % ScanCursor::kPlaces != first_slot)
        return std::string(replies.front());

    // A node that has finished its slots returns 0, or the beginning of a further lap.
    uint64_t next =
        end_slot == kSlots
            ? std::ranges::max(std::span(pages).subspan(1) | std::views::transform(cursor_of_page))
            : cursor_of_page(pages.front()) - first_slot + end_slot;
    uint64_t last_slot = end_slot;
    for (const ReplyTree& page : std::span(pages).subspan(1)) {
        const uint64_t cursor = cursor_of_page(page);
        if (cursor % ScanCursor::kPlaces == 0 || ScanCursor::decode(cursor).slot >= last_slot) continue;
        next = cursor;
        last_slot = ScanCursor::decode(cursor).slot;
    }
    // Only the node that has stopped in the last slot has keys of it, and those lie before its cursor.
    std::vector<std::string_view> keys;
    for (const ReplyTree& page : pages)
        for (const ReplyTree& key : page.items[1].items)
            if (std::ranges::min(colocation.slots_of(key.text)) <= last_slot) keys.emplace_back(key.text);
    Buffer bytes;
    ReplyWriter reply(bytes);
    reply.array(2);
    reply.bulk(std::to_string(next));
    reply.array(keys.size());
    for (const std::string_view key : keys) reply.bulk(key);
    return std::string(bytes.view());
}

std::string combine_key_counts(std::span<const std::string_view> replies) {
    const std::string_view own = replies.front();
    if (!std::ranges::all_of(replies,
                             [](std::string_view reply) { return reply.contains(kKeyspaceHeading); }))
        return std::string(own);
    struct Counts {
        uint64_t keys = 0, expires = 0;
        double ttl_sum_ms = 0, estimated_keys = 0;  // of the nodes that have an estimate
    };
    std::map<uint64_t, Counts> by_db;
    for (const std::string_view reply : replies.subspan(1))
        for (size_t at = reply.find("\ndb"); at != std::string_view::npos; at = reply.find("\ndb", at + 1)) {
            const std::string_view line = reply.substr(at);
            Counts& counts = by_db[number_after_label(line, "db")];
            counts.keys += number_after_label(line, "keys=");
            const uint64_t expires = number_after_label(line, "expires=");
            counts.expires += expires;
            if (const uint64_t ttl_ms = number_after_label(line, "avg_ttl="); ttl_ms != 0) {
                counts.ttl_sum_ms += static_cast<double>(ttl_ms) * static_cast<double>(expires);
                counts.estimated_keys += static_cast<double>(expires);
            }
        }
    // The reply is a bulk or a verbatim string, and the keyspace is its last section.
    const size_t begin = own.find('\n') + 1, end = own.rfind(kKeyspaceHeading) + kKeyspaceHeading.size();
    std::string text(own.substr(begin, end - begin));
    for (const auto& [db, counts] : by_db)
        text += fmt::format("db{}:keys={},expires={},avg_ttl={:.0f}\r\n", db, counts.keys, counts.expires,
                            counts.ttl_sum_ms / std::max(counts.estimated_keys, 1.0));
    return fmt::format("{}{}\r\n{}\r\n", own.front(), text.size(), text);
}

}  // namespace torc
