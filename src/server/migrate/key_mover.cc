#include "server/migrate/key_mover.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "base/random/secure_random.h"
#include "rdb/back_lengths.h"
#include "rdb/value_pieces.h"

namespace torc {
namespace {
namespace key_mover_cc {

using Failure = CommandPipe::Answers::Failure;

constexpr size_t kKeysPerBatch = 32;  // their payloads are in memory at once
constexpr size_t kDefaultMaxBulkBytes = 512 << 20;
constexpr unsigned kMaxTransfers = 5;
constexpr std::chrono::milliseconds kLeasePoll{5};
/// This node answers in the end, though CLIENT PAUSE may delay that.
constexpr std::chrono::hours kLongestStep{24};

/// True if the target may still take a RESTORE: it lacks a command, imports the slot, or can't rename the
/// value.
bool refuses_only_pieces(const Error& error) {
    const std::string& text = error.message;
    return text.starts_with("NOPERM") || text.starts_with("ERR unknown command") ||
           text.starts_with("MOVED") || text.contains("renamed on a cluster");
}

}  // namespace key_mover_cc
}  // namespace

KeyMover::KeyMover(const MigrateRequest& request, Source source, TargetPool& targets)
    : request_(request),
      source_(source),
      targets_(targets),
      token_(fmt::format("{}{}", kPiecesTokenPrefix, secure_random_seed())),
      timeout_(std::to_string(request.timeout_ms)) {}

std::string KeyMover::run() {
    source_.commands.add({"SELECT", std::to_string(source_.db)});
    const std::vector<ReplyTree> selected = run_steps();
    std::span<const std::string> rest = request_.keys;
    if (selected.empty() || selected.front().kind == '-') rest = {};
    while (!rest.empty() && !target_has_failed_) {
        const size_t count = std::min(rest.size(), key_mover_cc::kKeysPerBatch);
        move_batch(rest.first(count));
        rest = rest.subspan(count);
    }
    if (target_) targets_.keep(std::move(*target_));
    if (!error_.empty()) return fmt::format("-{}\r\n", error_);
    return found_any_ ? "+OK\r\n" : "+NOKEY\r\n";
}

void KeyMover::move_batch(std::span<const std::string> names) {
    std::vector<Key> keys;
    keys.reserve(names.size());
    for (const std::string& name : names) keys.push_back({name});
    move_keys(std::move(keys));
    for (const Key& key : std::exchange(large_keys_, {})) move_keys({key});
}

void KeyMover::move_keys(std::vector<Key> keys) {
    while (!keys.empty()) {
        keys = run_round(std::move(keys));
        for (const std::string_view name : std::exchange(to_release_, {}))
            add_step({"RELEASE", name, token_});
        // A lease that can't be released ends by itself.
        (void)source_.commands.exchange(key_mover_cc::kLongestStep);
    }
}

std::vector<KeyMover::Key> KeyMover::run_round(std::vector<Key> keys) {
    using namespace key_mover_cc;
    for (const Key& key : keys) {
        if (key.goes_whole)
            add_step({"TAKE", key.name, token_, key.digest, timeout_, "WHOLE"});
        else
            add_step({"TAKE", key.name, token_, key.digest, timeout_});
    }
    std::vector<ReplyTree> replies = run_steps();
    for (ReplyTree& taken : replies) fit_to_target(taken);
    std::vector<Key> sent, again;
    for (size_t i = 0; i < replies.size(); ++i) {
        const ReplyTree& taken = replies[i];
        if (taken.is_null || taken.kind == ':') continue;
        const bool is_leased = taken.kind == '+' && taken.text == kTakeLeased;
        const bool is_large = taken.items.size() == 3 && taken.items[2].text.empty();
        if (is_large && keys.size() > 1)
            large_keys_.push_back(std::move(keys[i]));
        else if (is_large && transfer_pieces(keys[i], taken))
            return keys;
        else if (is_leased && waited_for_leases_.count() < request_.timeout_ms)
            again.push_back(std::move(keys[i]));
        else if (is_leased)
            note_error("TRYAGAIN another MIGRATE is moving this key");
        else if (!is_large && taken.kind != '-' && add_transfer(keys[i], taken))
            sent.push_back(std::move(keys[i]));
        else
            to_release_.push_back(keys[i].name);
    }
    if (!sent.empty()) {
        finish_transfers(sent, again);
    } else if (!again.empty()) {
        std::this_thread::sleep_for(kLeasePoll);
        waited_for_leases_ += kLeasePoll;
    }
    return again;
}

void KeyMover::fit_to_target(ReplyTree& taken) {
    if (taken.items.size() != 3) return;
    auto shorter = with_back_lengths(taken.items[2].text, BackLengths::shorter);
    if (!shorter || !has_target()) return;
    const auto info = ask_target({PieceWriter::Words{"INFO", "server"}});
    if (info && back_lengths_read_by(info->front().text) == BackLengths::shorter)
        taken.items[2].text = std::move(*shorter);
}

bool KeyMover::begin_transfer(Key& key) {
    found_any_ = true;
    if (!has_target()) return false;
    if (key.transfers++ < key_mover_cc::kMaxTransfers) return true;
    note_error(fmt::format("TRYAGAIN the key changed during each transfer. It stays here{}",
                           key.is_on_target ? ", and the target has an older value" : ""));
    return false;
}

PieceWriter::Words KeyMover::restore_command(const Key& key, const ReplyTree& taken) const {
    PieceWriter::Words words = {source_.is_cluster ? "RESTORE-ASKING" : "RESTORE", key.name,
                                taken.items[1].text, taken.items[2].text};
    if (request_.replaces || key.is_on_target) words.emplace_back("REPLACE");
    return words;
}

bool KeyMover::add_transfer(Key& key, const ReplyTree& taken) {
    key.is_gone = taken.items.size() != 3;
    if (key.is_gone) {
        if (!key.is_on_target || !target_) return false;
        target_->commands.add({"DEL", key.name});
        return true;
    }
    if (!begin_transfer(key) || !target_) return false;
    target_->commands.add(restore_command(key, taken));
    key.digest = taken.items[0].text;
    key.is_on_target = true;
    return true;
}

void KeyMover::finish_transfers(std::vector<Key>& sent, std::vector<Key>& again) {
    if (!target_) return;
    const auto answers = target_->commands.exchange(ServerSocket::Time(request_.timeout_ms));
    for (size_t i = 0; i < sent.size(); ++i) {
        const bool is_answered = i < answers.replies.size();
        const bool is_taken = is_answered && answers.replies[i].kind == (sent[i].is_gone ? ':' : '+');
        if (!is_taken) note_error(is_answered ? target_error(answers.replies[i]) : link_error(answers));
        if (sent[i].is_gone) continue;
        if (is_taken && !request_.copies)
            again.push_back(std::move(sent[i]));
        else
            to_release_.push_back(sent[i].name);
    }
    if (answers.failure == key_mover_cc::Failure::none) return;
    target_.reset();
    target_has_failed_ = true;
}

bool KeyMover::try_transfer_whole(Key& key) {
    add_step({"TAKE", key.name, token_, "", timeout_, "WHOLE"});
    auto answers = source_.commands.exchange(key_mover_cc::kLongestStep);
    if (answers.replies.empty() || answers.replies.front().items.size() != 3) return false;
    ReplyTree& taken = answers.replies.front();
    fit_to_target(taken);
    if (taken.items[2].text.size() > key_mover_cc::kDefaultMaxBulkBytes) return false;
    const auto restored = ask_target({restore_command(key, taken)});
    if (!restored || restored->front().kind != '+') return false;
    key.digest = taken.items[0].text;
    key.is_on_target = key.goes_whole = true;
    return true;
}

bool KeyMover::transfer_pieces(Key& key, const ReplyTree& taken) {
    if (!begin_transfer(key)) return false;
    const auto info = ask_target({PieceWriter::Words{"INFO", "cluster"}});
    if (!info) return false;
    const bool is_cluster = is_cluster_info(info->front().text);
    // A cluster restores larger values than it renames, and Redis renames nothing in a slot that it imports.
    const bool tries_whole = is_cluster && key.transfers == 1;
    if (tries_whole && try_transfer_whole(key)) return !request_.copies;
    PieceWriter writer([this](const auto& commands) { return ask_target(commands); }, key.name,
                       {.replaces = request_.replaces || key.is_on_target, .is_cluster = is_cluster});
    const Result<bool> is_copied = copy_pieces(key, taken, writer);
    key.goes_whole = !is_copied && !tries_whole && key_mover_cc::refuses_only_pieces(is_copied.error());
    if (!is_copied && !key.goes_whole) {
        const Error& error = is_copied.error();
        note_error(error.kind == ErrorKind::refused ? target_error({'-', false, error.message, {}})
                                                    : error.message);
    }
    if (!is_copied || !*is_copied) {
        writer.abandon();
        key.digest = "torn";  // no value has this digest, so the next TAKE holds the key's writers back
        if (!is_copied) return key.goes_whole;
        // Fields expire even then. A copy may be out of date, so one payload is enough for its last attempt.
        key.goes_whole = request_.copies && key.transfers + 1 == key_mover_cc::kMaxTransfers;
        return true;
    }
    key.digest = taken.items[0].text;
    key.is_on_target = true;
    return !request_.copies;
}

Result<bool> KeyMover::copy_pieces(const Key& key, const ReplyTree& taken, PieceWriter& writer) {
    const auto began = std::chrono::steady_clock::now();
    Result<void> written = writer.begin();
    if (!written) return fail(written.error());
    std::string cursor = "0", digest, stored;
    // After an error the rest is still read, since pieces of different values needn't fit together.
    do {
        add_step({"PIECE", key.name, token_, cursor, timeout_});
        const std::vector<ReplyTree> replies = run_steps();
        if (replies.empty() || replies.front().kind == '-' || target_has_failed_)
            return fail(ErrorKind::io, error_);
        const std::vector<ReplyTree>& piece = replies.front().items;
        if (piece.size() != 3) return false;
        cursor = piece[0].text;
        digest = digest_with_piece(digest, piece[2].text);
        if (piece[1].number() != 0)
            stored += piece[2].text;
        else if (written)
            written = writer.add(piece[2].text);
    } while (cursor != "0");
    if (!taken.items[0].text.starts_with(digest)) return false;
    if (!stored.empty())
        written = send_value_pieces({type_by_layout(stored), stored},
                                    [&](std::string_view commands) { return writer.add(commands); });
    if (!written) return fail(written.error());
    const int64_t ttl_ms = taken.items[1].number();
    const int64_t passed_ms = (std::chrono::steady_clock::now() - began) / std::chrono::milliseconds(1);
    if (ttl_ms != 0 && ttl_ms <= passed_ms) return false;
    written = ttl_ms == 0 ? writer.finish({"PERSIST"})
                          : writer.finish({"PEXPIRE", std::to_string(ttl_ms - passed_ms)});
    if (!written) return fail(written.error());
    return true;
}

/// Notes a failure of the link.
Result<std::vector<ReplyTree>> KeyMover::ask_target(const std::vector<PieceWriter::Words>& commands) {
    if (!target_) return fail(ErrorKind::io, error_);
    for (const PieceWriter::Words& words : commands) target_->commands.add(words);
    auto answers = target_->commands.exchange(ServerSocket::Time(request_.timeout_ms));
    if (answers.failure == key_mover_cc::Failure::none) return std::move(answers.replies);
    note_error(link_error(answers));
    target_.reset();
    target_has_failed_ = true;
    return fail(ErrorKind::io, error_);
}

/// Connects when the first key is found, as Redis does.
bool KeyMover::has_target() {
    if (target_ || target_has_failed_) return !target_has_failed_;
    auto opened = targets_.open(request_);
    // With REPLACE, the key would be restored onto itself and then deleted.
    if (opened && opened->has_own_data && request_.target_db == source_.db)
        opened = std::unexpected(
            "ERR the target is this server or a node of its cluster, so it has the key already");
    if (opened)
        target_.emplace(std::move(*opened));
    else
        note_error(std::move(opened.error()));
    target_has_failed_ = !target_;
    return !target_has_failed_;
}

void KeyMover::add_step(std::initializer_list<std::string_view> words) {
    std::vector<std::string_view> all;
    if (!source_.write_level.empty()) all = {"TORC.WITH", "W", source_.write_level};
    all.emplace_back("TORC.MIGRATE");
    all.insert(all.end(), words.begin(), words.end());
    source_.commands.add(all);
}

/// Notes the errors among the replies. Returns fewer replies than steps if the connection has ended.
std::vector<ReplyTree> KeyMover::run_steps() {
    auto answers = source_.commands.exchange(key_mover_cc::kLongestStep);
    for (const ReplyTree& reply : answers.replies)
        if (reply.kind == '-') note_error(reply.text);
    if (answers.failure != key_mover_cc::Failure::none)
        note_error("IOERR the migration was interrupted. Each key is here, on the target, or on both");
    return std::move(answers.replies);
}

void KeyMover::note_error(std::string error) {
    if (error_.empty()) error_ = std::move(error);
}

}  // namespace torc
