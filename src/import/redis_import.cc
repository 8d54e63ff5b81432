#include "import/redis_import.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>

#include "base/ascii.h"
#include "base/config_file.h"
#include "follow/client_form.h"
#include "import/collection_commands.h"
#include "import/mapped_file.h"
#include "resp/parser.h"
#include "types/dump_payload.h"
#include "types/payload_codec.h"
#include "types/rdb_mark.h"

namespace torc {
namespace {

constexpr std::string_view kSnapshotMagic = "REDIS";
constexpr size_t kStepsPerShow = 1024;

/// What SET can bring: a payload would be put together and checked to be taken apart again.
std::optional<std::string> plain_string(const RdbReader::Entry& entry) {
    const bool fits = entry.type == static_cast<uint8_t>(PayloadType::string) && entry.expire_at_ms != 0 &&
                      !entry.idle_seconds && !entry.frequency;
    return fits ? PayloadReader(entry.value).string() : std::nullopt;
}

}  // namespace

bool is_bare_snapshot(const std::string& path) {
    constexpr size_t kEndBytes = 9;  // the mark, and a checksum
    const auto file = MappedFile::open(path);
    const std::string_view bytes = file ? file->bytes() : std::string_view();
    return bytes.starts_with(kSnapshotMagic) && bytes.size() > kEndBytes && !bytes.ends_with("\r\n") &&
           static_cast<uint8_t>(bytes[bytes.size() - kEndBytes]) == rdb_mark::kEnd;
}

Result<std::vector<std::string>> append_only_files(const std::string& directory) {
    std::error_code error;
    std::string manifest;
    for (const auto& file : std::filesystem::directory_iterator(directory, error))
        if (file.path().extension() == ".manifest") manifest = file.path().string();
    if (manifest.empty())
        return fail(ErrorKind::not_found,
                    fmt::format("{}: there's no manifest of append-only files in it", directory));
    std::ifstream lines(manifest);
    std::vector<std::string> files;
    for (std::string line; std::getline(lines, line);) {
        const auto words = split_config_words(line);
        if (!words || words->empty() || words->front().starts_with('#')) continue;
        if (words->size() < 6 || (*words)[0] != "file" || (*words)[4] != "type")
            return fail(ErrorKind::corrupt, fmt::format("{}: malformed line: {}", manifest, line));
        const std::string path = directory + "/" + (*words)[1];
        // h: history, which a later base has in it.
        if ((*words)[5] == "b") files.insert(files.begin(), path);
        if ((*words)[5] == "i") files.push_back(path);
    }
    return files;
}

Result<ImportReport> RedisImport::run(const std::string& path) {
    std::vector<std::string> files = {path};
    std::error_code error;
    if (std::filesystem::is_directory(path, error)) {
        auto found = append_only_files(path);
        if (!found) return fail(found.error());
        files = std::move(*found);
    }
    for (const std::string& file : files) all_bytes_ += std::filesystem::file_size(file, error);
    Result<void> read;
    for (const std::string& file : files)
        if (read && !report_.stopped) read = read_file(file);
    // Also of what came before a damaged place.
    const auto restored =
        deferred_ ? deferred_->restore(to_, report_.stopped ? undo_ : nullptr) : Result<void>();
    if (!read) return fail(read.error());
    if (!restored) return fail(restored.error());
    if (auto done = to_.flush(); !done) return fail(done.error());
    return report_;
}

Result<void> RedisImport::read_file(const std::string& path) {
    const auto file = MappedFile::open(path);
    if (!file) return fail(file.error());
    size_t begin = 0;
    // An append-only file may begin with a snapshot (aof-use-rdb-preamble).
    if (file->bytes().starts_with(kSnapshotMagic)) {
        const auto end = read_snapshot(path, file->bytes());
        if (!end) return fail(end.error());
        begin = *end;
    }
    if (!report_.stopped && begin < file->bytes().size())
        if (auto read = read_commands(path, file->bytes(), begin); !read) return read;
    bytes_before_ += file->bytes().size();
    return {};
}

void RedisImport::show(size_t position) {
    if (all_bytes_ != 0)
        progress_(static_cast<double>(bytes_before_ + position) / static_cast<double>(all_bytes_));
}

Result<void> RedisImport::choose(unsigned db) {
    if (std::exchange(db_, db) == db) return {};
    return ask_for(std::to_string(db));
}

/// At once: without it keys would go into another database.
Result<void> RedisImport::ask_for(std::string_view db) {
    const auto reply = to_.ask({"SELECT", db});
    if (!reply) return fail(reply.error());
    if (!reply->starts_with('-')) return {};
    return fail(ErrorKind::refused,
                fmt::format("there are keys in database {}, which the server doesn't have: {}", db,
                            reply->substr(1, reply->size() - 3)));
}

Result<void> RedisImport::send_key(const RdbReader::Entry& entry) {
    if (auto chosen = choose(entry.db); !chosen) return chosen;
    const std::string at_ms = std::to_string(entry.expire_at_ms == kNoExpiry ? 0 : entry.expire_at_ms);
    if (const auto text = plain_string(entry)) {
        if (entry.expire_at_ms == kNoExpiry) return to_.send({"SET", entry.key, *text});
        return to_.send({"SET", entry.key, *text, "PXAT", at_ms});
    }
    const std::string payload = payload_of(entry);
    if (const auto value = large_collection_for(to_, payload))
        return send_collection([this](const auto& words) { return to_.send(words); }, entry.key, *value,
                               entry.expire_at_ms);
    const std::string idle = std::to_string(entry.idle_seconds.value_or(0));
    const std::string frequency = std::to_string(entry.frequency.value_or(0));
    std::vector<std::string_view> words = {"RESTORE", entry.key, at_ms, payload, "REPLACE", "ABSTTL"};
    if (entry.idle_seconds) words.insert(words.end(), {"IDLETIME", idle});
    if (entry.frequency) words.insert(words.end(), {"FREQ", frequency});
    return to_.send(words);
}

/// Where it ends.
Result<size_t> RedisImport::read_snapshot(const std::string& path, std::string_view bytes) {
    const auto in_file = [&](const Error& error) {
        return error.kind == ErrorKind::corrupt
                   ? Error{error.kind, fmt::format("{}: {}", path, error.message)}
                   : error;
    };
    auto reader = RdbReader::open(bytes);
    if (!reader) return fail(in_file(reader.error()));
    for (size_t step = 0;; ++step) {
        if (step % kStepsPerShow == 0) show(reader->position());
        if (is_stopped()) return reader->position();
        auto entry = reader->next();
        if (!entry) return fail(in_file(entry.error()));
        Result<void> sent;
        switch (entry->kind) {
            case RdbReader::Entry::Kind::end:
                return reader->position();
            case RdbReader::Entry::Kind::function:
                if (is_to_be_sent()) sent = to_.send({"FUNCTION", "LOAD", "REPLACE", entry->function});
                ++report_.functions;
                break;
            case RdbReader::Entry::Kind::module_value:
                if (++report_.module_values == 1) report_.first_module_value = entry->key;
                break;
            case RdbReader::Entry::Kind::key:
                if (deferred_) entry->expire_at_ms = deferred_->defer(entry->key, entry->expire_at_ms);
                if (is_to_be_sent()) sent = send_key(*entry);
                ++report_.keys;
                break;
        }
        if (!sent) return fail(sent.error());
    }
}

Result<void> RedisImport::read_commands(const std::string& path, std::string_view bytes, size_t begin) {
    RequestParser parser;
    std::vector<std::string_view> words;
    for (size_t at = begin, step = 0; at < bytes.size(); ++step) {
        if (step % kStepsPerShow == 0) show(at);
        if (is_stopped()) return {};
        // #TS:1700000000 (aof-timestamp-enabled)
        if (bytes[at] == '#') {
            at = std::min(bytes.find('\n', at), bytes.size() - 1) + 1;
            continue;
        }
        if (bytes[at] != '*')
            return fail(ErrorKind::corrupt,
                        fmt::format("{}: damaged at byte {}: no command begins there", path, at));
        words.clear();
        // Nothing is changed in place but the quotes of inline commands.
        const std::span<char> rest(const_cast<char*>(bytes.data()) + at, bytes.size() - at);
        const ParseResult result = parser.parse(rest, {}, words);
        if (result.status == ParseStatus::error)
            return fail(ErrorKind::corrupt,
                        fmt::format("{}: damaged at byte {}: {}", path, at, parser.error()));
        if (result.status == ParseStatus::incomplete) {
            report_.cut_off =
                fmt::format("{} ends within the command at byte {}, which is left out", path, at);
            return {};
        }
        at += result.consumed;
        if (word_is(words[0], "multi") || word_is(words[0], "exec")) continue;  // nobody looks on
        ++report_.commands;
        if (word_is(words[0], "select") && words.size() == 2) {
            db_ = UINT32_MAX;  // not known
            if (auto chosen = ask_for(words[1]); !chosen) return chosen;
            continue;
        }
        to_client_form(words);
        if (deferred_) deferred_->defer(words);
        if (!is_to_be_sent()) continue;
        if (auto sent = to_.send(words); !sent) return sent;
    }
    return {};
}

}  // namespace torc
