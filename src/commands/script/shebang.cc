#include "commands/script/shebang.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <vector>

#include "base/script_flags.h"
#include "base/text/ascii.h"
#include "resp/inline_words.h"

namespace torc {
namespace {

struct FirstLine {
    std::vector<std::string> words;  // "#!lua" first; empty if the line is malformed
    std::string_view rest;
};

FirstLine split_first_line(std::string_view source) {
    const size_t end = source.find('\n');
    if (end == std::string_view::npos) return {};
    std::string line(source.substr(0, end));
    std::vector<std::string_view> views;
    if (!split_inline_words(line, views)) return {};
    return {{views.begin(), views.end()}, source.substr(end)};
}

Result<uint32_t> read_flags(std::string_view list) {
    uint32_t flags = 0;
    while (!list.empty()) {
        const size_t comma = std::min(list.find(','), list.size());
        const std::string_view name = list.substr(0, comma);
        const auto flag = script_flag_named(name);
        if (!flag)
            return fail(ErrorKind::invalid, fmt::format("ERR Unexpected flag in script shebang: {}", name));
        flags |= *flag;
        if (comma + 1 == list.size())
            return fail(ErrorKind::invalid, "ERR Unexpected flag in script shebang: ");
        list.remove_prefix(std::min(comma + 1, list.size()));
    }
    return flags;
}

}  // namespace

Result<ScriptHead> read_script_head(std::string_view source) {
    if (!source.starts_with("#!")) return ScriptHead{source, kScriptSaysNothing};
    if (source.find('\n') == std::string_view::npos)
        return fail(ErrorKind::invalid, "ERR Invalid script shebang");
    const FirstLine line = split_first_line(source);
    if (line.words.empty()) return fail(ErrorKind::invalid, "ERR Invalid engine in script shebang");
    if (line.words[0] != "#!lua")
        return fail(ErrorKind::invalid,
                    fmt::format("ERR Unexpected engine in script shebang: {}", line.words[0]));
    ScriptHead head{line.rest, 0};
    for (size_t i = 1; i < line.words.size(); ++i) {
        const std::string_view word = line.words[i];
        if (!word.starts_with("flags="))
            return fail(ErrorKind::invalid, fmt::format("ERR Unknown lua shebang option: {}", word));
        const auto flags = read_flags(word.substr(6));
        if (!flags) return fail(flags.error());
        head.flags |= *flags;
    }
    return head;
}

Result<LibraryHead> read_library_head(std::string_view source) {
    if (!source.starts_with("#!")) return fail(ErrorKind::invalid, "ERR Missing library metadata");
    const FirstLine line = split_first_line(source);
    if (line.words.empty()) return fail(ErrorKind::invalid, "ERR Invalid library metadata");
    std::optional<std::string> name;
    for (size_t i = 1; i < line.words.size(); ++i) {
        if (!word_is(line.words[i].substr(0, 5), "name="))
            return fail(ErrorKind::invalid,
                        fmt::format("ERR Invalid metadata value given: {}", line.words[i]));
        if (name)
            return fail(ErrorKind::invalid,
                        "ERR Invalid metadata value, name argument was given multiple times");
        name = line.words[i].substr(5);
    }
    if (!name) return fail(ErrorKind::invalid, "ERR Library name was not given");
    const auto fits = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
    if (name->empty() || !std::ranges::all_of(*name, fits))
        return fail(
            ErrorKind::invalid,
            "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one "
            "character long");
    const std::string engine = line.words[0].substr(2);
    if (!word_is(engine, "lua"))
        return fail(ErrorKind::invalid, fmt::format("ERR Engine '{}' not found", engine));
    return LibraryHead{std::move(*name), line.rest};
}

}  // namespace torc
