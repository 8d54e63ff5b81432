#include "follow/client_form.h"

#include <algorithm>

#include "base/ascii.h"
#include "resp/number.h"

namespace torc {
namespace {

using CommandWords = std::vector<std::string_view>;

/// A rough trim is logged as the exact one that it came to, with its LIMIT still there and void.
void drop_void_limit(CommandWords& words) {
    const auto is_flag = [](std::string_view word) {
        return word_is(word, "nomkstream") || word_is(word, "keepref") || word_is(word, "delref") ||
               word_is(word, "acked");
    };
    size_t limit = 0;
    bool is_exact = false;
    for (size_t at = 2; at + 1 < words.size(); ++at) {
        if (word_is(words[at], "limit")) {
            limit = at++;
        } else if (word_is(words[at], "maxlen") || word_is(words[at], "minid")) {
            is_exact = words[at + 1] == "=";
            at += 2;
        } else if (!is_flag(words[at])) {
            break;
        }
    }
    const auto first = words.begin() + static_cast<ptrdiff_t>(limit);
    if (limit != 0 && is_exact) words.erase(first, first + 2);
}

/// Redis 8 also takes options behind `FIELDS count field ...` and `IDS count id ...`, and leaves them there.
void put_list_last(CommandWords& words, ptrdiff_t from, std::string_view head, int64_t words_each) {
    const auto list = std::find_if(words.begin() + from, words.end(),
                                   [head](std::string_view word) { return word_is(word, head); });
    const int64_t rest = words.end() - list - 2;
    const int64_t count = rest > 0 ? parse_integer(list[1]).value_or(0) : 0;
    if (count > 0 && count <= rest / words_each)
        std::rotate(list, list + 2 + count * words_each, words.end());
}

}  // namespace

void to_client_form(CommandWords& words) {
    constexpr size_t kFewestWords = 6;  // of any of these
    if (words.size() < kFewestWords) return;
    if (word_is(words[0], "xadd") || word_is(words[0], "xtrim")) return drop_void_limit(words);
    if (word_is(words[0], "hpexpireat")) return put_list_last(words, 2, "FIELDS", 1);
    if (word_is(words[0], "hsetex")) return put_list_last(words, 2, "FIELDS", 2);
    if (word_is(words[0], "xdelex")) return put_list_last(words, 2, "IDS", 1);
    if (word_is(words[0], "xackdel")) return put_list_last(words, 3, "IDS", 1);
}

}  // namespace torc
