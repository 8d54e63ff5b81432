#include "base/config/module_lines.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "base/text/ascii.h"

namespace torc {
namespace {
namespace module_lines_cc {

/// On a command line, the path and the arguments may come as one word.
std::vector<std::string> path_and_arguments(const ConfigLine& line) {
    if (line.source.empty() && line.words.size() == 2 && !line.words[1].ends_with(".so"))
        return split_config_words(line.words[1]).value_or(std::vector<std::string>());
    return {line.words.begin() + 1, line.words.end()};
}

/// "rejson" for /opt/librejson.so and for rejson-2.6.so.
std::string module_in(std::string_view path) {
    std::string_view file = path.substr(path.rfind('/') + 1);
    if (file.starts_with("lib")) file.remove_prefix(3);
    return lower_case(file.substr(0, file.find_first_of(".-")));
}

/// A setting of the search module that changes the results of queries.
struct SearchSetting {
    std::string_view directive, argument;
    std::string_view value;  // as which Torc behaves
    std::string_view remedy;
};
constexpr SearchSetting kSearchSettings[] = {
    {"search-default-dialect", "DEFAULT_DIALECT", "1", "add DIALECT to the queries"},
    {"search-default-scorer", "DEFAULT_SCORER", "BM25STD", "add SCORER to the queries"},
    {"search-min-stem-len", "MINSTEMLEN", "4", "mark fields with NOSTEM if need be"},
    {"search-ext-load", "EXTLOAD", "", "do without the extension"},
};

Result<void> check_search_value(const ConfigLine& line, std::string_view name, std::string_view value) {
    for (const SearchSetting& setting : kSearchSettings)
        if ((word_is(name, setting.directive) || word_is(name, setting.argument)) &&
            !word_is(value, setting.value))
            return fail(config_error(
                line, fmt::format("Torc's search always behaves as with {} {:?}; remove the setting, and {}",
                                  name, setting.value, setting.remedy)));
    return {};
}

/// Some arguments have no value, so any word may be a name.
Result<void> check_search_arguments(const ConfigLine& line, const std::vector<std::string>& words) {
    for (size_t at = 1; at + 1 < words.size(); ++at)
        if (auto checked = check_search_value(line, words[at], words[at + 1]); !checked) return checked;
    return {};
}

}  // namespace module_lines_cc
}  // namespace

bool loads_built_in_module(const ConfigLine& line) {
    if (!word_is(line.words[0], "loadmodule")) return false;
    const std::vector<std::string> words = module_lines_cc::path_and_arguments(line);
    return !words.empty() &&
           std::ranges::count(kBuiltInModuleFiles, module_lines_cc::module_in(words[0])) != 0;
}

Result<std::vector<ConfigLine>> module_arguments(const ConfigLine& line) {
    const std::vector<std::string> words = module_lines_cc::path_and_arguments(line);
    std::vector<ConfigLine> lines;
    if (module_lines_cc::module_in(words[0]).ends_with("search"))
        return module_lines_cc::check_search_arguments(line, words).transform([&lines] { return lines; });
    for (size_t at = 1; at < words.size(); at += 2) {
        if (at + 1 == words.size())
            return fail(config_error(line, fmt::format("the module's argument {} needs a value", words[at])));
        std::string name = lower_case(words[at]);
        std::ranges::replace(name, '_', '-');
        if (name.starts_with("cf-")) continue;  // Torc has no cuckoo filters
        if (name == "error-rate" || name == "initial-size") name = fmt::format("bf-{}", name);
        if (!name.starts_with("bf-"))
            return fail(
                config_error(line, fmt::format("the module has no argument {}; remove it", words[at])));
        lines.push_back({line.source, line.number, line.text, {name, words[at + 1]}});
    }
    return lines;
}

bool sets_search_module(const ConfigLine& line) {
    const std::string name = lower_case(line.words[0]);
    return line.words.size() == 2 && (name.starts_with("search-") || name.starts_with("search."));
}

Result<void> check_search_setting(const ConfigLine& line) {
    return module_lines_cc::check_search_value(line, line.words[0], line.words[1]);
}

}  // namespace torc
