#include "import/dropped_slots.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text/ascii.h"
#include "resp/number.h"

namespace torc {

bool drops_slots(std::span<const std::string_view> words) {
    return word_is(words[0], "trimslots") || word_is(words[0], "sflush") ||
           (words.size() > 1 && word_is(words[0], "cluster") && word_is(words[1], "flushslot"));
}

// TRIMSLOTS RANGES count first last [first last ...]
// SFLUSH first last [first last ...] [SYNC | ASYNC]
// CLUSTER FLUSHSLOT slot [SYNC | ASYNC]
Result<void> DroppedSlots::add(std::span<const std::string_view> words, uint64_t position) {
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
        std::fill(dropped_at_.begin() + first, dropped_at_.begin() + last + 1, position);
    }
    last_position_ = position;
    return {};
}

Result<bool> DroppedSlots::filter(std::vector<std::string_view>& words, uint64_t position,
                                  CommandPipe& server) {
    if (position > last_position_) return true;
    if (drops_slots(words)) return false;
    const auto keys = keys_.of(words, [&server](const CommandKeys::Words& question) -> Result<std::string> {
        auto reply = server.ask(question);
        // GETKEYS answers ERR for a command without keys.
        if (!reply || !reply->starts_with('-') || (question[1] == "GETKEYS" && reply->starts_with("-ERR")))
            return reply;
        return fail(ErrorKind::refused,
                    fmt::format("the keys of dropped slots can't be found: {}", error_text_of(*reply)));
    });
    if (!keys) return fail(keys.error());
    const auto is_dropped = [&](std::string_view key) { return is_dropped_later(key, position); };
    if (std::ranges::none_of(*keys, is_dropped)) return true;
    if (std::ranges::all_of(*keys, is_dropped)) return false;
    // A command has several slots only if the server logged it before it became a cluster node.
    const ptrdiff_t words_per_key = word_is(words[0], "mset") || word_is(words[0], "msetnx") ? 2 : 1;
    if (words_per_key == 1 && !word_is(words[0], "del") && !word_is(words[0], "unlink"))
        return fail(ErrorKind::refused,
                    fmt::format("a logged {} has keys in several slots, of which some were dropped later: "
                                "run BGREWRITEAOF on the source first",
                                words[0]));
    for (auto key = words.begin() + 1; words.end() - key >= words_per_key;)
        key = is_dropped(*key) ? words.erase(key, key + words_per_key) : key + words_per_key;
    return true;
}

}  // namespace torc
