#include "types/record_check.h"

#include <algorithm>
#include <array>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cmath>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "base/bytes/byte_reader.h"
#include "base/bytes/coding.h"
#include "base/hashing/hash.h"
#include "types/zset/zset_columns.h"

namespace torc {
namespace {

constexpr unsigned kPagedBit = 1;

/// Detects duplicate element names.
class Names {
  public:
    /// `count` is untrusted.
    Names(uint64_t count, size_t bytes) { seen_.reserve(std::min<uint64_t>(count, bytes)); }
    bool add(std::string_view name) { return seen_.insert(name).second; }
    size_t size() const { return seen_.size(); }

  private:
    struct Hash {
        using is_avalanching = void;
        size_t operator()(std::string_view name) const { return hash64(name, 0); }
    };
    boost::unordered_flat_set<std::string_view, Hash> seen_;
};

bool is_sound_hash(std::string_view record) {
    constexpr unsigned kExpiring = 4, kKnown = 2 | kExpiring;
    ByteReader in(record);
    const unsigned layout = in.fixed<uint8_t>();
    const uint64_t count = in.fixed<uint32_t>();
    const bool expires = (layout & kExpiring) != 0;
    if (expires) in.bytes(3 * sizeof(int64_t));
    Names names(count, in.left());
    while (in.ok() && !in.at_end()) {
        const uint64_t name = in.varint(), value = in.varint();
        if (expires) in.fixed<int64_t>();
        if (!names.add(in.bytes(name))) return false;
        in.bytes(value);
    }
    return in.ok() && (layout & ~kKnown) == 0 && names.size() == count && count != 0;
}

template <class Integer>
bool is_ascending(std::string_view bytes) {
    if (bytes.empty() || bytes.size() % sizeof(Integer) != 0) return false;
    for (size_t at = sizeof(Integer); at < bytes.size(); at += sizeof(Integer))
        if (load_le<Integer>(bytes.data() + at - sizeof(Integer)) >= load_le<Integer>(bytes.data() + at))
            return false;
    return true;
}

bool is_sound_set(std::string_view record) {
    constexpr unsigned kStrings = 4, kKnown = 2 | kStrings | 3 << 3;
    ByteReader in(record);
    const unsigned layout = in.fixed<uint8_t>();
    if (!in.ok() || (layout & ~kKnown) != 0) return false;
    if ((layout & kStrings) == 0) {
        const std::string_view integers = in.bytes(in.left());
        const unsigned width = layout >> 3;
        return width == 0   ? is_ascending<int16_t>(integers)
               : width == 1 ? is_ascending<int32_t>(integers)
                            : width == 2 && is_ascending<int64_t>(integers);
    }
    const uint64_t count = in.fixed<uint32_t>();
    Names members(count, in.left());
    while (in.ok() && !in.at_end())
        if (!members.add(in.bytes(in.varint()))) return false;
    return in.ok() && members.size() == count && count != 0;
}

/// Fingerprints aren't checked: a wrong one hides its member, no more.
bool is_sound_zset(std::string_view record) {
    constexpr unsigned kWidth = 3 << 2, kKnown = 2 | kWidth | 1 << 4;
    const unsigned layout = static_cast<uint8_t>(record[0]);
    if (record.size() < ZsetColumns::kHeadBytes || (layout & ~kKnown) != 0 || (layout & kWidth) == kWidth)
        return false;
    const ZsetColumns zset(record);
    if (zset.size() == 0 || zset.members_at() > record.size()) return false;
    const std::string_view members = record.substr(zset.members_at());
    Names seen(zset.size(), members.size());
    size_t start = 0;
    std::string_view before;
    double previous = 0;
    for (size_t i = 0; i < zset.size(); ++i) {
        const size_t end = zset.end_of(i);
        if (end < start || end > members.size()) return false;
        const std::string_view member = members.substr(start, end - start);
        const double score = zset.score_at(i);
        if (std::isnan(score) || !seen.add(member)) return false;
        if (i != 0 && (score < previous || (score == previous && member < before))) return false;
        before = member;
        previous = score;
        start = end;
    }
    return start == members.size();
}

/// Skips one element (types/list/packed_list.h), and returns its text. A number has none.
std::string_view take_packed(ByteReader& in) {
    constexpr uint8_t kLong = 254, kNumber = 255;
    constexpr std::array<uint64_t, 4> kNumberBytes = {3, 4, 5, 8};
    const auto first = in.fixed<uint8_t>();
    if (first == kNumber) {
        const auto begin = in.fixed<uint8_t>();
        const std::string_view rest = in.bytes(kNumberBytes[begin >> 6] - 1);
        if (!in.ok() || static_cast<uint8_t>(rest.back()) >> 6 != begin >> 6 ||
            in.fixed<uint8_t>() != kNumber)
            in.fail();
        return {};
    }
    const uint64_t length = first < kLong ? first : in.fixed<uint32_t>();
    const std::string_view element = in.bytes(length);
    const bool same = first < kLong ? in.fixed<uint8_t>() == first
                                    : in.fixed<uint32_t>() == length && in.fixed<uint8_t>() == kLong;
    if (first > kLong || !same || (first == kLong && length < kLong)) in.fail();
    return element;
}

template <class Check>
bool is_sound_list(std::string_view record, const Check& is_sound_element) {
    ByteReader in(record);
    const unsigned layout = in.fixed<uint8_t>();
    const uint64_t count = in.fixed<uint32_t>();
    uint64_t found = 0;
    for (; in.ok() && !in.at_end(); ++found) {
        const std::string_view element = take_packed(in);
        if (!in.ok() || !is_sound_element(element)) return false;
    }
    return in.ok() && (layout & ~2u) == 0 && found == count;
}

/// Returns the size of each set of names, or nothing if they are malformed.
std::optional<std::vector<uint64_t>> sets_of_names(std::string_view bytes) {
    std::vector<uint64_t> sets;
    for (ByteReader in(bytes); !in.at_end();) {
        const uint64_t count = sets.emplace_back(in.varint());
        for (uint64_t i = 0; i < count && in.ok(); ++i) in.bytes(in.varint());
        if (!in.ok()) return std::nullopt;
    }
    return sets;
}

using ReadId = std::pair<uint64_t, uint64_t>;

ReadId take_id(ByteReader& in) {
    const auto ms = in.fixed<uint64_t>();
    return {ms, in.fixed<uint64_t>()};
}

/// Checks one group (types/stream/stream_group.h): its consumers must be sorted, and their counts and oldest
/// ids must fit the pending entries.
bool is_sound_group(ByteReader in) {
    struct Consumer {
        uint32_t pending = 0;
        ReadId oldest;
    };
    std::map<uint32_t, Consumer> consumers;
    in.bytes(in.fixed<uint32_t>());
    take_id(in);
    in.fixed<int64_t>();
    std::string_view before;
    for (uint64_t left = in.fixed<uint32_t>(), count = 0; count < left && in.ok(); ++count) {
        const std::string_view name = in.bytes(in.fixed<uint32_t>());
        if (count != 0 && name <= before) return false;
        before = name;
        in.bytes(2 * sizeof(int64_t));
        const auto number = in.fixed<uint32_t>(), pending = in.fixed<uint32_t>();
        if (!consumers.try_emplace(number, Consumer{pending, take_id(in)}).second) return false;
    }
    const uint64_t pending = in.fixed<uint32_t>();
    if (in.fixed<uint8_t>() != 0) return false;  // in pages
    ReadId last;
    for (uint64_t count = 0; count < pending && in.ok(); ++count) {
        const ReadId id = take_id(in);
        in.bytes(sizeof(int64_t) + sizeof(uint64_t));
        const auto consumer = consumers.find(in.fixed<uint32_t>());
        if (consumer == consumers.end() || id < consumer->second.oldest || (count != 0 && id <= last))
            return false;
        if (consumer->second.pending-- == 0) return false;
        last = id;
    }
    return in.ok() && in.at_end() &&
           std::ranges::all_of(consumers, [](const auto& one) { return one.second.pending == 0; });
}

bool is_sound_groups(std::string_view bytes) {
    ByteReader in(bytes);
    std::string_view before;
    for (bool is_first = true; in.ok() && !in.at_end(); is_first = false) {
        const std::string_view group = in.bytes(in.fixed<uint32_t>());
        if (!in.ok() || !is_sound_group(ByteReader(group))) return false;
        ByteReader named(group);
        const std::string_view name = named.bytes(named.fixed<uint32_t>());
        if (!is_first && name <= before) return false;
        before = name;
    }
    return in.ok();
}

bool is_sound_stream(std::string_view record) {
    constexpr size_t kCounters = 46, kSizesAt = 40;
    if (record.size() <= kCounters) return false;
    const char* const counters = record.data() + record.size() - kCounters;
    const size_t groups = load_le<uint32_t>(counters + kSizesAt),
                 names = load_le<uint16_t>(counters + kSizesAt + 4);
    if (groups + names > record.size() - kCounters) return false;
    const size_t entries = record.size() - kCounters - groups - names;
    const auto sets = sets_of_names(record.substr(entries, names));
    if (!sets || !is_sound_groups(record.substr(entries + names, groups))) return false;
    uint64_t last_ms = 0, last_sequence = 0;
    bool is_first = true;
    return is_sound_list(record.substr(0, entries), [&](std::string_view entry) {
        ByteReader in(entry);
        const uint64_t ms = in.varint(), sequence = in.varint(), set = in.varint();
        if (!is_first && (ms < last_ms || (ms == last_ms && sequence <= last_sequence))) return false;
        last_ms = ms;
        last_sequence = sequence;
        is_first = false;
        if (set > sets->size()) return false;
        const uint64_t words = set == 0 ? in.varint() : (*sets)[set - 1];
        if (words > entry.size() || (set == 0 && words % 2 != 0)) return false;
        for (uint64_t i = 0; i < words && in.ok(); ++i) in.bytes(in.varint());
        return in.ok() && in.at_end();
    });
}

}  // namespace

bool is_sound_entry(ValueType type, std::string_view entry) {
    ByteReader in(entry);
    if (type == ValueType::list) {
        take_packed(in);
    } else {
        const uint64_t name = in.varint(), value = type == ValueType::hash ? in.varint() : 0;
        in.bytes(name);
        in.bytes(value);
    }
    return in.ok() && in.at_end();
}

bool is_sound_record(ValueType type, std::string_view record) {
    if (record.empty() || (static_cast<uint8_t>(record[0]) & kPagedBit) != 0) return false;
    switch (type) {
        case ValueType::hash:
            return is_sound_hash(record);
        case ValueType::set:
            return is_sound_set(record);
        case ValueType::zset:
            return is_sound_zset(record);
        case ValueType::list:
            return is_sound_list(record, [](std::string_view) { return true; }) &&
                   load_le<uint32_t>(record.data() + 1) != 0;
        case ValueType::stream:
            return is_sound_stream(record);
        default:
            return false;
    }
}

}  // namespace torc
