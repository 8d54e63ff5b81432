#include "types/zset/packed_zset.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstring>
#include <type_traits>
#include <vector>

#include "base/bytes/coding.h"

namespace torc {
namespace {

constexpr size_t kMemberCountAt = 1, kCountBytes = sizeof(uint32_t);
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

/// The splices of one change, in the order of their offsets.
class ColumnEdits {
  public:
    [[gnu::always_inline]] void add(size_t offset, size_t removed, size_t added) {
        edits_[count_++] = {static_cast<uint32_t>(offset), static_cast<uint32_t>(removed),
                            static_cast<uint32_t>(added)};
    }
    /// The upper bytes of the count are left out if they stay.
    void add_count(size_t before, size_t after) {
        const size_t bytes = (before ^ after) <= UINT8_MAX ? 1 : kCountBytes;
        add(kMemberCountAt, bytes, bytes);
    }
    std::span<const PageEdit> all() const { return {edits_.data(), count_}; }

  private:
    std::array<PageEdit, 6> edits_;
    size_t count_ = 0;
};

}  // namespace

template <class End>
void PackedZset::insert_as(const ZsetColumns& old, size_t rank, const ZsetElement& element, uint8_t print) {
    const size_t count = old.size(), length = element.member.size(), score_bytes = old.score_bytes();
    const char* const ends = bytes_.data() + old.ends_at();
    const size_t end_rank = all_have_length<End>(ends, rank, count, length) ? count : rank;
    const size_t new_end = start_in<End>(ends, end_rank) + length;
    const size_t end_at = old.ends_at() + end_rank * sizeof(End), shifted = (count - end_rank) * sizeof(End);
    const size_t score_at = old.scores_at() + rank * score_bytes;
    const size_t member_at = old.members_at() + start_in<End>(ends, rank);
    ColumnEdits edits;
    if (rank == 0) {
        edits.add(kMemberCountAt, kCountBytes, kCountBytes + 1);
    } else {
        edits.add_count(count, count + 1);
        edits.add(kColumnsAt + rank, 0, 1);
    }
    edits.add(end_at, 0, sizeof(End));
    if (shifted != 0) edits.add(end_at, shifted, shifted);
    edits.add(score_at, 0, score_bytes);
    edits.add(member_at, 0, length);
    char* to = bytes_.splice_all(edits.all(), bytes_.size() + 1 + sizeof(End) + score_bytes + length);
    store_le(to + kMemberCountAt, static_cast<uint32_t>(count + 1));
    to[kColumnsAt + rank] = static_cast<char>(print);
    // Each column has moved by what those before it have gained.
    to += 1;
    store_le(to + end_at, static_cast<End>(new_end));
    to += sizeof(End);
    shift_ends(to + end_at, count - end_rank, static_cast<End>(length));
    write_score(to + score_at, score_bytes, element.score);
    to += score_bytes;
    if (length != 0) std::memcpy(to + member_at, element.member.data(), length);
}

template <class End>
void PackedZset::erase_as(const ZsetColumns& old, size_t first, size_t end) {
    const size_t count = old.size(), removed = end - first, score_bytes = old.score_bytes();
    const char* const ends = bytes_.data() + old.ends_at();
    const size_t start = start_in<End>(ends, first), length = start_in<End>(ends, end) - start;
    const size_t end_rank =
        removed == 1 && all_have_length<End>(ends, end, count, length) ? count - 1 : first;
    const size_t end_at = old.ends_at() + end_rank * sizeof(End), later = count - end_rank - removed;
    ColumnEdits edits;
    if (first == 0) {
        edits.add(kMemberCountAt, kCountBytes + removed, kCountBytes);
    } else {
        edits.add_count(count, count - removed);
        edits.add(kColumnsAt + first, removed, 0);
    }
    if (later == 0 && first == 0) {
        edits.add(end_at, removed * (sizeof(End) + score_bytes), 0);  // the last ends and the first scores
    } else {
        edits.add(end_at, removed * sizeof(End), 0);
        if (later != 0) edits.add(end_at + removed * sizeof(End), later * sizeof(End), later * sizeof(End));
        edits.add(old.scores_at() + first * score_bytes, removed * score_bytes, 0);
    }
    edits.add(old.members_at() + start, length, 0);
    char* const to =
        bytes_.splice_all(edits.all(), bytes_.size() - removed * (1 + sizeof(End) + score_bytes) - length);
    store_le(to + kMemberCountAt, static_cast<uint32_t>(count - removed));
    shift_ends(to + end_at - removed, later, static_cast<End>(0 - length));
}

void PackedZset::insert(size_t rank, const ZsetElement& element, uint8_t print) {
    const ZsetColumns old = columns();
    const size_t members = bytes_.size() - old.members_at() + element.member.size();
    if (old.size() == 0 || bytes_for(element.score) > old.score_bytes() ||
        members >> (8 * old.end_bytes()) != 0)
        return replace_widening(rank, 0, element);
    if (old.end_bytes() == 2) return insert_as<uint16_t>(old, rank, element, print);
    if (old.end_bytes() == 1) return insert_as<uint8_t>(old, rank, element, print);
    insert_as<uint32_t>(old, rank, element, print);
}

void PackedZset::erase(size_t first, size_t end) {
    if (first == end) return;
    const ZsetColumns old = columns();
    if (old.end_bytes() == 2) return erase_as<uint16_t>(old, first, end);
    if (old.end_bytes() == 1) return erase_as<uint8_t>(old, first, end);
    erase_as<uint32_t>(old, first, end);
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

/// Rewrites all elements, with columns that are wide enough for this one.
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
    store_le(head + kMemberCountAt, static_cast<uint32_t>(count));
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
