#include "engine/format/changed_ranges.h"

#include <algorithm>
#include <cstdint>

#include "base/bytes/coding.h"

namespace torc {
namespace {

constexpr size_t kComparedAtOnce = sizeof(uint64_t);

bool has_equal_words(const char* a, const char* b) {
    return load_le<uint64_t>(a) == load_le<uint64_t>(b);
}

size_t common_suffix_size(std::string_view a, std::string_view b) {
    const size_t max_bytes = std::min(a.size(), b.size());
    size_t size = 0;
    while (size + kComparedAtOnce <= max_bytes &&
           has_equal_words(a.data() + a.size() - size - kComparedAtOnce,
                           b.data() + b.size() - size - kComparedAtOnce))
        size += kComparedAtOnce;
    while (size < max_bytes && a[a.size() - size - 1] == b[b.size() - size - 1]) ++size;
    return size;
}

}  // namespace

void ChangedRanges::clear() {
    ranges_.clear();
    is_complete_ = true;
}

void ChangedRanges::add(const PageSplice& splice) {
    if (!is_complete_ || (splice.removed == 0 && splice.added == 0)) return;
    size_t begin = splice.offset;
    size_t end = splice.offset + splice.removed;
    // The ranges behind the splice move. Then [first, last) are those that it overlaps or touches, which
    // become one with it.
    auto last = ranges_.end();
    for (const size_t growth = splice.added - splice.removed;
         last != ranges_.begin() && last[-1].offset > end;)
        (--last)->offset += growth;
    size_t added_before = 0, removed_before = 0;
    auto first = last;
    while (first != ranges_.begin() && first[-1].offset + first[-1].added >= splice.offset) {
        --first;
        begin = std::min(begin, first->offset);
        end = std::max(end, first->offset + first->added);
        added_before += first->added;
        removed_before += first->removed;
    }
    const size_t removed = end - begin - added_before + removed_before;
    const size_t added = end - begin - splice.removed + splice.added;
    if (first == last) {
        const auto position = first - ranges_.begin();
        ranges_.emplace_back();
        first = ranges_.begin() + position;
        std::move_backward(first, ranges_.end() - 1, ranges_.end());
        is_complete_ = ranges_.size() <= kMaxRanges;
    } else if (removed == 0 && added == 0) {
        ranges_.erase(first, last);
        return;
    } else {
        ranges_.erase(first + 1, last);
    }
    // Member by member: copying a struct that was just made would wait for all earlier stores.
    first->offset = begin;
    first->removed = removed;
    first->added = added;
}

void ChangedRanges::add_difference(std::string_view before, std::string_view after) {
    const size_t suffix = common_suffix_size(before, after);
    before.remove_suffix(suffix);
    after.remove_suffix(suffix);
    const size_t words_end = std::min(before.size(), after.size()) / kComparedAtOnce * kComparedAtOnce;
    const auto is_equal_at = [&](size_t at) {
        return has_equal_words(before.data() + at, after.data() + at);
    };
    for (size_t at = 0; at < words_end; at += kComparedAtOnce) {
        const size_t begin = at;
        while (at < words_end && !is_equal_at(at)) at += kComparedAtOnce;
        if (at != begin) add({begin, at - begin, at - begin});
    }
    add({words_end, before.size() - words_end, after.size() - words_end});
}

size_t ChangedRanges::added_bytes() const {
    size_t sum = 0;
    for (const PageSplice& range : ranges_) sum += range.added;
    return sum;
}

}  // namespace torc
