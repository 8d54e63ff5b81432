#include "import/piece_writer.h"

#include <fmt/format.h>

#include <deque>
#include <span>
#include <utility>

#include "base/random/secure_random.h"
#include "rdb/value_pieces.h"

namespace torc {
namespace {

constexpr std::string_view kUnfinishedKeyTtlMs = "600000";
constexpr const char* kPieceKeyIsBusy = "BUSYKEY Target key name already exists.";

}  // namespace

PieceWriter::PieceWriter(Exchange exchange, std::string_view key, Options options)
    : exchange_(std::move(exchange)),
      options_(options),
      key_(key),
      unfinished_key_(options.is_cluster ? key_
                                         : fmt::format("{}:torc-partial-{:x}", key, secure_random_seed())) {}

Result<void> PieceWriter::begin() {
    // RESTORE looks at the key before it refuses these arguments. Torc's also notices a MIGRATE in the
    // opposite direction, after which both sides would delete the key.
    Words probe = {"RESTORE", key_, "-1", ""};
    if (options_.replaces) probe.emplace_back("REPLACE");
    const auto replies = transact({probe});
    if (!replies) return fail(replies.error());
    if (!replies->front().is_error("ERR")) return fail(ErrorKind::refused, replies->front().text);
    if (!options_.is_cluster || !options_.replaces) return {};
    if (const auto deleted = transact({Words{"UNLINK", key_}}); !deleted) return fail(deleted.error());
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
    std::vector<Words> commands = {std::move(expiry)};
    if (!options_.is_cluster)
        commands.push_back({options_.replaces ? "RENAME" : "RENAMENX", unfinished_key_, key_});
    const auto last = change(std::move(commands));
    if (!last) return fail(last.error());
    if (last->text == "0") return fail(ErrorKind::refused, kPieceKeyIsBusy);
    has_created_ = false;
    return {};
}

void PieceWriter::abandon() {
    if (!std::exchange(has_created_, false)) return;
    if (!watch_own_key()) return;
    // Redis takes no transaction while it is out of memory.
    std::vector<Words> commands = {Words{"UNLINK", unfinished_key_}};
    if (options_.is_cluster) commands.insert(commands.begin(), {Words{"UNWATCH"}, Words{"ASKING"}});
    (void)exchange_(commands);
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
    return {};
}

Result<void> PieceWriter::watch_own_key() {
    if (!options_.is_cluster) return {};
    const auto replies =
        exchange_({Words{"ASKING"}, Words{"WATCH", key_}, Words{"ASKING"}, Words{"PEXPIRETIME", key_}});
    if (!replies) return fail(replies.error());
    const ReplyTree& reply = (*replies)[1].kind == '-' ? (*replies)[1] : replies->back();
    if (reply.kind == ':' && (reply.text == "-2" || reply.text == own_expiry_)) return {};
    (void)exchange_({Words{"UNWATCH"}});
    return fail(ErrorKind::refused, reply.kind == '-' ? reply.text : kPieceKeyIsBusy);
}

Result<ReplyTree> PieceWriter::change(std::vector<Words> commands) {
    if (const auto watched = watch_own_key(); !watched) return fail(watched.error());
    commands.insert(commands.begin(), Words{"EXISTS", unfinished_key_});
    const size_t last = commands.size() - 1;
    if (options_.is_cluster) commands.push_back(Words{"PEXPIRETIME", key_});
    const auto replies = transact(std::move(commands));
    if (!replies) return fail(replies.error());
    if (options_.is_cluster) own_expiry_ = replies->back().text;
    const bool existed = replies->front().number() != 0;
    if (existed && !has_created_) return fail(ErrorKind::refused, kPieceKeyIsBusy);
    if (!existed && has_created_)
        return fail(ErrorKind::refused, "ERR the key was evicted or deleted before it was complete");
    has_created_ = true;
    for (const ReplyTree& reply : *replies) {
        if (reply.kind == '-') return fail(ErrorKind::refused, reply.text);
        if (reply.is_null) return fail(ErrorKind::refused, "ERR a piece of the value was ignored");
    }
    return (*replies)[last];
}

Result<std::vector<ReplyTree>> PieceWriter::transact(std::vector<Words> commands) {
    const size_t count = commands.size();
    commands.insert(commands.begin(), Words{"MULTI"});
    if (options_.is_cluster) commands.insert(commands.begin(), Words{"ASKING"});
    commands.push_back({"EXEC"});
    auto replies = exchange_(commands);
    if (!replies) return replies;
    // ASKING matters only for a slot that is being imported, and there the next error tells.
    for (const ReplyTree& reply : std::span(*replies).subspan(options_.is_cluster ? 1 : 0))
        if (reply.kind == '-') return fail(ErrorKind::refused, reply.text);
    if (replies->back().items.size() != count)
        return fail(ErrorKind::refused, "ERR the transaction did not run");
    return std::move(replies->back().items);
}

}  // namespace torc
