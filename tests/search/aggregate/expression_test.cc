#include "search/aggregate/expression.h"

#include <gmock/gmock.h>

#include "search/aggregate/expression_parser.h"
#include "search/aggregate/functions.h"

namespace torc::aggregate {
namespace {
namespace expression_test_cc {

using testing::HasSubstr;

std::string shown(const RowValue& value) {
    if (value.is_nothing()) return "nil";
    if (!value.list()) return value.to_text();
    std::string text;
    for (const RowValue& element : *value.list()) text += "<" + shown(element) + ">";
    return text;
}

/// Returns the value or the error. @n is 6, @a-b is 7, @gone is absent, and @text is as given.
std::string result_of(std::string_view expression, std::string_view text = "Hello",
                      uint64_t max_bytes = UINT64_MAX) {
    const auto parsed = parse_expression(expression, [](std::string_view name) -> Result<Slot> {
        constexpr std::string_view kNames[] = {"n", "a-b", "gone", "text"};
        for (Slot slot = 0; slot < std::size(kNames); ++slot)
            if (name == kNames[slot]) return slot;
        return fail(ErrorKind::invalid, "ERR no such property");
    });
    if (!parsed) return parsed.error().message;
    const QueryWatch no_watch;
    Budget budget(no_watch, max_bytes);
    const RowValue value =
        evaluate(*parsed, {"", {RowValue(6), RowValue(7), RowValue(), RowValue(text)}}, budget);
    return budget.ok() ? shown(value) : budget.status().error().message;
}

struct Case {
    const char *expression, *result;
};

void expect_results(std::initializer_list<Case> cases) {
    for (const auto& [expression, result] : cases) EXPECT_EQ(result_of(expression), result) << expression;
}

void expect_errors(std::initializer_list<Case> cases) {
    for (const auto& [expression, words] : cases) {
        EXPECT_TRUE(result_of(expression).starts_with("ERR ")) << expression;
        EXPECT_THAT(result_of(expression), HasSubstr(words)) << expression;
    }
}

std::string repeated(std::string_view text, size_t times) {
    std::string all;
    while (times-- > 0) all += text;
    return all;
}

TEST(AggregateExpression, OperatorsBindAsInRedis) {
    expect_results({{"1 + 2 * 3", "7"},
                    {"(1 + 2) * 3", "9"},
                    {"10 - 4 - 3", "3"},
                    {"2 * 3 ^ 2 - 1", "17"},
                    {"2 ^ 3 ^ 2", "512"},
                    {"-2 ^ 2", "4"},
                    {"@n-1", "5"},
                    {"@n - -1", "7"},
                    {"@a\\-b % 4 * 2", "6"},
                    {"1 || 0 && 0", "1"},
                    {"!@n == 5", "1"},
                    {"!0 && 0", "0"},
                    {" 1 + 1 >= 2 && 3 != 4 ", "1"}});
}

TEST(AggregateExpression, NumbersPrintAsInRedis) {
    expect_results({{"1 / 3", "0.333333333333"},
                    {"1e15 + 1", "1000000000000001"},
                    {"1e20", "1e+20"},
                    {"0 * -1", "0"},
                    {"1 / 0", "nan"},
                    {"1 % 0", "nan"},
                    {"+inf + -inf", "nan"},
                    {"-inf", "-inf"}});
}

TEST(AggregateExpression, AStringBesideANumberCountsAsOne) {
    expect_results({{"'10' < '9'", "1"},
                    {"'10' < 9", "0"},
                    {"'1.0' == 1", "1"},
                    {"'' + 2", "2"},
                    {"'a' == 0", "0"},
                    {"'a' != 0", "1"},
                    {"NULL < -inf", "1"},
                    {"lower(1) == NULL", "1"}});
    expect_errors({{"'a' < 1", "converting"}, {"'a' + 1", "convert"}, {"NULL * 1", "convert"}});
}

TEST(AggregateExpression, AnAbsentPropertyIsAnErrorOnlyWhereItIsEvaluated) {
    expect_results({{"exists(@gone)", "0"},
                    {"exists(@n)", "1"},
                    {"exists(@gone) && @gone > 1", "0"},
                    {"1 || @gone", "1"},
                    {"case(exists(@gone), @gone, upper(@text))", "HELLO"},
                    {"CASE(@n > 5, @text, @gone)", "Hello"}});
    expect_errors({{"@gone", "EXISTS"}, {"1 + @gone", "for gone"}, {"strlen(@gone)", "for gone"}});
}

TEST(AggregateExpression, StringFunctions) {
    expect_results({{R"('it\'s' == "it's")", "1"},
                    {R"(strlen("\\\n"))", "3"},
                    {"substr(@text, 1, 3)", "ell"},
                    {"substr(@text, -3, -1)", "ll"},
                    {"substr(@text, 2, inf)", "llo"},
                    {"substr(@text, -6, 9)", ""},
                    {"substr(@text, 0 / 0, 1)", ""},
                    {"contains('aabaabaa', 'aabaa')", "2"},
                    {"contains('aaaa', 'a')", "4"},
                    {"contains('ab', '')", "3"},
                    {"startswith(@text, 'He')", "1"},
                    {"format('%s%% of %s %s', 1.5, lower(@text), NULL)", "1.5% of hello (null)"},
                    {"split(' a, b ,,c')", "<a><b><c>"},
                    {"split('xax;b/ c', ';/', 'x')", "<a><b>< c>"},
                    {"strlen(to_str(@n * 10)) + to_number('0.5')", "2.5"}});
    expect_errors({{"strlen(1)", "Argument 1 of strlen() must be a string"},
                   {"substr(@text, '1', 1)", "Argument 2 of substr() must be a number"},
                   {"format('%s')", "Not enough"},
                   {"format('%d', 1)", "only %s"},
                   {"format('%')", "only %s"},
                   {"to_number('x')", "cannot convert"}});
}

TEST(AggregateExpression, TimeFunctions) {
    // 1709214330 is Thursday, 29 February 2024, at 13:45:30.
    expect_results({{"timefmt(1709214330)", "2024-02-29T13:45:30Z"},
                    {"timefmt(minute(1709214330), '%T')", "13:45:00"},
                    {"timefmt(hour(1709214330), '%T')", "13:00:00"},
                    {"timefmt(day(1709214330))", "2024-02-29T00:00:00Z"},
                    {"timefmt(month(1709214330))", "2024-02-01T00:00:00Z"},
                    {"dayofweek(1709214330)", "4"},
                    {"dayofmonth(1709214330)", "29"},
                    {"dayofyear(1709214330)", "59"},
                    {"monthofyear(1709214330)", "1"},
                    {"year('1709214330')", "2024"},
                    {"parsetime('2024-02-29 13:45:30', '%F %T')", "1709214330"},
                    {"parsetime('soon', '%F')", "nil"},
                    {"year(-1)", "nil"},
                    {"day(1e18)", "nil"},
                    {"timefmt(inf)", "nil"},
                    {"timefmt(0, '%999999999Y')", "nil"}});
}

TEST(AggregateExpression, NumberAndGeoFunctions) {
    expect_results({{"abs(-2) + ceil(0.5) + floor(1.5) + sqrt(16) + log2(8) + log(exp(1))", "12"},
                    {"abs('x')", "nan"},
                    {"geodistance('0,0', '0, 1')", "111226.3"},
                    {"geodistance(0, 0, '0 1')", "111226.3"},
                    {"geodistance('0,0', 0, 1)", "111226.3"},
                    {"geodistance(0, 0, 0, 1)", "111226.3"},
                    {"geodistance('0', '0,1')", "nan"}});
}

TEST(AggregateExpression, RefusesWhatIsMalformed) {
    expect_errors({{"", "Syntax error at offset 0"},
                   {"1 2", "offset 2 near `2`"},
                   {"(1", "Syntax"},
                   {"1 +", "Syntax"},
                   {"--1", "Syntax"},
                   {"'open", "Syntax"},
                   {"@", "Syntax"},
                   {"abs(1,)", "Syntax"},
                   {"@other", "no such property"},
                   {"n", "Unknown symbol `n`"},
                   {"concat(1)", "Unknown function name `concat`"},
                   {"matched_terms()", "not supported"},
                   {"abs()", "Wrong number"},
                   {"abs(1, 2)", "Wrong number"},
                   {"exists()", "Wrong number"},
                   {"case(1, 2)", "Wrong number"}});
}

TEST(AggregateExpression, BoundsNestingButNotChains) {
    EXPECT_EQ(result_of(repeated("!", kMaxExpressionDepth - 1) + "0"), "1");
    for (const char* level : {"(", "!", "abs(", "1^"})
        EXPECT_THAT(result_of(repeated(level, kMaxExpressionDepth) + "1"), HasSubstr("nest at most"));
    EXPECT_EQ(result_of(repeated("1+", 9999) + "1"), "10000");
    EXPECT_THAT(result_of(repeated("1+", kMaxExpressionBytes / 2) + "1"), HasSubstr("at most 65536 bytes"));
}

TEST(AggregateExpression, BoundsItsResults) {
    const std::string half(kMaxFormattedBytes / 2, 'x');
    EXPECT_EQ(result_of("strlen(format('%s%s', @text, @text))", half), std::to_string(kMaxFormattedBytes));
    EXPECT_THAT(result_of("format('%s%s!', @text, @text)", half), HasSubstr("exceeds"));
    EXPECT_THAT(result_of("format('', lower(@text), upper(@text))", half, kMaxFormattedBytes),
                HasSubstr("memory"));
    EXPECT_EQ(result_of("split(@text)", repeated("x,", 2000)), repeated("<x>", kMaxSplitPieces));
}

}  // namespace expression_test_cc
}  // namespace
}  // namespace torc::aggregate
