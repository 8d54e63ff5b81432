#include "commands/keys/scan_options.h"

#include <cctype>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <string>

#include "commands/errors.h"
#include "commands/slot_argument.h"
#include "resp/number.h"

namespace torc {

// Redis reads a cursor as strtoul does, including a sign, but refuses leading space.
std::optional<uint64_t> cursor_argument(Call& call, size_t at) {
    const std::string text(call.args[at]);
    char* end = nullptr;
    errno = 0;
    const uint64_t cursor = std::strtoull(text.c_str(), &end, 10);
    const bool begins_with_space = !text.empty() && std::isspace(static_cast<unsigned char>(text[0])) != 0;
    if (!begins_with_space && end == text.data() + text.size() && errno != ERANGE) return cursor;
    return call.refuse("ERR invalid cursor");
}

std::optional<ScanOptions> scan_options(Call& call, size_t from, ScanOf what) {
    ScanOptions options;
    for (size_t i = from; i < call.args.size(); ++i) {
        const std::string_view word = call.args[i];
        const bool has_value = i + 1 < call.args.size();
        if (has_value && word_is(word, "count")) {
            const auto count = parse_integer(call.args[++i]);
            if (!count) return call.refuse(errors::kNotInteger);
            if (*count < 1) return call.refuse(errors::kSyntax);
            options.count = *count;
        } else if (has_value && word_is(word, "match")) {
            options.pattern = call.args[++i];
        } else if (has_value && (what == ScanOf::keys || what == ScanOf::cluster_keys) &&
                   word_is(word, "type")) {
            // An unknown type is no error but matches nothing.
            options.type = call.args[++i];
            options.by_type = true;
        } else if (has_value && what == ScanOf::cluster_keys && word_is(word, "slot")) {
            if (options.slot) return call.refuse("ERR SLOT option can only be specified once");
            options.slot = slot_argument(call, call.args[++i]);
            if (!options.slot) return std::nullopt;
        } else if ((what == ScanOf::fields && word_is(word, "novalues")) ||
                   (what == ScanOf::scored_members && word_is(word, "noscores"))) {
            options.without_values = true;
        } else {
            return call.refuse(errors::kSyntax);
        }
    }
    return options;
}

void reply_cursor(Call& call, uint64_t cursor) {
    char digits[kMaxIntegerChars + 1];
    const char* const end = std::to_chars(digits, digits + sizeof digits, cursor).ptr;
    call.reply.bulk({digits, static_cast<size_t>(end - digits)});
}

}  // namespace torc
