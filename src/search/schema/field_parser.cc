#include "search/schema/field_parser.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/text/ascii.h"
#include "search/schema/schema_limits.h"

namespace torc {

namespace {
namespace field_parser_cc {

template <class Value>
struct Keyword {
    std::string_view word;
    Value value;
};

constexpr Keyword<FieldType> kFieldTypes[] = {{"TEXT", FieldType::text},
                                              {"TAG", FieldType::tag},
                                              {"NUMERIC", FieldType::numeric},
                                              {"GEO", FieldType::geo},
                                              {"VECTOR", FieldType::vector}};
constexpr Keyword<bool> kAlgorithms[] = {{"FLAT", false}, {"HNSW", true}};
constexpr Keyword<VectorType> kVectorTypes[] = {{"FLOAT32", VectorType::float32},
                                                {"FLOAT64", VectorType::float64},
                                                {"FLOAT16", VectorType::float16},
                                                {"BFLOAT16", VectorType::bfloat16}};
constexpr Keyword<VectorMetric> kMetrics[] = {
    {"L2", VectorMetric::l2}, {"IP", VectorMetric::inner_product}, {"COSINE", VectorMetric::cosine}};

template <class Value, size_t Count>
std::optional<Value> meaning_of(std::string_view word, const Keyword<Value> (&keywords)[Count]) {
    for (const Keyword<Value>& keyword : keywords)
        if (word_is(word, keyword.word)) return keyword.value;
    return std::nullopt;
}

template <class Value, size_t Count>
Value take_keyword(OptionWords& words, std::string_view what, const Keyword<Value> (&keywords)[Count]) {
    const std::string_view word = words.take();
    const std::optional<Value> value = meaning_of(word, keywords);
    if (!value) words.refuse_unsupported(std::string(what) + " `" + word_for_error(word) + "`");
    return value.value_or(Value{});
}

bool accept_graph_setting(OptionWords& words, VectorSpec& spec) {
    if (words.accept("M"))
        spec.links = static_cast<uint32_t>(words.take_count(kMinVectorLinks, kMaxVectorLinks));
    else if (words.accept("EF_CONSTRUCTION"))
        spec.ef_construction = static_cast<uint32_t>(words.take_count(1, kMaxVectorEfConstruction));
    else if (words.accept("EF_RUNTIME"))
        spec.ef_runtime = static_cast<uint32_t>(words.take_count(1, kMaxVectorEfRuntime));
    else if (words.accept("EPSILON"))
        spec.epsilon = words.take_number(0, kMaxVectorEpsilon);
    else
        return false;
    return true;
}

VectorSpec take_vector_spec(OptionWords& field_words) {
    constexpr uint64_t kMaxSettingWords = 64;
    VectorSpec spec;
    spec.has_graph = take_keyword(field_words, "the vector algorithm", kAlgorithms);
    OptionWords words(field_words.take_list(kMaxSettingWords));
    bool has_type = false, has_metric = false;
    while (!words.empty()) {
        if (words.accept("TYPE")) {
            spec.type = take_keyword(words, "the vector type", kVectorTypes);
            has_type = true;
        } else if (words.accept("DISTANCE_METRIC")) {
            spec.metric = take_keyword(words, "the distance metric", kMetrics);
            has_metric = true;
        } else if (words.accept("DIM")) {
            spec.dimensions = static_cast<uint32_t>(words.take_count(1, kMaxVectorDimensions));
        } else if (words.accept("INITIAL_CAP") || words.accept("BLOCK_SIZE")) {
            words.take_count(0, UINT64_MAX);  // These only tune Redis' allocations.
        } else if (!spec.has_graph || !accept_graph_setting(words, spec)) {
            words.refuse_unsupported(std::string(spec.has_graph ? "the HNSW" : "the FLAT") + " setting `" +
                                     word_for_error(words.peek()) + "`");
        }
    }
    if (!has_type || !has_metric || spec.dimensions == 0)
        words.refuse("ERR Missing mandatory parameter: a VECTOR field needs TYPE, DIM and DISTANCE_METRIC");
    if (const Result<void> result = words.result(); !result) field_words.refuse(result.error().message);
    return spec;
}

/// A field may be called "weight" or "separator". A type or AS follows then, and no option's value is either.
bool is_name_of_next_field(const OptionWords& words) {
    return word_is(words.peek(1), "AS") || meaning_of(words.peek(1), kFieldTypes).has_value();
}

bool accept_text_option(OptionWords& words, FieldSpec& field) {
    if (words.accept("NOSTEM")) {
        field.is_stemmed = false;
        return true;
    }
    if (is_name_of_next_field(words)) return false;
    if (words.accept("PHONETIC")) words.refuse_unsupported("PHONETIC");
    if (!words.accept("WEIGHT")) return false;
    field.weight = words.take_number(0, kMaxTextWeight);
    return true;
}

bool accept_tag_option(OptionWords& words, FieldSpec& field) {
    if (words.accept("CASESENSITIVE")) {
        field.is_case_sensitive = true;
        return true;
    }
    if (is_name_of_next_field(words) || !words.accept("SEPARATOR")) return false;
    const std::string_view separator = words.take();
    if (separator.size() == 1)
        field.separator = separator[0];
    else
        words.refuse_value("Tag separator must be a single character");
    return true;
}

bool accept_flag(OptionWords& words, FieldSpec& field) {
    const bool has_strings = field.type == FieldType::text || field.type == FieldType::tag;
    if (words.accept("INDEXMISSING"))
        field.indexes_missing = true;
    else if (has_strings && words.accept("INDEXEMPTY"))
        field.indexes_empty = true;
    else if (has_strings && words.accept("WITHSUFFIXTRIE"))
        field.has_suffix_trie = true;
    else if (words.accept("SORTABLE"))
        field.is_sortable = true;
    else if (field.is_sortable && words.accept("UNF"))
        field.is_unnormalized = true;
    else if (words.accept("NOINDEX"))
        field.is_indexed = false;
    else
        return false;
    return true;
}

bool accept_field_option(OptionWords& words, FieldSpec& field) {
    return accept_flag(words, field) || (field.type == FieldType::text && accept_text_option(words, field)) ||
           (field.type == FieldType::tag && accept_tag_option(words, field));
}

void take_field_type(OptionWords& words, FieldSpec& field) {
    if (words.accept("GEOSHAPE")) return words.refuse_unsupported("GEOSHAPE");
    for (const auto& [word, type] : kFieldTypes) {
        if (!words.accept(word)) continue;
        field.type = type;
        return;
    }
    words.refuse("ERR Invalid field type for field `" + word_for_error(field.name) + "`");
}

}  // namespace field_parser_cc
}  // namespace

FieldSpec take_field_spec(OptionWords& words, bool is_on_json) {
    using namespace field_parser_cc;
    FieldSpec field;
    field.path = words.take();
    field.name = words.accept("AS") ? words.take() : std::string_view(field.path);
    if (std::max(field.path.size(), field.name.size()) > kMaxSchemaNameBytes)
        words.refuse("ERR a field's name or path may have " + std::to_string(kMaxSchemaNameBytes) + " bytes");
    if (is_on_json) {
        field.json_path = schema_json_path(words, field.path);
        field.separator = '\0';
    }
    take_field_type(words, field);
    if (field.type == FieldType::vector) field.vector = take_vector_spec(words);
    while (accept_field_option(words, field)) {
    }

    if (field.type == FieldType::vector && (field.is_sortable || !field.is_indexed))
        words.refuse_unsupported("SORTABLE or NOINDEX on a VECTOR field");
    if (field.indexes_missing && !field.is_indexed)
        words.refuse("ERR Field `" + word_for_error(field.name) +
                     "` can't have both NOINDEX and INDEXMISSING");
    return field;
}

JsonPath schema_json_path(OptionWords& words, std::string_view path) {
    Result<JsonPath> parsed = parse_json_path(path);
    if (parsed) return std::move(*parsed);
    words.refuse("ERR Invalid JSONPath '" + word_for_error(path) + "'");
    return {};
}

}  // namespace torc
