// Random queries must equal a plain scan while the documents change, however the shards are divided.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/random/rng.h"
#include "tests/model_runs.h"
#include "tests/search/search_fixture.h"
#include "types/zset/geohash.h"

namespace torc {
namespace {
namespace search_model_test_cc {

using Strings = std::vector<std::string>;

/// Each has a stem of its own, except for the first three.
const Strings kWords = {"walk", "walking", "walks", "wall", "ball", "bell", "red", "bread", "fox", "box"};
const Strings kTags = {"longprefix1", "longprefix2", "longprefix", "x", "y"};

struct Thing {
    Strings title, body, tags;
    std::vector<int> numbers;
    std::optional<geo::Point> place;
    std::optional<std::pair<int, int>> vector;

    std::optional<int> distance() const {
        return vector.transform([](auto v) { return v.first * v.first + v.second * v.second; });
    }
};

struct Condition {
    std::string text;
    std::function<bool(const Thing&)> holds;
};

bool is_form_of(const std::string& word, const std::string& other) {
    return word == other || (word.starts_with("walk") && other.starts_with("walk"));
}

class SearchModelTest : public testing::Test, public SearchFixture {
  protected:
    void run_model(bool is_on_json, int key_count, int rounds, int queries) {
        is_on_json_ = is_on_json;
        create(
            fmt::format("i ON {1} PREFIX 1 key: SCHEMA {0}title AS title TEXT SORTABLE {0}body AS body TEXT "
                        "{0}tags{2} AS tags TAG INDEXMISSING {0}n{2} AS n NUMERIC {0}g AS g GEO "
                        "{0}v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
                        is_on_json ? "$." : "", is_on_json ? "JSON" : "HASH", is_on_json ? "[*]" : ""));
        for (int round = 0; round < rounds; ++round) {
            for (int i = 0; i < key_count; ++i)
                if (round == 0 || below(4) == 0)
                    change((i % 3 == 0 ? "key:with:a:long:name:" : "key:") + std::to_string(i));
            ASSERT_EQ(index->figures().documents, things_.size());
            for (int i = 0; i < queries && !HasFailure(); ++i) check_query();
        }
    }

  private:
    int below(size_t bound) { return static_cast<int>(rng_.below(bound)); }
    const std::string& pick(const Strings& from) { return from[rng_.below(from.size())]; }
    Strings pick_some(const Strings& from, size_t most) {
        Strings some(rng_.below(most + 1));
        for (std::string& one : some) one = pick(from);
        return some;
    }

    void change(const std::string& key) {
        if (below(5) == 0) {
            things_.erase(key);
            return erase(key);
        }
        Thing& thing = things_[key];
        if (below(3) != 0)
            thing = {pick_some(kWords, 3), pick_some(kWords, 8), pick_some(kTags, 3), {}, {}, {}};
        thing.numbers.resize(rng_.below(is_on_json_ ? 4 : 2));
        for (int& number : thing.numbers) number = below(40) - 20;
        thing.place =
            below(4) == 0 ? std::nullopt : std::optional(geo::Point{below(20) / 10.0, below(20) / 10.0});
        thing.vector = below(4) == 0 ? std::nullopt : std::optional(std::pair(below(12), below(12)));
        put(key, document_of(thing));
    }

    Document document_of(const Thing& thing) const {
        Document document;
        const auto add = [&](const char* name, const std::string& text, const std::string& json) {
            if (is_on_json_)
                document.json += fmt::format(",\"{}\":{}", name, json);
            else
                document.fields.push_back({name, text});
        };
        const auto add_text = [&](const char* name, const std::string& text) {
            add(name, text, '"' + text + '"');
        };
        if (!thing.title.empty()) add_text("title", fmt::to_string(fmt::join(thing.title, " ")));
        add_text("body", fmt::to_string(fmt::join(thing.body, " the ")));
        if (!thing.tags.empty())
            add("tags", fmt::to_string(fmt::join(thing.tags, ",")),
                fmt::format("[\"{}\"]", fmt::join(thing.tags, "\",\"")));
        if (!thing.numbers.empty())
            add("n", std::to_string(thing.numbers[0]), fmt::format("[{}]", fmt::join(thing.numbers, ",")));
        if (thing.place) add_text("g", fmt::format("{},{}", thing.place->longitude, thing.place->latitude));
        if (thing.vector) {
            const auto [x, y] = *thing.vector;
            add("v", float_blob({static_cast<float>(x), static_cast<float>(y)}),
                fmt::format("[{},{}]", x, y));
        }
        if (is_on_json_) document.json = "{" + document.json.substr(1) + "}";
        return document;
    }

    Condition random_word() {
        const std::string word = pick(kWords), head = word.substr(0, 2), tail = word.substr(word.size() - 2);
        const std::pair<std::string, std::function<bool(const std::string&)>> forms[] = {
            {word, [=](const std::string& other) { return is_form_of(word, other); }},
            {head + "*", [=](const std::string& other) { return other.starts_with(head); }},
            {"*" + tail, [=](const std::string& other) { return other.ends_with(tail); }},
            {"*" + tail + "*", [=](const std::string& other) { return other.contains(tail); }}};
        const auto& [text, fits] = forms[below(2) == 0 ? 0 : below(4)];
        const bool is_in_title = below(3) == 0;
        return {is_in_title ? "(@title:" + text + ")" : text, [=](const Thing& thing) {
                    return std::ranges::any_of(thing.title, fits) ||
                           (!is_in_title && std::ranges::any_of(thing.body, fits));
                }};
    }

    Condition random_neighbors() {
        const std::string &first = kWords[3 + rng_.below(3)], &second = kWords[6 + rng_.below(4)];
        const bool is_phrase = below(3) == 0, is_in_order = is_phrase || below(2) == 0;
        const size_t slop = is_phrase ? 0 : rng_.below(3);
        const auto are_near = [=](const Strings& words) {
            for (size_t i = 0; i < words.size(); ++i)
                for (size_t j = i + 1; j < words.size() && j <= i + 1 + slop; ++j)
                    if ((words[i] == first && words[j] == second) ||
                        (!is_in_order && words[i] == second && words[j] == first))
                        return true;
            return false;
        };
        return {is_phrase
                    ? fmt::format("\"{} {}\"", first, second)
                    : fmt::format("(({} {})=>{{$slop: {}; $inorder: {}}})", first, second, slop, is_in_order),
                [=](const Thing& thing) { return are_near(thing.title) || are_near(thing.body); }};
    }

    Condition random_leaf() {
        const std::string tag = pick(kTags), other = pick(kTags);
        const int low = below(50) - 25, high = low + below(30), radius = 10 + below(100);
        switch (below(10)) {
            case 0:
                return {"@tags:{" + tag + "|" + other + "}", [=](const Thing& thing) {
                            return std::ranges::contains(thing.tags, tag) ||
                                   std::ranges::contains(thing.tags, other);
                        }};
            case 1:
                return {"ismissing(@tags)", [](const Thing& thing) { return thing.tags.empty(); }};
            case 2:
            case 3:
                return {fmt::format("@n:[({} {}]", low, high), [=](const Thing& thing) {
                            return std::ranges::any_of(thing.numbers,
                                                       [=](int n) { return n > low && n <= high; });
                        }};
            case 4:
                return {fmt::format("@g:[1 1 {} km]", radius), [=](const Thing& thing) {
                            return thing.place &&
                                   geo::distance_m({1, 1}, geo::point_of(geo::score_of(*thing.place))) <=
                                       radius * 1000;
                        }};
            case 5:
                return {fmt::format("@v:[VECTOR_RANGE {} $p]", radius),
                        [=](const Thing& thing) { return thing.vector && thing.distance() <= radius; }};
            case 6:
                return random_neighbors();
            default:
                return random_word();
        }
    }

    Condition random_condition(int depth) {
        if (depth == 0 || below(4) == 0) return random_leaf();
        const Condition a = random_condition(depth - 1), b = random_condition(depth - 1);
        switch (below(6)) {
            case 0:
                return {"(-" + a.text + ")", [=](const Thing& thing) { return !a.holds(thing); }};
            case 1:
                return {"(" + a.text + " ~" + b.text + ")", a.holds};
            case 2:
            case 3:
                return {"(" + a.text + " " + b.text + ")",
                        [=](const Thing& thing) { return a.holds(thing) && b.holds(thing); }};
            default:
                return {"(" + a.text + " | " + b.text + ")",
                        [=](const Thing& thing) { return a.holds(thing) || b.holds(thing); }};
        }
    }

    using Hits = std::vector<const std::pair<const std::string, Thing>*>;

    /// Returns the options that ask for the order. Ties keep the order of the keys.
    std::string sort_randomly(Hits& hits) {
        const Strings fields = {"n", "title", "body"};
        const std::string field = pick(fields);
        const bool is_descending = below(2) == 0;
        std::vector<std::pair<std::optional<std::string>, Hits::value_type>> ranked;
        for (const auto* hit : hits) {
            const Thing& thing = hit->second;
            std::optional<std::string>& value = ranked.emplace_back(std::nullopt, hit).first;
            if (field == "n" && !thing.numbers.empty()) value = std::to_string(500 + thing.numbers[0]);
            if (field == "title" && !thing.title.empty()) value = fmt::to_string(fmt::join(thing.title, " "));
            if (field == "body") value = fmt::to_string(fmt::join(thing.body, " the "));
        }
        std::ranges::sort(ranked, [&](const auto& a, const auto& b) {
            if (a.first == b.first) return a.second->first < b.second->first;
            return !a.first || !b.first ? !b.first : (a.first < b.first) != is_descending;
        });
        for (size_t i = 0; i < hits.size(); ++i) hits[i] = ranked[i].second;
        return "SORTBY " + field + (is_descending ? " DESC" : "");
    }

    void check_query() {
        const Condition condition =
            below(20) == 0 ? Condition{"*", [](const Thing&) { return true; }} : random_condition(3);
        const bool is_knn = below(4) == 0;
        Hits hits;
        for (const auto& entry : things_)
            if (condition.holds(entry.second) && (!is_knn || entry.second.vector)) hits.push_back(&entry);
        std::string query = condition.text;
        if (is_knn) {
            const size_t k = rng_.below(30);
            query = fmt::format("({})=>[KNN {} @v $p]", query, k);
            std::ranges::stable_sort(hits, {}, [](const auto* hit) { return hit->second.distance(); });
            hits.resize(std::min(hits.size(), k));
        }
        const size_t offset = rng_.below(2) * rng_.below(8), count = below(5) == 0 ? 100 : rng_.below(8);
        const std::string order = below(2) == 0 ? sort_randomly(hits) : "SCORER DOCSCORE";
        const bool has_content = below(2) == 0;
        std::string expected = "[" + std::to_string(hits.size());
        for (size_t i = offset; i < std::min(offset + count, hits.size()); ++i)
            expected += " " + hits[i]->first + (has_content ? " []" : "");

        const std::string options = fmt::format(" LIMIT {} {} {} DIALECT 2 PARAMS 2 p", offset, count,
                                                has_content ? "RETURN 1 none" : "NOCONTENT");
        const Words origin = {float_blob({0, 0})};
        part_count = 1 + static_cast<unsigned>(below(3));
        EXPECT_EQ(search(query, order + options, origin), expected + "]")
            << query << " " << order << options << " in " << part_count;
        if (below(4) != 0) return;
        part_count = 1;
        const std::string ranked = search(query, "WITHSCORES" + options, origin);
        part_count = 3;
        EXPECT_EQ(search(query, "WITHSCORES" + options, origin), ranked) << query;
    }

    Rng rng_{1};
    bool is_on_json_ = false;
    std::map<std::string, Thing> things_;
};

TEST_F(SearchModelTest, Hashes) {
    run_model(false, 60, 10 + static_cast<int>(model_runs(300)), 20);
}

TEST_F(SearchModelTest, JsonWithSeveralValuesInAField) {
    run_model(true, 60, 10 + static_cast<int>(model_runs(300)), 20);
}

TEST_F(SearchModelTest, EnoughDocumentsForBitmaps) {
    run_model(false, 3500, 1 + static_cast<int>(model_runs(30)), 10);
}

}  // namespace search_model_test_cc
}  // namespace
}  // namespace torc
