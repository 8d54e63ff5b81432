// Takes from a document the values that an index holds for the fields of its schema.
//
// Thread rule: any one thread.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "search/schema/definition.h"
#include "search/schema/document.h"

namespace torc {

struct GeoValue {
    double longitude = 0, latitude = 0;
};

/// Only the list of the field's type is used. A JSON array, or a path with several matches, gives several
/// values. A field with NOINDEX has its values too.
struct FieldValues {
    /// False if the field is absent or null, as ismissing() means it. A present one may have no values.
    bool is_present = false;
    /// TEXT: the values as they are, for WordTokenizer. TAG: the single tags in the case in which they are
    /// indexed, perhaps with repetitions. Empty strings are left out unless the field has INDEXEMPTY.
    std::vector<std::string_view> strings;
    std::vector<double> numbers;  // never NaN
    std::vector<GeoValue> points;
    std::vector<std::string_view> vectors;  // blobs of the field's type and size, at any alignment
    /// TEXT, TAG and GEO: the first value as it is, neither split nor folded, for sorting.
    std::string_view first_text;
};

/// Keep one for many documents, since it reuses its memory.
class DocumentValues {
  public:
    /// Fails with the reason if a value is malformed or of a wrong kind, or if the document is of the other
    /// type. The values last until the next call, and as long as `document`.
    Result<void> extract(const IndexDefinition& definition, const Document& document);
    /// The same for one field. It leaves the others and score() undefined.
    Result<void> extract_field(const IndexDefinition& definition, const Document& document,
                               FieldNumber field);

    const FieldValues& operator[](FieldNumber field) const { return fields_[field]; }
    /// The value of SCORE_FIELD, or else the index's SCORE.
    double score() const { return score_; }

  private:
    class Reader;

    std::vector<FieldValues> fields_;
    double score_ = 1;
    std::deque<std::string> buffers_;  // for the values that aren't in the document as they are
    size_t used_buffers_ = 0;
};

}  // namespace torc
