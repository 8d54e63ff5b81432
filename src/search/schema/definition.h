// What FT.CREATE says about an index. The command's words are also the form in which a definition is stored
// and sent to other nodes.
//
// Thread rule: values. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "search/vector/vector_spec.h"
#include "types/json/json_path.h"

namespace torc {

enum class FieldType : uint8_t { text, tag, numeric, geo, vector };
using FieldNumber = uint16_t;  // the field's place in the schema

struct FieldSpec {
    std::string path;  // the name of a hash's field, or a JSON path
    std::string name;  // as queries call it: the word after AS, or else `path`
    JsonPath json_path = {};
    FieldType type = FieldType::text;
    bool is_sortable = false, is_unnormalized = false, is_indexed = true;
    bool indexes_empty = false, indexes_missing = false, has_suffix_trie = false;
    double weight = 1;               // TEXT
    bool is_stemmed = true;          // TEXT
    char separator = ',';            // TAG; '\0': none
    bool is_case_sensitive = false;  // TAG
    VectorSpec vector = {};          // VECTOR
};

struct IndexDefinition {
    std::vector<std::string> words;  // of FT.CREATE, from the index's name on
    std::string name;
    bool is_on_json = false;
    std::vector<std::string> prefixes;  // never empty; "" covers all keys
    std::string language = "english";
    bool has_own_stop_words = false;
    std::vector<std::string> stop_words;  // sorted, in lower case; the default ones unless it has its own
    double score = 1;
    std::string score_field;  // a path; empty: none
    JsonPath score_json_path = {};
    /// Only shown: each replica derives its index from all of its keys, as Redis does after a restart.
    bool skips_initial_scan = false;
    std::vector<FieldSpec> fields;
    /// The fields of a hash that indexing reads, each once.
    std::vector<std::string> hash_fields;

    bool covers(std::string_view key) const;
    /// `word` is in lower case.
    bool is_stop_word(std::string_view word) const;
    /// Finds a field by its `name`. Returns null if there is none.
    const FieldSpec* field(std::string_view field_name) const;
    FieldNumber number_of(const FieldSpec& spec) const {
        return static_cast<FieldNumber>(&spec - fields.data());
    }
};

/// `words` are those of FT.CREATE from the index's name on.
Result<IndexDefinition> parse_definition(std::span<const std::string_view> words);
/// `words` are those of FT.ALTER behind the index's name.
Result<IndexDefinition> altered_definition(const IndexDefinition& old,
                                           std::span<const std::string_view> words);

}  // namespace torc
