#include "search/index/best_hits.h"

#include <algorithm>
#include <utility>

#include "search/index/order_prefix.h"
#include "search/index/query_run.h"
#include "search/index/search_index.h"
#include "search/index/text_scores.h"

namespace torc {
namespace {
namespace best_hits_cc {

/// Keeps the first `count` of the items offered. Unlike a heap, it takes constant time for each, in whatever
/// order they come.
template <class Item, class Before>
class FirstItems {
  public:
    /// `count` must not be 0.
    FirstItems(size_t count, Before is_before) : count_(count), is_before_(is_before) {}

    bool may_keep(const Item& item) const { return !has_bar_ || is_before_(item, items_[count_ - 1]); }
    /// Calls `drop` with each item that falls out.
    void add(Item item, const auto& drop) {
        items_.push_back(std::move(item));
        if (items_.size() >= 2 * count_) cut(drop);
    }
    std::vector<Item> finish(const auto& drop) {
        if (items_.size() > count_) cut(drop);
        std::sort(items_.begin(), items_.end(), is_before_);
        return std::move(items_);
    }

  private:
    void cut(const auto& drop) {
        const auto end = items_.begin() + static_cast<std::ptrdiff_t>(count_);
        std::nth_element(items_.begin(), end - 1, items_.end(), is_before_);
        std::for_each(end, items_.end(), drop);
        items_.erase(end, items_.end());
        has_bar_ = true;
    }

    const size_t count_;
    const Before is_before_;
    std::vector<Item> items_;
    bool has_bar_ = false;
};

struct Ranked {
    uint64_t prefix = 0;  // of the value, in the order's direction
    uint32_t place = 0;   // in the list of matches
};

class HitSearch {
  public:
    HitSearch(QueryRun& run, const HitRequest& request)
        : run_(run),
          budget_(run.budget()),
          table_(run.contents().documents()),
          request_(request),
          order_(request.order) {}

    BestHits search() {
        // A few spare hits replace those that turn out to be gone, so that a second search is rare.
        const uint64_t mark = budget_.held_bytes();
        for (uint64_t spare = request_.count == 0 ? 0 : 2 + request_.count / 32;; spare *= 8) {
            const uint64_t asked = request_.count + spare;
            const bool is_indexed =
                asked == 0 || (order_.by != HitOrder::By::distance && !run_.needs_documents());
            BestHits best = is_indexed ? first_in_index(asked) : first_of_all(asked);
            const bool has_more = best.hits.size() == asked;
            confirm(best);
            if (best.hits.size() == request_.count || !has_more || !budget_.ok()) return best;
            budget_.release_to(mark);
        }
    }

  private:
    auto hit_order() const {
        return [this](const SearchHit& a, const SearchHit& b) {
            return order_.is_before(order_.rank_of(a), order_.rank_of(b));
        };
    }

    /// Keeps the first hits that still match.
    void confirm(BestHits& best) {
        size_t kept = 0;
        for (SearchHit& hit : best.hits) {
            if (kept == request_.count || !budget_.ok()) break;
            if (request_.wants_content || hit.is_doubtful) {
                budget_.release(hit.bytes());
                if (!run_.confirm(hit, true)) {
                    --best.total;
                    continue;
                }
                budget_.hold(hit.bytes());
            }
            if (SearchHit& place = best.hits[kept++]; &place != &hit) place = std::move(hit);
        }
        best.hits.resize(kept);
    }

    /// For an order whose values the index lacks.
    BestHits first_of_all(uint64_t count) {
        BestHits best;
        const auto drop = [this](const SearchHit& hit) { budget_.release(hit.bytes()); };
        FirstItems<SearchHit, decltype(hit_order())> first(request_.skipped + count, hit_order());
        run_.visit_all(false, [&](SearchHit& hit) {
            ++best.total;
            hit.document.reset();
            if (first.may_keep(hit) && budget_.hold(hit.bytes())) first.add(std::move(hit), drop);
            return true;
        });
        best.hits = first.finish(drop);
        best.skipped = std::min<uint64_t>(request_.skipped, best.hits.size());
        best.hits.erase(best.hits.begin(), best.hits.begin() + static_cast<std::ptrdiff_t>(best.skipped));
        return best;
    }

    BestHits first_in_index(uint64_t count) {
        const uint64_t mark = budget_.held_bytes();
        const auto lock = run_.contents().read_lock();
        QueryRun::Found found = run_.find();
        const MatchSet matches = run_.in_scope(std::move(found.documents));
        BestHits best{matches->size(), std::min<uint64_t>(request_.skipped, matches->size()), {}};
        if (count == 0 || best.skipped == best.total || !budget_.ok()) return best;
        count = std::min(best.skipped + count, best.total);

        std::vector<DocumentNumber> numbers = first_by_key(*matches, count);
        if (numbers.empty()) {
            if (!budget_.hold(matches->size() * sizeof(DocumentNumber) + 2 * count * sizeof(Ranked)))
                return best;
            numbers = matches->list();
        }
        std::vector<double> scores;
        if (order_.by == HitOrder::By::score || request_.wants_scores)
            scores = run_.scores_of(found, numbers);
        if (!budget_.ok()) return best;
        const std::vector<Ranked> first = rank(numbers, scores, count);
        if (!budget_.ok()) return best;

        budget_.release_to(mark);
        best.hits.reserve(first.size() - best.skipped);
        const auto shown = std::span(first).subspan(best.skipped);
        for (const Ranked& ranked : shown) table_.prefetch(numbers[ranked.place]);
        for (const Ranked& ranked : shown) {
            SearchHit& hit = best.hits.emplace_back();
            run_.copy_hit(numbers[ranked.place], table_.version(), hit);
            if (!scores.empty()) hit.score = scores[ranked.place];
            if (!budget_.hold(hit.bytes()) || !budget_.spend(16)) break;
        }
        return best;
    }

    /// If all matches have the same score and many documents match, a walk in the order of the keys soon
    /// meets the first `count`. Returns them in ascending numbers, or nothing if a scan is cheaper.
    std::vector<DocumentNumber> first_by_key(const DocumentSet& matches, uint64_t count) {
        constexpr uint64_t kScannedPerStep = 4;
        const bool are_scores_equal =
            run_.contents().definition().score_field.empty() &&
            (request_.scorer == TextScorer::docscore || !has_scored_words(request_.query.filter));
        uint64_t steps = matches.size() / kScannedPerStep;
        if (order_.by != HitOrder::By::score || !are_scores_equal ||
            count * table_.all().size() > steps * matches.size())
            return {};
        std::vector<DocumentNumber> numbers;
        table_.visit_by_key([&](DocumentNumber number) {
            if (matches.contains(number)) numbers.push_back(number);
            return numbers.size() < count && --steps > 0 && budget_.spend(1);
        });
        if (numbers.size() < count) return {};
        std::ranges::sort(numbers);
        return numbers;
    }

    std::vector<Ranked> rank(std::span<const DocumentNumber> numbers, std::span<const double> scores,
                             size_t count) {
        const IndexDefinition& definition = run_.contents().definition();
        const FieldSpec* const spec = order_.by == HitOrder::By::field ? order_.field.source.spec : nullptr;
        const FieldNumber field = spec != nullptr ? definition.number_of(*spec) : 0;
        const bool is_by_text = spec != nullptr && spec->type != FieldType::numeric;
        const NumberIndex* const values =
            spec != nullptr && !is_by_text ? &run_.contents().numbers(field) : nullptr;

        const auto text_at = [&](uint32_t place) {
            return find_sort_text(table_[numbers[place]].sort_texts(), field);
        };
        const auto directed = [flip = order_.is_descending ? UINT64_MAX : 0](const auto& value) {
            return value ? order_prefix(*value) ^ flip : UINT64_MAX;
        };
        const auto is_before = [&](const Ranked& a, const Ranked& b) {
            if (a.prefix != b.prefix) return a.prefix < b.prefix;
            if (is_by_text) {
                const auto text_a = text_at(a.place), text_b = text_at(b.place);
                if (text_a != text_b) return order_.is_before({{}, text_a, {}}, {{}, text_b, {}});
            }
            return table_.is_key_before(numbers[a.place], numbers[b.place]);
        };
        const auto drop = [](const Ranked&) {};
        FirstItems<Ranked, decltype(is_before)> first(count, is_before);
        // Dates and counters tend to rise with the documents' numbers, so this meets the best ones early.
        const bool goes_backward = spec != nullptr && order_.is_descending;
        const auto size = static_cast<uint32_t>(numbers.size());
        for (uint32_t i = 0; i < size && (i % 1024 != 0 || budget_.spend(1024)); ++i) {
            const uint32_t place = goes_backward ? size - 1 - i : i;
            const Ranked ranked{is_by_text          ? directed(text_at(place))
                                : values != nullptr ? directed(values->first_value(numbers[place]))
                                                    : directed(&scores[place]),
                                place};
            if (first.may_keep(ranked)) first.add(ranked, drop);
        }
        return first.finish(drop);
    }

    QueryRun& run_;
    QueryBudget& budget_;
    const DocumentTable& table_;
    const HitRequest& request_;
    const HitOrder& order_;
};

}  // namespace best_hits_cc
}  // namespace

HitRank HitOrder::rank_of(const SearchHit& hit) const {
    if (by != By::field) return {by == By::score ? hit.score : hit.distances[clause], {}, hit.key()};
    const MatchedValue& value = hit.values[0];
    if (!value.shown || value.shown->kind == JsonKind::null) return {value.number, {}, hit.key()};
    return {{}, value.shown->text, hit.key()};
}

bool HitOrder::is_before(const HitRank& a, const HitRank& b) const {
    if (a.number.has_value() != b.number.has_value()) return a.number.has_value();
    if (a.text.has_value() != b.text.has_value()) return a.text.has_value();
    if (a.number != b.number) return (a.number < b.number) != is_descending;
    if (a.text != b.text) return (a.text < b.text) != is_descending;
    return a.key < b.key;
}

Result<BestHits> best_hits(const SearchIndex& index, const HitRequest& request, const PartScope& scope) {
    const HitOrder& order = request.order;
    const bool has_order = request.count > 0;
    const MatchRequest match_request{
        .query = request.query,
        .scorer = request.wants_scores || order.by == HitOrder::By::score ? std::optional(request.scorer)
                                                                          : std::nullopt,
        .fields = {&order.field, has_order && order.by == HitOrder::By::field ? size_t{1} : 0},
        .wants_whole_document = request.wants_content && !request.content_fields};
    QueryRun run(index.contents(), match_request,
                 {request.keys, request.content_fields.value_or(std::span<const std::string>())}, scope);
    BestHits best;
    if (request.query.nearest) {
        const bool is_by_nearness =
            order.by == HitOrder::By::distance && order.clause == 0 && !order.is_descending;
        QueryRun::Nearest nearest = run.nearest(!has_order       ? 0
                                                : is_by_nearness ? request.skipped + request.count
                                                                 : UINT64_MAX);
        best = {nearest.total, 0, std::move(nearest.hits)};
    } else if (run.budget().ok()) {
        best = best_hits_cc::HitSearch(run, request).search();
    }
    if (Result<void> status = run.budget().status(); !status) return fail(status.error());
    return best;
}

}  // namespace torc
