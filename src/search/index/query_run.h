// One query on one index. It takes the index's lock in short turns, and reads documents between them.
//
// The index lags behind writes that are under way. So a document that is read and differs from the indexed
// one is checked against the query again, in an index of only itself.
//
// Thread rule: any one thread. Errors go to budget().
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "search/index/index_contents.h"
#include "search/index/node_matches.h"
#include "search/index/query_budget.h"
#include "search/index/search_hit.h"
#include "search/index/visit_matches.h"
#include "search/vector/vector_blob.h"

namespace torc {

/// Of KNN and VECTOR_RANGE together. Each may scan all vectors.
inline constexpr size_t kMaxVectorClauses = 64;

class QueryRun {
  public:
    struct Options {
        /// INKEYS. Absent: all.
        std::optional<std::span<const std::string_view>> keys = {};
        /// The fields of a hash that a hit's content needs, unless the whole document is wanted.
        std::span<const std::string> content_fields = {};
        /// If it is false, the hits of nearest() have only their values.
        bool keeps_nearest_documents = true;
    };
    /// It measures the candidates of each VECTOR_RANGE, which reads documents. All arguments must outlive it.
    QueryRun(const IndexContents& contents, const MatchRequest& request, const Options& options,
             const PartScope& scope);

    QueryBudget& budget() { return budget_; }
    const IndexContents& contents() const { return contents_; }
    /// True unless the index has all wanted values.
    bool needs_documents() const { return needs_documents_; }

    // ---- These need the index's lock.
    struct Found {
        std::unique_ptr<NodeMatches> root;
        MatchSet documents;  // of all shards
    };
    /// Evaluates the query's filter. What it holds in the budget is the caller's to release.
    Found find();
    /// Leaves out the documents of other shards.
    MatchSet in_scope(MatchSet documents);
    /// Is empty if the request has no scorer.
    std::vector<double> scores_of(const Found& found, std::span<const DocumentNumber> documents);
    /// Copies what the index has of a document that matched in that version of the table. Returns false if
    /// the document has left since.
    bool copy_hit(DocumentNumber number, uint64_t version, SearchHit& hit) const;

    // ---- These must be called without it.
    /// Reads the hit's document and completes its values. Returns false if it is gone or matches no more.
    bool confirm(SearchHit& hit, bool wants_content);
    /// Visits all hits of a query without KNN until `visit` returns false. It may move from them.
    void visit_all(bool wants_content, const std::function<bool(SearchHit&)>& visit);
    struct Nearest {
        std::vector<SearchHit> hits;  // with content, by distance and key; held in the budget
        uint64_t total = 0;           // that there would be with the clause's own count
    };
    /// The first `count` hits of the query's KNN.
    Nearest nearest(uint64_t count);

  private:
    /// A vector clause.
    struct Measure {
        const VectorClause* clause;
        ExactDistance distance;
        /// Of a VECTOR_RANGE: its documents in ascending order, with their distances where those were read.
        std::vector<std::pair<DocumentNumber, std::optional<double>>> inside = {};
    };
    struct Candidates {
        VectorCandidates found;
        std::vector<double> scores;  // beside them, or empty
        uint64_t version = 0, matches = 0;
    };

    MatchSet documents_with_keys();
    std::optional<Document> read(const DocumentName& name, bool wants_content);
    void fill_values(SearchHit& hit, bool is_indexed);
    bool matches_alone(SearchHit& hit);
    /// Copies some of the hits that `number_at` names, under the lock, and visits them outside it.
    /// `will_read` says that `visit` reads most of their documents.
    void visit_copies(size_t count, uint64_t version, bool will_read,
                      const std::function<DocumentNumber(size_t)>& number_at,
                      const std::function<bool(size_t, SearchHit&)>& visit);

    // ---- KNN and VECTOR_RANGE
    std::optional<double> distance_to(const Measure& measure, const Document& document);
    VectorCandidates search_vectors(const VectorClause& clause, VectorQuery query, const DocumentSet& among);
    void measure_ranges();
    void measure_range(Measure& measure, const VectorCandidates& candidates);
    DocumentSet documents_inside(const VectorClause& clause) const;
    Candidates nearest_candidates(uint64_t count, bool counts_matches);
    /// Returns how many candidates were gone or matched no more.
    uint64_t rescore(const Candidates& candidates, uint64_t count, std::vector<SearchHit>& best);

    const IndexContents& contents_;
    const MatchRequest& request_;
    const Options options_;
    const PartScope& scope_;
    QueryBudget budget_;
    bool needs_documents_ = false;
    std::vector<std::string> value_fields_, content_fields_;  // of a hash; empty: only the indexed ones
    std::vector<Measure> measures_;
    uint64_t ranges_version_ = UINT64_MAX;  // of the table when the ranges were searched
    DocumentValues values_;
};

/// Tells whether an index holds what the field asks for.
bool is_value_indexed(const IndexDefinition& definition, const WantedField& field);

}  // namespace torc
