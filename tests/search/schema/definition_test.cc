#include "search/schema/definition.h"

#include <gtest/gtest.h>

#include "search/schema/schema_limits.h"
#include "search/text/stop_words.h"
#include "tests/search/schema/schema_text.h"

namespace torc {
namespace {
namespace definition_test_cc {

using schema_text::definition_of;
using Strings = std::vector<std::string>;

std::string error_of(std::string_view text) {
    const Result<IndexDefinition> definition = parse_definition(schema_text::words_of(text));
    return definition ? "no error" : definition.error().message;
}

TEST(IndexDefinition, HasRedisDefaults) {
    const IndexDefinition definition = definition_of("i SCHEMA a TEXT b TAG a AS c TAG");
    EXPECT_FALSE(definition.is_on_json);
    EXPECT_TRUE(definition.covers("any key"));
    for (const std::string_view word : kDefaultStopWords) EXPECT_TRUE(definition.is_stop_word(word)) << word;
    EXPECT_FALSE(definition.is_stop_word("cat"));
    EXPECT_EQ(definition.fields[1].separator, ',');
    EXPECT_EQ(definition.hash_fields, (Strings{"a", "b"}));
    EXPECT_EQ(definition.field("c"), &definition.fields[2]);
    EXPECT_EQ(definition.field("C"), nullptr);
    EXPECT_EQ(definition_of("i ON JSON SCHEMA $.b TAG").fields[0].separator, '\0');
}

TEST(IndexDefinition, ReadsIndexOptions) {
    const IndexDefinition definition = definition_of(
        "i on hash PREFIX 2 a: schema LANGUAGE German SCORE 0.5 SCORE_FIELD s NOHL MAXTEXTFIELDS "
        "SKIPINITIALSCAN STOPWORDS 3 Während der der SCHEMA t TEXT");
    EXPECT_TRUE(definition.covers("a:1") && definition.covers("schema1"));
    EXPECT_FALSE(definition.covers("a"));
    EXPECT_EQ(definition.language, "german");
    EXPECT_EQ(definition.score, 0.5);
    EXPECT_EQ(definition.stop_words, (Strings{"der", "während"}));
    EXPECT_TRUE(definition.is_stop_word("während"));
    EXPECT_EQ(definition.hash_fields, (Strings{"t", "s"}));
    EXPECT_FALSE(definition_of("i STOPWORDS 0 SCHEMA t TEXT").is_stop_word("the"));
}

TEST(IndexDefinition, ReadsFieldOptions) {
    const IndexDefinition definition = definition_of(
        "i SCHEMA a TEXT NOSTEM WEIGHT 2.5 SORTABLE UNF INDEXEMPTY b TAG SEPARATOR | SORTABLE CASESENSITIVE "
        "INDEXMISSING WITHSUFFIXTRIE n NUMERIC NOINDEX v VECTOR HNSW 16 TYPE BFLOAT16 DIM 3 DISTANCE_METRIC "
        "ip "
        "M 8 EF_CONSTRUCTION 50 EF_RUNTIME 20 EPSILON 0.5 INITIAL_CAP 100");
    const FieldSpec &a = definition.fields[0], &b = definition.fields[1];
    EXPECT_TRUE(!a.is_stemmed && a.weight == 2.5 && a.is_sortable && a.is_unnormalized && a.indexes_empty);
    EXPECT_TRUE(b.separator == '|' && b.is_case_sensitive && b.indexes_missing && b.has_suffix_trie);
    EXPECT_FALSE(definition.fields[2].is_indexed);
    EXPECT_EQ(definition.fields[3].vector,
              (VectorSpec{true, VectorType::bfloat16, VectorMetric::inner_product, 3, 8, 50, 20, 0.5}));
}

TEST(IndexDefinition, FieldsMayHaveTheNamesOfKeywords) {
    EXPECT_EQ(
        definition_of("i SCHEMA a TEXT weight NUMERIC SORTABLE tag TAG separator AS s TEXT").hash_fields,
        (Strings{"a", "weight", "tag", "separator"}));
}

TEST(IndexDefinition, NamesWhatItRefuses) {
    constexpr std::pair<const char*, const char*> kCases[] = {
        {"i FILTER x SCHEMA a TAG", "FILTER is not supported"},
        {"i TEMPORARY 5 SCHEMA a TAG", "TEMPORARY is not supported"},
        {"i NOOFFSETS SCHEMA a TAG", "NOOFFSETS is not supported"},
        {"i LANGUAGE chinese SCHEMA a TAG", "`chinese` is not supported"},
        {"i SCHEMA a TEXT PHONETIC dm:en", "PHONETIC is not supported"},
        {"i SCHEMA a GEOSHAPE", "GEOSHAPE is not supported"},
        {"i SCHEMA v VECTOR SVS-VAMANA 0", "`SVS-VAMANA` is not supported"},
        {"i SCHEMA v VECTOR FLAT 2 TYPE INT8", "`INT8` is not supported"},
        {"i SCHEMA v VECTOR FLAT 2 M 4", "FLAT setting `M`"},
        {"i SCHEMA v VECTOR FLAT 4 TYPE FLOAT32 DIM 2", "Missing mandatory parameter"},
        {"i SCHEMA v VECTOR HNSW 2 DIM 32769", "DIM: Expected an integer from 1 to 32768"},
        {"i SCHEMA v VECTOR HNSW 6 DIM 3", "Expected 6 arguments"},
        {"i SCHEMA a TAG SEPARATOR ab", "single character"},
        {"i SCHEMA a TEXT WEIGHT", "WEIGHT: Expected an argument"},
        {"i SCHEMA a TAG b AS a TEXT", "Duplicate field in schema - a"},
        {"i SCHEMA a TAG NOINDEX INDEXMISSING", "NOINDEX and INDEXMISSING"},
        {"i SCHEMA a", "Invalid field type for field `a`"},
        {"i ON JSON SCHEMA $.a[ TAG", "Invalid JSONPath"},
        {"i ON SET SCHEMA a TAG", "HASH or JSON"},
        {"i SCORE 2 SCHEMA a TAG", "from 0 to 1"},
        {"i a\r\n", "Unknown argument `a\\x0d\\x0a`"},
        {"i SCHEMA", "Fields arguments are missing"},
        {"i", "No schema found"},
        {"", "needs a name"}};
    for (const auto& [text, error] : kCases) EXPECT_TRUE(error_of(text).contains(error)) << error_of(text);
}

TEST(IndexDefinition, LimitsItsFields) {
    const auto with_fields = [](size_t count, const char* type) {
        std::string text = "i SCHEMA";
        for (size_t i = 0; i < count; ++i) text += " f" + std::to_string(i) + type;
        return error_of(text);
    };
    EXPECT_EQ(with_fields(kMaxSchemaTextFields, " TEXT"), "no error");
    EXPECT_EQ(with_fields(kMaxSchemaTextFields + 1, " TEXT"), "ERR Schema is limited to 128 TEXT fields");
    EXPECT_EQ(with_fields(kMaxSchemaFields + 1, " TAG"), "ERR Schema is limited to 1024 fields");
}

TEST(IndexDefinition, AlteringAddsFieldsAndWords) {
    const IndexDefinition old = definition_of("i PREFIX 1 p SCHEMA a TEXT");
    const auto altered = [&old](std::string_view text) {
        return altered_definition(old, schema_text::words_of(text));
    };
    const IndexDefinition added = altered("SKIPINITIALSCAN SCHEMA ADD weight NUMERIC b TAG").value();
    EXPECT_EQ(added.words, definition_of("i PREFIX 1 p SCHEMA a TEXT weight NUMERIC b TAG").words);
    EXPECT_EQ(added.fields.size(), 3u);
    for (const char* text : {"SCHEMA ADD", "ADD b TAG", "SCHEMA ADD a TAG", "SCHEMA ADD SORTABLE",
                             "SCHEMA ADD nostem TAG", "SCHEMA ADD nostem AS tag TAG"})
        EXPECT_FALSE(altered(text)) << text;
}

}  // namespace definition_test_cc
}  // namespace
}  // namespace torc
