#include "resp/parser.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "resp/inline_words.h"
#include "resp/number.h"

namespace torc {
namespace {

// Offsets of a huge request aren't kept for the next one.
constexpr size_t kKeptParts = 1024;

/// The shortest argument: "$0", CRLF, CRLF. So many bytes may be read without a further check.
constexpr ptrdiff_t kLeastBulkBytes = 6;

inline unsigned digit_at(const char* at) {
    return static_cast<unsigned char>(*at) - unsigned{'0'};
}

// Reads the usual form of a header, up to nine digits behind `kind` and CRLF, and returns where the next thing
// begins. Null when it isn't that, or not all here: the careful path finds out which.
[[gnu::always_inline]] inline const char* read_count(const char* at, const char* end, char kind, int64_t& value) {
    if (end - at < kLeastBulkBytes || at[0] != kind) return nullptr;
    value = digit_at(at + 1);
    if (value > 9) return nullptr;
    if (at[2] == '\r') return at + 4;
    if (value == 0 || digit_at(at + 2) > 9) return nullptr;
    value = value * 10 + digit_at(at + 2);
    if (at[3] == '\r') return at + 5;
    const char* const last = at + std::min<ptrdiff_t>(end - at - 2, 10);  // for the CR
    for (at += 3; at < last && digit_at(at) <= 9; ++at) value = value * 10 + digit_at(at);
    return *at == '\r' ? at + 2 : nullptr;
}

// The hot loop: a command that lies in the input as a whole, written as every client library writes it.
// Returns its end. Null: it is something else, and `args` may have got some of its words.
[[gnu::always_inline]] inline const char* parse_whole(const char* at, const char* end, int64_t max_bulk_bytes,
                                                      std::vector<std::string_view>& args) {
    int64_t count = 0;
    at = read_count(at, end, '*', count);
    if (at == nullptr || count == 0) return nullptr;
    for (; count > 0; --count) {
        int64_t size = 0;
        const char* const bulk = read_count(at, end, '$', size);
        if (bulk == nullptr || size > max_bulk_bytes || end - bulk < size + 2) return nullptr;
        args.push_back({bulk, static_cast<size_t>(size)});
        at = bulk + size + 2;
    }
    return at;
}

}  // namespace

std::string_view probable_key_of(std::string_view input) {
    const char* const end = input.data() + input.size();
    int64_t size = 0;
    const char* at = read_count(input.data(), end, '*', size);
    if (at == nullptr || size < 2) return {};
    at = read_count(at, end, '$', size);
    if (at == nullptr || end - at < size + 2) return {};
    at = read_count(at + size + 2, end, '$', size);
    if (at == nullptr || end - at < size) return {};
    return {at, static_cast<size_t>(size)};
}

ParseResult RequestParser::parse(std::span<char> input, const ParseLimits& limits,
                                 std::vector<std::string_view>& args) {
    if (!pending_ && limits.authenticated) {
        const size_t before = args.size();
        if (const char* const end =
                parse_whole(input.data(), input.data() + input.size(), limits.max_bulk_bytes, args))
            return {ParseStatus::command, static_cast<size_t>(end - input.data())};
        args.resize(before);
    }
    return parse_carefully(input, limits, args);
}

[[gnu::noinline]] ParseResult RequestParser::parse_carefully(std::span<char> input, const ParseLimits& limits,
                                                             std::vector<std::string_view>& args) {
    std::span<char> rest = input;
    const auto consumed = [&] { return input.size() - rest.size(); };
    for (;;) {
        if (rest.empty()) {
            needed_ = 1;
            return {ParseStatus::incomplete, consumed()};
        }
        const bool array = rest[0] == '*';
        const size_t before = args.size();
        const Step step = array ? parse_array(rest, limits) : parse_inline(rest, args);
        if (step == Step::error) return {ParseStatus::error, consumed()};
        if (step == Step::incomplete) return {ParseStatus::incomplete, consumed()};
        for (const auto& [offset, size] : parts_) args.emplace_back(rest.data() + offset, size);
        rest = rest.subspan(at_);
        reset();
        if (args.size() != before) return {ParseStatus::command, consumed(), !array};
    }
}

RequestParser::Step RequestParser::parse_array(std::span<char> input, const ParseLimits& limits) {
    const std::string_view bytes(input.data(), input.size());
    std::string_view digits;
    if (!counted_) {
        const Step step = read_header(bytes, "too big mbulk count string", digits);
        if (step != Step::done) return step;
        const auto count = parse_integer(digits);
        if (!count || *count > kMaxArguments) return fail("invalid multibulk length");
        if (!limits.authenticated && *count > kMaxArgumentsUnauthenticated)
            return fail("unauthenticated multibulk length");
        counted_ = true;
        missing_ = *count;
    }
    for (; missing_ > 0; --missing_) {
        if (bulk_bytes_ < 0) {
            const size_t header = at_;
            const Step step = read_header(bytes, "too big bulk count string", digits);
            if (step != Step::done) return step;
            if (bytes[header] != '$') return fail(fmt::format("expected '$', got '{}'", bytes[header]));
            const auto size = parse_integer(digits);
            if (!size || *size < 0 || *size > limits.max_bulk_bytes) return fail("invalid bulk length");
            if (!limits.authenticated && *size > kMaxBulkBytesUnauthenticated)
                return fail("unauthenticated bulk length");
            bulk_bytes_ = *size;
        }
        const auto size = static_cast<size_t>(bulk_bytes_);
        if (bytes.size() - at_ < size + 2) return wait_for(at_ + size + 2);
        parts_.emplace_back(at_, size);
        at_ += size + 2;
        searched_ = at_;
        bulk_bytes_ = -1;
    }
    return Step::done;
}

// Finds the end of the header at at_, sets `digits` to what is between its first byte and its line end, and
// moves at_ behind it. What follows the CR is taken for LF unseen, as in Redis.
RequestParser::Step RequestParser::read_header(std::string_view input, std::string_view too_long,
                                               std::string_view& digits) {
    const size_t from = std::max(searched_, at_);
    const size_t line_end = std::min(input.find('\r', from), input.size());
    if (line_end - at_ > kMaxLineBytes) return fail(too_long);
    if (line_end == input.size()) {
        searched_ = line_end;
        return wait_for(line_end + 1);
    }
    if (input.size() - line_end < 2) {
        searched_ = line_end;
        return wait_for(line_end + 2);
    }
    // A CR in place of the `$` leaves no digits at all.
    digits = line_end > at_ ? input.substr(at_ + 1, line_end - at_ - 1) : std::string_view();
    at_ = line_end + 2;
    searched_ = at_;
    return Step::done;
}

RequestParser::Step RequestParser::parse_inline(std::span<char> input, std::vector<std::string_view>& args) {
    const std::string_view bytes(input.data(), input.size());
    const size_t line_end = std::min(bytes.find('\n', searched_), bytes.size());
    if (line_end > kMaxLineBytes) return fail("too big inline request");
    if (line_end == bytes.size()) {
        searched_ = line_end;
        return wait_for(line_end + 1);
    }
    if (!split_inline_words(input.first(line_end), args)) return fail("unbalanced quotes in request");
    at_ = line_end + 1;
    return Step::done;
}

RequestParser::Step RequestParser::wait_for(size_t bytes) {
    pending_ = true;
    needed_ = bytes;
    return Step::incomplete;
}

RequestParser::Step RequestParser::fail(std::string_view what) {
    error_ = fmt::format("ERR Protocol error: {}", what);
    return Step::error;
}

void RequestParser::reset() {
    pending_ = counted_ = false;
    missing_ = 0;
    bulk_bytes_ = -1;
    at_ = searched_ = 0;
    parts_.clear();
    if (parts_.capacity() > kKeptParts) parts_.shrink_to_fit();
}

}  // namespace torc
