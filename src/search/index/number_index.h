// The values of a NUMERIC field, or the geohashes of a GEO field, by document and by value.
//
// The values lie in ordered buckets that are unsorted inside. A change appends to one array, and a range
// takes the documents of all buckets but the two at its ends without looking at a value.
//
// Thread rule: a value.
#pragma once

#include <cmath>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "search/index/btree.h"
#include "search/index/document_set.h"
#include "search/query/query_node.h"

namespace torc {

class NumberIndex {
  public:
    /// If it isn't searched, it keeps only each document's first value.
    explicit NumberIndex(bool is_searched) : is_searched_(is_searched) {}

    /// Replaces the document's values, none of which may be NaN.
    void set(DocumentNumber document, std::span<const double> values);
    /// Gives memory back. No document from `end` on may have a value.
    void trim(DocumentNumber end);
    std::optional<double> first_value(DocumentNumber document) const {
        if (document >= first_.size() || std::isnan(first_[document])) return std::nullopt;
        return first_[document];
    }

    using Test = std::function<bool(double)>;
    /// The documents that have a value which lies in one of the ranges and passes `test`, if there is one.
    /// The result may lack the documents that aren't in `within`.
    DocumentSet find(std::span<const NumberRange> ranges, const DocumentSet& within,
                     const Test& test = {}) const;

    uint64_t bytes() const;

  private:
    using Entry = std::pair<double, DocumentNumber>;
    struct Bucket {
        std::vector<double> values;
        std::vector<DocumentNumber> documents;

        uint64_t bytes() const;
    };
    /// By the lowest entry that may go into the bucket.
    using Buckets = std::map<Entry, Bucket>;

    void insert(Entry entry);
    void erase(Entry entry);
    void split(Bucket& bucket);
    Buckets::const_iterator first_bucket_of(const NumberRange& range) const;
    bool has_more_entries(std::span<const NumberRange> ranges, uint64_t count) const;
    void collect(const NumberRange& range, const Test& test, DocumentSetBuilder& found) const;

    bool is_searched_;
    std::vector<double> first_;  // by document; NaN: none
    absl::btree_set<std::pair<DocumentNumber, double>> others_;
    Buckets buckets_;
    uint64_t bucket_bytes_ = 0;
};

}  // namespace torc
