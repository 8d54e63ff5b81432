#include "tools/restore/moment.h"

#include <fmt/format.h>

#include "base/text/ascii.h"

namespace torc {

Result<Lsn> parse_moment(std::string_view text, int64_t now_ms) {
    constexpr std::string_view kPrefix = "lsn:";
    constexpr size_t kMaxDigits = 18;
    std::string_view word = text.substr(0, text.find_last_not_of(' ') + 1);
    while (word.starts_with(' ')) word.remove_prefix(1);
    if (!word_is(word.substr(0, kPrefix.size()), kPrefix)) {
        const auto ms = parse_time_ms(text, now_ms);
        if (!ms) return fail(ms.error());
        return lsn_at_end_of(*ms);
    }
    const std::string_view digits = word.substr(kPrefix.size());
    if (const auto lsn = parse_digits<Lsn>(digits); lsn && digits.size() <= kMaxDigits) return *lsn;
    return fail(ErrorKind::invalid,
                fmt::format("{:?} is not a time: lsn: takes a number that `torc deletions` prints", text));
}

}  // namespace torc
