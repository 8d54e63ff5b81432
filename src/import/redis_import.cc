#include "import/redis_import.h"

#include <fmt/format.h>

#include <filesystem>
#include <optional>

#include "base/hashing/sha.h"
#include "base/text/ascii.h"
#include "client/cluster_connection.h"
#include "import/client_form.h"
#include "import/collection_commands.h"
#include "import/logged_commands.h"
#include "rdb/compressed_rdb.h"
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

/// Also passes the database in which each command runs.
void for_each_command_in_database(const std::vector<std::string>& paths, const auto& visit) {
    unsigned db = 0;
    (void)for_each_logged_command(paths, [&](const auto& words, uint64_t position) {
        if (word_is(words[0], "select") && words.size() == 2)
            db = parse_digits<unsigned>(words[1]).value_or(0);
        visit(words, db, position);
        return Result<void>();
    });
}

}  // namespace

bool is_bare_snapshot(const std::string& path) {
    const auto file = MappedFile::open(path);
    const std::string_view bytes = file ? file->bytes() : std::string_view();
    if (bytes.starts_with(kCompressedRdbMagic)) return true;
    auto reader = RdbReader::open(bytes);
    if (!reader || bytes.ends_with("\r\n")) return false;
    (void)reader->next();            // reads the auxiliary fields
    constexpr size_t kEndBytes = 9;  // the mark, and a checksum
    return !reader->begins_append_only_file() ||
           static_cast<uint8_t>(bytes[bytes.size() - kEndBytes]) == rdb_mark::kEnd;
}

Result<ImportReport> RedisImport::run(const std::vector<std::string>& files) {
    // Nothing is sent if a file is missing or unreadable.
    for (const std::string& path : files) {
        const auto file = MappedFile::open(path);
        if (!file) return fail(file.error());
        all_bytes_ += file->bytes().size();
    }
    Result<void> read = target_ == Target::shared ? find_dropped_slots(files) : Result<void>();
    if (read && describe_keys_) read = find_flushes(files);
    for (const std::string& file : files)
        if (read && !report_.stopped) read = read_file(file, &file == &files.back());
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

Result<void> RedisImport::read_file(const std::string& path, bool is_last) {
    const auto file = map_decompressed(path);
    if (!file) return fail(file.error());
    std::error_code error;
    if (const auto stored_bytes = std::filesystem::file_size(path, error); !error)
        all_bytes_ += file->bytes().size() - stored_bytes;
    if (file->bytes().empty() && (expects_snapshot_ || path.ends_with(".rdb")))
        return fail(ErrorKind::corrupt, path + ": the file is empty, so it is no complete snapshot");
    size_t begin = 0;
    // An append-only file may begin with a snapshot (aof-use-rdb-preamble).
    if (expects_snapshot_ || begins_as_rdb(file->bytes())) {
        const auto end = read_snapshot(path, file->bytes());
        if (!end) return fail(end.error());
        begin = *end;
    }
    if (!report_.stopped && begin < file->bytes().size())
        if (auto read = read_commands(path, file->bytes(), begin, is_last); !read) return read;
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
    if (flushes_.is_database_flushed_later(entry.db, report_.commands)) return {};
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

Result<bool> RedisImport::change_index(const std::vector<std::string_view>& words) {
    const auto reply = to_.ask(words);
    if (!reply) return fail(reply.error());
    if (!reply->starts_with('-')) return true;
    const LeftOutItem item = LeftOutItem::refused_index(words[0], words[1], error_text_of(*reply));
    if (is_transient_error(error_text_of(*reply))) return fail(ErrorKind::refused, item.line);
    report_.left_out.add(item);
    return false;
}

/// The server keeps an index or alias that it has, because each node of a Redis Cluster saves them all.
Result<void> RedisImport::take_index(const SavedIndex& index) {
    ++report_.indexes;
    if (!is_to_be_sent() || flushes_.is_database_flushed_later(0, report_.commands)) return {};
    if (auto chosen = select(0); !chosen) return chosen;
    const auto is_created = change_index(index.creation());
    if (!is_created) return fail(is_created.error());
    if (!*is_created) {
        --report_.indexes;
        return {};
    }
    for (const std::string& alias : index.aliases)
        if (const auto added = change_index({"FT._ALIASADDIFNX", alias, index.name()}); !added)
            return fail(added.error());
    return {};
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
                note_skipped(*reader);
                return begin_of_commands(path, bytes, *reader);
            case RdbReader::Entry::Kind::function:
                if (is_to_be_sent() && !flushes_.are_functions_flushed_later(report_.commands))
                    sent = to_.send({"FUNCTION", "LOAD", "REPLACE", entry->function});
                ++report_.functions;
                break;
            case RdbReader::Entry::Kind::index:
                sent = take_index(entry->index);
                break;
            case RdbReader::Entry::Kind::lacking_type:
                report_.left_out.add(LeftOutItem::unsupported_key(entry->key, entry->type_name));
                break;
            case RdbReader::Entry::Kind::key:
                sent = take_key(*entry);
                break;
        }
        if (!sent) return fail(sent.error());
    }
}

void RedisImport::note_skipped(const RdbReader& at_end) {
    for (const std::string& what : at_end.skipped_data())
        report_.left_out.add(LeftOutItem::unsupported_data(what));
    if (at_end.lost_keys() != 0)
        report_.left_out.add({fmt::format(
            "The snapshot was written without {} damaged keys or parts of tables", at_end.lost_keys())});
}

/// Like Redis, this ignores what follows a snapshot that begins no append-only file. `redis-cli --rdb -`
/// leaves the 40 characters there that end a diskless transfer, and `--rdb FILE` may leave the rest of an
/// older file.
size_t RedisImport::begin_of_commands(const std::string& path, std::string_view bytes,
                                      const RdbReader& at_end) {
    constexpr size_t kTransferMarkBytes = 40;
    const std::string_view rest = bytes.substr(at_end.position());
    const bool has_commands = at_end.begins_append_only_file() || begins_as_logged_command(rest);
    if (rest.empty() || (has_commands && !expects_snapshot_)) return at_end.position();
    if (rest.size() != kTransferMarkBytes)
        report_.cut_off =
            fmt::format("{}: {} bytes after the end of the snapshot are ignored", path, rest.size());
    return bytes.size();
}

Result<void> RedisImport::read_commands(const std::string& path, std::string_view bytes, size_t begin,
                                        bool is_last) {
    LoggedCommands commands(bytes, begin);
    std::vector<std::string_view> words;
    for (size_t step = 0;; ++step) {
        if (step % kStepsPerShow == 0) show(commands.position());
        if (is_stopped()) return {};
        const auto has_next = commands.next(words);
        if (!has_next) {
            const std::string damage = fmt::format("{}: {}", path, has_next.error().message);
            const size_t tail_bytes = bytes.size() - commands.position();
            if (!is_last || tail_bytes >= max_damaged_tail_) return fail(has_next.error().kind, damage);
            report_.cut_off = fmt::format("{}; its last {} bytes are left out", damage, tail_bytes);
            return {};
        }
        if (!*has_next) break;
        if (auto taken = take_command(words); !taken) return taken;
    }
    return commands.is_cut_off() ? note_cut(path, commands.position(), bytes.size(), is_last)
                                 : Result<void>();
}

/// A crash can cut off only the last file. An earlier one has lost commands on which later ones build.
Result<void> RedisImport::note_cut(const std::string& path, size_t at, size_t size, bool is_last) {
    const std::string cut = fmt::format("{} ends within the command or transaction at byte {}", path, at);
    if (!is_last)
        return fail(ErrorKind::corrupt, fmt::format("{}, but is not the last file. Restore it, or accept the "
                                                    "loss by truncating it to {} bytes",
                                                    cut, at));
    if (refuses_truncation_)
        return fail(ErrorKind::corrupt, cut + ". Set `aof-load-truncated yes` to load what comes before");
    report_.cut_off = fmt::format("{}, which is left out ({} bytes)", cut, size - at);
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

Result<void> RedisImport::find_flushes(const std::vector<std::string>& paths) {
    for_each_command_in_database(paths, std::bind_front(&LoggedFlushes::find_flush, &flushes_));
    if (!flushes_.has_flushes()) return {};
    std::string link;
    for_each_command_in_database(paths, [&](const auto& words, unsigned db, uint64_t position) {
        if (link.empty() && flushes_.links_flushed_data(words, db, position)) link = words[0];
    });
    if (link.empty()) return {};
    flushes_ = {};
    // A resumed import would find its own keys. It has passed this check at its start.
    const auto keys = done_before_ == 0 ? describe_keys_() : "";
    if (!keys) return fail(keys.error());
    if (keys->empty()) return {};
    return fail(
        ErrorKind::exists,
        fmt::format("the target has {}, which a logged FLUSHDB may delete. It can't be skipped, because "
                    "an earlier {} links its database to another. Run BGREWRITEAOF on Redis, or import a "
                    "dump.rdb",
                    *keys, link));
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
    if (word_is(words[0], "select") && words.size() == 2) {
        logged_db_ = parse_digits<unsigned>(words[1]).value_or(0);
        return select(parse_integer(words[1]).value_or(-1));
    }
    scripts_.expand(words);
    if (!flushes_.filter(words, logged_db_, report_.commands)) {
        (void)is_to_be_sent();
        return {};
    }
    const LoggedCommand form = to_client_form(words, source_version_);
    if (form == LoggedCommand::lacking_type)
        report_.left_out.add(LeftOutItem::unsupported_command(words[0], words[1]));
    if (const std::string type = lacking_type_made_by(words); !type.empty()) {
        report_.left_out.add(LeftOutItem::unsupported_key(words[1], type));
        words = {"DEL", words[1]};  // it may replace a value that Torc has
    }
    const bool is_new = is_to_be_sent();
    if (form == LoggedCommand::runs && changes_index(words[0]))
        return is_new ? change_index(words).transform([](bool) {}) : Result<void>();
    const Result<bool> is_kept = dropped_ ? dropped_->filter(words, report_.commands) : true;
    if (!is_kept) return fail(is_kept.error());
    if (!*is_kept) return {};
    if (deferred_) deferred_->defer(words);
    return is_new && form == LoggedCommand::runs ? send_command(words) : Result<void>();
}

/// Renaming or copying a key that was left out leaves out its new name, too.
Result<void> RedisImport::send_command(const std::vector<std::string_view>& words) {
    const auto name = [&](size_t at) { return dropped_ ? dropped_->original_name(words[at]) : words[at]; };
    if (report_.left_out.keys() == 0 || !renames_or_copies(words) || !report_.left_out.has_key(name(1)))
        return to_.send(words);
    const auto exists = to_.ask({"EXISTS", words[1]});  // the name may have been used again
    if (!exists) return fail(exists.error());
    if (*exists != ":0\r\n") return to_.send(words);
    report_.left_out.add(LeftOutItem::unsupported_key(name(2), words[0]));
    return to_.send({"DEL", words[2]});
}

}  // namespace torc
