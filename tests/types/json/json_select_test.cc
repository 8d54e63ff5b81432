#include "types/json/json_select.h"

#include <gtest/gtest.h>

#include <string>

namespace torc {
namespace {
namespace json_select_test {

constexpr std::string_view kShop =
    R"({"a":[0,1,2,3,4],"b":{"a":"x","it's":2.0},"items":[{"n":1,"s":"Apple","ok":true},)"
    R"({"n":2.5,"s":"pear\n","t":[1,{"p":1,"q":2}]},{"n":2,"s":null,"t":[1.0,{"q":2,"p":1}]}],"most":2})";

/// The matches with spaces between them.
std::string selected(std::string_view text, std::string_view path_text, const JsonLimits& limits = {}) {
    const auto path = parse_json_path(path_text);
    if (!path) return "error";
    const std::string stored = stored_json(text);
    JsonDocument document(stored, nullptr, limits);
    std::string out;
    select_json(document, path->selectors, [&](JsonItem item) {
        if (!out.empty()) out += ' ';
        document.append_text(out, item);
        return true;
    });
    return out;
}

TEST(JsonSelect, NamesIndexesSlicesAndDescent) {
    const std::pair<std::string_view, std::string_view> cases[] = {
        {"$.most", "2"},
        {"most", "2"},
        {".b.a", "\"x\""},
        {"b[\"a\"]", "\"x\""},
        {"['most']", "2"},
        {"$.b['it\\'s', \"a\"]", "2.0 \"x\""},
        {"$.nothing", ""},
        {"$.most.a", ""},
        {"$.a[1]", "1"},
        {"$.a.[-1]", "4"},
        {"$.a[5]", ""},
        {"$.a[-9]", "0"},
        {"$.a[3, 0,3]", "3 0 3"},
        {"$.a[1:3]", "1 2"},
        {"$.a[:-3]", "0 1"},
        {"$.a[-2:]", "3 4"},
        {"$.a[::2]", "0 2 4"},
        {"$.a[3:1]", ""},
        {"$.b.*", "\"x\" 2.0"},
        {"$.items[*].n", "1 2.5 2"},
        {"$..a", "[0,1,2,3,4] \"x\""},
        {"..p", "1 1"},
        {"$.items..[0].n", "1"},
        {"$.b[0]", ""},
    };
    for (const auto& [path, expected] : cases) EXPECT_EQ(selected(kShop, path), expected) << path;
    EXPECT_EQ(selected("[[1,[2]],3]", "$..*"), "[1,[2]] 3 1 [2] 2");
    EXPECT_EQ(selected(R"({"$a":1})", "$a"), "1");
}

TEST(JsonSelect, Filters) {
    const std::pair<std::string_view, std::string_view> cases[] = {
        {"@.n > 1", "2.5 2"},
        {"(@.n<=2.0)", "1 2"},
        {"@.n == $.most", "2"},
        {"@.n == $.b['it\\'s']", "2"},
        {"@.ok", "1"},
        {"@.ok != true", "2.5 2"},
        {"@.s == null", "2"},
        {"@.s >= 'B'", "2.5"},
        {"@.s > 1", ""},
        {"@.t == $.items[1].t", "2.5 2"},
        {"@.n == 1 || @.n > 1 && @.s == null", "1 2"},
        {"(@.n == 1 || @.n > 1) && @.s == null", "2"},
        {"@.s =~ '(?i)^a'", "1"},
        {"@.s =~ 'r\\\\n$'", "2.5"},
        {"@.s =~ '['", ""},
        {"@.t[?(@.p == 1)]", "2.5 2"},
    };
    for (const auto& [filter, expected] : cases)
        EXPECT_EQ(selected(kShop, "$.items[?" + std::string(filter) + "].n"), expected) << filter;
    EXPECT_EQ(selected(kShop, "$.most[?(@ > 1)]"), "2");
    EXPECT_EQ(selected(kShop, "$.b[?(@ == 'x')]"), "\"x\"");
}

TEST(JsonSelect, MalformedPathsAreRefused) {
    for (const std::string_view path : {"",
                                        " ",
                                        "$.",
                                        "$..",
                                        "$...a",
                                        "$.a b",
                                        "$[",
                                        "$[]",
                                        "$[1,]",
                                        "$[01]",
                                        "$[a]",
                                        "$['a]",
                                        "$['\\n']",
                                        "$['\xff']",
                                        "$[::0]",
                                        "$[99999999999999999999]",
                                        "$[?]",
                                        "$[?(@.a ==)]",
                                        "$[?(@.a == 1]",
                                        "$[?(@.a = 1)]",
                                        "$[?(x)]"})
        EXPECT_EQ(selected(kShop, path), "error") << path;
    EXPECT_EQ(selected("1", "$[?" + std::string(40, '(') + "@" + std::string(40, ')') + "]"), "error");
    std::string long_path = "$";
    for (int i = 0; i < 1025; ++i) long_path += "[0]";
    EXPECT_EQ(selected("1", long_path), "error");
}

TEST(JsonSelect, APathThatSelectsExponentiallyManyValuesIsStopped) {
    std::string path = "$";
    for (int i = 0; i < 40; ++i) path += "[0,0]";
    JsonBudget budget(1000);
    EXPECT_THROW(selected(std::string(40, '[') + "1" + std::string(40, ']'), path, {.budget = &budget}),
                 JsonError);
}

TEST(JsonSelect, APathWithTooManyConditionsOrNamesIsRefused) {
    std::string filter = "$[?@", names = "$[''";
    for (int i = 1; i < 4096; ++i) filter += "||@";
    for (int i = 0; i < 65'536; ++i) names += ",''";
    EXPECT_EQ(selected("[1]", filter + "]"), "1");
    EXPECT_TRUE(parse_json_path(filter + "&&@]").error().message.ends_with("more than 4096 conditions"));
    EXPECT_TRUE(parse_json_path(names + "]").error().message.ends_with("more than 65536 names"));
}

}  // namespace json_select_test
}  // namespace
}  // namespace torc
