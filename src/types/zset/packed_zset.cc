#include "types/zset/packed_zset.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <type_traits>
#include <vector>

#include "base/coding.h"

namespace torc {
namespace {

constexpr size_t kColumnsAt = ZsetColumns::kHeadBytes;
constexpr size_t kShortEndMax = UINT16_MAX;

size_t bytes_for(double score) {
    if (!(std::abs(score) <= INT32_MAX) || static_cast<int32_t>(score) != score) return 8;
    return std::abs(score) <= INT16_MAX ? 2 : 4;
}

void write_score(char* to, size_t bytes, double score) {
    if (bytes == 2) return store_le(to, static_cast<int16_t>(score));
    if (bytes == 4) return store_le(to, static_cast<int32_t>(score));
    std::memcpy(to, &score, sizeof score);
}

using NarrowEnds = uint8_t __attribute__((vector_size(16)));
using ShortEnds = uint16_t __attribute__((vector_size(16)));
using WideEnds = uint32_t __attribute__((vector_size(16)));
template <class End>
using SomeEnds = std::conditional_t<sizeof(End) == 1, NarrowEnds,
                                    std::conditional_t<sizeof(End) == 2, ShortEnds, WideEnds>>;

template <class End>
void shift_ends(char* from, size_t count, End by) {
    using Some = SomeEnds<End>;
    constexpr size_t kSome = sizeof(Some) / sizeof(End);
    for (; count >= kSome; count -= kSome, from += sizeof(Some)) {
        Some ends;
        std::memcpy(&ends, from, sizeof ends);
        ends += by;
        std::memcpy(from, &ends, sizeof ends);
    }
    for (size_t i = 0; i < count; ++i, from += sizeof(End))
        store_le(from, static_cast<End>(load_le<End>(from) + by));
}

template <class End>
size_t start_in(const char* ends, size_t rank) {
    return rank == 0 ? 0 : load_le<End>(ends + (rank - 1) * sizeof(End));
}

/// Whether all members of the ranks [first, count) have this length, as ids often do. Such members can move
/// by a rank without a change to the ends that they had.
template <class End>
bool all_have_length(const char* ends, size_t first, size_t count, size_t length) {
    if (first == count) return true;
    if (start_in<End>(ends, first + 1) - start_in<End>(ends, first) != length) return false;
    using Some = SomeEnds<End>;
    constexpr size_t kSome = sizeof(Some) / sizeof(End);
    const char* at = ends + first * sizeof(End);
    size_t left = count - first - 1;
    Some differences = {};
    for (; left >= kSome; left -= kSome, at += sizeof(Some)) {
        Some starts, stops;
        std::memcpy(&starts, at, sizeof starts);
        std::memcpy(&stops, at + sizeof(End), sizeof stops);
        differences |= stops - starts - static_cast<End>(length);
    }
    uint64_t words[2];
    std::memcpy(words, &differences, sizeof words);
    uint64_t any = words[0] | words[1];
    for (; left > 0; --left, at += sizeof(End))
        any |= load_le<End>(at + sizeof(End)) - load_le<End>(at) - length;
    return any == 0;
}

}  // namespace

void PackedZset::set_count(size_t before, size_t count) {
    if (before >> 8 == count >> 8)
        *bytes_.writable(1, 1) = static_cast<char>(count);
    else
        store_le(bytes_.writable(1, sizeof(uint32_t)), static_cast<uint32_t>(count));
}

template <class End>
void PackedZset::insert_end(size_t ends_at, size_t count, size_t rank, size_t length) {
    if (all_have_length<End>(bytes_.data() + ends_at, rank, count, length)) rank = count;
    const size_t end = start_in<End>(bytes_.data() + ends_at, rank) + length;
    const size_t at = ends_at + rank * sizeof(End);
    if (rank != count)
        shift_ends(bytes_.writable(at, (count - rank) * sizeof(End)), count - rank, static_cast<End>(length));
    store_le(bytes_.splice(at, 0, sizeof(End)), static_cast<End>(end));
}

template <class End>
void PackedZset::erase_ends(size_t ends_at, size_t count, size_t first, size_t end) {
    const char* const ends = bytes_.data() + ends_at;
    const size_t length = start_in<End>(ends, end) - start_in<End>(ends, first);
    if (end - first == 1 && all_have_length<End>(ends, end, count, length)) {
        first = count - 1;
        end = count;
    }
    if (end != count)
        shift_ends(bytes_.writable(ends_at + end * sizeof(End), (count - end) * sizeof(End)), count - end,
                   static_cast<End>(0 - length));
    bytes_.splice(ends_at + first * sizeof(End), (end - first) * sizeof(End), 0);
}

// Both insert() and erase() begin with the last column, so that the offsets of the others stay valid.
void PackedZset::insert(size_t rank, const ZsetElement& element, uint8_t print) {
    const ZsetColumns old = columns();
    const size_t count = old.size(), length = element.member.size(), score_bytes = old.score_bytes();
    const bool fits = count != 0 && bytes_for(element.score) <= score_bytes &&
                      (bytes_.size() - old.members_at() + length) >> (8 * old.end_bytes()) == 0;
    if (!fits) return replace_widening(rank, 0, element);
    if (length != 0)
        std::memcpy(bytes_.splice(old.members_at() + old.start_of(rank), 0, length), element.member.data(),
                    length);
    write_score(bytes_.splice(old.scores_at() + rank * score_bytes, 0, score_bytes), score_bytes,
                element.score);
    if (old.end_bytes() == 2)
        insert_end<uint16_t>(old.ends_at(), count, rank, length);
    else if (old.end_bytes() == 1)
        insert_end<uint8_t>(old.ends_at(), count, rank, length);
    else
        insert_end<uint32_t>(old.ends_at(), count, rank, length);
    *bytes_.splice(kColumnsAt + rank, 0, 1) = static_cast<char>(print);
    set_count(count, count + 1);
}

void PackedZset::erase(size_t first, size_t end) {
    if (first == end) return;
    const ZsetColumns old = columns();
    const size_t count = old.size(), removed = end - first;
    const size_t start = old.start_of(first), length = old.end_of(end - 1) - start;
    bytes_.splice(old.members_at() + start, length, 0);
    bytes_.splice(old.scores_at() + first * old.score_bytes(), removed * old.score_bytes(), 0);
    if (old.end_bytes() == 2)
        erase_ends<uint16_t>(old.ends_at(), count, first, end);
    else if (old.end_bytes() == 1)
        erase_ends<uint8_t>(old.ends_at(), count, first, end);
    else
        erase_ends<uint32_t>(old.ends_at(), count, first, end);
    if (first == 0) {
        // The count and the first fingerprints are neighbours.
        constexpr size_t kCountBytes = sizeof(uint32_t);
        store_le(bytes_.splice(1, kCountBytes + removed, kCountBytes),
                 static_cast<uint32_t>(count - removed));
        return;
    }
    bytes_.splice(kColumnsAt + first, removed, 0);
    set_count(count, count - removed);
}

void PackedZset::set_score(size_t rank, double score) {
    const ZsetColumns old = columns();
    const size_t bytes = old.score_bytes();
    if (bytes_for(score) > bytes) return replace_widening(rank, 1, {old.member_at(rank), score});
    write_score(bytes_.writable(old.scores_at() + rank * bytes, bytes), bytes, score);
}

void PackedZset::move(size_t rank, const ZsetElement& element) {
    const ZsetColumns old = columns();
    const bool stays =
        (rank == 0 || old.at(rank - 1) < element) && (rank + 1 == old.size() || element < old.at(rank + 1));
    if (stays) return set_score(rank, element.score);
    const size_t place = old.place_of(element);
    const uint8_t print = old.fingerprint_at(rank);
    erase(rank, rank + 1);
    insert(place > rank ? place - 1 : place, element, print);
}

/// Writes all elements anew, with columns that are wide enough for this one.
void PackedZset::replace_widening(size_t rank, size_t removed, const ZsetElement& element) {
    const ZsetColumns old = columns();
    if (old.size() == removed) return assign({&element, 1});
    std::vector<ZsetElement> all;
    all.reserve(old.size() + 1);
    for (size_t i = 0; i < rank; ++i) all.push_back(old.at(i));
    all.push_back(element);
    for (size_t i = rank + removed; i < old.size(); ++i) all.push_back(old.at(i));
    assign(all);
}

void PackedZset::assign(std::span<const ZsetElement> elements) {
    const size_t count = elements.size();
    size_t members = 0, score_bytes = 2;
    for (const ZsetElement& element : elements) {
        members += element.member.size();
        score_bytes = std::max(score_bytes, bytes_for(element.score));
    }
    const size_t end_bytes = members > kShortEndMax ? 4 : 2;
    const size_t size = kColumnsAt + count * (1 + end_bytes + score_bytes) + members;
    ValueBytes packed({});
    char* const head = packed.splice(0, 0, size);
    head[0] = static_cast<char>((columns().outgrown() ? ZsetColumns::kOutgrown : 0) |
                                score_bytes / 4 << ZsetColumns::kScoreShift |
                                (end_bytes == 4 ? ZsetColumns::kWideEnds : 0));
    store_le(head + 1, static_cast<uint32_t>(count));
    const ZsetColumns at(packed.view());
    size_t end = 0;
    for (size_t i = 0; i < count; ++i) {
        const std::string_view member = elements[i].member;
        head[kColumnsAt + i] = static_cast<char>(ZsetColumns::fingerprint(member));
        if (!member.empty()) std::memcpy(head + at.members_at() + end, member.data(), member.size());
        end += member.size();
        if (end_bytes == 2)
            store_le(head + at.ends_at() + i * 2, static_cast<uint16_t>(end));
        else
            store_le(head + at.ends_at() + i * 4, static_cast<uint32_t>(end));
        write_score(head + at.scores_at() + i * score_bytes, score_bytes, elements[i].score);
    }
    if (bytes_.are_in_page())
        std::memcpy(bytes_.splice(0, bytes_.size(), size), head, size);
    else
        bytes_ = std::move(packed);
}

void PackedZset::narrow_ends() {
    const ZsetColumns old = columns();
    if (old.end_bytes() != 2 || bytes_.size() - old.members_at() > UINT8_MAX) return;
    char* const ends = bytes_.writable(old.ends_at(), 2 * old.size());
    for (size_t i = 0; i < old.size(); ++i) ends[i] = ends[2 * i];
    bytes_.splice(old.ends_at() + old.size(), old.size(), 0);
    *bytes_.writable(0, 1) |= ZsetColumns::kNarrowEnds;
}

void PackedZset::mark_outgrown() {
    if (!columns().outgrown()) *bytes_.writable(0, 1) |= ZsetColumns::kOutgrown;
}

}  // namespace torc
