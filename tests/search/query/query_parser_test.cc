#include "search/query/query_parser.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "search/query/term_matcher.h"
#include "tests/search/schema/schema_text.h"

namespace torc {
namespace {
namespace query_parser_test_cc {

const IndexDefinition& test_index() {
    static const IndexDefinition definition = schema_text::definition_of(
        "i SCHEMA a TEXT b TEXT NOSTEM INDEXEMPTY t TAG c TAG CASESENSITIVE INDEXEMPTY INDEXMISSING n "
        "NUMERIC g GEO "
        "v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 meta.my-tag TAG off TEXT NOINDEX");
    return definition;
}

Result<QueryOptions> options_of(std::string_view text) {
    const std::vector<std::string_view> words = schema_text::words_of(text);
    QueryOptions options;
    for (std::span<const std::string_view> rest = words; !rest.empty();) {
        const Result<bool> is_taken = options.consume(rest);
        if (!is_taken) return fail(is_taken.error());
        if (!*is_taken) return fail(ErrorKind::invalid, "left " + std::string(rest[0]));
    }
    return options;
}

std::string text_of(const TermPattern& term) {
    constexpr const char* kForms[] = {"{}", "{}*", "*{}", "*{}*", "w'{}'", "{}%{}"};
    return fmt::format(fmt::runtime(kForms[static_cast<size_t>(term.kind)]), term.text, term.distance);
}

std::string text_of(const VectorClause& clause) {
    return fmt::format("{} {} {} {} ef={} epsilon={}", clause.count, clause.radius, clause.blob,
                       clause.distance_name, clause.ef_runtime.value_or(0), clause.epsilon.value_or(0));
}

std::string text_of(const QueryNode& node) {
    using enum QueryNode::Kind;
    constexpr const char* kNames[] = {"nothing", "*", "and", "or", "not",    "opt",
                                      "",        "",  "",    "",   "range ", "missing"};
    std::string text = node.fields.size() == 1 ? test_index().fields[node.fields[0]].name + ":" : "";
    text += kNames[static_cast<size_t>(node.kind)];
    for (const TermPattern& term : node.terms)
        text += node.kind == tags ? "{" + text_of(term) + "}" : text_of(term);
    if (node.kind == number)
        text += fmt::format("{}{} {}{}", node.range.has_low ? '[' : '(', node.range.low, node.range.high,
                            node.range.has_high ? ']' : ')');
    if (node.kind == geo)
        text +=
            fmt::format("{},{},{}", node.circle.longitude, node.circle.latitude, node.circle.radius_meters);
    if (node.kind == vector_range) text += text_of(node.vector);
    for (const QueryNode& child : node.children)
        text += (&child == node.children.data() ? "(" : " ") + text_of(child);
    if (!node.children.empty()) text += ")";
    if (node.slop) text += fmt::format("~{}", *node.slop);
    if (node.is_in_order) text += "<";
    return node.weight == 1 ? text : fmt::format("{}^{}", text, node.weight);
}

constexpr std::string_view kDialect2 = "DIALECT 2 PARAMS 10 blob 1234 k 3 word Hello tag A-b|c low -inf";

std::string parsed(std::string_view text, std::string_view options = kDialect2) {
    const Result<ParsedQuery> query = parse_query_string(test_index(), text, options_of(options).value());
    if (!query) return "error: " + query.error().message;
    return text_of(query->filter) + (query->nearest ? " knn " + text_of(*query->nearest) : "");
}

using Cases = std::initializer_list<std::pair<const char*, const char*>>;

void expect_trees(std::string_view options, Cases cases) {
    for (const auto& [text, tree] : cases) EXPECT_EQ(parsed(text, options), tree) << text;
}

void expect_errors(std::string_view options, Cases cases) {
    for (const auto& [text, error] : cases) {
        const std::string result = parsed(text, options);
        EXPECT_TRUE(result.starts_with("error: ") && result.contains(error)) << text << " gives " << result;
    }
}

std::string repeated(std::string_view text, size_t count) {
    std::string all;
    for (size_t i = 0; i < count; ++i) all += text;
    return all;
}

TEST(QueryParser, BindsOperatorsInDialect1) {
    expect_trees("", {{"x y|z w", "or(and(x y) and(z w))"},
                      {"(x) (y)|(z)", "and(x or(y z))"},
                      {"-x y", "not(and(x y))"},
                      {"-x|y", "not(or(x y))"},
                      {"-x -y", "and(not(x) not(y))"},
                      {"-@t:{x} @n:[1 2]", "not(and(t:{x} n:[1 2]))"},
                      {"-x \"y z\"", "and(not(x) and(y z)~0<)"},
                      {"~x -y", "opt(and(x not(y)))"},
                      {"@a:x y|z", "or(and(a:x a:y) a:z)"},
                      {"@a:x @b:y", "and(a:x b:y)"},
                      {"@a:x yy*", "and(a:x yy*)"},
                      {"@a:x the y", "and(a:x y)"},
                      {"@a:x|@b:y", "or(a:x nothing)"},
                      {"x y=>{$weight:2}", "and(x y)^2"}});
}

TEST(QueryParser, BindsOperatorsInDialect2) {
    expect_trees(kDialect2, {{"x y|z w", "or(and(x y) and(z w))"},
                             {"(x) (y)|(z)", "or(and(x y) z)"},
                             {"-x y", "and(not(x) y)"},
                             {"-x|y", "or(not(x) y)"},
                             {"~x -y", "and(opt(x) not(y))"},
                             {"@a:x y|z", "or(and(a:x y) z)"},
                             {"@a:x yy*", "and(a:x a:yy*)"},
                             {"@a:(x|-y)", "or(a:x not(a:y))"},
                             {"@b|a|b:x", "x"},
                             {"x y=>{$weight:2}", "and(x y^2)"},
                             {"(x y)=>{$slop:1; $inorder:true;} z", "and(and(x y)~1< z)"}});
}

TEST(QueryParser, ReadsWords) {
    expect_trees(kDialect2, {{"", "nothing"},
                             {"*", "*"},
                             {"The -a (of|to)", "nothing"},
                             {"ÄB the $word", "and(äb hello)"},
                             {R"(e\-mail a.b,c)", "and(e-mail b c)"},
                             {"1.5 2nd x-5 -infra", "and(1.5 2nd x -5 not(infra))"},
                             {"'Wizard of Oz'", "and(wizard oz)~0<"},
                             {"it's", "s"},
                             {"Ab* *ab *ab* $word* x*", "and(ab* *ab *ab* hello* nothing)"},
                             {R"(%the% %%%Ab%%% w'A?\*')", R"(and(the%1 ab%3 w'a?\*'))"},
                             {"@b:\"\"", "b:"},
                             {"@off:x", "nothing"}});
}

TEST(QueryParser, StemsOnlyPlainWords) {
    const auto is_stemmed = [](std::string_view text, std::string_view options) {
        return parse_query_string(test_index(), text, options_of(options).value())
            ->filter.terms.at(0)
            .is_stemmed;
    };
    EXPECT_TRUE(is_stemmed("runs", kDialect2));
    EXPECT_TRUE(is_stemmed("'runs'", ""));
    EXPECT_FALSE(is_stemmed("'runs'", kDialect2));
    EXPECT_FALSE(is_stemmed("\"runs\"", ""));
    EXPECT_FALSE(is_stemmed("runs", "VERBATIM"));
    EXPECT_FALSE(is_stemmed("@b:runs", ""));
}

TEST(QueryParser, ReadsTags) {
    for (const std::string_view options : {std::string_view(), kDialect2})
        expect_trees(options, {{"@t:{ New  York | the|1.50|ab* }", "t:{new york}{the}{1.50}{ab*}"},
                               {R"(@t:{A\@b\.c\ \|\\\}})", R"(t:{a@b.c |\}})"},
                               {R"(@t:{1e5\-12e4\-inf})", "t:{1e5-12e4-inf}"},
                               {"@c:{Ab}", "c:{Ab}"},
                               {R"(@meta\.my\-tag:{x})", "meta.my-tag:{x}"}});
    expect_trees(kDialect2, {{R"(@t:{"A-b|c"|$tag})", "t:{a-b|c}{a-b|c}"},
                             {"@c:{''}", "c:{}"},
                             {"@c:{w'A*b'}", "c:{w'A*b'}"},
                             {"-ismissing(@c)", "not(c:missing)"}});
}

TEST(QueryParser, ReadsRanges) {
    expect_trees("", {{"@n:[(1 +inf]", "n:(1 inf]"}, {"@n:[.5, (1e+21]", "n:[0.5 1e+21)"}});
    expect_trees(kDialect2, {{"@n:[$low -$k]", "n:[-inf -3]"},
                             {"@n:[5]", "n:[5 5]"},
                             {"@n:[2 1]", "nothing"},
                             {"@n>=3 @n < -2", "and(n:[3 inf] n:[-inf -2))"},
                             {"@n>3|@n<=$k", "or(n:(3 inf] n:[-inf 3])"},
                             {"@n==1 @n!=2", "and(n:[1 1] not(n:[2 2]))"},
                             {"@g:[-13.5 52 2 KM]", "g:-13.5,52,2000"}});
}

TEST(QueryParser, ReadsTheQueriesOfLibraries) {
    expect_trees("", {{"( ( (@t:{x}) (-@n:[(1 +inf]) ) | (@a:'y') )", "or(and(t:{x} not(n:(1 inf])) a:y)"},
                      {"(*) (@t:{x})", "and(* t:{x})"}});
    expect_trees(
        kDialect2,
        {{"(*)=>[KNN $k @v $blob]", "* knn 3 0 1234 __v_score ef=0 epsilon=0"},
         {"@meta.my-tag:({x}|{y}) @n:[1 1] => [KNN 4 @v $blob AS d]",
          "and(or(meta.my-tag:{x} meta.my-tag:{y}) n:[1 1]) knn 4 0 1234 d ef=0 epsilon=0"},
         {"(~@a:(x | y) AND @t:{z})=>[KNN 1 @v $blob HYBRID_POLICY BATCHES BATCH_SIZE 5 EF_RUNTIME $k AS d]",
          "and(opt(or(a:x a:y)) t:{z}) knn 1 0 1234 d ef=3 epsilon=0"},
         {"*=>[KNN 1 @v $blob]=>{$yield_distance_as: d; $EF_RUNTIME: 7}", "* knn 1 0 1234 d ef=7 epsilon=0"},
         {"(@v:[VECTOR_RANGE $k $blob]=>{$YIELD_DISTANCE_AS: d; $EPSILON: 0.5} @t:{x})",
          "and(range 0 3 1234 d ef=0 epsilon=0.5 t:{x})"},
         {"@a:(x | y) => { $weight: 5.0 } | @b:(x)", "or(or(a:x a:y)^5 b:x)"}});
}

TEST(QueryParser, ExplainsErrors) {
    expect_errors(
        kDialect2,
        {{"x (y", "Syntax error at offset 4 near the end"},
         {"x;y", "Syntax error at offset 1 near ;"},
         {"x * y", "Syntax error"},
         {"@a:(*)", "Syntax error"},
         {"x\"y", "Syntax error"},
         {"%%x%", "Syntax error"},
         {"@t:{}", "Syntax error"},
         {"@t:{a-b}", "Syntax error"},
         {"(*=>[KNN 1 @v $blob])", "Syntax error"},
         {"x @q:y", "Unknown field at offset 2 near q"},
         {"@t:x", "Expected a TEXT field"},
         {"@a:[1 2]", "Expected a NUMERIC field"},
         {"$none", "No such parameter `none`"},
         {"@n:[$word 1]", "Invalid numeric value (Hello)"},
         {"@t:{\"\"}", "INDEXEMPTY"},
         {"@a:''", "INDEXEMPTY"},
         {"ismissing(@t)", "INDEXMISSING"},
         {"@g:[0 90 1 m]", "lat/lon"},
         {"@g:[0 0 -1 m]", "radius"},
         {"@g:[0 0 1 yd]", "unit `yd`"},
         {"@g:[WITHIN $word]", "GEOSHAPE"},
         {"x=>{$phonetic:true}", "$phonetic is not supported"},
         {"x=>{$epsilon:1}", "Invalid attribute epsilon"},
         {"x=>{$weight:-1}", "Invalid value for $weight"},
         {"*=>[KNN -1 @v $blob]", "Invalid value for KNN"},
         {"*=>[KNN 1 @v $word]", "blob size (5) does not match index's expected size (4)"},
         {"*=>[KNN 1 @v $blob SEARCH_WINDOW_SIZE 5]", "`SEARCH_WINDOW_SIZE` is not supported"},
         {"*=>[KNN 1 @v $blob AS n]", "`n` already exists"},
         {"@v:[VECTOR_RANGE 1 $blob]=>{$yield_distance_as:d}=>[KNN 1 @v $blob AS d]", "more than once"}});
    expect_errors("PARAMS 2 p 1234",
                  {{"$p", "DIALECT 2"}, {"*=>[KNN 1 @v $p]", "DIALECT 2"}, {"@n>1", "Syntax error"}});
    expect_trees("", {{"@q:x", "nothing"}, {"@q:{x} y", "and(nothing y)"}, {"@t:[1 2]", "nothing"}});
}

TEST(QueryParser, HasLimits) {
    EXPECT_EQ(parsed(repeated("(", kMaxQueryDepth) + "x" + repeated(")", kMaxQueryDepth)), "x");
    for (const char* opening : {"(", "-", "~", "@a:", "x|(y "})
        EXPECT_TRUE(parsed(repeated(opening, 10'000) + "x").contains("nested 128 deep")) << opening;
    EXPECT_TRUE(parsed(repeated("ab* ", 1000)).starts_with("and(ab* ab* "));
    EXPECT_TRUE(parsed(repeated("x ", kMaxQueryNodes)).contains("8192 words, clauses"));
    EXPECT_TRUE(parsed("@t:{" + repeated("x|", kMaxQueryTerms) + "x}").contains("65536 words and tags"));
    EXPECT_TRUE(parsed("w'" + repeated("?", kMaxTermPatternBytes + 1) + "'").contains("256 bytes"));
    const std::string large = "DIALECT 2 PARAMS 2 p " + std::string(kMaxQueryBytes / 64, 'x');
    EXPECT_TRUE(parsed("@c:{" + repeated("$p|", 64) + "$p}", large).contains("bytes of parameters"));
}

TEST(QueryOptions, ChangeTheQuery) {
    EXPECT_EQ(parsed("the x", "NOSTOPWORDS"), "and(the x)");
    EXPECT_EQ(parsed("x y \"z w\"", "SLOP 2 INORDER"), "and(x y and(z w)~0<)~2<");
    EXPECT_EQ(parsed("x @a:y", "INFIELDS 1 b"), "and(b:x nothing)");
    EXPECT_EQ(parse_query_string(test_index(), "x", options_of("LANGUAGE French").value())->language,
              "french");
    EXPECT_EQ(parsed("-x y", "DIALECT 4"), "and(not(x) y)");
    EXPECT_FALSE(parse_query_string(schema_text::definition_of("i ON JSON SCHEMA $.a TAG"), "*",
                                    options_of("DIALECT 3").value()));
}

TEST(QueryOptions, AreChecked) {
    const QueryOptions options = options_of("scorer TFIDF TIMEOUT 9223372036854775807 SLOP -1").value();
    EXPECT_EQ(options.scorer, TextScorer::tfidf);
    EXPECT_EQ(options.timeout_ms, INT32_MAX);
    EXPECT_FALSE(options.slop);
    EXPECT_EQ(options_of("VERBATIM LIMIT 0 1").error().message, "left LIMIT");
    for (const char* text : {"DIALECT 5", "DIALECT", "TIMEOUT -1", "SCORER HAMMING", "LANGUAGE elvish",
                             "PARAMS 1 a", "PARAMS 4 a 1", "PARAMS 4 a 1 a 2", "PARAMS 2 a 1 PARAMS 2 b 1"})
        EXPECT_TRUE(options_of(text).error().message.starts_with("ERR ")) << text;
}

TEST(TermMatcher, MatchesEachKind) {
    using enum TermPattern::Kind;
    const auto matches_of = [](const TermPattern& pattern) {
        std::string found;
        for (const char* term : {"ab", "abc", "cab", "cabc", "b"})
            if (term_matches(pattern, term)) found.append(term).append(" ");
        return found + "from " + fixed_prefix_of(pattern);
    };
    EXPECT_EQ(matches_of({exact, "ab"}), "ab from ab");
    EXPECT_EQ(matches_of({prefix, "ab"}), "ab abc from ab");
    EXPECT_EQ(matches_of({suffix, "ab"}), "ab cab from ");
    EXPECT_EQ(matches_of({infix, "ab"}), "ab abc cab cabc from ");
    EXPECT_EQ(matches_of({wildcard, "\\c?b*"}), "cab cabc from c");
    EXPECT_EQ(matches_of({fuzzy, "ab", 1}), "ab abc cab b from ");
}

}  // namespace query_parser_test_cc
}  // namespace
}  // namespace torc
