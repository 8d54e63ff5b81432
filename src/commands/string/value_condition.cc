#include "commands/string/value_condition.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/hashing/hash.h"
#include "commands/string/string_parts.h"

namespace torc {
namespace {

constexpr size_t kDigestChars = 16;

}  // namespace

bool has_string(Call& call, std::string_view key, std::string_view wanted) {
    const auto large = find_in_parts(call, key, Keyspace::kNoTrace);
    if (large && large->text.size() != wanted.size()) return false;
    const auto current = call.keys.look(key, Keyspace::kNoTrace);
    return current && current->bytes == wanted;
}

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
    return refuse_with(call, "ERR must be exactly 16 hexadecimal characters");
}

bool ValueCondition::holds(Call& call, std::string_view key) const {
    if (kind_ == Kind::none) return true;
    if (kind_ < Kind::equal_digest) return has_string(call, key, operand_) == (kind_ == Kind::equal);
    const auto current = call.keys.look(key, Keyspace::kNoTrace);
    const bool is_equal = current && std::ranges::equal(value_digest(current->bytes), operand_, {}, {},
                                                        [](char c) { return lower_case(c); });
    return is_equal == (kind_ == Kind::equal_digest);
}

}  // namespace torc
