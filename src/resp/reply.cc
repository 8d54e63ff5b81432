#include "resp/reply.h"

#include <cstring>

#include "resp/number.h"

namespace torc {
namespace {

// Kind, number, CR and LF. Most headers are of one to three digits.
constexpr size_t kMaxHeader = 1 + kMaxIntegerChars + 2;

[[gnu::always_inline]] inline char* write_header(char* to, char kind, int64_t number) {
    *to++ = kind;
    if (static_cast<uint64_t>(number) < 10) {
        *to++ = static_cast<char>('0' + number);
    } else if (static_cast<uint64_t>(number) < 100) {
        *to++ = static_cast<char>('0' + number / 10);
        *to++ = static_cast<char>('0' + number % 10);
    } else if (static_cast<uint64_t>(number) < 1000) {
        *to++ = static_cast<char>('0' + number / 100);
        *to++ = static_cast<char>('0' + number / 10 % 10);
        *to++ = static_cast<char>('0' + number % 10);
    } else {
        to += format_integer(to, number);
    }
    *to++ = '\r';
    *to++ = '\n';
    return to;
}

inline char* write_bytes(char* to, std::string_view bytes) {
    if (!bytes.empty()) std::memcpy(to, bytes.data(), bytes.size());
    return to + bytes.size();
}

/// Copies 1 to 16 bytes without a call, as two parts that may overlap.
[[gnu::always_inline]] inline void copy_short(char* to, const char* from, size_t size) {
    if (size >= 8) {
        std::memcpy(to, from, 8);
        std::memcpy(to + size - 8, from + size - 8, 8);
    } else if (size >= 4) {
        std::memcpy(to, from, 4);
        std::memcpy(to + size - 4, from + size - 4, 4);
    } else {
        to[0] = from[0];
        to[size / 2] = from[size / 2];
        to[size - 1] = from[size - 1];
    }
}

}  // namespace

void ReplyWriter::header(char kind, int64_t number) {
    if (!fits(kMaxHeader)) return;
    char* const start = out_.prepare(kMaxHeader);
    out_.commit(static_cast<size_t>(write_header(start, kind, number) - start));
}

void ReplyWriter::insert_header(size_t mark, char kind, size_t count) {
    char bytes[kMaxHeader];
    const size_t length = static_cast<size_t>(write_header(bytes, kind, static_cast<int64_t>(count)) - bytes);
    if (!fits(length)) return;
    const size_t body = out_.size() - mark;
    out_.prepare(length);
    char* const at = out_.data() + mark;
    std::memmove(at + length, at, body);
    std::memcpy(at, bytes, length);
    out_.commit(length);
}

void ReplyWriter::simple(std::string_view text) {
    if (!fits(text.size() + 3)) return;
    char* const start = out_.prepare(text.size() + 3);
    char* to = start;
    *to++ = '+';
    to = write_bytes(to, text);
    to = write_bytes(to, "\r\n");
    out_.commit(static_cast<size_t>(to - start));
}

void ReplyWriter::ok() {
    if (!fits(5)) return;
    std::memcpy(out_.prepare(5), "+OK\r\n", 5);
    out_.commit(5);
}

void ReplyWriter::error(std::string_view text) {
    ++errors_;
    while (!text.empty() && (text.back() == '\r' || text.back() == '\n')) text.remove_suffix(1);
    if (!fits(text.size() + 3)) return;
    char* const start = out_.prepare(text.size() + 3);
    char* to = start;
    *to++ = '-';
    for (const char c : text) *to++ = c == '\r' || c == '\n' ? ' ' : c;
    to = write_bytes(to, "\r\n");
    out_.commit(static_cast<size_t>(to - start));
}

void ReplyWriter::integer(int64_t value) {
    header(':', value);
}

// Most elements of collections are short. Their path makes no call, so it saves no registers either.
void ReplyWriter::bulk(std::string_view bytes) {
    constexpr size_t kShort = 16, kRoom = kMaxHeader + kShort + 2;
    const size_t size = bytes.size();
    if (size == 0 || size > kShort || out_.room() < kRoom || out_.size() + kRoom > end_) return any_bulk(bytes);
    char* const start = out_.prepare(kRoom);
    char* const to = write_header(start, '$', static_cast<int64_t>(size));
    copy_short(to, bytes.data(), size);
    std::memcpy(to + size, "\r\n", 2);
    out_.commit(static_cast<size_t>(to - start) + size + 2);
}

[[gnu::noinline]] void ReplyWriter::any_bulk(std::string_view bytes) {
    if (!fits(kMaxHeader + bytes.size() + 2)) return;
    char* const start = out_.prepare(kMaxHeader + bytes.size() + 2);
    char* const to = write_header(start, '$', static_cast<int64_t>(bytes.size()));
    std::memcpy(to + bytes.size(), "\r\n", 2);
    out_.commit(static_cast<size_t>(to - start) + bytes.size() + 2);
    write_bytes(to, bytes);
}

void ReplyWriter::bulk_integer(int64_t value) {
    char digits[kMaxIntegerChars];
    bulk({digits, format_integer(digits, value)});
}

void ReplyWriter::null() {
    raw(resp3() ? "_\r\n" : "$-1\r\n");
}
void ReplyWriter::null_array() {
    raw(resp3() ? "_\r\n" : "*-1\r\n");
}
void ReplyWriter::array(size_t count) {
    header('*', static_cast<int64_t>(count));
}

void ReplyWriter::map(size_t pairs) {
    resp3() ? header('%', static_cast<int64_t>(pairs)) : header('*', static_cast<int64_t>(pairs) * 2);
}

void ReplyWriter::set(size_t count) {
    header(resp3() ? '~' : '*', static_cast<int64_t>(count));
}
void ReplyWriter::push(size_t count) {
    header(resp3() ? '>' : '*', static_cast<int64_t>(count));
}

void ReplyWriter::boolean(bool value) {
    if (resp3())
        raw(value ? "#t\r\n" : "#f\r\n");
    else
        integer(value);
}

void ReplyWriter::double_(double value) {
    char digits[kMaxDoubleChars];
    const std::string_view text(digits, format_double(digits, value));
    if (!resp3()) return bulk(text);
    if (!fits(text.size() + 3)) return;
    out_.push_back(',');
    out_.append(text);
    out_.append("\r\n");
}

void ReplyWriter::big_number(std::string_view digits) {
    if (!resp3()) return bulk(digits);
    if (!fits(digits.size() + 3)) return;
    out_.push_back('(');
    out_.append(digits);
    out_.append("\r\n");
}

void ReplyWriter::verbatim(std::string_view kind, std::string_view text) {
    if (!resp3()) return bulk(text);
    header('=', static_cast<int64_t>(text.size() + 4));
    if (!fits(text.size() + 6)) return;
    out_.append(kind);
    out_.push_back(':');
    out_.append(text);
    out_.append("\r\n");
}

void ReplyWriter::end_deferred_map(size_t mark, size_t pairs) {
    resp3() ? insert_header(mark, '%', pairs) : insert_header(mark, '*', pairs * 2);
}

}  // namespace torc
