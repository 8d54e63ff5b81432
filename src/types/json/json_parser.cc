#include "types/json/json_parser.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <charconv>
#include <cmath>
#include <optional>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/bytes/coding.h"
#include "base/hashing/hash.h"
#include "base/text/utf8.h"
#include "types/json/json_number.h"

namespace torc {
namespace {
namespace json_parser_cc {

/// True if one of eight bytes is a quote, a backslash, a control character or no ASCII.
bool has_special_byte(uint64_t bytes) {
    constexpr uint64_t kOnes = 0x0101010101010101;
    const uint64_t borrows =
        (bytes - kOnes * ' ') | ((bytes ^ kOnes * '"') - kOnes) | ((bytes ^ kOnes * '\\') - kOnes);
    return ((borrows | bytes) & kOnes * 0x80) != 0;
}

bool has_repeats(std::span<uint64_t> hashes) {
    constexpr size_t kMaxComparedInPairs = 24;
    if (hashes.size() > kMaxComparedInPairs) {
        std::ranges::sort(hashes);
        return std::ranges::adjacent_find(hashes) != hashes.end();
    }
    for (size_t i = 1; i < hashes.size(); ++i)
        for (size_t j = 0; j < i; ++j)
            if (hashes[i] == hashes[j]) return true;
    return false;
}

std::string without_repeated_names(std::string_view object) {
    std::vector<std::pair<JsonItem, JsonItem>> members;
    std::unordered_map<JsonItem, size_t> places;
    for (JsonItems items(json_contents(object)); !items.empty();) {
        const JsonItem name = items.take();
        const auto [place, is_new] = places.try_emplace(name, members.size());
        if (is_new) members.emplace_back(name, JsonItem());
        members[place->second].second = items.take();
    }
    std::string out;
    for (const auto& [name, value] : members)
        out.append(out.empty() ? "{" : ",").append(name).append(":").append(value);
    out += '}';
    return out;
}

void append_code_point(std::string& out, uint32_t code) {
    if (code < 0x80) return append_json_escaped(out, std::string(1, static_cast<char>(code)));
    append_utf8(out, code);
}

/// A decimal fraction of up to 15 digits is the shortest text of its double, unless it ends with a zero or is
/// so small that it's printed with an exponent.
bool is_canonical_fraction(std::string_view digits) {
    constexpr size_t kMaxBytes = 16;
    return digits.size() <= kMaxBytes && !digits.starts_with("0.00000") &&
           (digits.back() != '0' || digits.ends_with(".0"));
}

bool is_canonical_integer(std::string_view text) {
    constexpr size_t kAlwaysFitting = 18;
    if (text.size() <= kAlwaysFitting) return text != "-0";
    const JsonNumber number = read_json_number(text);
    return number.integer || number.large;
}

class Parser {
  public:
    Parser(std::string& out, std::string_view input)
        : out_(out), input_(input), at_(input.data()), copied_(at_), end_(at_ + input.size()) {}

    Result<void> run(size_t max_depth) {
        if (value(max_depth) && (at_ == end_ || refuse("trailing characters"))) {
            copy_to(at_);
            return {};
        }
        const std::string_view read(input_.data(), std::min(at_ + 1, end_));
        return fail(ErrorKind::invalid,
                    fmt::format("{} at line {} column {}", error_, std::ranges::count(read, '\n') + 1,
                                read.size() - (read.rfind('\n') + 1)));
    }

  private:
    bool refuse(std::string_view error) {
        error_ = error;
        return false;
    }
    char peek() const { return at_ == end_ ? '\0' : *at_; }
    bool take(char c) {
        if (peek() != c) return false;
        ++at_;
        return true;
    }
    void copy_to(const char* end) {
        out_.append(copied_, static_cast<size_t>(end - copied_));
        copied_ = end;
    }
    /// Leaves the input from `begin` to the present position out.
    void drop_from(const char* begin) {
        copy_to(begin);
        copied_ = at_;
    }
    size_t output_position() const { return out_.size() + static_cast<size_t>(at_ - copied_); }

    void skip_space() {
        const char* const begin = at_;
        while (at_ != end_ && *at_ <= ' ' && (*at_ == ' ' || *at_ == '\n' || *at_ == '\r' || *at_ == '\t'))
            ++at_;
        if (at_ != begin) drop_from(begin);
    }

    /// With the white space around it.
    bool value(size_t depth_left) {
        skip_space();
        const char first = peek();
        const bool nests = first == '{' || first == '[';
        if (nests && depth_left == 0) return refuse("recursion limit exceeded");
        const bool is_read = first == '"'   ? string()
                             : first == '{' ? object(depth_left - 1)
                             : first == '[' ? array(depth_left - 1)
                             : first == 't' ? word("true")
                             : first == 'f' ? word("false")
                             : first == 'n' ? word("null")
                                            : number();
        if (is_read) skip_space();
        return is_read;
    }

    bool word(std::string_view expected) {
        if (!std::string_view(at_, end_).starts_with(expected)) return refuse("expected value");
        at_ += expected.size();
        return true;
    }

    bool array(size_t depth_left) {
        ++at_;
        skip_space();
        if (take(']')) return true;
        do {
            if (!value(depth_left)) return false;
        } while (take(','));
        return take(']') || refuse("expected `,` or `]`");
    }

    bool object(size_t depth_left) {
        const size_t begin = output_position(), first_name = name_hashes_.size();
        ++at_;
        skip_space();
        if (take('}')) return true;
        do {
            if (!name() || !value(depth_left)) return false;
        } while (take(','));
        if (!take('}')) return refuse("expected `,` or `}`");
        if (has_repeats({name_hashes_.data() + first_name, name_hashes_.size() - first_name})) {
            copy_to(at_);
            out_.replace(begin, std::string::npos,
                         without_repeated_names(std::string_view(out_).substr(begin)));
        }
        name_hashes_.resize(first_name);
        return true;
    }

    /// With the colon behind it.
    bool name() {
        skip_space();
        if (peek() != '"') return refuse("key must be a string");
        const char* const begin = at_;
        const size_t position = output_position();
        if (!string()) return false;
        const bool is_rewritten = copied_ > begin;
        if (is_rewritten) copy_to(at_);
        name_hashes_.push_back(
            hash64(is_rewritten ? std::string_view(out_).substr(position) : std::string_view(begin, at_), 0));
        skip_space();
        return take(':') || refuse("expected `:`");
    }

    bool string() {
        ++at_;
        while (true) {
            while (end_ - at_ >= 8 && !has_special_byte(load_le<uint64_t>(at_))) at_ += 8;
            while (at_ != end_ && static_cast<signed char>(*at_) >= ' ' && *at_ != '"' && *at_ != '\\') ++at_;
            if (at_ == end_) return refuse("unterminated string");
            if (take('"')) return true;
            if (*at_ == '\\') {
                if (!escape()) return refuse("invalid escape");
                continue;
            }
            const size_t size = first_utf8_character({at_, end_}).size;
            if (size < 2) return refuse(size == 0 ? "invalid UTF-8" : "control character in a string");
            at_ += size;
        }
    }

    bool escape() {
        const char* const begin = at_++;
        if (std::string_view("\"\\bfnrt").contains(peek())) return take(peek());
        std::optional<uint32_t> code = take('/') ? std::optional<uint32_t>('/') : utf16_unit();
        if (code && *code >= 0xd800 && *code < 0xe000) {
            const auto low = *code < 0xdc00 && take('\\') ? utf16_unit() : std::nullopt;
            if (!low || *low < 0xdc00 || *low >= 0xe000) return false;
            code = 0x10000 + ((*code - 0xd800) << 10) + (*low - 0xdc00);
        }
        if (!code) return false;
        drop_from(begin);
        append_code_point(out_, *code);
        return true;
    }

    std::optional<uint32_t> utf16_unit() {
        uint32_t unit = 0;
        if (!take('u') || end_ - at_ < 4 || std::from_chars(at_, at_ + 4, unit, 16).ptr != at_ + 4)
            return std::nullopt;
        at_ += 4;
        return unit;
    }

    bool digits() {
        const char* const begin = at_;
        while (at_ != end_ && *at_ >= '0' && *at_ <= '9') ++at_;
        return at_ != begin;
    }

    bool number() {
        const char* const begin = at_;
        const bool is_negative = take('-');
        if (!take('0') && !digits()) return refuse(is_negative ? "invalid number" : "expected value");
        const bool has_fraction = take('.');
        if (has_fraction && !digits()) return refuse("invalid number");
        const bool has_exponent = take('e') || take('E');
        if (has_exponent && !take('+')) take('-');
        if (has_exponent && !digits()) return refuse("invalid number");
        const std::string_view text(begin, at_);
        if (!has_exponent && (has_fraction ? is_canonical_fraction(text.substr(is_negative ? 1 : 0))
                                           : is_canonical_integer(text)))
            return true;
        const double real = text == "-0" ? -0.0 : read_json_number(text).real;
        if (!std::isfinite(real)) return refuse("number out of range");
        drop_from(begin);
        append_json_double(out_, real);
        return true;
    }

    std::string& out_;
    std::string_view input_;
    const char* at_;
    const char* copied_;  // the input before it is in `out_`, or was dropped
    const char* end_;
    std::string_view error_;
    boost::container::small_vector<uint64_t, 64> name_hashes_;  // of all objects that are open
};

bool is_well_formed_utf8(std::string_view text) {
    for (size_t size = 0; !text.empty(); text.remove_prefix(size)) {
        size = first_utf8_character(text).size;
        if (size == 0) return false;
    }
    return true;
}

}  // namespace json_parser_cc
}  // namespace

Result<void> append_canonical_json(std::string& out, std::string_view input, size_t max_depth) {
    if (input.empty()) return fail(ErrorKind::invalid, "expected value at line 1 column 0");
    return json_parser_cc::Parser(out, input).run(max_depth);
}

std::string json_argument(std::string_view text) {
    std::string canonical;
    canonical.reserve(text.size());
    const auto read = append_canonical_json(canonical, text);
    if (read) return canonical;
    // In Redis' words, because clients match on them.
    if (!json_parser_cc::is_well_formed_utf8(text)) throw JsonError{"ERR Couldn't parse as UTF-8 string"};
    throw JsonError{"ERR " + read.error().message};
}

}  // namespace torc
