// Reads a sorted set that lies in one record or one page. Its elements stand in four columns:
//
//   [layout 1][count 4][fingerprints 1 x n][ends 1, 2 or 4 x n][scores 2, 4 or 8 x n][members]
//
// A member is found by its fingerprint (a byte of its hash; memchr runs over them), a score by binary search,
// and a rank directly. `ends` says where each member ends, counted from the first one. Scores that are all
// small integers take fewer bytes. Numbers are little-endian. The layout byte:
//
//   bit 0  the elements are in pages (paged_zset.h), and the rest of the record is different
//   bit 1  redis-server would have left its compact encoding: stays once it is set
//   2, 3   bytes of a score: 0: 2, 1: 4 (signed integers), 2: 8 (IEEE double)
//   bit 4  an end has 4 bytes rather than 2
//   bit 5  an end has 1 byte: never in a page, and never on a cluster (types/single_server_layouts.h)
//
// This is a view: it allocates nothing, checks nothing and lives as long as the bytes. Ranks must be in
// range.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>

#include "base/bytes/coding.h"
#include "base/hashing/hash.h"
#include "types/common/bisect.h"

namespace torc {

struct ZsetElement {
    std::string_view member;
    double score = 0;
};

/// The order of a sorted set.
inline bool operator<(const ZsetElement& a, const ZsetElement& b) {
    return a.score != b.score ? a.score < b.score : a.member < b.member;
}

class ZsetColumns {
  public:
    static constexpr size_t kHeadBytes = 5;
    static constexpr uint8_t kOutgrown = 1 << 1, kWideEnds = 1 << 4, kNarrowEnds = 1 << 5;
    static constexpr unsigned kScoreShift = 2;

    /// Has none of the bits of scan_place(), which the members of a page have in common.
    static uint8_t fingerprint(std::string_view member) { return static_cast<uint8_t>(hash64(member, 0)); }

    /// Reads the head only. A record without bytes is an empty set.
    [[gnu::always_inline]] explicit ZsetColumns(std::string_view record)
        : record_(record.empty() ? kEmpty : record.data()),
          size_(load_le<uint32_t>(record_ + 1)),
          end_bytes_((record_[0] & kWideEnds) != 0     ? 4
                     : (record_[0] & kNarrowEnds) != 0 ? 1
                                                       : 2),
          score_bytes_(size_t{2} << (record_[0] >> kScoreShift & 3)),
          scores_at_(kHeadBytes + size_ * (1 + end_bytes_)),
          members_at_(scores_at_ + size_ * score_bytes_) {}

    size_t size() const { return size_; }
    bool outgrown() const { return (record_[0] & kOutgrown) != 0; }

    size_t end_bytes() const { return end_bytes_; }
    size_t score_bytes() const { return score_bytes_; }
    /// The offsets of the columns in the record.
    size_t ends_at() const { return kHeadBytes + size_; }
    size_t scores_at() const { return scores_at_; }
    size_t members_at() const { return members_at_; }
    /// The offsets of a member, counted from members_at(). start_of(size()) is the end of the last one.
    size_t start_of(size_t rank) const { return rank == 0 ? 0 : end_of(rank - 1); }
    size_t end_of(size_t rank) const {
        const char* const at = record_ + ends_at() + rank * end_bytes_;
        if (end_bytes_ == 2) return load_le<uint16_t>(at);
        return end_bytes_ == 1 ? static_cast<uint8_t>(*at) : load_le<uint32_t>(at);
    }

    uint8_t fingerprint_at(size_t rank) const { return static_cast<uint8_t>(record_[kHeadBytes + rank]); }
    std::string_view member_at(size_t rank) const {
        const size_t start = start_of(rank);
        return {record_ + members_at_ + start, end_of(rank) - start};
    }
    double score_at(size_t rank) const {
        if (score_bytes_ == 2) return score_as<int16_t>(rank);
        return score_bytes_ == 4 ? score_as<int32_t>(rank) : score_as<double>(rank);
    }
    ZsetElement at(size_t rank) const { return {member_at(rank), score_at(rank)}; }

    /// `print` is the member's fingerprint. The elements may be in any order.
    std::optional<size_t> rank(std::string_view member, uint8_t print) const {
        const char* const prints = record_ + kHeadBytes;
        for (size_t rank = 0; rank < size_; ++rank) {
            const void* const found = std::memchr(prints + rank, print, size_ - rank);
            if (found == nullptr) break;
            rank = static_cast<size_t>(static_cast<const char*>(found) - prints);
            if (member_at(rank) == member) return rank;
        }
        return std::nullopt;
    }

    /// The number of elements with a lower score, and with one that is at most `score`.
    size_t below(double score) const {
        return count_scores([score](double each) { return each < score; });
    }
    size_t up_to(double score) const {
        return count_scores([score](double each) { return each <= score; });
    }
    /// The counterparts by member, which make sense where all scores are equal.
    size_t below(std::string_view member) const {
        return count_leading(size_, [&](size_t rank) { return member_at(rank) < member; });
    }
    size_t up_to(std::string_view member) const {
        return count_leading(size_, [&](size_t rank) { return member_at(rank) <= member; });
    }
    /// The rank that the element has, or would get.
    size_t place_of(const ZsetElement& element) const {
        const size_t first = below(element.score);
        if (first == size_ || score_at(first) != element.score) return first;
        return first + count_leading(size_ - first, [&](size_t i) { return at(first + i) < element; });
    }

  private:
    static constexpr char kEmpty[kHeadBytes] = {};

    template <class Score>
    double score_as(size_t rank) const {
        Score score;
        std::memcpy(&score, record_ + scores_at_ + rank * sizeof score, sizeof score);
        return score;
    }
    template <class IsBefore>
    size_t count_scores(const IsBefore& is_before) const {
        const auto search = [&]<class Score>(Score) {
            return count_leading(size_, [&](size_t rank) { return is_before(score_as<Score>(rank)); });
        };
        if (score_bytes_ == 2) return search(int16_t{});
        return score_bytes_ == 4 ? search(int32_t{}) : search(double{});
    }

    const char* record_;
    size_t size_, end_bytes_, score_bytes_, scores_at_, members_at_;
};

}  // namespace torc
