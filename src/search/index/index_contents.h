// All that an index holds, and its lock. Only this folder sees it.
//
// Thread rule: hold read_lock() to read, and write_lock() to change, unless a method says otherwise.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "search/index/document_analyzer.h"
#include "search/index/document_table.h"
#include "search/index/number_index.h"
#include "search/index/term_index.h"
#include "search/vector/vector_index.h"

namespace torc {

class IndexContents {
  public:
    /// `definition` must outlive it.
    IndexContents(const IndexDefinition& definition, bool has_vectors);

    // A writer holds the gate while it waits, so a stream of readers can't starve it.
    [[nodiscard]] std::shared_lock<std::shared_mutex> read_lock() const {
        const std::lock_guard passing(gate_);
        return std::shared_lock(mutex_);
    }
    [[nodiscard]] std::unique_lock<std::shared_mutex> write_lock() {
        const std::lock_guard passing(gate_);
        return std::unique_lock(mutex_);
    }

    // ---- These need no lock.
    const IndexDefinition& definition() const { return definition_; }
    /// By field, and null for other types.
    std::span<const std::unique_ptr<VectorIndex>> vectors() const { return vectors_; }
    /// Is equal for two documents only if they are indexed alike. A hash needs only its `hash_fields` for it.
    uint64_t fingerprint_of(const Document& document) const;

    /// `known` is the document's number, if it has one. Returns its number.
    DocumentNumber put(const DocumentName& name, std::optional<DocumentNumber> known, uint64_t fingerprint,
                       const AnalyzedDocument& analyzed);
    void remove(DocumentNumber number);
    void set_stale_at(DocumentNumber number, int64_t time_ms) { documents_.set_stale_at(number, time_ms); }

    const DocumentTable& documents() const { return documents_; }
    const TermIndex& terms() const { return terms_; }
    /// Of a NUMERIC or GEO field.
    const NumberIndex& numbers(FieldNumber field) const { return *fields_[field].numbers; }
    /// Empty unless the field has INDEXMISSING.
    const DocumentSet& missing(FieldNumber field) const { return fields_[field].missing; }
    const DocumentSet& with_vector(FieldNumber field) const { return fields_[field].with_vector; }
    struct Fault {
        std::string key, reason;
    };
    const Fault& last_fault() const { return last_fault_; }
    /// Without the vectors.
    uint64_t bytes() const;

  private:
    struct Field {
        std::optional<NumberIndex> numbers;
        DocumentSet missing, with_vector;
    };

    void set_values(DocumentNumber number, const AnalyzedDocument* analyzed);

    const IndexDefinition& definition_;
    std::vector<std::string_view> hash_fields_;  // sorted
    mutable std::mutex gate_;
    mutable std::shared_mutex mutex_;
    DocumentTable documents_;
    TermIndex terms_;
    std::vector<Field> fields_;
    std::vector<std::unique_ptr<VectorIndex>> vectors_;
    Fault last_fault_;
};

}  // namespace torc
