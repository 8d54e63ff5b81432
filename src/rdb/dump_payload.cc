#include "rdb/dump_payload.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>

#include "base/bytes/coding.h"
#include "base/hashing/crc64.h"
#include "rdb/payload_codec.h"
#include "resp/number.h"
#include "types/list/listpack.h"

namespace torc {
namespace {

constexpr uint16_t kWrittenVersion = 10;
constexpr uint16_t kVersionOfFieldExpiry = 12;
/// redis-server fills a list's listpacks up to here (list-max-listpack-size -2).
constexpr size_t kNodeBytes = 8192;
static_assert(kNodeBytes < kShortestWithTwoBackLengths);

void append_footer(std::string& out, uint16_t version = kWrittenVersion) {
    append_le(out, version);
    append_le(out, crc64(out));
}

void append_type(std::string& out, PayloadType type) {
    out.push_back(static_cast<char>(type));
}

/// No listpack with an element that has two back lengths is readable by all servers.
bool goes_as_listpack(const CollectionView& collection) {
    return collection.compact && std::ranges::none_of(collection.elements, has_two_back_lengths);
}

template <class Elements>
std::string listpack_of(const Elements& elements) {
    ListpackWriter writer;
    for (const std::string_view element : elements) writer.add(element);
    return writer.finish();
}

/// Nodes of a listpack each; an element that fills one alone goes as it is.
void append_list(std::string& out, const CollectionView& list, bool compress) {
    constexpr uint64_t kPlain = 1, kPacked = 2;
    std::string nodes;
    size_t count = 0;
    for (size_t at = 0; at < list.elements.size(); ++count) {
        if (list.elements[at].size() > kNodeBytes) {
            append_length(nodes, kPlain);
            append_string(nodes, list.elements[at++], compress);
            continue;
        }
        ListpackWriter node;
        size_t bytes = kListpackFrame;
        do {
            bytes += listpack_entry_bytes(list.elements[at]);
            node.add(list.elements[at++]);
        } while (at < list.elements.size() && list.elements[at].size() <= kNodeBytes &&
                 bytes + listpack_entry_bytes(list.elements[at]) <= kNodeBytes);
        append_length(nodes, kPacked);
        append_string(nodes, node.finish(), compress);
    }
    append_type(out, PayloadType::list_of_listpacks);
    append_length(out, count);
    out += nodes;
}

std::optional<std::vector<int64_t>> as_integers(const std::vector<std::string_view>& members) {
    std::vector<int64_t> numbers;
    for (const std::string_view member : members) {
        const auto number = parse_integer(member);
        if (!number) return std::nullopt;
        numbers.push_back(*number);
    }
    std::ranges::sort(numbers);
    return numbers;
}

void append_set(std::string& out, const CollectionView& set, bool compress) {
    if (const auto numbers = set.compact ? as_integers(set.elements) : std::nullopt) {
        const auto fits = [&]<class T>(T) {
            return std::in_range<T>(numbers->front()) && std::in_range<T>(numbers->back());
        };
        const uint32_t width = fits(int16_t{}) ? 2 : fits(int32_t{}) ? 4 : 8;
        std::string packed;
        append_le(packed, width);
        append_le(packed, static_cast<uint32_t>(numbers->size()));
        for (const int64_t number : *numbers)
            packed.append(reinterpret_cast<const char*>(&number), width);  // little-endian
        append_type(out, PayloadType::set_of_integers);
        return append_string(out, packed, compress);
    }
    append_type(out, PayloadType::set);
    append_length(out, set.elements.size());
    for (const std::string_view member : set.elements) append_string(out, member, compress);
}

void append_sorted_set(std::string& out, const CollectionView& zset, bool compress) {
    if (goes_as_listpack(zset)) {
        ListpackWriter writer;
        char score[kMaxDoubleChars];
        for (size_t i = 0; i < zset.elements.size(); ++i) {
            writer.add(zset.elements[i]);
            writer.add({score, format_double(score, zset.scores[i])});
        }
        append_type(out, PayloadType::sorted_set_listpack);
        return append_string(out, writer.finish(), compress);
    }
    append_type(out, PayloadType::sorted_set);
    append_length(out, zset.elements.size());
    for (size_t i = zset.elements.size(); i-- > 0;) {
        append_string(out, zset.elements[i], compress);
        append_le(out, std::bit_cast<uint64_t>(zset.scores[i]));
    }
}

void append_expiring_hash(std::string& out, const CollectionView& hash, bool compress) {
    int64_t first = std::numeric_limits<int64_t>::max();
    for (const int64_t at : hash.fields_expire_at)
        if (at != kNoExpiry) first = std::min(first, at);
    append_type(out, PayloadType::hash_with_expiry);
    append_le(out, first);
    append_length(out, hash.fields_expire_at.size());
    for (size_t i = 0; i < hash.fields_expire_at.size(); ++i) {
        const int64_t at = hash.fields_expire_at[i];
        append_length(out, at == kNoExpiry ? 0 : static_cast<uint64_t>(at - first) + 1);
        append_string(out, hash.elements[2 * i], compress);
        append_string(out, hash.elements[2 * i + 1], compress);
    }
}

void append_hash(std::string& out, const CollectionView& hash, bool compress) {
    if (goes_as_listpack(hash)) {
        append_type(out, PayloadType::hash_listpack);
        return append_string(out, listpack_of(hash.elements), compress);
    }
    append_type(out, PayloadType::hash);
    append_length(out, hash.elements.size() / 2);
    for (const std::string_view element : hash.elements) append_string(out, element, compress);
}

}  // namespace

std::string dump_string(std::string_view bytes, bool compress) {
    std::string out;
    append_type(out, PayloadType::string);
    append_string(out, bytes, compress);
    append_footer(out);
    return out;
}

std::string dump_collection(const CollectionView& collection, bool compress) {
    std::string out;
    if (!collection.fields_expire_at.empty()) {
        append_expiring_hash(out, collection, compress);
        append_footer(out, kVersionOfFieldExpiry);
        return out;
    }
    switch (collection.type) {
        case ValueType::list:
            append_list(out, collection, compress);
            break;
        case ValueType::set:
            append_set(out, collection, compress);
            break;
        case ValueType::zset:
            append_sorted_set(out, collection, compress);
            break;
        default:
            append_hash(out, collection, compress);
    }
    append_footer(out);
    return out;
}

std::string dump_of_nothing() {
    std::string out;
    append_footer(out);
    return out;
}

void append_payload_footer(std::string& out) {
    append_footer(out);
}

}  // namespace torc
