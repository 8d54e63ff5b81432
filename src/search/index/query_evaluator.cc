#include "search/index/query_evaluator.h"

#include <algorithm>
#include <cmath>
#include <string>

#include "search/index/word_positions.h"
#include "search/query/term_matcher.h"
#include "search/text/stemmer.h"
#include "types/zset/geohash.h"

namespace torc {
namespace {
namespace query_evaluator_cc {

using Kind = QueryNode::Kind;

/// The steps that an operation on a set takes, roughly.
uint64_t steps_for(const DocumentSet& set) {
    return 8 + set.size() / 8;
}

/// The children of an intersection run in this order, since the later ones profit from few candidates.
int turn_of(const QueryNode& node) {
    switch (node.kind) {
        case Kind::all_of:
        case Kind::any_of:
            return 1;
        case Kind::number:
            return 2;
        case Kind::geo:
            return 3;
        case Kind::negation:
            return 4;
        case Kind::optional:
            return 5;
        default:
            return 0;
    }
}

/// Keeps a single set as it is.
class Union {
  public:
    explicit Union(DocumentNumber end) : builder_(end) {}

    void add(const DocumentSet& set) {
        if (set.empty()) return;
        if (count_ == 1) builder_.add(*first_);
        if (count_++ == 0)
            first_ = &set;
        else
            builder_.add(set);
    }
    MatchSet finish() { return count_ == 1 ? MatchSet(first_) : MatchSet(builder_.finish()); }

  private:
    DocumentSetBuilder builder_;
    const DocumentSet* first_ = nullptr;
    size_t count_ = 0;
};

}  // namespace query_evaluator_cc
}  // namespace

MatchSet documents_of(std::span<const WordVariant> variants, DocumentNumber end, QueryBudget& budget) {
    query_evaluator_cc::Union found(end);
    for (const WordVariant& variant : variants) {
        if (!budget.spend(query_evaluator_cc::steps_for(variant.postings->documents))) break;
        found.add(variant.postings->documents);
    }
    return found.finish();
}

NodeMatches QueryEvaluator::evaluate(const QueryNode& node, const DocumentSet& within) {
    NodeMatches matches;
    matches.node = &node;
    if (!budget_.ok()) return matches;
    matches.documents = find_documents(matches, within);
    budget_.hold(matches.documents.own_bytes());
    budget_.spend(query_evaluator_cc::steps_for(*matches.documents));
    return matches;
}

void QueryEvaluator::adopt(NodeMatches& parent, NodeMatches child) {
    if (child.has_words())
        parent.children.push_back(std::move(child));
    else
        budget_.release(child.documents.own_bytes());
}

MatchSet QueryEvaluator::find_documents(NodeMatches& matches, const DocumentSet& within) {
    using query_evaluator_cc::Kind;
    const QueryNode& node = *matches.node;
    switch (node.kind) {
        case Kind::nothing:
            return {};
        case Kind::everything:
            return MatchSet(&all());
        case Kind::all_of:
            return all_of(matches, within);
        case Kind::any_of:
            return any_of(matches, within);
        case Kind::negation: {
            const uint64_t mark = budget_.held_bytes();
            DocumentSet rest = within.without(*evaluate(node.children[0], within).documents);
            budget_.release_to(mark);
            return MatchSet(std::move(rest));
        }
        case Kind::optional:
            adopt(matches, evaluate(node.children[0], within));
            return MatchSet(&all());
        case Kind::word:
            return word(matches);
        case Kind::tags:
            return tags(node);
        case Kind::number:
            budget_.spend(query_evaluator_cc::steps_for(within));
            return MatchSet(contents_.numbers(node.fields[0]).find({&node.range, 1}, within));
        case Kind::geo:
            return MatchSet(circle(node, within));
        case Kind::vector_range:
            return MatchSet(ranges_(node.vector));
        case Kind::missing:
            return MatchSet(&contents_.missing(node.fields[0]));
    }
    return {};
}

MatchSet QueryEvaluator::all_of(NodeMatches& matches, const DocumentSet& within) {
    using namespace query_evaluator_cc;
    const QueryNode& node = *matches.node;
    std::vector<const QueryNode*> order;
    order.reserve(node.children.size());
    for (const QueryNode& child : node.children) order.push_back(&child);
    std::ranges::sort(order, {}, [](const QueryNode* child) { return std::pair(turn_of(*child), child); });

    MatchSet common(&within);
    for (const QueryNode* child : order) {
        NodeMatches found = evaluate(*child, *common);
        if (&*found.documents != &all()) common = MatchSet(common->intersection(*found.documents));
        adopt(matches, std::move(found));
        if (common->empty()) return {};
    }
    std::ranges::sort(matches.children, {}, &NodeMatches::node);
    if ((node.slop || node.is_in_order) && matches.children.size() > 1)
        return MatchSet(near_each_other(matches, *common));
    // The caller's `within` won't last as long as the result.
    return &*common == &within ? MatchSet(&all()) : std::move(common);
}

DocumentSet QueryEvaluator::near_each_other(const NodeMatches& matches, const DocumentSet& candidates) {
    WordPositions positions(matches, false, budget_);
    const uint32_t slop = matches.node->slop.value_or(UINT32_MAX);
    const std::vector<DocumentNumber> numbers = candidates.list();
    std::vector<DocumentNumber> near;
    for (size_t i = 0; i < numbers.size() && budget_.ok(); ++i) {
        contents_.documents().prefetch(numbers, i);
        positions.read(contents_.documents()[numbers[i]].forward_list());
        if (positions.lie_within(slop, matches.node->is_in_order)) near.push_back(numbers[i]);
    }
    return DocumentSet(near);
}

MatchSet QueryEvaluator::any_of(NodeMatches& matches, const DocumentSet& within) {
    DocumentSetBuilder found(contents_.documents().end());
    for (const QueryNode& child : matches.node->children) {
        NodeMatches own = evaluate(child, within);
        found.add(*own.documents);
        adopt(matches, std::move(own));
    }
    return MatchSet(found.finish());
}

void QueryEvaluator::expand(FieldNumber field, const TermPattern& pattern,
                            const std::function<void(const IndexTerm&)>& visit) {
    if (pattern.kind == TermPattern::Kind::exact) {
        if (const IndexTerm* term = contents_.terms().find(field, pattern.text)) visit(*term);
        return;
    }
    const uint64_t steps_per_byte = pattern.kind == TermPattern::Kind::wildcard ? pattern.text.size() : 1;
    contents_.terms().visit_with_prefix(field, fixed_prefix_of(pattern), [&](const IndexTerm& term) {
        if (term.text_size != 0 && term_matches(pattern, term.text())) {
            visit(term);
            if (++expanded_terms_ > kMaxExpandedTerms)
                budget_.stop({ErrorKind::refused, "ERR The query's patterns match more than " +
                                                      std::to_string(kMaxExpandedTerms) + " words or tags"});
        }
        return budget_.spend(4 + term.text_size * steps_per_byte / 8);
    });
}

void QueryEvaluator::add_variant(NodeMatches& matches, const IndexTerm* term, uint32_t group,
                                 bool needs_stems) {
    if (term == nullptr) return;
    for (const Postings* postings = &term->postings; postings != nullptr; postings = postings->next.get()) {
        if (postings->documents.empty() || !std::ranges::binary_search(matches.node->fields, postings->field))
            continue;
        if (needs_stems && !contents_.definition().fields[postings->field].is_stemmed) continue;
        if (budget_.hold(sizeof(WordVariant))) matches.variants.push_back({postings, term->number, group});
    }
}

MatchSet QueryEvaluator::word(NodeMatches& matches) {
    const QueryNode& node = *matches.node;
    if (node.fields.empty()) return {};
    const TermPattern& pattern = node.terms[0];
    const TermIndex& terms = contents_.terms();
    uint32_t group = 0;
    expand(node.fields[0], pattern,
           [&](const IndexTerm& term) { add_variant(matches, &term, group++, false); });
    if (pattern.kind == TermPattern::Kind::exact && pattern.is_stemmed && !pattern.text.empty()) {
        // As in Redis, the word itself may be scored again among those with its stem, and so ranks first.
        const std::string_view stem = stem_of(pattern.text, language_);
        terms.visit_with_stem(stem, [&](const IndexTerm& term) {
            add_variant(matches, &term, group, true);
            return budget_.spend(4);
        });
        if (stem != pattern.text) add_variant(matches, terms.find(node.fields[0], stem), group + 1, true);
    }
    return documents_of(matches.variants, contents_.documents().end(), budget_);
}

MatchSet QueryEvaluator::tags(const QueryNode& node) {
    query_evaluator_cc::Union found(contents_.documents().end());
    for (const TermPattern& pattern : node.terms) {
        if (!budget_.spend(16)) break;
        expand(node.fields[0], pattern, [&](const IndexTerm& term) {
            found.add(term.postings.documents);
            budget_.spend(query_evaluator_cc::steps_for(term.postings.documents));
        });
    }
    return found.finish();
}

DocumentSet QueryEvaluator::circle(const QueryNode& node, const DocumentSet& within) {
    constexpr double kMetersPerDegree = 111'000, kMaxCoveredLatitude = 80, kMaxCoveredMeters = 1e6;
    const geo::Area area{.center = {node.circle.longitude, node.circle.latitude},
                         .radius_m = node.circle.radius_meters};
    std::vector<NumberRange> ranges;
    // Nine cells may miss points of a circle that is very large or comes near a pole.
    if (area.radius_m > kMaxCoveredMeters ||
        std::abs(area.center.latitude) + area.radius_m / kMetersPerDegree > kMaxCoveredLatitude) {
        ranges.push_back({0, INFINITY});
    } else {
        const geo::Cover cover = geo::cover(area);
        for (const geo::ScoreRange& cells : std::span(cover.ranges).first(cover.count))
            ranges.push_back({cells.low, cells.high, true, false});
    }
    return contents_.numbers(node.fields[0]).find(ranges, within, [&](double geohash) {
        return budget_.spend(8) && geo::distance_inside_m(area, geo::point_of(geohash)).has_value();
    });
}

}  // namespace torc
