#include "base/config/config_file.h"

#include <fmt/format.h>
#include <glob.h>
#include <strings.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <utility>

#include "base/config/directive.h"
#include "base/config/plain_text.h"
#include "base/text/quoted_words.h"
#include "base/text/split.h"

namespace torc {
namespace {

constexpr int kMaxIncludeDepth = 16;

bool is_include(const ConfigLine& line) {
    return ::strcasecmp(line.words[0].c_str(), "include") == 0;
}

/// If the line sets a secret directive, the part up to the end of its name. The line may be malformed.
std::optional<std::string_view> secret_directive_in(std::string_view line) {
    const size_t begin = std::min(line.find_first_not_of(" \t-"), line.size());
    const size_t end = std::min(line.find_first_of(" \t=", begin), line.size());
    const Directive* const directive = find_directive(line.substr(begin, end - begin));
    if (directive == nullptr || !directive->is_secret || end == line.size()) return std::nullopt;
    return line.substr(0, end);
}

Result<void> read_into(const std::string& path, int depth, std::vector<ConfigLine>& lines);

std::vector<std::string> paths_matching(const std::string& pattern) {
    glob_t found{};
    (void)::glob(pattern.c_str(), 0, nullptr, &found);
    std::vector<std::string> paths(found.gl_pathv, found.gl_pathv + found.gl_pathc);
    ::globfree(&found);
    return paths;
}

Result<void> include(const ConfigLine& line, int depth, std::vector<ConfigLine>& lines) {
    if (line.words.size() != 2) return fail(config_error(line, "include needs one path"));
    if (depth >= kMaxIncludeDepth)
        return fail(config_error(line, "includes are nested too deeply; do the files include each other?"));
    std::vector<std::string> paths = paths_matching(line.words[1]);
    // Redis changes its working directory at the line `dir`.
    const auto dir = std::find_if(lines.rbegin(), lines.rend(), [](const ConfigLine& earlier) {
        return earlier.words.size() == 2 && ::strcasecmp(earlier.words[0].c_str(), "dir") == 0;
    });
    if (paths.empty() && dir != lines.rend())
        paths = paths_matching(std::filesystem::path(dir->words[1]) / line.words[1]);
    const bool is_pattern = line.words[1].find_first_of("*?[") != std::string::npos;
    if (paths.empty() && !is_pattern)
        return fail(config_error(line, "the included file can't be found; check the path"));
    for (const std::string& path : paths)
        if (auto read = read_into(path, depth + 1, lines); !read) return read;
    return {};
}

Result<void> read_lines(std::istream& in, const std::string& source, int depth,
                        std::vector<ConfigLine>& lines) {
    const std::string bytes(std::istreambuf_iterator<char>(in), {});
    const auto text = plain_text(bytes);
    if (!text) return fail(text.error().kind, fmt::format("{}: {}", source, text.error().message));
    std::istringstream plain(*text);
    ConfigLine line{source, 0, {}, {}};
    while (std::getline(plain, line.text)) {
        ++line.number;
        const size_t first = line.text.find_first_not_of(" \t\r\n");
        if (first == std::string::npos || line.text[first] == '#') continue;
        auto words = split_config_words(line.text);
        if (!words) return fail(config_error(line, "unbalanced quotes"));
        line.words = std::move(*words);
        if (is_include(line)) {
            if (auto included = include(line, depth, lines); !included) return included;
        } else {
            lines.push_back(line);
        }
    }
    return {};
}

Result<void> read_into(const std::string& path, int depth, std::vector<ConfigLine>& lines) {
    std::ifstream file(path);
    std::stringstream bytes;
    if (file) bytes << file.rdbuf();
    if (!file || file.bad())
        return fail(ErrorKind::not_found,
                    fmt::format("can't read the configuration file '{}': {}", path, std::strerror(errno)));
    return read_lines(bytes, path, depth, lines);
}

/// Passes over the arguments before the first directive.
std::vector<ConfigLine> directives_in(const std::vector<std::string>& arguments) {
    std::vector<ConfigLine> lines;
    bool lacks_value = false;
    for (size_t i = 0; i < arguments.size(); ++i) {
        const std::string& argument = arguments[i];
        if (argument.starts_with("--") && !lacks_value) {
            ConfigLine& line = lines.emplace_back();
            line.number = i + 1;
            line.text = argument;
            line.words = split_config_words(argument.substr(2)).value_or(std::vector<std::string>());
            if (line.words.empty()) line.words = {argument.substr(2)};
            lacks_value = line.words.size() == 1;
            // `--save --port 1`: no save points.
            const bool is_last = i + 1 == arguments.size() || arguments[i + 1].starts_with("--");
            if (argument != "--save" || !is_last) continue;
            line.words.emplace_back();
            lacks_value = false;
        } else if (!lines.empty()) {
            lines.back().text += ' ' + quote_config_word(argument);
            lines.back().words.push_back(argument);
            lacks_value = false;
        }
    }
    return lines;
}

}  // namespace

std::optional<std::vector<std::string>> split_config_words(std::string_view line) {
    std::string unquoted(line);
    std::vector<std::string_view> words;
    if (!split_quoted_words(unquoted, words, is_white_space)) return std::nullopt;
    return std::vector<std::string>(words.begin(), words.end());
}

std::string quote_config_word(std::string_view word) {
    bool plain = !word.empty() && word[0] != '#';
    for (const char c : word)
        plain = plain && c != '"' && c != '\'' && c != '\\' && std::isgraph(static_cast<unsigned char>(c));
    if (plain) return std::string(word);
    std::string quoted = "\"";
    for (const char c : word) {
        const auto byte = static_cast<unsigned char>(c);
        if (c == '"' || c == '\\')
            quoted += {'\\', c};
        else if (c == '\n')
            quoted += "\\n";
        else if (std::isprint(byte) != 0)
            quoted += c;
        else
            quoted += fmt::format("\\x{:02x}", byte);
    }
    return quoted + '"';
}

Result<std::vector<ConfigLine>> read_config_file(const std::string& path) {
    std::vector<ConfigLine> lines;
    if (auto read = read_into(path, 0, lines); !read) return fail(read.error());
    return lines;
}

Result<std::vector<ConfigLine>> read_config_stream(std::istream& in, const std::string& source) {
    std::vector<ConfigLine> lines;
    if (auto read = read_lines(in, source, 0, lines); !read) return fail(read.error());
    return lines;
}

Result<std::vector<ConfigLine>> read_config_arguments(const std::vector<std::string>& arguments) {
    if (!arguments.empty() && !arguments[0].starts_with("--"))
        return fail(ErrorKind::invalid,
                    fmt::format("command line: '{}': expected --name value", arguments[0]));
    std::vector<ConfigLine> lines = directives_in(arguments);
    std::vector<ConfigLine> all;
    for (ConfigLine& line : lines) {
        if (is_include(line)) {
            if (auto included = include(line, 0, all); !included) return fail(included.error());
        } else {
            all.push_back(std::move(line));
        }
    }
    return all;
}

std::vector<std::string> without_secrets(std::vector<std::string> arguments) {
    size_t end = arguments.size() - (!arguments.empty() && arguments.back() == "-" ? 1 : 0);
    const std::vector<ConfigLine> lines = directives_in(arguments);
    for (auto line = lines.rbegin(); line != lines.rend(); end = line++->number - 1) {
        const auto name = secret_directive_in(line->text);
        if (!name) continue;
        std::string& first = arguments[line->number - 1];
        if (first.size() > name->size() + 1) first = fmt::format("{} *", *name);
        for (size_t i = line->number; i < end; ++i)
            if (!arguments[i].empty()) arguments[i] = "*";
    }
    return arguments;
}

Error config_error(const ConfigLine& line, std::string_view problem) {
    const std::string place =
        line.source.empty() ? "command line" : fmt::format("{}:{}", line.source, line.number);
    const auto secret = secret_directive_in(line.text);
    const std::string shown = secret ? fmt::format("{} (redacted)", *secret) : line.text;
    return Error{ErrorKind::invalid, fmt::format("{}: '{}': {}", place, shown, problem)};
}

bool config_has_secrets(std::string_view text) {
    for (const std::string_view line : split_at(text, "\n")) {
        if (!secret_directive_in(line)) continue;
        const auto words = split_config_words(line);
        if (!words || (words->size() > 1 && !(*words)[1].empty())) return true;
    }
    return false;
}

}  // namespace torc
