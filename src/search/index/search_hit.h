// A document that a query found. It is a copy, so it outlives the index's lock.
//
// Thread rule: values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "search/index/visit_matches.h"
#include "search/schema/document.h"

namespace torc {

struct SearchHit {
    std::string stored_name;
    uint8_t header_bytes = 0;
    ShardId shard = 0;
    uint64_t fingerprint = 0;  // of the version that is known to match
    bool is_doubtful = false;  // it was indexed anew while the query ran
    double score = 0;
    std::vector<std::optional<double>> distances;  // as in MatchedDocument
    std::vector<MatchedValue> values;
    std::optional<Document> document;  // once it was read

    DocumentName name() const { return {stored_name, header_bytes, shard}; }
    std::string_view key() const { return name().key(); }
    /// An estimate of its memory.
    uint64_t bytes() const {
        uint64_t sum = sizeof(*this) + stored_name.size() + distances.size() * sizeof(distances[0]);
        for (const MatchedValue& value : values)
            sum += sizeof(value) + (value.shown ? value.shown->text.size() : 0);
        if (!document) return sum;
        for (const Document::Field& field : document->fields)
            sum += sizeof(field) + field.name.size() + field.value.size();
        return sum + document->json.size();
    }
};

}  // namespace torc
