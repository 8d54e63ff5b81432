#include "search/index/word_positions.h"

#include <algorithm>
#include <cmath>

namespace torc {
namespace {
namespace word_positions_cc {

uint64_t word_key(TermNumber term, FieldNumber field) {
    return uint64_t{term} << 16 | field;
}

uint64_t least_distance(const std::vector<uint64_t>& a, const std::vector<uint64_t>& b) {
    uint64_t least = UINT64_MAX;
    for (size_t i = 0, j = 0; i < a.size() && j < b.size();) {
        least = std::min(least, std::max(a[i], b[j]) - std::min(a[i], b[j]));
        ++(a[i] < b[j] ? i : j);
    }
    return least;
}

}  // namespace word_positions_cc
}  // namespace

WordPositions::WordPositions(const NodeMatches& parent, bool counts_optional, QueryBudget& budget)
    : budget_(budget), positions_(parent.children.size()) {
    for (uint32_t i = 0; i < parent.children.size(); ++i) add_words(parent.children[i], i, counts_optional);
    std::ranges::sort(words_);
    words_.erase(std::ranges::unique(words_).begin(), words_.end());
    budget_.spend(4 * words_.size());
}

void WordPositions::add_words(const NodeMatches& matches, uint32_t child, bool counts_optional) {
    if (matches.node->kind == QueryNode::Kind::optional && !counts_optional) return;
    for (const WordVariant& variant : matches.variants) {
        words_.emplace_back(word_positions_cc::word_key(variant.term, variant.postings->field), child);
        low_bytes_.set(variant.term % low_bytes_.size());
    }
    for (const NodeMatches& inner : matches.children) add_words(inner, child, counts_optional);
}

void WordPositions::read(std::string_view forward_list) {
    for (Positions& positions : positions_) positions.clear();
    const uint64_t mark = budget_.held_bytes();
    for_each_in_forward_list(forward_list, [&](FieldNumber field, TermNumber term, uint64_t position) {
        if (!low_bytes_[term % low_bytes_.size()]) return;
        const uint64_t key = word_positions_cc::word_key(term, field);
        auto word = std::ranges::lower_bound(words_, std::pair(key, uint32_t{0}));
        // A query may repeat a word thousands of times, and so may the document.
        for (;
             word != words_.end() && word->first == key && budget_.hold(sizeof(position)) && budget_.spend(1);
             ++word)
            positions_[word->second].push_back(position);
    });
    budget_.release_to(mark);
    budget_.spend(8 + forward_list.size() / 4 + positions_.size());
    present_.clear();
    for (const Positions& positions : positions_)
        if (!positions.empty()) present_.push_back(&positions);
}

bool WordPositions::lie_within(uint64_t slop, bool is_in_order) {
    if (present_.size() < 2) return true;
    cursors_.assign(present_.size(), 0);
    const uint64_t max_span = slop + present_.size() - 1;
    return is_in_order ? lie_in_order(max_span) : lie_in_any_order(max_span);
}

bool WordPositions::lie_in_order(uint64_t max_span) {
    for (const uint64_t first : *present_[0]) {
        uint64_t last = first;
        for (size_t i = 1; i < present_.size(); ++i) {
            const Positions& positions = *present_[i];
            while (cursors_[i] < positions.size() && positions[cursors_[i]] <= last) ++cursors_[i];
            if (cursors_[i] == positions.size()) return false;
            last = positions[cursors_[i]];
        }
        if (last - first <= max_span) return true;
        if (!budget_.spend(present_.size())) break;
    }
    return false;
}

bool WordPositions::lie_in_any_order(uint64_t max_span) {
    // No window can begin before `first`. Each round finds that one begins there, or raises it.
    for (uint64_t first = 0; budget_.spend(present_.size());) {
        uint64_t last = 0;
        for (size_t i = 0; i < present_.size(); ++i) {
            const Positions& positions = *present_[i];
            while (cursors_[i] < positions.size() && positions[cursors_[i]] < first) ++cursors_[i];
            if (cursors_[i] == positions.size()) return false;
            last = std::max(last, positions[cursors_[i]]);
        }
        if (last - first <= max_span) return true;
        first = last - max_span;
    }
    return false;
}

double WordPositions::spread() const {
    double sum = 0;
    for (size_t i = 1; i < present_.size(); ++i) {
        const auto distance =
            static_cast<double>(word_positions_cc::least_distance(*present_[i - 1], *present_[i]));
        sum += distance * distance;
    }
    // Redis rounds it down.
    return std::max(1.0, std::floor(std::sqrt(sum)));
}

}  // namespace torc
