#include "import/piece_writer.h"

#include <fmt/format.h>

#include <deque>
#include <utility>

#include "base/random/secure_random.h"
#include "cluster/wire/slots.h"
#include "rdb/value_pieces.h"

namespace torc {
namespace {

constexpr std::string_view kUnfinishedKeyTtlMs = "600000";
constexpr const char* kPieceKeyIsBusy = "BUSYKEY Target key name already exists.";

}  // namespace

std::string unfinished_name_of(std::string_view key, uint64_t min_id) {
    const std::string prefix = fmt::format("{}:torc-partial-", key);
    const auto name_with = [&](uint64_t id) { return fmt::format("{}{:016x}", prefix, id); };
    const uint16_t slot = key_slot(key), prefix_crc = crc16(prefix);
    if (key_slot(name_with(min_id)) == slot) return name_with(min_id);  // the key has a hash tag
    for (uint64_t id = min_id;; ++id) {
        // XOR into the next two bytes continues a CRC, so a long key is hashed only once.
        std::string digits = fmt::format("{:016x}", id);
        digits[0] = static_cast<char>(digits[0] ^ (prefix_crc >> 8));
        digits[1] = static_cast<char>(digits[1] ^ prefix_crc);
        if (crc16(digits) % kSlots == slot) return name_with(id);
    }
}

PieceWriter::PieceWriter(Exchange exchange, std::string_view key, Options options)
    : exchange_(std::move(exchange)),
      options_(options),
      key_(key),
      unfinished_key_(unfinished_name_of(key, secure_random_seed())) {}

Result<void> PieceWriter::begin() {
    // RESTORE looks at the key before it refuses these arguments. Torc's also notices a MIGRATE in the
    // opposite direction, after which both sides would delete the key.
    Words probe = {"RESTORE", key_, "-1", ""};
    if (options_.replaces) probe.emplace_back("REPLACE");
    const auto replies = transact({probe});
    if (!replies) return fail(replies.error());
    if (!replies->front().is_error("ERR")) return fail(ErrorKind::refused, replies->front().text);
    return {};
}

Result<void> PieceWriter::add(std::string_view commands) {
    unsent_ += commands;
    return unsent_.size() < kValuePieceBytes / 4 ? Result<void>() : flush();
}

Result<void> PieceWriter::finish(Words expiry) {
    if (auto flushed = flush(); !flushed) return flushed;
    if (!has_created_) return fail(ErrorKind::corrupt, "ERR the value is empty or damaged");
    expiry.insert(expiry.begin() + 1, unfinished_key_);
    const auto last = change({std::move(expiry), Words{rename_command(), unfinished_key_, key_}});
    if (!last) return fail(last.error());
    if (last->text == "0") return fail(ErrorKind::refused, kPieceKeyIsBusy);
    has_created_ = false;
    return {};
}

void PieceWriter::abandon() {
    // Redis takes no transaction while it is out of memory.
    if (std::exchange(has_created_, false)) (void)exchange_({Words{"UNLINK", unfinished_key_}});
}

Result<void> PieceWriter::flush() {
    if (unsent_.empty()) return {};
    std::deque<ReplyTree> parsed;
    std::vector<Words> commands;
    for (std::string_view rest = unsent_; !rest.empty();) {
        ReplyTree& command = parsed.emplace_back();
        rest.remove_prefix(parse_reply(rest, command));
        if (command.items.empty()) return fail(ErrorKind::corrupt, "ERR a piece of the value is malformed");
        Words& words = commands.emplace_back();
        for (const ReplyTree& word : command.items) words.emplace_back(word.text);
        words.insert(words.begin() + 1, unfinished_key_);
    }
    unsent_.clear();
    commands.push_back({"PEXPIRE", unfinished_key_, kUnfinishedKeyTtlMs});
    if (const auto last = change(std::move(commands)); !last) return fail(last.error());
    return options_.is_cluster ? check_rename() : Result<void>();
}

Result<void> PieceWriter::check_rename() {
    const auto replies = exchange_({Words{rename_command(), unfinished_key_, unfinished_key_}});
    if (!replies) return fail(replies.error());
    if (replies->front().kind == '-') return fail(ErrorKind::refused, replies->front().text);
    return {};
}

Result<ReplyTree> PieceWriter::change(std::vector<Words> commands) {
    commands.insert(commands.begin(), Words{"EXISTS", unfinished_key_});
    const auto replies = transact(std::move(commands));
    if (!replies) return fail(replies.error());
    const bool existed = replies->front().number() != 0;
    if (existed && !has_created_) return fail(ErrorKind::refused, kPieceKeyIsBusy);
    if (!existed && has_created_)
        return fail(ErrorKind::refused, "ERR the key was evicted or deleted before it was complete");
    has_created_ = true;
    for (const ReplyTree& reply : *replies) {
        if (reply.kind == '-') return fail(ErrorKind::refused, reply.text);
        if (reply.is_null) return fail(ErrorKind::refused, "ERR a piece of the value was ignored");
    }
    return replies->back();
}

Result<std::vector<ReplyTree>> PieceWriter::transact(std::vector<Words> commands) {
    const size_t count = commands.size();
    commands.insert(commands.begin(), Words{"MULTI"});
    commands.push_back({"EXEC"});
    auto replies = exchange_(commands);
    if (!replies) return replies;
    for (const ReplyTree& reply : *replies)
        if (reply.kind == '-') return fail(ErrorKind::refused, reply.text);
    if (replies->back().items.size() != count)
        return fail(ErrorKind::refused, "ERR the transaction did not run");
    return std::move(replies->back().items);
}

}  // namespace torc
