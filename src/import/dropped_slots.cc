#include "import/dropped_slots.h"

#include <fmt/format.h>

#include "base/text/ascii.h"
#include "resp/number.h"
#include "resp/reply_tree.h"

namespace torc {

bool drops_slots(std::span<const std::string_view> words) {
    return word_is(words[0], "trimslots") || word_is(words[0], "sflush") ||
           (words.size() > 1 && word_is(words[0], "cluster") && word_is(words[1], "flushslot"));
}

// TRIMSLOTS RANGES count first last [first last ...]
// SFLUSH first last [first last ...] [SYNC | ASYNC]
// CLUSTER FLUSHSLOT slot [SYNC | ASYNC]
Result<void> DroppedSlots::add(std::span<const std::string_view> words) {
    const auto malformed = [&] {
        return fail(ErrorKind::corrupt, fmt::format("a logged {} has invalid slots", words[0]));
    };
    const bool is_single = word_is(words[0], "cluster");
    const size_t step = is_single ? 1 : 2;
    size_t at = is_single ? 2 : 1;
    if (word_is(words[0], "trimslots")) at = 3;
    if (word_is(words.back(), "sync") || word_is(words.back(), "async"))
        words = words.first(words.size() - 1);
    if (at >= words.size() || (words.size() - at) % step != 0) return malformed();
    for (; at < words.size(); at += step) {
        const int64_t first = parse_integer(words[at]).value_or(-1);
        const int64_t last = parse_integer(words[at + step - 1]).value_or(-1);
        if (first < 0 || last < first || last >= int64_t{kSlots}) return malformed();
        for (int64_t slot = first; slot <= last; ++slot) slots_.set(static_cast<size_t>(slot));
    }
    is_empty_ = false;
    return {};
}

Result<void> DroppedSlots::delete_keys(CommandPipe& server) {
    for (unsigned db = 0;; ++db) {
        const auto chosen = server.ask({"SELECT", std::to_string(db)});
        if (!chosen) return fail(chosen.error());
        if (db != 0 && chosen->starts_with('-')) break;  // there are no more
        if (auto deleted = delete_in_database(server); !deleted) return deleted;
    }
    slots_.reset();
    is_empty_ = true;
    return {};
}

Result<void> DroppedSlots::delete_in_database(CommandPipe& server) const {
    for (std::string cursor = "0";;) {
        const auto reply = server.ask({"SCAN", cursor, "COUNT", "10000"});
        if (!reply) return fail(reply.error());
        const ReplyTree page = reply_tree(*reply);
        if (page.items.size() != 2)
            return fail(ErrorKind::refused, "the keys of dropped slots can't be listed: " + page.text);
        for (const ReplyTree& key : page.items[1].items) {
            if (!slots_.test(slot_of_(key.text))) continue;
            if (auto sent = server.send({"DEL", key.text}); !sent) return sent;
        }
        cursor = page.items[0].text;
        if (cursor == "0") return {};
    }
}

}  // namespace torc
