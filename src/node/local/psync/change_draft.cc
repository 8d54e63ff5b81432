#include "node/local/psync/change_draft.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <vector>

#include "rdb/back_lengths.h"
#include "rdb/dump_payload.h"
#include "rdb/expiring_fields.h"
#include "rdb/portable_payload.h"
#include "rdb/stream_payload.h"
#include "rdb/value_pieces.h"
#include "resp/command_text.h"
#include "resp/optional_command.h"
#include "resp/reply_tree.h"
#include "resp/wrapped_command.h"

namespace torc {
namespace {

/// Builds a stream by commands, which every replica takes.
void add_stream_in_pieces(ChangeDraft& draft, DbId db, std::string_view key, std::string_view record) {
    draft.add(db, {"DEL", key});
    (void)send_value_pieces({ValueType::stream, record}, [&](std::string_view commands) {
        while (!commands.empty()) {
            ReplyTree command;
            commands.remove_prefix(parse_reply(commands, command));
            std::vector<std::string_view> words;
            words.reserve(command.items.size() + 1);
            for (const ReplyTree& word : command.items) words.emplace_back(word.text);
            words.insert(words.begin() + 1, key);
            draft.add(db, words);
        }
        return Result<void>();
    });
}

}  // namespace

void ChangeDraft::select(DbId db) {
    if (empty())
        first_db_ = db;
    else if (db != last_db_)
        append_command(text_, {"SELECT", fmt::format("{}", db)});
    last_db_ = db;
}

void ChangeDraft::add(DbId db, std::span<const std::string_view> words) {
    select(db);
    ++commands_;
    append_command(text_, words);
}

void ChangeDraft::add(const ChangeDraft& more) {
    if (more.empty()) return;
    select(more.first_db_);
    last_db_ = more.last_db_;
    commands_ += more.commands_;
    text_ += more.text_;
}

void ChangeDraft::clear() {
    constexpr size_t kKeptBytes = 64 * 1024;
    if (text_.capacity() > kKeptBytes) std::string().swap(text_);
    text_.clear();
    commands_ = 0;
}

void ReplicaDialect::add_for_torc(ChangeDraft& draft, DbId db,
                                  std::span<const std::string_view> words) const {
    if (has_torc) draft.add(db, {"PING", wrap_command(words)});
}

void ReplicaDialect::add_field_expiry(ChangeDraft& draft, DbId db,
                                      std::span<const std::string_view> words) const {
    field_expiry ? draft.add(db, words) : draft.add(db, as_optional_command(words));
}

namespace {

constexpr size_t kMaxFieldsPerExpiry = 1000;

/// Fields with the same time share a command.
void add_field_times(const ReplicaDialect& dialect, ChangeDraft& draft, DbId db, std::string_view key,
                     std::vector<ExpiringField> fields) {
    std::ranges::sort(fields, {}, &ExpiringField::at_ms);
    const auto have_same_time = [](const auto& one, const auto& other) { return one.at_ms == other.at_ms; };
    for (const auto& same : fields | std::views::chunk_by(have_same_time)) {
        for (const auto& some : same | std::views::chunk(kMaxFieldsPerExpiry)) {
            const std::string at_ms = std::to_string(some.front().at_ms), count = std::to_string(some.size());
            std::vector<std::string_view> words = {"HPEXPIREAT", key, at_ms, "FIELDS", count};
            for (const ExpiringField& field : some) words.emplace_back(field.name);
            dialect.add_field_expiry(draft, db, words);
        }
    }
}

}  // namespace

void ReplicaDialect::add_restore(ChangeDraft& draft, DbId db, std::string_view key, int64_t expire_at_ms,
                                 std::string payload) const {
    const std::string at_ms = std::to_string(expire_at_ms == kNoExpiry ? 0 : expire_at_ms);
    const auto restore = [&](std::string_view bytes) {
        return std::array<std::string_view, 6>{"RESTORE", key, at_ms, bytes, "REPLACE", "ABSTTL"};
    };
    if (!field_expiry && has_field_expiry(payload)) {
        SplitHash hash = split_field_expiry(payload);
        draft.add(db, restore(hash.payload));
        return add_field_times(*this, draft, db, key, std::move(hash.expiring));
    }
    // Replicas may disagree on the payload's listpacks, and don't say which they can read.
    if (with_back_lengths(payload, BackLengths::shorter)) {
        add_stream_in_pieces(draft, db, key, read_payload(payload)->bytes);
        if (expire_at_ms != kNoExpiry) draft.add(db, {"PEXPIREAT", key, at_ms});
        return;
    }
    // Redis ignores a stream's extras, but Torc's second release refuses them.
    if (const size_t extras = has_torc ? 0 : stream_extras(payload).size(); extras != 0) {
        payload.resize(payload.size() - extras - kPayloadFooterBytes);
        append_payload_footer(payload);
    }
    draft.add(db, restore(payload));
}

}  // namespace torc
