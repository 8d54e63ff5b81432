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

}  // namespace torc
