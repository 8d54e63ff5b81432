// The part of QueryRun for KNN and VECTOR_RANGE. The index of a vector field has only rounded vectors, so it
// gives candidates with bounds, and the exact distances come from their documents.
#include <algorithm>
#include <utility>

#include "search/index/query_evaluator.h"
#include "search/index/query_run.h"

namespace torc {
namespace {
namespace vector_search_cc {

/// A KNN whose LIMIT shows fewer than its k hits searches the graph as widely as for k, up to this.
constexpr uint64_t kMaxEfForUnshownHits = 200;

bool has_vector_range(const QueryNode& node) {
    return node.kind == QueryNode::Kind::vector_range || std::ranges::any_of(node.children, has_vector_range);
}

std::pair<double, std::string_view> nearness_of(const SearchHit& hit) {
    return {hit.distances[0].value_or(0), hit.key()};
}

}  // namespace vector_search_cc
}  // namespace

/// Tests the shard of each document when it is asked for, since a search of the graph meets few of them.
class QueryRun::Filter final : public VectorFilter {
  public:
    Filter(const DocumentTable& table, const DocumentSet& documents, const ShardSet& shards)
        : table_(table),
          documents_(documents),
          shards_(shards),
          has_all_documents_(documents.size() == table.all().size()),
          has_all_shards_(table.are_all_in(shards)) {}

    bool passes_all() const { return has_all_documents_ && has_all_shards_; }
    bool contains(uint32_t document) const override {
        return is_in_scope(document) && (has_all_documents_ || documents_.contains(document));
    }
    uint64_t size() const override {
        if (has_all_shards_) return documents_.size();
        return documents_.size() * table_.count_in(shards_) / table_.all().size() + 1;
    }
    size_t list_from(uint32_t first, std::span<uint32_t> into) const override {
        for (size_t listed = 0; (listed = documents_.list_from(first, into)) > 0;) {
            first = into[listed - 1] + 1;
            const auto dropped = std::ranges::remove_if(
                into.first(listed), [this](uint32_t document) { return !is_in_scope(document); });
            if (dropped.size() < listed) return listed - dropped.size();
        }
        return 0;
    }

  private:
    bool is_in_scope(uint32_t document) const {
        return has_all_shards_ || shards_[table_.shard_of(document)];
    }

    const DocumentTable& table_;
    const DocumentSet& documents_;
    const ShardSet& shards_;
    const bool has_all_documents_, has_all_shards_;
};

std::optional<double> QueryRun::distance_to(const Measure& measure, const Document& document) {
    const FieldNumber field = measure.clause->field;
    if (!values_.extract_field(contents_.definition(), document, field)) return std::nullopt;
    std::optional<double> least;
    for (const std::string_view blob : values_[field].vectors) {
        const double distance = measure.distance.to(blob);
        if (!least || distance < *least) least = distance;
    }
    return least;
}

VectorCandidates QueryRun::search_vectors(const VectorClause& clause, VectorQuery query,
                                          const DocumentSet& among) {
    if (among.empty() || !budget_.spend(64)) return {};
    const Filter filter(contents_.documents(), among, scope_.shards);
    query.blob = clause.blob;
    query.epsilon = clause.epsilon;
    query.filter = filter.passes_all() ? nullptr : &filter;
    if (scope_.watch) query.watch = std::cref(scope_.watch);
    Result<VectorCandidates> found = contents_.vectors()[clause.field]->search(query);
    if (found) return std::move(*found);
    budget_.stop(std::move(found.error()));
    return {};
}

void QueryRun::measure_ranges() {
    const std::span<Measure> ranges = std::span(measures_).subspan(request_.query.nearest ? 1 : 0);
    if (ranges.empty()) return;
    std::vector<VectorCandidates> candidates;
    {
        const auto lock = contents_.read_lock();
        ranges_version_ = contents_.documents().version();
        // The other conditions of the query spare the reading of documents that can't match.
        FoundSet among = documents_with_keys();
        QueryEvaluator evaluator(contents_, request_.query.language, {}, budget_);
        const uint64_t mark = budget_.held_bytes();
        const QueryNode& root = request_.query.filter;
        for (const QueryNode& child : root.children)
            if (root.kind == QueryNode::Kind::all_of && !vector_search_cc::has_vector_range(child))
                among = FoundSet(among->intersection(*evaluator.evaluate(child, *among).documents));
        budget_.release_to(mark);
        for (const Measure& range : ranges) {
            const VectorClause& clause = *range.clause;
            candidates.push_back(search_vectors(
                clause, {.blob = {}, .radius = clause.radius, .ef = clause.ef_runtime}, *among));
            budget_.hold(candidates.back().list.size() * (sizeof(VectorCandidate) + sizeof(range.inside[0])));
        }
    }
    for (size_t i = 0; i < ranges.size(); ++i) measure_range(ranges[i], candidates[i]);
}

void QueryRun::measure_range(Measure& measure, const VectorCandidates& candidates) {
    const VectorClause& clause = *measure.clause;
    decltype(measure.inside) inside;
    std::vector<DocumentNumber> to_read;
    for (const VectorCandidate& candidate : candidates.list) {
        if (candidate.upper <= clause.radius && clause.distance_name.empty())
            inside.emplace_back(candidate.document, std::nullopt);
        else
            to_read.push_back(candidate.document);
    }
    visit_copies(
        to_read.size(), ranges_version_, [&](size_t at) { return to_read[at]; },
        [&](size_t at, SearchHit& hit) {
            const std::optional<Document> document = read(hit.name(), false);
            const std::optional<double> distance = document ? distance_to(measure, *document) : std::nullopt;
            if (distance && *distance <= clause.radius) inside.emplace_back(to_read[at], distance);
            return true;
        });
    std::ranges::sort(inside, {}, [](const auto& pair) { return pair.first; });
    measure.inside = std::move(inside);
}

DocumentSet QueryRun::documents_inside(const VectorClause& clause) const {
    const DocumentTable& table = contents_.documents();
    std::vector<DocumentNumber> numbers;
    for (const auto& [number, distance] : std::ranges::find(measures_, &clause, &Measure::clause)->inside)
        if (table.version() == ranges_version_ || table.survivor(number, ranges_version_) != nullptr)
            numbers.push_back(number);
    return DocumentSet(numbers);
}

QueryRun::Candidates QueryRun::nearest_candidates(uint64_t count, bool counts_matches) {
    const VectorClause& clause = *measures_[0].clause;
    const uint64_t mark = budget_.held_bytes();
    const auto lock = contents_.read_lock();
    const Found found = find();
    Candidates candidates{.found = {}, .scores = {}, .version = contents_.documents().version()};
    const DocumentSet& with_vector = contents_.with_vector(clause.field);
    if (counts_matches)
        candidates.matches = in_scope(FoundSet(found.documents->intersection(with_vector)))->size();

    const auto least_ef =
        static_cast<uint32_t>(std::min(clause.count, vector_search_cc::kMaxEfForUnshownHits));
    const uint32_t ef =
        clause.ef_runtime.value_or(default_ef(contents_.definition().fields[clause.field].vector));
    count = std::min<uint64_t>(count, with_vector.size());
    if (count > 0)
        candidates.found = search_vectors(clause, {.blob = {}, .count = count, .ef = std::max(ef, least_ef)},
                                          *found.documents);
    if (count == with_vector.size()) candidates.found.horizon.reset();

    if (request_.scorer) {
        std::vector<DocumentNumber> numbers;
        numbers.reserve(candidates.found.list.size());
        for (const VectorCandidate& candidate : candidates.found.list) numbers.push_back(candidate.document);
        std::ranges::sort(numbers);
        const std::vector<double> scores = scores_of(found, numbers);
        for (size_t i = 0; i < scores.size(); ++i) {
            const auto place = std::ranges::lower_bound(numbers, candidates.found.list[i].document);
            candidates.scores.push_back(scores[static_cast<size_t>(place - numbers.begin())]);
        }
    }
    budget_.release_to(mark);
    budget_.hold(bytes_of_column(candidates.found.list));
    return candidates;
}

uint64_t QueryRun::rescore(const Candidates& candidates, uint64_t count, std::vector<SearchHit>& best) {
    using vector_search_cc::nearness_of;
    const std::vector<VectorCandidate>& list = candidates.found.list;
    uint64_t dropped = 0;
    // `best` is a heap with the farthest hit on top.
    const auto visit = [&](size_t at, SearchHit& hit) {
        if (best.size() == count && std::pair(list[at].lower, hit.key()) > nearness_of(best.front()))
            return list[at].lower == nearness_of(best.front()).first;
        const bool is_confirmed = confirm(hit, true);
        if (is_confirmed && !hit.distances[0]) hit.distances[0] = distance_to(measures_[0], *hit.document);
        if (!is_confirmed || !hit.distances[0]) {
            ++dropped;
            return true;
        }
        if (best.size() == count) {
            if (nearness_of(hit) >= nearness_of(best.front())) return true;
            std::ranges::pop_heap(best, {}, nearness_of);
            budget_.release(best.back().bytes());
            best.pop_back();
        }
        hit.score = candidates.scores.empty() ? 0 : candidates.scores[at];
        budget_.hold(hit.bytes());
        best.push_back(std::move(hit));
        std::ranges::push_heap(best, {}, nearness_of);
        return true;
    };
    visit_copies(list.size(), candidates.version, [&](size_t at) { return list[at].document; }, visit);
    std::ranges::sort_heap(best, {}, nearness_of);
    return dropped;
}

QueryRun::Nearest QueryRun::nearest(uint64_t count) {
    if (!budget_.ok()) return {};
    const uint64_t k = measures_[0].clause->count, mark = budget_.held_bytes();
    count = std::min({count, k, uint64_t{UINT32_MAX}});
    for (uint64_t asked = count; budget_.ok(); asked *= 2) {
        budget_.release_to(mark);
        const Candidates candidates = nearest_candidates(asked, count < k);
        Nearest nearest;
        const uint64_t dropped = rescore(candidates, count, nearest.hits);
        const bool is_full = nearest.hits.size() == count;
        if (const std::optional<double> horizon = candidates.found.horizon)
            if (!is_full || nearest.hits.back().distances[0] > *horizon) continue;
        const uint64_t matches = candidates.matches - std::min(candidates.matches, dropped);
        nearest.total = is_full ? std::clamp(matches, count, k) : nearest.hits.size();
        return nearest;
    }
    return {};
}

}  // namespace torc
