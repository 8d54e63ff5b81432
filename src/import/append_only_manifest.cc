#include "import/append_only_manifest.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "base/config/config_file.h"
#include "base/io/disk.h"
#include "base/text/ascii.h"
#include "base/text/split.h"
#include "rdb/mapped_file.h"
#include "resp/number.h"

namespace torc {
namespace {

/// A manifest's line has pairs of a name and a value, in any order.
std::string manifest_value(const std::vector<std::string>& words, std::string_view name) {
    for (size_t at = 0; at + 1 < words.size(); at += 2)
        if (word_is(words[at], name)) return words[at + 1];
    return {};
}

}  // namespace

Result<std::vector<std::string>> parse_append_only_manifest(std::string_view text) {
    if (text.empty()) return fail(ErrorKind::corrupt, "the manifest is empty");
    if (!text.ends_with('\n')) return fail(ErrorKind::corrupt, "the manifest ends within a line");
    std::vector<std::string> names;
    bool has_base = false;
    int64_t last_sequence = 0;
    for (const std::string_view line : split_at(text, "\n")) {
        const auto refuse = [line](std::string_view what) {
            return fail(ErrorKind::corrupt, fmt::format("{}: {:?}", what, line.substr(0, 200)));
        };
        const auto words = split_config_words(line);
        if (line.starts_with('#') || (words && words->empty())) continue;
        if (!words) return refuse("malformed line");
        const std::string name = manifest_value(*words, "file"), type = manifest_value(*words, "type");
        const int64_t sequence = parse_integer(manifest_value(*words, "seq")).value_or(0);
        if (name.empty() || name.contains('/') || sequence == 0) return refuse("malformed line");
        if (type == "b") {
            if (std::exchange(has_base, true)) return refuse("a second base file");
            names.insert(names.begin(), name);
        } else if (type == "i") {
            if (sequence <= std::exchange(last_sequence, sequence)) return refuse("a file is out of order");
            names.push_back(name);
        } else if (type != "h") {  // files of type h are obsolete, since the base includes them
            return refuse("malformed line");
        }
    }
    return names;
}

Result<std::vector<std::string>> files_in_manifest(const std::string& path) {
    const auto file = MappedFile::open(path);
    if (!file) return fail(file.error());
    auto files = parse_append_only_manifest(file->bytes());
    if (!files) return fail(files.error().kind, fmt::format("{}: {}", path, files.error().message));
    for (std::string& name : *files) name = std::filesystem::path(path).replace_filename(name).string();
    return files;
}

Result<std::vector<std::string>> append_only_names_in(const std::string& directory) {
    auto names = posix_disk().list(directory);
    if (!names) return names;
    std::erase_if(*names, [](const std::string& name) {
        return name.starts_with("temp-") ||
               !(name.ends_with(".manifest") || name.ends_with(".aof") || name.ends_with(".base.rdb"));
    });
    std::ranges::sort(*names);
    return names;
}

Result<std::vector<std::string>> files_to_import(const std::string& path) {
    if (std::error_code ignored; !std::filesystem::is_directory(path, ignored))
        return path.ends_with(".manifest") ? files_in_manifest(path) : std::vector{path};
    auto names = append_only_names_in(path);
    if (!names) return names;
    std::erase_if(*names, [](const std::string& name) { return !name.ends_with(".manifest"); });
    if (names->empty())
        return fail(ErrorKind::not_found,
                    fmt::format("{}: it contains no manifest of append-only files", path));
    if (names->size() > 1)
        return fail(ErrorKind::invalid,
                    fmt::format("{}: it has several manifests, so give the path of one: {}", path,
                                fmt::join(*names, ", ")));
    return files_in_manifest(path + "/" + names->front());
}

}  // namespace torc
