#include "search/schema/field_values.h"

#include <gtest/gtest.h>

#include <limits>

#include "search/schema/shown_field.h"
#include "tests/search/schema/schema_text.h"

namespace torc {
namespace {
namespace field_values_test_cc {

using schema_text::definition_of;
using Views = std::vector<std::string_view>;

Document json_document(std::string text) {
    return {.fields = {}, .json = std::move(text)};
}

Document hash_document(std::vector<Document::Field> fields) {
    return {.fields = std::move(fields), .json = {}};
}

std::string floats(const std::vector<float>& numbers) {
    return {reinterpret_cast<const char*>(numbers.data()), numbers.size() * sizeof(float)};
}

const IndexDefinition& hash_index() {
    static const IndexDefinition definition = definition_of(
        "i SCORE 0.5 SCORE_FIELD s SCHEMA t TEXT g TAG n NUMERIC p GEO v VECTOR FLAT 6 TYPE FLOAT32 "
        "DIM 2 DISTANCE_METRIC L2 g AS exact TAG CASESENSITIVE INDEXEMPTY");
    return definition;
}

const IndexDefinition& json_index() {
    static const IndexDefinition definition = definition_of(
        "i ON JSON SCORE_FIELD $.s SCHEMA $.t AS t TEXT $.g AS g TAG $..n AS n NUMERIC $.p[-1] AS p GEO "
        "$.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2");
    return definition;
}

TEST(DocumentValues, ReadsAHash) {
    const Document document = hash_document({{"t", "Some Text"},
                                             {"g", "Red, ÄB,,x"},
                                             {"n", "+inf"},
                                             {"p", "13.5, -52"},
                                             {"v", floats({1, 2})},
                                             {"s", "0.25"}});
    DocumentValues values;
    ASSERT_TRUE(values.extract(hash_index(), document));
    EXPECT_EQ(values[0].strings, Views{"Some Text"});
    EXPECT_EQ(values[1].strings, (Views{"red", "äb", "x"}));
    EXPECT_EQ(values[1].first_text, "Red, ÄB,,x");
    EXPECT_EQ(values[2].numbers, std::vector{std::numeric_limits<double>::infinity()});
    EXPECT_TRUE(values[3].points.at(0).longitude == 13.5 && values[3].points.at(0).latitude == -52);
    EXPECT_EQ(values[4].vectors.at(0), floats({1, 2}));
    EXPECT_EQ(values[5].strings, (Views{"Red", "ÄB", "", "x"}));
    EXPECT_EQ(values.score(), 0.25);

    const Document next = hash_document({{"t", ""}});
    ASSERT_TRUE(values.extract(hash_index(), next));
    EXPECT_TRUE(values[0].is_present && values[0].strings.empty());
    EXPECT_TRUE(!values[1].is_present && values[1].strings.empty() && values[1].first_text.empty());
    EXPECT_EQ(values.score(), 0.5);
}

TEST(DocumentValues, ReadsJson) {
    const Document document = json_document(
        R"({"v":[[1,2.5],[-3e2,0]],"t":["a\nb",null,"c"],"g":[true,"A,b "],"n":[1,2],"o":{"n":3.5},"p":[0,"1,2"],"s":0.5})");
    DocumentValues values;
    ASSERT_TRUE(values.extract(json_index(), document));
    EXPECT_EQ(values[0].strings, (Views{"a\nb", "c"}));
    EXPECT_EQ(values[1].strings, (Views{"true", "a,b "}));
    EXPECT_EQ(values[2].numbers, (std::vector{1.0, 2.0, 3.5}));
    EXPECT_EQ(values[3].points.at(0).latitude, 2);
    EXPECT_EQ(values[4].vectors, (Views{floats({1, 2.5}), floats({-300, 0})}));
    EXPECT_EQ(values.score(), 0.5);

    const Document next = json_document(R"({"t":null,"g":[],"v":[7,8]})");
    ASSERT_TRUE(values.extract(json_index(), next));
    EXPECT_FALSE(values[0].is_present);
    EXPECT_TRUE(values[1].is_present && values[1].strings.empty());
    ASSERT_TRUE(values.extract_field(json_index(), next, 4));
    EXPECT_EQ(values[4].vectors, Views{floats({7, 8})});
}

TEST(DocumentValues, FindsMembersOfAWideObject) {
    std::string text = R"({"e":[],"q":["]"],"g":"early")";
    for (int i = 0; i < 200; ++i) text += ",\"m" + std::to_string(i) + "\":0";
    const Document document = json_document(text + R"(,"v":[1,2],"t":"late"})");
    DocumentValues values;
    ASSERT_TRUE(values.extract(json_index(), document));
    EXPECT_EQ(values[0].strings, Views{"late"});
    EXPECT_EQ(values[1].strings, Views{"early"});
    EXPECT_EQ(values[4].vectors.size(), 1u);
}

TEST(DocumentValues, AMalformedValueFailsTheDocument) {
    DocumentValues values;
    for (const Document::Field& field : std::vector<Document::Field>{{"n", "1x"},
                                                                     {"n", ""},
                                                                     {"n", "nan"},
                                                                     {"p", "1"},
                                                                     {"p", "1,"},
                                                                     {"p", "181,0"},
                                                                     {"p", "0,86"},
                                                                     {"v", "short"}})
        EXPECT_FALSE(values.extract(hash_index(), hash_document({field}))) << field.value;
    for (const char* text : {R"({"n":"1"})", R"({"n":true})", R"({"n":[[1]]})", R"({"t":1})", R"({"t":true})",
                             R"({"g":{}})", R"({"v":[]})", R"({"v":[1]})", R"({"v":[1,2,3]})",
                             R"({"v":[1,"2"]})", R"({"v":[1,null]})", R"({"v":"12345678"})", R"({"t":"cut)"})
        EXPECT_FALSE(values.extract(json_index(), json_document(text))) << text;
    EXPECT_FALSE(values.extract(hash_index(), json_document("{}")));
    EXPECT_EQ(values.extract(hash_index(), hash_document({{"n", "x"}})).error().message,
              "the field `n` must hold a number");
}

TEST(DocumentValues, APathCannotMultiplyADocument) {
    const Document document = json_document("[\"" + std::string(100, 'x') + "\"]");
    EXPECT_TRUE(DocumentValues().extract(definition_of("i ON JSON SCHEMA $[0,0] TEXT"), document));
    EXPECT_FALSE(DocumentValues().extract(definition_of("i ON JSON SCHEMA $[0,0,0,0,0] TEXT"), document));
}

TEST(ShownField, ShowsTheFirstMatch) {
    const Document document = json_document(R"({"t":"a\"b","g":["x","y"],"n":1.5,"b":true,"z":null})");
    const auto shown = [&](std::string_view name) {
        return show_field(field_source(json_index(), name).value(), document)
            .value_or(ShownField{"absent"})
            .text;
    };
    EXPECT_EQ(shown("t"), "a\"b");
    EXPECT_EQ(shown("g"), R"(["x","y"])");
    EXPECT_EQ(shown("$.g[*]"), "x");
    EXPECT_EQ(shown("n"), "1.5");
    EXPECT_EQ(shown("$.b"), "1");
    EXPECT_EQ(shown("$.z"), "null");
    EXPECT_EQ(shown("$"), document.json);
    EXPECT_EQ(shown("b"), "absent");
    EXPECT_EQ(shown("$.g[2]"), "absent");
    EXPECT_FALSE(field_source(json_index(), "$.g["));
}

TEST(ShownField, ShowsAnyFieldOfAHash) {
    const Document document = hash_document({{"g", "A,b"}, {"other", "1"}});
    const auto shown = [&](std::string_view name) {
        return show_field(field_source(hash_index(), name).value(), document)
            .value_or(ShownField{"absent"})
            .text;
    };
    EXPECT_EQ(shown("exact"), "A,b");
    EXPECT_EQ(shown("other"), "1");
    EXPECT_EQ(shown("t"), "absent");
}

}  // namespace field_values_test_cc
}  // namespace
}  // namespace torc
