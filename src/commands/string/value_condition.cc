#include "commands/string/value_condition.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/hashing/hash.h"

namespace torc {
namespace {

constexpr size_t kDigestChars = 16;

}  // namespace

std::string value_digest(std::string_view bytes) {
    return fmt::format("{:016x}", hash64(bytes, 0));
}

bool ValueCondition::take(std::string_view word, std::string_view operand) {
    constexpr std::pair<std::string_view, Kind> kWords[] = {{"ifeq", Kind::equal},
                                                            {"ifne", Kind::other},
                                                            {"ifdeq", Kind::equal_digest},
                                                            {"ifdne", Kind::other_digest}};
    for (const auto& [name, kind] : kWords) {
        if (!word_is(word, name)) continue;
        if (is_given() && kind_ != kind) return false;
        kind_ = kind;
        operand_ = operand;
        return true;
    }
    return false;
}

bool ValueCondition::is_valid(Call& call) const {
    if (kind_ < Kind::equal_digest || operand_.size() == kDigestChars) return true;
    call.reply.error("ERR must be exactly 16 hexadecimal characters");
    return false;
}

bool ValueCondition::holds(std::optional<std::string_view> current) const {
    switch (kind_) {
        case Kind::none:
            return true;
        case Kind::equal:
            return current == operand_;
        case Kind::other:
            return current != operand_;
        case Kind::equal_digest:
        case Kind::other_digest:
            break;
    }
    const bool is_equal = current && std::ranges::equal(value_digest(*current), operand_, {}, {},
                                                        [](char c) { return lower_case(c); });
    return is_equal == (kind_ == Kind::equal_digest);
}

}  // namespace torc
