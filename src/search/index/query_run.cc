#include "search/index/query_run.h"

#include <algorithm>
#include <utility>

#include "search/index/match_filter.h"
#include "search/index/query_evaluator.h"
#include "search/index/text_scores.h"

namespace torc {
namespace {
namespace query_run_cc {

/// A read may go to the disk.
constexpr uint64_t kStepsPerRead = 4096;

/// Adds the indexed fields, which the fingerprint needs. Returns nothing if there are no others.
std::vector<std::string> with_indexed_fields(std::vector<std::string> fields,
                                             const IndexDefinition& definition) {
    std::erase_if(fields, [&](const std::string& field) {
        return std::ranges::contains(definition.hash_fields, field);
    });
    if (fields.empty() || definition.is_on_json) return {};
    std::ranges::sort(fields);
    fields.erase(std::ranges::unique(fields).begin(), fields.end());
    fields.insert(fields.end(), definition.hash_fields.begin(), definition.hash_fields.end());
    return fields;
}

}  // namespace query_run_cc
}  // namespace

bool is_value_indexed(const IndexDefinition& definition, const WantedField& field) {
    const FieldSpec* const spec = field.source.spec;
    if (spec == nullptr) return false;
    if (spec->type == FieldType::numeric) return true;
    return has_sort_text(*spec) && (!field.is_verbatim || (spec->is_unnormalized && !definition.is_on_json));
}

QueryRun::QueryRun(const IndexContents& contents, const MatchRequest& request, const Options& options,
                   const PartScope& scope)
    : contents_(contents),
      request_(request),
      options_(options),
      scope_(scope),
      budget_(scope.watch, scope.max_bytes) {
    using query_run_cc::with_indexed_fields;
    const IndexDefinition& definition = contents.definition();
    std::vector<std::string> paths;
    for (const WantedField& field : request.fields)
        if (!is_value_indexed(definition, field)) paths.push_back(field.source.path);
    needs_documents_ = !paths.empty();
    value_fields_ = with_indexed_fields(paths, definition);
    paths.insert(paths.end(), options.content_fields.begin(), options.content_fields.end());
    content_fields_ = with_indexed_fields(std::move(paths), definition);

    const std::vector<const VectorClause*> clauses = vector_clauses_of(request.query);
    if (clauses.size() > kMaxVectorClauses) {
        budget_.stop({ErrorKind::refused, "ERR A query may have at most " +
                                              std::to_string(kMaxVectorClauses) + " vector clauses"});
        return;
    }
    for (const VectorClause* clause : clauses)
        measures_.push_back({clause, ExactDistance(definition.fields[clause->field].vector, clause->blob)});
    measure_ranges();
}

MatchSet QueryRun::documents_with_keys() {
    const DocumentTable& table = contents_.documents();
    if (!options_.keys) return MatchSet(&table.all());
    std::vector<DocumentNumber> numbers;
    for (const std::string_view key : *options_.keys)
        if (budget_.spend(32)) table.find_key(key, numbers);
    DocumentSetBuilder builder(table.end());
    builder.add(numbers);
    return MatchSet(builder.finish());
}

QueryRun::Found QueryRun::find() {
    QueryEvaluator evaluator(
        contents_, request_.query.language,
        [this](const VectorClause& clause) { return documents_inside(clause); }, budget_);
    const MatchSet within = documents_with_keys();
    // The result borrows from the tree, so the tree must not move.
    Found found{std::make_unique<NodeMatches>(evaluator.evaluate(request_.query.filter, *within)), {}};
    found.documents = options_.keys ? MatchSet(within->intersection(*found.root->documents))
                                    : MatchSet(&*found.root->documents);
    return found;
}

MatchSet QueryRun::in_scope(MatchSet documents) {
    const DocumentTable& table = contents_.documents();
    if (table.are_all_in(scope_.shards)) return documents;
    budget_.spend(documents->size() / 2);
    return MatchSet(
        documents->filtered([&](DocumentNumber number) { return scope_.shards[table.shard_of(number)]; }));
}

std::vector<double> QueryRun::scores_of(const Found& found, std::span<const DocumentNumber> documents) {
    constexpr uint64_t kScratchBytes = 12;
    if (!request_.scorer || !budget_.hold(documents.size() * (sizeof(double) + kScratchBytes))) return {};
    std::vector<double> scores = text_scores(contents_, *request_.scorer, *found.root, documents, budget_);
    budget_.release(documents.size() * kScratchBytes);
    return scores;
}

bool QueryRun::copy_hit(DocumentNumber number, uint64_t version, SearchHit& hit) const {
    const DocumentRecord* const record = contents_.documents().survivor(number, version);
    if (record == nullptr) return false;
    hit.stored_name = record->name().stored;
    hit.header_bytes = record->header_bytes;
    hit.shard = record->shard;
    hit.fingerprint = record->fingerprint;
    hit.is_doubtful = record->changed_in > std::min(version, ranges_version_);
    hit.document.reset();

    hit.distances.assign(measures_.size(), std::nullopt);
    for (size_t i = 0; i < measures_.size(); ++i) {
        const auto& inside = measures_[i].inside;
        const auto place =
            std::ranges::lower_bound(inside, number, {}, [](const auto& pair) { return pair.first; });
        if (place != inside.end() && place->first == number) hit.distances[i] = place->second;
    }
    hit.values.assign(request_.fields.size(), {});
    for (size_t i = 0; i < request_.fields.size(); ++i) {
        if (!is_value_indexed(contents_.definition(), request_.fields[i])) continue;
        const FieldSpec& spec = *request_.fields[i].source.spec;
        const FieldNumber field = contents_.definition().number_of(spec);
        if (spec.type == FieldType::numeric)
            hit.values[i].number = contents_.numbers(field).first_value(number);
        else if (const auto text = find_sort_text(record->sort_texts(), field))
            hit.values[i].shown = ShownField{std::string(*text)};
    }
    return true;
}

std::optional<Document> QueryRun::read(const DocumentName& name, bool wants_content) {
    if (!budget_.spend(query_run_cc::kStepsPerRead)) return std::nullopt;
    const std::vector<std::string>* fields = wants_content ? &content_fields_ : &value_fields_;
    if (fields->empty()) fields = &contents_.definition().hash_fields;
    if (wants_content && request_.wants_whole_document) fields = nullptr;
    Result<std::optional<Document>> document = scope_.documents.read(name, fields);
    if (document) return std::move(*document);
    budget_.stop(std::move(document.error()));
    return std::nullopt;
}

void QueryRun::fill_values(SearchHit& hit, bool is_indexed) {
    const IndexDefinition& definition = contents_.definition();
    for (size_t i = 0; i < request_.fields.size(); ++i) {
        const WantedField& wanted = request_.fields[i];
        if (!is_value_indexed(definition, wanted)) {
            hit.values[i].shown = show_field(wanted.source, *hit.document);
            continue;
        }
        if (is_indexed) continue;
        hit.values[i] = {};
        const FieldSpec& spec = *wanted.source.spec;
        if (!values_.extract_field(definition, *hit.document, definition.number_of(spec))) continue;
        const FieldValues& values = values_[definition.number_of(spec)];
        if (!values.numbers.empty()) hit.values[i].number = values.numbers[0];
        if (auto text = has_sort_text(spec) ? sort_text_of(spec, values) : std::nullopt)
            hit.values[i].shown = ShownField{std::move(*text)};
    }
}

bool QueryRun::matches_alone(SearchHit& hit) {
    const IndexDefinition& definition = contents_.definition();
    const AnalyzedDocument analyzed = DocumentAnalyzer(definition, {}).analyze(*hit.document, std::nullopt);
    if (analyzed.fault) return false;
    for (size_t i = 0; i < measures_.size(); ++i) {
        const VectorClause& clause = *measures_[i].clause;
        hit.distances[i] = distance_to(measures_[i], *hit.document);
        if (!(i == 0 && request_.query.nearest) && hit.distances[i] > clause.radius) hit.distances[i].reset();
    }
    const auto alone = std::make_unique<IndexContents>(definition, false);
    const DocumentNumber number = alone->put(hit.name(), std::nullopt, 0, analyzed);
    const auto inside = [&](const VectorClause& clause) {
        const auto measure = std::ranges::find(measures_, &clause, &Measure::clause);
        const bool is_inside = hit.distances[static_cast<size_t>(measure - measures_.begin())].has_value();
        return DocumentSet(std::span(&number, is_inside ? 1 : 0));
    };
    const uint64_t mark = budget_.held_bytes();
    QueryEvaluator evaluator(*alone, request_.query.language, inside, budget_);
    const bool matches =
        !evaluator.evaluate(request_.query.filter, alone->documents().all()).documents->empty();
    budget_.release_to(mark);
    return matches && budget_.spend(4 * analyzed.terms.text.size());
}

bool QueryRun::confirm(SearchHit& hit, bool wants_content) {
    hit.document = read(hit.name(), wants_content);
    if (!hit.document) return false;
    const uint64_t fingerprint = contents_.fingerprint_of(*hit.document);
    const bool is_indexed = !hit.is_doubtful && fingerprint == hit.fingerprint;
    if (!is_indexed && !matches_alone(hit)) return false;
    hit.fingerprint = fingerprint;
    hit.is_doubtful = false;
    fill_values(hit, is_indexed);
    return true;
}

void QueryRun::visit_copies(size_t count, uint64_t version, bool will_read,
                            const std::function<DocumentNumber(size_t)>& number_at,
                            const std::function<bool(size_t, SearchHit&)>& visit) {
    // The turns grow, since many visitors stop early.
    constexpr size_t kFirstTurnHits = 16, kMaxTurnHits = 256, kMaxTurnBytes = 256 << 10;
    std::vector<std::pair<size_t, SearchHit>> copies;
    for (size_t at = 0; at < count && budget_.spend(8 * copies.size());) {
        copies.resize(std::min(count, std::clamp(2 * copies.size(), kFirstTurnHits, kMaxTurnHits)));
        size_t copied = 0;
        {
            const auto lock = contents_.read_lock();
            for (size_t ahead = at; ahead < std::min(count, at + copies.size()); ++ahead)
                contents_.documents().prefetch(number_at(ahead));
            for (size_t bytes = 0; at < count && copied < copies.size() && bytes < kMaxTurnBytes; ++at) {
                auto& [place, hit] = copies[copied];
                if (!copy_hit(number_at(at), version, hit)) continue;
                place = at;
                bytes += hit.bytes();
                ++copied;
            }
        }
        const auto turn = std::span(copies).first(copied);
        if (will_read) {
            std::vector<DocumentName> names;
            names.reserve(turn.size());
            for (const auto& [place, hit] : turn) names.push_back(hit.name());
            scope_.documents.prefetch(names);
        }
        for (auto& [place, hit] : turn) {
            if (!visit(place, hit) || !budget_.ok()) return;
            hit.document.reset();
        }
    }
}

void QueryRun::visit_all(bool wants_content, const std::function<bool(SearchHit&)>& visit) {
    std::vector<DocumentNumber> numbers;
    std::vector<double> scores;
    uint64_t version = 0;
    const uint64_t mark = budget_.held_bytes();
    {
        const auto lock = contents_.read_lock();
        Found found = find();
        const MatchSet documents = in_scope(std::move(found.documents));
        if (!budget_.hold(documents->size() * sizeof(DocumentNumber))) return;
        numbers = documents->list();
        scores = scores_of(found, numbers);
        version = contents_.documents().version();
    }
    const uint64_t bytes = bytes_of_column(numbers) + bytes_of_column(scores);
    budget_.release_to(mark + bytes);
    visit_copies(
        numbers.size(), version, wants_content, [&](size_t at) { return numbers[at]; },
        [&](size_t at, SearchHit& hit) {
            hit.score = scores.empty() ? 0 : scores[at];
            if (!hit.is_doubtful && request_.only_counts && request_.only_counts(hit.key())) return true;
            const bool must_read = wants_content || needs_documents_ || hit.is_doubtful;
            return (must_read && !confirm(hit, wants_content)) || visit(hit);
        });
    budget_.release(bytes);
}

// ---- KNN and VECTOR_RANGE. The index of a vector field has only rounded vectors, so it gives candidates
// with bounds, and the exact distances come from their documents.

namespace {
namespace query_run_cc {

/// A KNN whose LIMIT shows fewer than its k hits searches the graph as widely as for k, up to this.
constexpr uint64_t kMaxEfForUnshownHits = 200;

bool has_vector_range(const QueryNode& node) {
    return node.kind == QueryNode::Kind::vector_range || std::ranges::any_of(node.children, has_vector_range);
}

std::pair<double, std::string_view> nearness_of(const SearchHit& hit) {
    return {hit.distances[0].value_or(0), hit.key()};
}

}  // namespace query_run_cc
}  // namespace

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
    const MatchFilter filter(contents_.documents(), among, scope_.shards);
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
        MatchSet among = documents_with_keys();
        QueryEvaluator evaluator(contents_, request_.query.language, {}, budget_);
        const uint64_t mark = budget_.held_bytes();
        const QueryNode& root = request_.query.filter;
        for (const QueryNode& child : root.children)
            if (root.kind == QueryNode::Kind::all_of && !query_run_cc::has_vector_range(child))
                among = MatchSet(among->intersection(*evaluator.evaluate(child, *among).documents));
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
        to_read.size(), ranges_version_, true, [&](size_t at) { return to_read[at]; },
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
        candidates.matches = in_scope(MatchSet(found.documents->intersection(with_vector)))->size();

    const auto least_ef = static_cast<uint32_t>(std::min(clause.count, query_run_cc::kMaxEfForUnshownHits));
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
    using query_run_cc::nearness_of;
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
        if (!options_.keeps_nearest_documents) hit.document.reset();
        budget_.hold(hit.bytes());
        best.push_back(std::move(hit));
        std::ranges::push_heap(best, {}, nearness_of);
        return true;
    };
    visit_copies(list.size(), candidates.version, true, [&](size_t at) { return list[at].document; }, visit);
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
