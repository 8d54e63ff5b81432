#include "search/index/text_scores.h"

#include <algorithm>
#include <cmath>

#include "search/index/query_evaluator.h"
#include "search/index/word_positions.h"

namespace torc {
namespace {
namespace text_scores_cc {

constexpr double kK1 = 1.2, kB = 0.75;  // of Okapi BM25
constexpr double kOldB = 0.5;           // of Redis' older BM25

using Documents = std::span<const DocumentNumber>;

class Scoring {
  public:
    Scoring(const IndexContents& contents, TextScorer scorer, QueryBudget& budget)
        : contents_(contents), table_(contents.documents()), scorer_(scorer), budget_(budget) {}

    /// Adds the node's scores to `sums`, which lie beside `documents`.
    void add(const NodeMatches& matches, Documents documents, double weight, std::span<double> sums) {
        if (documents.empty() || !budget_.spend(8)) return;
        weight *= matches.node->weight;
        const bool is_word = matches.node->kind == QueryNode::Kind::word;
        if (is_word && scorer_ != TextScorer::dismax) return add_word(matches, documents, weight, sums);

        // Only the documents that match the node get anything from its children.
        std::vector<uint32_t> places;
        matches.documents->find_in(documents, places);
        std::vector<DocumentNumber> own(places.size());
        for (size_t i = 0; i < places.size(); ++i) own[i] = documents[places[i]];
        std::vector<double> own_sums(own.size());
        const uint64_t bytes = own.size() * (2 * sizeof(uint32_t) + sizeof(double));
        budget_.hold(bytes);
        budget_.spend(own.size());
        if (is_word)
            add_word(matches, own, weight, own_sums);
        else
            add_children(matches, own, weight, own_sums);
        budget_.release(bytes);
        for (size_t i = 0; i < places.size(); ++i) sums[places[i]] += own_sums[i];
    }

    /// `documents` must all match the node, and `sums` be zero.
    void add_children(const NodeMatches& matches, Documents documents, double weight,
                      std::span<double> sums) {
        const bool takes_best =
            scorer_ == TextScorer::dismax && matches.node->kind == QueryNode::Kind::any_of;
        std::vector<double> own;
        for (const NodeMatches& child : matches.children) {
            if (takes_best) own.assign(sums.size(), 0);
            add(child, documents, weight, takes_best ? own : sums);
            for (size_t i = 0; i < own.size(); ++i) sums[i] = std::max(sums[i], own[i]);
            if (!budget_.spend(own.size())) return;
        }
    }

  private:
    void add_word(const NodeMatches& matches, Documents documents, double weight, std::span<double> sums) {
        if (frequencies_.size() < documents.size()) frequencies_.resize(documents.size());
        for (std::span<const WordVariant> rest = matches.variants; !rest.empty() && budget_.ok();) {
            size_t size = 1;
            while (size < rest.size() && rest[size].group == rest[0].group) ++size;
            count_occurrences(rest.first(size), documents);
            if (!touched_.empty()) {
                const uint32_t with_word =
                    size == matches.variants.size()
                        ? matches.documents->size()
                        : documents_of(rest.first(size), table_.end(), budget_)->size();
                add_group(documents, weight * rarity(with_word), sums);
            }
            rest = rest.subspan(size);
        }
    }

    /// Calls visit(set, frequency). A document's frequency is the sum over the sets that have it.
    void for_each_set(std::span<const WordVariant> group, const auto& visit) {
        for (const WordVariant& variant : group) {
            const Postings& postings = *variant.postings;
            auto weight = static_cast<float>(contents_.definition().fields[postings.field].weight);
            if (!(weight > 0) || !budget_.spend(8 + postings.documents.size() / 2)) continue;
            visit(postings.documents, weight);
            for (size_t bit = 0; postings.repeats && bit < postings.repeats->size(); ++bit, weight *= 2)
                visit((*postings.repeats)[bit], weight);
        }
    }

    /// Sets `frequencies_` and `touched_`.
    void count_occurrences(std::span<const WordVariant> group, Documents documents) {
        uint64_t postings = 0;
        for (const WordVariant& variant : group) postings += variant.postings->documents.size();
        if (32 * postings >= table_.end() && 16 * documents.size() >= postings && documents.size() >= 64)
            return count_common_word(group, documents);
        for_each_set(group, [&](const DocumentSet& set, float weight) {
            set.find_in(documents, places_);
            for (const uint32_t place : places_) {
                if (frequencies_[place] == 0) touched_.push_back(place);
                frequencies_[place] += weight;
            }
        });
    }

    /// Counts for all documents of the index, which spares the unpredictable branches of an intersection.
    void count_common_word(std::span<const WordVariant> group, Documents documents) {
        by_number_.assign(table_.end(), 0);
        for_each_set(group, [counts = by_number_.data()](const DocumentSet& set, float weight) {
            set.visit_while([&](DocumentNumber number) {
                counts[number] += weight;
                return true;
            });
        });
        touched_.resize(documents.size());
        size_t count = 0;
        for (uint32_t place = 0; place < documents.size(); ++place) {
            frequencies_[place] = by_number_[documents[place]];
            touched_[count] = place;
            count += frequencies_[place] > 0 ? 1 : 0;
        }
        touched_.resize(count);
    }

    /// The inverse document frequency.
    double rarity(double with_word) const {
        const double all = table_.all().size();
        if (scorer_ == TextScorer::bm25std) return std::log(1 + (all - with_word + 0.5) / (with_word + 0.5));
        return scorer_ == TextScorer::dismax ? 1 : std::logb(1 + (all + 1) / with_word);
    }

    void add_group(Documents documents, double weight, std::span<double> sums) {
        const double mean_length = table_.mean_word_count();
        const double per_word = mean_length > 0 ? kK1 * kB / mean_length : 0;
        for (const uint32_t place : touched_) {
            const double frequency = std::exchange(frequencies_[place], 0.0F);
            if (scorer_ == TextScorer::bm25std) {
                const double length = table_.words_of(documents[place]).all;
                sums[place] +=
                    weight * frequency * (kK1 + 1) / (frequency + kK1 * (1 - kB) + per_word * length);
            } else if (scorer_ == TextScorer::bm25) {
                sums[place] += weight * frequency / (frequency + kK1 * (1 - kOldB + kOldB * mean_length));
            } else if (scorer_ == TextScorer::dismax) {
                sums[place] = std::max(sums[place], weight * frequency);
            } else {
                sums[place] += weight * frequency;
            }
        }
        touched_.clear();
    }

    const IndexContents& contents_;
    const DocumentTable& table_;
    const TextScorer scorer_;
    QueryBudget& budget_;
    std::vector<float> frequencies_;  // of the group at hand, by place; 0 except at `touched_`
    std::vector<uint32_t> touched_, places_;
    std::vector<float> by_number_;
};

void divide_by_spread(const DocumentTable& table, const NodeMatches& root, Documents documents,
                      std::span<double> scores, QueryBudget& budget) {
    const NodeMatches* parent = &root;
    while (parent->children.size() == 1) parent = parent->children.data();
    if (parent->children.empty()) return;
    WordPositions positions(*parent, true, budget);
    for (size_t i = 0; i < documents.size() && budget.ok(); ++i) {
        table.prefetch(documents, i);
        if (scores[i] == 0) continue;
        positions.read(table[documents[i]].forward_list());
        scores[i] /= positions.spread();
    }
}

}  // namespace text_scores_cc
}  // namespace

bool has_scored_words(const QueryNode& node) {
    if (node.kind == QueryNode::Kind::negation) return false;
    return node.kind == QueryNode::Kind::word || std::ranges::any_of(node.children, has_scored_words);
}

std::vector<double> text_scores(const IndexContents& contents, TextScorer scorer, const NodeMatches& root,
                                std::span<const DocumentNumber> documents, QueryBudget& budget) {
    using namespace text_scores_cc;
    const DocumentTable& table = contents.documents();
    const bool counts_words = has_scored_words(*root.node) && scorer != TextScorer::docscore;
    std::vector<double> scores(documents.size(), counts_words ? 0 : 1);
    if (counts_words) {
        Scoring scoring(contents, scorer, budget);
        if (root.children.empty())
            scoring.add(root, documents, 1, scores);
        else
            scoring.add_children(root, documents, root.node->weight, scores);
        if (scorer != TextScorer::bm25std && scorer != TextScorer::dismax)
            divide_by_spread(table, root, documents, scores, budget);
    }
    for (size_t i = 0; i < documents.size(); ++i) {
        if (scorer != TextScorer::dismax) scores[i] *= table.score_of(documents[i]);
        if (counts_words && scorer == TextScorer::tfidf)
            scores[i] /= table.words_of(documents[i]).most_frequent;
        if (counts_words && scorer == TextScorer::tfidf_docnorm)
            scores[i] /= table.words_of(documents[i]).all;
        if (std::isnan(scores[i])) scores[i] = 0;
    }
    return scores;
}

}  // namespace torc
