// Turns a document into what an index stores of it. That is most of the work of indexing, and needs no lock.
//
// Thread rule: any one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "search/index/term_index.h"
#include "search/schema/definition.h"
#include "search/schema/document.h"
#include "search/schema/field_values.h"
#include "search/text/tokenizer.h"
#include "search/vector/vector_index.h"

namespace torc {

struct AnalyzedDocument {
    struct Field {
        bool is_present = false;
        uint32_t count = 0;  // of its numbers, or of its vectors
    };

    /// Why it is malformed. It has no values then.
    std::optional<std::string> fault;
    double score = 0;
    std::vector<Field> fields;
    std::vector<double> numbers;  // of all fields in turn; a point is its geohash
    std::vector<PreparedVector> vectors;
    uint64_t texts_hash = 0;
    /// These two stay empty if the index has the document's texts already.
    DocumentTerms terms;
    std::string sort_texts;
};

/// Tells whether an index keeps a text for sorting by the field.
inline bool has_sort_text(const FieldSpec& spec) {
    return spec.is_sortable && spec.type != FieldType::numeric && spec.type != FieldType::vector;
}
std::optional<std::string> sort_text_of(const FieldSpec& spec, const FieldValues& values);
/// Finds a field in AnalyzedDocument::sort_texts.
std::optional<std::string_view> find_sort_text(std::string_view sort_texts, FieldNumber field);

class DocumentAnalyzer {
  public:
    /// `vectors` has the index of each vector field, by field. If it is empty, vectors are only checked.
    DocumentAnalyzer(const IndexDefinition& definition, std::span<const std::unique_ptr<VectorIndex>> vectors)
        : definition_(definition), vectors_(vectors) {}

    /// `known_texts_hash` is that of the document's version in the index, if there is one.
    AnalyzedDocument analyze(const Document& document, std::optional<uint64_t> known_texts_hash);

  private:
    uint64_t hash_of_texts() const;
    void add_values(FieldNumber field, AnalyzedDocument& into) const;
    void add_texts(FieldNumber field, AnalyzedDocument& into);

    const IndexDefinition& definition_;
    std::span<const std::unique_ptr<VectorIndex>> vectors_;
    DocumentValues values_;
    WordTokenizer tokenizer_;
};

}  // namespace torc
