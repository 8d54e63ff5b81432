// No packaged Redis has the search module, so these bytes follow its source code.
#include "rdb/search_aux.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <sstream>

#include "rdb/module_data.h"

namespace torc {
namespace {
namespace search_aux_test_cc {

/// `fields` has spaces between them: numbers, fractions, 'strings without a terminator, and other strings.
std::string bytes_of(const std::string& fields) {
    std::string bytes;
    std::istringstream words(fields);
    for (std::string word; words >> word;) {
        if (word[0] == '\'')
            append_module_string(bytes, word.size() == 1 ? std::string(1, '\0') : word.substr(1), false);
        else if (std::isdigit(word[0]) == 0)
            append_module_string(bytes, word + '\0', false);
        else if (word.contains('.'))
            append_module_double(bytes, std::stod(word));
        else
            append_module_unsigned(bytes, std::stoull(word));
    }
    append_module_end(bytes);
    return bytes;
}

std::string restated(unsigned version, const std::string& fields) {
    const std::string bytes = bytes_of(fields);
    const auto aux = read_search_aux(PayloadReader(bytes), version);
    if (!aux) return "unknown";
    std::vector<std::string> parts;
    for (const SavedIndex& index : aux->indexes) {
        parts.push_back(fmt::format("{}", fmt::join(index.words, " ")));
        for (const std::string& alias : index.aliases) parts.push_back("alias " + alias);
    }
    for (const std::string& name : aux->with_synonyms) parts.push_back("synonyms of " + name);
    return fmt::format("{}", fmt::join(parts, "; "));
}

/// The vector field of an index that has no other.
std::string restated_vector(unsigned version, const std::string& fields) {
    const std::string text =
        restated(version, fmt::format("1 i 83 1 v 0 16 0 0 {} HASH 1 ' 0 0 0 0 1.0 0 {} 0 0", fields,
                                      version >= 24 ? "0" : ""));
    constexpr std::string_view kHead = "i ON HASH SCHEMA v VECTOR ";
    return text.starts_with(kHead) ? text.substr(kHead.size()) : text;
}

const std::string kTwoIndexes =
    "2 books 347 3 title 0 1 99 0 0 2.5 kind 0 8 768 0 3 '; year 0 2 5 1 "
    "HASH 2 book: old: 0 0 1 rank 0 0.5 9 2 'der 'die 1 boy 1 g1 0 2 shelf all "
    "films 83 2 tags 1 $.tags[*] 8 32 0 2 ' place 1 $.place 4 0 0 JSON 1 film: 0 0 0 0 1.0 0 0 0";

TEST(SearchAux, FieldsRulesAndAliases) {
    EXPECT_EQ(
        restated(23, kTwoIndexes),
        "books ON HASH PREFIX 2 book: old: SCORE_FIELD rank SCORE 0.5 LANGUAGE german STOPWORDS 2 der die "
        "SCHEMA title TEXT WEIGHT 2.5 NOSTEM WITHSUFFIXTRIE SORTABLE UNF "
        "kind TAG CASESENSITIVE SEPARATOR ; INDEXEMPTY INDEXMISSING year NUMERIC SORTABLE NOINDEX; "
        "alias all; alias shelf; "
        "films ON JSON PREFIX 1 film: SCHEMA $.tags[*] AS tags TAG $.place AS place GEO; "
        "synonyms of books");
}

TEST(SearchAux, OptionsThatTorcLacksAreKept) {
    EXPECT_EQ(
        restated(24,
                 "1 i 512 2 name 0 1 8 0 0 1.0 map 0 32 0 0 1 HASH 1 ' 1 @a>1 1 l 0 1 p 1.0 99 1 60000 0"),
        "i ON HASH FILTER @a>1 LANGUAGE_FIELD l PAYLOAD_FIELD p LANGUAGE number 99 TEMPORARY 60 NOOFFSETS "
        "NOFIELDS NOFREQS SCHEMA name TEXT PHONETIC dm:en map GEOSHAPE");
}

TEST(SearchAux, VectorsOfEachVersion) {
    const std::string flat = "FLAT 6 TYPE FLOAT64 DIM 3 DISTANCE_METRIC IP";
    EXPECT_EQ(restated_vector(20, "24 0 1 3 1 1024 1024"), flat);
    EXPECT_EQ(restated_vector(23, "24 0 1 3 1 0 1024 1024"), flat);
    EXPECT_EQ(restated_vector(27, "24 0 1 3 1 0"), flat);
    const std::string graph =
        "TYPE FLOAT16 DIM 4 DISTANCE_METRIC COSINE M 8 EF_CONSTRUCTION 100 EF_RUNTIME 20";
    EXPECT_EQ(restated_vector(21, "8 1 3 4 2 0 1024 8 100 20"), "HNSW 12 " + graph);
    EXPECT_EQ(restated_vector(24, "8 2 1 0 3 4 2 0 1024 8 100 20"), "HNSW 12 " + graph);
    EXPECT_EQ(restated_vector(25, "8 2 1 0 3 4 2 0 8 100 20 0.02"), "HNSW 14 " + graph + " EPSILON 0.02");
    EXPECT_EQ(restated_vector(27, "8 2 1 0 3 4 2 0 8 100 20 0.02 1"), "HNSW 14 " + graph + " EPSILON 0.02");
    EXPECT_EQ(restated_vector(25, "16 2 3 0 0 4 0 0 0 32 200 0 10 0.01"),
              "SVS-VAMANA 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2");
}

TEST(SearchAux, OnlyALaterVersionMayHaveFurtherNumbers) {
    EXPECT_EQ(restated_vector(28, "24 0 1 3 1 0 7 0.5"), "FLAT 6 TYPE FLOAT64 DIM 3 DISTANCE_METRIC IP");
    EXPECT_EQ(restated_vector(27, "24 0 1 3 1 0 7"), "unknown");
    EXPECT_EQ(restated_vector(28, "24 0 0 1 3 1 0"), "unknown");  // the number comes first
    EXPECT_EQ(restated(29, "1 i 83 1 n 0 2 0 0 HASH 1 ' 0 0 0 0 1.0 0 0 0 0 5"),
              "i ON HASH SCHEMA n NUMERIC");
}

TEST(SearchAux, AnyMissingFieldOrHugeCountIsNoticed) {
    for (size_t at = 0; (at = kTwoIndexes.find(' ', at + 1)) != std::string::npos;) {
        EXPECT_EQ(restated(23, kTwoIndexes.substr(0, at)), "unknown") << at;
        EXPECT_EQ(restated(23, kTwoIndexes.substr(0, at) + " 18446744073709551615"), "unknown") << at;
    }
}

}  // namespace search_aux_test_cc
}  // namespace
}  // namespace torc
