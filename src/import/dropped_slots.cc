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

namespace {

// TRIMSLOTS RANGES count first last [first last ...]
// SFLUSH first last [first last ...] [SYNC | ASYNC]
// CLUSTER FLUSHSLOT slot [SYNC | ASYNC]
Result<void> for_each_dropped_slot(std::span<const std::string_view> words, const auto& visit) {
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
        for (int64_t slot = first; slot <= last; ++slot) visit(static_cast<size_t>(slot));
    }
    return {};
}

/// Returns 0 unless the command treats each of its keys by itself.
ptrdiff_t words_per_separable_key(std::string_view command) {
    if (word_is(command, "mset") || word_is(command, "msetnx")) return 2;
    return word_is(command, "del") || word_is(command, "unlink") ? 1 : 0;
}

/// Redis up to 6 may log a script instead of its effects, and a script can use keys that it doesn't declare.
bool may_use_unnamed_slots(std::span<const std::string_view> words, DroppedSlots::SlotOfKey slot_of) {
    for (size_t at = 3; at < words.size() && word_is(words[0], "sort"); ++at)
        if ((word_is(words[at - 1], "by") || word_is(words[at - 1], "get")) && words[at].contains('*') &&
            slot_of(words[at]) != slot_of(words[1]))
            return true;
    return word_is(words[0], "eval") || word_is(words[0], "evalsha");
}

}  // namespace

Result<void> DroppedSlots::find_drop(const Words& words, uint64_t position) {
    if (!drops_slots(words)) return {};
    last_drop_ = position;
    return for_each_dropped_slot(words, [&](size_t slot) { dropped_at_[slot] = position; });
}

Result<void> DroppedSlots::find_link(const Words& words, uint64_t position) {
    if (position > last_drop_ || drops_slots(words) || words_per_separable_key(words[0]) != 0) return {};
    if (may_use_unnamed_slots(words, slot_of_))
        return fail(ErrorKind::refused, fmt::format("a logged {} may use slots that were dropped later: "
                                                    "run BGREWRITEAOF on the source first",
                                                    words[0]));
    const auto keys = keys_of(words);
    if (!keys) return fail(keys.error());
    const auto is_dropped = [&](std::string_view key) { return is_dropped_later(key, position); };
    if (std::ranges::any_of(*keys, is_dropped) && !std::ranges::all_of(*keys, is_dropped))
        links_end_ = position + 1;
    return {};
}

Result<std::vector<std::string>> DroppedSlots::keys_of(const Words& words) {
    return keys_.of(words, [this](const Words& question) -> Result<std::string> {
        auto reply = server_.ask(question);
        // GETKEYS answers ERR for a command without keys.
        if (!reply || !reply->starts_with('-') || (question[1] == "GETKEYS" && reply->starts_with("-ERR")))
            return reply;
        return fail(ErrorKind::refused,
                    fmt::format("the keys of dropped slots can't be found: {}", error_text_of(*reply)));
    });
}

bool DroppedSlots::filter(std::string& key, uint64_t position) const {
    if (!is_dropped_later(key, position)) return true;
    if (position >= links_end_) return false;
    key.insert(0, prefix_);
    return true;
}

Result<bool> DroppedSlots::filter(Words& words, uint64_t position) {
    if (position > last_drop_) return true;
    auto keys = keys_of(words);
    if (!keys) return fail(keys.error());
    const auto is_kept = [&](std::string_view key) { return !is_dropped_later(key, position); };
    const size_t kept = std::erase_if(*keys, is_kept);
    if (keys->empty()) return true;
    if (position < links_end_) {
        if (const auto renamed = rename_keys(words, std::move(*keys)); !renamed) return fail(renamed.error());
        return true;
    }
    const ptrdiff_t step = words_per_separable_key(words[0]);
    for (auto key = words.begin() + 1; kept != 0 && step != 0 && words.end() - key >= step;)
        key = is_kept(*key) ? key + step : words.erase(key, key + step);
    return kept != 0;
}

Result<void> DroppedSlots::rename_keys(Words& words, std::vector<std::string> keys) {
    std::ranges::sort(keys);
    const auto is_listed = [&](std::string_view word) { return std::ranges::binary_search(keys, word); };
    // A value or an option may be spelled like a key. Then each word is tried by itself.
    const bool is_ambiguous = std::count_if(words.begin() + 1, words.end(), is_listed) != std::ssize(keys);
    Words trial = words;
    renamed_.clear();
    for (size_t at = 1; at < words.size(); ++at) {
        if (!is_listed(words[at])) continue;
        const std::string& name = renamed_.emplace_back(prefix_).append(words[at]);
        if (is_ambiguous) {
            trial[at] = name;
            const auto found = keys_of(trial);
            trial[at] = words[at];
            if (!found) return fail(found.error());
            if (std::ranges::count(*found, name) == 0) continue;
        }
        words[at] = name;
    }
    return {};
}

Result<void> DroppedSlots::drop(const Words& words) {
    has_keys_to_delete_ = prefix_.empty() || links_end_ != 0;
    return for_each_dropped_slot(words, [this](size_t slot) { slots_to_delete_.set(slot); });
}

Result<void> DroppedSlots::delete_keys() {
    for (int64_t db = 0;; ++db) {
        if (auto selected = server_.select(db); !selected) {
            if (db == 0 || selected.error().kind == ErrorKind::io) return selected;
            break;  // there are no more
        }
        if (auto deleted = delete_in_database(); !deleted) return deleted;
    }
    slots_to_delete_.reset();
    has_keys_to_delete_ = false;
    return {};
}

Result<void> DroppedSlots::delete_in_database() {
    for (std::string cursor = "0";;) {
        const auto reply = server_.ask({"SCAN", cursor, "MATCH", prefix_ + "*", "COUNT", "10000"});
        if (!reply) return fail(reply.error());
        const ReplyTree page = reply_tree(*reply);
        if (page.items.size() != 2)
            return fail(ErrorKind::refused, "the keys of dropped slots can't be listed: " + page.text);
        for (const ReplyTree& key : page.items[1].items) {
            if (!slots_to_delete_.test(slot_of_(original_name(key.text)))) continue;
            if (auto sent = server_.send({"DEL", key.text}); !sent) return sent;
        }
        cursor = page.items[0].text;
        if (cursor == "0") return {};
    }
}

}  // namespace torc
