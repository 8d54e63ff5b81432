#include "verify/reply_meaning.h"

#include <algorithm>

#include "base/text/ascii.h"

namespace torc::verify {
namespace {

constexpr std::string_view kRefusalCodes[] = {
    "NOREPLICAS", "CLUSTERDOWN", "LOADING", "CROSSSLOT", "TRYAGAIN",  "SIBLINGS",
    "MISCONF",    "CORRUPT",     "OOM",     "EXECABORT", "BUSY",      "NOPERM",
    "NOAUTH",     "MOVED",       "ASK",     "READONLY",  "MASTERDOWN"};

bool is_error_reply(const ReplyTree& reply) {
    return reply.kind == '-';
}

bool is_refusal(const ReplyTree& reply) {
    return is_error_reply(reply) && std::ranges::count(kRefusalCodes, error_kind(reply.text)) != 0;
}

bool leaves_doubt(const ReplyTree& reply) {
    return is_error_reply(reply) && !is_refusal(reply);
}

int64_t number_in_reply(const ReplyTree& reply) {
    if (reply.is_null) return kNil;
    if (reply.text == "OK") return kOk;
    return parse_digits<int64_t>(reply.text).value_or(kOtherText);
}

void append_reply_numbers(const ReplyTree& reply, size_t first_item, Numbers& numbers) {
    if (reply.kind != '*' || reply.is_null) return numbers.push_back(number_in_reply(reply));
    for (size_t i = first_item; i < reply.items.size(); ++i) append_reply_numbers(reply.items[i], 0, numbers);
}

Numbers flatten_reply(const ReplyTree& reply, ReplyForm form) {
    Numbers numbers;
    numbers.reserve(reply.items.size());
    append_reply_numbers(reply, form == ReplyForm::key_first ? 1 : 0, numbers);
    if (form == ReplyForm::unordered) std::ranges::sort(numbers);
    return numbers;
}

}  // namespace

RequestResult interpret_replies(const RequestKind& kind, std::span<const ReplyTree> replies) {
    const ReplyTree& last = replies.back();
    if (const auto failed = std::ranges::find_if(replies, is_error_reply); failed != replies.end()) {
        // If MULTI itself failed, the commands after it ran on their own, and EXEC's error is no refusal.
        return {.effect = is_refusal(last) ? Effect::not_applied : Effect::unknown, .error = failed->text};
    }
    if (const auto failed = std::ranges::find_if(last.items, leaves_doubt); failed != last.items.end())
        return {.effect = Effect::unknown, .error = failed->text};
    // A transaction that was refused only in part counts as applied. No model gives its reply.
    if (!last.items.empty() && std::ranges::all_of(last.items, is_refusal))
        return {.effect = Effect::not_applied, .error = last.items.front().text};
    if (kind.form == ReplyForm::watched && last.is_null)
        return {.effect = Effect::not_applied, .error = std::string(kAborted)};
    Numbers numbers = flatten_reply(last, kind.form);
    std::string odd_text = numbers == Numbers{kOtherText} ? last.text : "";
    return {Effect::applied, std::move(numbers), std::move(odd_text)};
}

std::string_view error_kind(std::string_view error) {
    constexpr std::string_view kAbortedBecause = "EXECABORT Transaction discarded because of: ";
    if (error.starts_with(kAbortedBecause)) {
        const std::string_view reason = error_kind(error.substr(kAbortedBecause.size()));
        if (std::ranges::count(kRefusalCodes, reason) != 0) return reason;
    }
    const bool has_code = !error.empty() && error[0] >= 'A' && error[0] <= 'Z';
    return has_code ? error.substr(0, error.find(' ')) : error;
}

}  // namespace torc::verify
