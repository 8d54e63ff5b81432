// What one node of a query found in an index. It points into both, so it lasts only under the index's lock.
#pragma once

#include <cstdint>
#include <vector>

#include "search/index/document_set.h"
#include "search/index/term_index.h"
#include "search/query/query_node.h"

namespace torc {

/// A set that the index has, or one that the query made.
class MatchSet {
  public:
    MatchSet() = default;
    explicit MatchSet(const DocumentSet* borrowed) : borrowed_(borrowed) {}
    explicit MatchSet(DocumentSet own) : own_(std::move(own)) {}

    const DocumentSet& operator*() const { return borrowed_ != nullptr ? *borrowed_ : own_; }
    const DocumentSet* operator->() const { return &**this; }
    uint64_t own_bytes() const { return own_.bytes(); }

  private:
    const DocumentSet* borrowed_ = nullptr;
    DocumentSet own_;
};

/// One of the words that a query's word stands for, in one field.
struct WordVariant {
    const Postings* postings = nullptr;
    TermNumber term = 0;
    /// Neighbors of the same group are scored as one word.
    uint32_t group = 0;
};

struct NodeMatches {
    const QueryNode* node = nullptr;
    MatchSet documents;
    std::vector<WordVariant> variants;  // of a word
    /// Only those with words that aren't negated, in the query's order.
    std::vector<NodeMatches> children;

    bool has_words() const { return node->kind == QueryNode::Kind::word || !children.empty(); }
};

}  // namespace torc
