#include "types/stream/stream_names.h"

#include <cstdint>

#include "base/bytes/varint.h"

namespace torc::stream_names {
namespace {

/// The sets stay small, since each change of the stream rewrites them.
constexpr size_t kMaxSets = 32, kMaxBytes = 1000;

void pass_set(const char*& at) {
    for (size_t left = read_varint(at); left > 0; --left) {
        const size_t size = read_varint(at);
        at += size;
    }
}

}  // namespace

std::optional<size_t> find(std::string_view sets, std::span<const std::string_view> words) {
    const char* at = sets.data();
    const char* const end = at + sets.size();
    for (size_t number = 1; at != end; ++number) {
        const size_t count = read_varint(at);
        bool is_it = 2 * count == words.size();
        for (size_t i = 0; i < count; ++i) {
            const size_t size = read_varint(at);
            is_it = is_it && std::string_view(at, size) == words[2 * i];
            at += size;
        }
        if (is_it) return number;
    }
    return std::nullopt;
}

std::optional<size_t> add(std::string& sets, std::span<const std::string_view> words) {
    size_t number = 1;
    const char* at = sets.data();
    for (const char* const end = at + sets.size(); at != end; ++number) pass_set(at);
    size_t bytes = sets.size() + 2;
    for (size_t i = 0; i < words.size(); i += 2) bytes += words[i].size() + 2;
    if (number > kMaxSets || bytes > kMaxBytes) return std::nullopt;
    append_varint(sets, words.size() / 2);
    for (size_t i = 0; i < words.size(); i += 2) {
        append_varint(sets, words[i].size());
        sets += words[i];
    }
    return number;
}

const char* begin_of(std::string_view sets, size_t number) {
    const char* at = sets.data();
    while (--number != 0) pass_set(at);
    return at;
}

}  // namespace torc::stream_names
