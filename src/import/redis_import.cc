#include "import/redis_import.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <optional>

#include "base/config/config_file.h"
#include "base/hashing/sha.h"
#include "base/text/ascii.h"
#include "import/client_form.h"
#include "import/collection_commands.h"
#include "import/logged_commands.h"
#include "rdb/dump_payload.h"
#include "rdb/mapped_file.h"
#include "rdb/payload_codec.h"
#include "rdb/rdb_mark.h"
#include "resp/number.h"

namespace torc {
namespace {

constexpr size_t kStepsPerShow = 1024;

/// Returns the value if SET can write it, which is cheaper than RESTORE.
std::optional<std::string> plain_string(const RdbReader::Entry& entry) {
    const bool fits =
        entry.type == static_cast<uint8_t>(PayloadType::string) && !entry.idle_seconds && !entry.frequency;
    return fits ? PayloadReader(entry.value).string() : std::nullopt;
}

/// A manifest's line has pairs of a name and a value, in any order.
std::string manifest_value(const std::vector<std::string>& words, std::string_view name) {
    for (size_t at = 0; at + 1 < words.size(); at += 2)
        if (word_is(words[at], name)) return words[at + 1];
    return {};
}

/// Returns the offset after a file's snapshot: 0 if it has none, and the file's size if the snapshot is
/// damaged.
size_t skip_snapshot(std::string_view bytes) {
    if (!begins_as_rdb(bytes)) return 0;
    auto reader = RdbReader::open(bytes);
    if (!reader) return bytes.size();
    reader->ignore_checksum();
    while (const auto entry = reader->next())
        if (entry->kind == RdbReader::Entry::Kind::end) return reader->position();
    return bytes.size();
}

/// Passes over damage, which the import reports when it gets there.
Result<void> for_each_logged_command(const std::vector<std::string>& paths, const auto& visit) {
    uint64_t position = 0;
    std::vector<std::string_view> words;
    for (const std::string& path : paths) {
        const auto file = MappedFile::open(path);
        if (!file || is_bare_snapshot(path)) continue;
        for (LoggedCommands commands(file->bytes(), skip_snapshot(file->bytes()));
             commands.next(words).value_or(false);)
            if (auto visited = visit(words, ++position); !visited) return visited;
    }
    return {};
}

}  // namespace

bool is_bare_snapshot(const std::string& path) {
    const auto file = MappedFile::open(path);
    const std::string_view bytes = file ? file->bytes() : std::string_view();
    auto reader = RdbReader::open(bytes);
    if (!reader || bytes.ends_with("\r\n")) return false;
    (void)reader->next();            // reads the auxiliary fields
    constexpr size_t kEndBytes = 9;  // the mark, and a checksum
    return !reader->begins_append_only_file() ||
           static_cast<uint8_t>(bytes[bytes.size() - kEndBytes]) == rdb_mark::kEnd;
}

Result<std::vector<std::string>> append_only_files(const std::string& directory) {
    std::error_code error;
    std::string manifest;
    // A manifest whose name begins with "temp-" was left half written by a crash.
    for (const auto& file : std::filesystem::directory_iterator(directory, error))
        if (file.path().extension() == ".manifest" &&
            (manifest.empty() || !file.path().filename().string().starts_with("temp-")))
            manifest = file.path().string();
    if (manifest.empty())
        return fail(ErrorKind::not_found,
                    fmt::format("{}: it contains no manifest of append-only files", directory));
    std::ifstream lines(manifest);
    std::vector<std::string> files;
    for (std::string line; std::getline(lines, line);) {
        const auto words = split_config_words(line);
        if (!words || words->empty() || words->front().starts_with('#')) continue;
        const std::string name = manifest_value(*words, "file"), type = manifest_value(*words, "type");
        if (name.empty() || type.empty())
            return fail(ErrorKind::corrupt, fmt::format("{}: malformed line: {}", manifest, line));
        const std::string path = fmt::format("{}/{}", directory, name);
        // Files of type h are obsolete, since the base includes them.
        if (type == "b") files.insert(files.begin(), path);
        if (type == "i") files.push_back(path);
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
    Result<void> read = target_ == Target::shared ? find_dropped_slots(files) : Result<void>();
    for (const std::string& file : files)
        if (read && !report_.stopped) read = read_file(file);
    if (auto deleted = delete_dropped_keys(); read) read = std::move(deleted);
    // The keys before a damaged place get their expiry times too.
    const auto restored =
        deferred_ ? deferred_->restore(to_, report_.stopped ? undo_ : nullptr) : Result<void>();
    // A wrong checksum names no key, but the server may have refused the damaged value.
    if (!read && read.error().kind == ErrorKind::corrupt && to_.flush() && to_.refused() != 0)
        read.error().message += "; before that the server refused: " + to_.first_refusal();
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
    if (begins_as_rdb(file->bytes())) {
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

Result<void> RedisImport::select(int64_t db) {
    if (deferred_) deferred_->note_database(std::to_string(db));
    db_ = db;
    return to_.select(db);
}

Result<void> RedisImport::take_key(RdbReader::Entry& entry) {
    ++report_.keys;
    const bool is_new = is_to_be_sent();
    if (dropped_ && !dropped_->filter(entry.key, report_.commands)) return {};
    if (deferred_) {
        deferred_->note_value(entry.key, entry.type);
        entry.expire_at_ms = deferred_->defer(entry.key, entry.expire_at_ms);
    }
    return is_new ? send_key(entry) : Result<void>();
}

Result<void> RedisImport::send_key(const RdbReader::Entry& entry) {
    if (auto chosen = select(entry.db); !chosen) return chosen;
    const std::string at_ms = std::to_string(entry.expire_at_ms == kNoExpiry ? 0 : entry.expire_at_ms);
    if (const auto text = plain_string(entry)) {
        if (entry.expire_at_ms == kNoExpiry) return to_.send({"SET", entry.key, *text});
        return to_.send({"SET", entry.key, *text, "PXAT", at_ms});
    }
    std::string payload = payload_of(entry);
    if (deferred_) payload = DeferredExpiry::with_deferred_fields(std::move(payload));
    if (is_empty_collection(payload)) return {};  // Redis skips these too
    if (const auto value = large_collection_for(to_, entry.key, payload))
        return send_collection([this](const auto& words) { return to_.send(words); }, entry.key, *value,
                               entry.expire_at_ms);
    const std::string idle = std::to_string(entry.idle_seconds.value_or(0));
    const std::string frequency = std::to_string(entry.frequency.value_or(0));
    std::vector<std::string_view> words = {"RESTORE", entry.key, at_ms, payload, "REPLACE", "ABSTTL"};
    if (entry.idle_seconds) words.insert(words.end(), {"IDLETIME", idle});
    if (entry.frequency) words.insert(words.end(), {"FREQ", frequency});
    return to_.send(words);
}

/// Returns where commands begin.
Result<size_t> RedisImport::read_snapshot(const std::string& path, std::string_view bytes) {
    const auto in_file = [&](const Error& error) {
        return error.kind == ErrorKind::corrupt
                   ? Error{error.kind, fmt::format("{}: {}", path, error.message)}
                   : error;
    };
    auto reader = RdbReader::open(bytes);
    if (!reader) return fail(in_file(reader.error()));
    if (ignores_checksums_) reader->ignore_checksum();
    source_version_ = major_version_of(bytes);
    for (size_t step = 0;; ++step) {
        if (step % kStepsPerShow == 0) show(reader->position());
        if (is_stopped()) return reader->position();
        auto entry = reader->next();
        if (!entry) return fail(in_file(entry.error()));
        Result<void> sent;
        switch (entry->kind) {
            case RdbReader::Entry::Kind::end:
                return begin_of_commands(path, bytes, *reader);
            case RdbReader::Entry::Kind::function:
                if (is_to_be_sent()) sent = to_.send({"FUNCTION", "LOAD", "REPLACE", entry->function});
                ++report_.functions;
                break;
            case RdbReader::Entry::Kind::lacking_type:
                report_.left_out.add(entry->key, entry->type_name);
                break;
            case RdbReader::Entry::Kind::key:
                sent = take_key(*entry);
                break;
        }
        if (!sent) return fail(sent.error());
    }
}

/// Like Redis, this ignores what follows a snapshot that begins no append-only file. `redis-cli --rdb -`
/// leaves the 40 characters there that end a diskless transfer, and `--rdb FILE` may leave the rest of an
/// older file.
size_t RedisImport::begin_of_commands(const std::string& path, std::string_view bytes,
                                      const RdbReader& at_end) {
    constexpr size_t kTransferMarkBytes = 40;
    const std::string_view rest = bytes.substr(at_end.position());
    if (rest.empty() || at_end.begins_append_only_file() || begins_as_logged_command(rest))
        return at_end.position();
    if (rest.size() != kTransferMarkBytes)
        report_.cut_off =
            fmt::format("{}: {} bytes after the end of the snapshot are ignored", path, rest.size());
    return bytes.size();
}

Result<void> RedisImport::read_commands(const std::string& path, std::string_view bytes, size_t begin) {
    LoggedCommands commands(bytes, begin);
    std::vector<std::string_view> words;
    for (size_t step = 0;; ++step) {
        if (step % kStepsPerShow == 0) show(commands.position());
        if (is_stopped()) return {};
        const auto has_next = commands.next(words);
        if (!has_next)
            return fail(has_next.error().kind, fmt::format("{}: {}", path, has_next.error().message));
        if (!*has_next) break;
        if (auto taken = take_command(words); !taken) return taken;
    }
    if (commands.is_cut_off())
        report_.cut_off =
            fmt::format("{} ends within the command or transaction at byte {}, which is left out", path,
                        commands.position());
    return {};
}

Result<void> RedisImport::find_dropped_slots(const std::vector<std::string>& paths) {
    // A resumed import must use the same temporary names, and the import of another node must not.
    std::string identity = std::to_string(all_bytes_);
    std::error_code error;
    for (const std::string& path : paths) identity += std::filesystem::canonical(path, error).string();
    dropped_->share_target(fmt::format("torc-import:{:.16}:", sha1_hex(identity)));
    auto found = for_each_logged_command(paths, std::bind_front(&DroppedSlots::find_drop, &*dropped_));
    if (!found || !dropped_->has_drops()) return found;
    return for_each_logged_command(paths, std::bind_front(&DroppedSlots::find_link, &*dropped_));
}

Result<void> RedisImport::delete_dropped_keys() {
    if (!dropped_ || !dropped_->has_keys_to_delete()) return {};
    if (auto deleted = dropped_->delete_keys(); !deleted) return deleted;
    return to_.select(db_);
}

Result<void> RedisImport::take_command(std::vector<std::string_view>& words) {
    ++report_.commands;
    if (dropped_ && drops_slots(words)) return is_to_be_sent() ? dropped_->drop(words) : Result<void>();
    if (auto deleted = delete_dropped_keys(); !deleted) return deleted;
    if (word_is(words[0], "select") && words.size() == 2) return select(parse_integer(words[1]).value_or(-1));
    scripts_.expand(words);
    const LoggedCommand form = to_client_form(words, source_version_);
    if (form == LoggedCommand::lacking_type) report_.left_out.add(words[1], words[0]);
    if (const std::string type = restored_lacking_type(words); !type.empty()) {
        report_.left_out.add(words[1], type);
        words = {"DEL", words[1]};  // it may replace a value that Torc has
    }
    const bool is_new = is_to_be_sent();
    const Result<bool> is_kept = dropped_ ? dropped_->filter(words, report_.commands) : true;
    if (!is_kept) return fail(is_kept.error());
    if (!*is_kept) return {};
    if (deferred_) deferred_->defer(words);
    return is_new && form == LoggedCommand::runs ? send_command(words) : Result<void>();
}

/// Renaming or copying a key that was left out leaves out its new name, too.
Result<void> RedisImport::send_command(const std::vector<std::string_view>& words) {
    const auto name = [&](size_t at) { return dropped_ ? dropped_->original_name(words[at]) : words[at]; };
    if (report_.left_out.size() == 0 || !renames_or_copies(words) || !report_.left_out.contains(name(1)))
        return to_.send(words);
    const auto exists = to_.ask({"EXISTS", words[1]});  // the name may have been used again
    if (!exists) return fail(exists.error());
    if (*exists != ":0\r\n") return to_.send(words);
    report_.left_out.add(name(2), words[0]);
    return to_.send({"DEL", words[2]});
}

}  // namespace torc
