#include "tools/restore/key_batch.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "base/hashing/hash.h"
#include "import/collection_commands.h"
#include "import/piece_writer.h"
#include "rdb/dump_payload.h"
#include "rdb/value_pieces.h"
#include "resp/command_text.h"

namespace torc {
namespace {

using TargetWords = ClusterConnection::Words;

constexpr const char* kLeftUnfinished = "an earlier restore left it unfinished; delete it or use --replace";

/// Returns the value if it should be built by commands, since RESTORE takes several times its size in memory.
std::optional<LargeCollection> piecewise_value(ClusterConnection& link, unsigned db, const KeyBatch::Key& key,
                                               bool is_cluster) {
    constexpr size_t kMinBytes = 2 << 20, kMaxCompression = 100;
    const KeyBatch::Value& value = key.value;
    if (value.is_string) return std::nullopt;
    if (is_cluster)
        return large_collection_in(value.bytes, key.name,
                                   [&](const TargetWords& words) { return link.run_once(db, words); });
    if (value.bytes.size() < kMinBytes / kMaxCompression) return std::nullopt;
    auto restored = read_payload(value.bytes);
    if (!restored) return std::nullopt;
    size_t bytes = restored->bytes.size();
    for (const std::string& element : restored->elements) bytes += element.size() + sizeof(std::string);
    if (bytes < kMinBytes) return std::nullopt;
    return LargeCollection{*std::move(restored)};
}

Result<void> add_pieces(PieceWriter& writer, const LargeCollection& value) {
    if (value.elements.empty())
        return send_value_pieces({value.type, value.bytes},
                                 [&](std::string_view piece) { return writer.add(piece); });
    const auto add_without_key = [&](TargetWords words) {
        words.erase(words.begin() + 1);
        std::string command;
        append_command(command, words);
        return writer.add(command);
    };
    return send_collection(add_without_key, {}, value, kNoExpiry);
}

/// For a single server. Returns false, with the key unchanged, if the server has refused a piece. It may
/// still take RESTORE, which needs fewer permissions and is safe to retry.
Result<bool> write_under_draft_name(ClusterConnection& link, unsigned db, const KeyBatch::Key& key,
                                    const LargeCollection& value, bool replaces, RestoreReport& report) {
    // This waits for a server that is loading, and finds the mark that an earlier release may have left.
    const std::string mark = std::string(key.name).append(kUnfinishedSuffix);
    const auto marks = link.call(db, {"EXISTS", mark});
    const bool is_marked = marks && marks->number() != 0;
    PieceWriter writer([&](const auto& commands) { return link.ask_once(db, commands); }, key.name,
                       {.replaces = replaces});
    const int64_t at_ms = key.value.expire_at_ms;
    Result<void> written = marks ? writer.begin() : Result<void>(fail(marks.error()));
    if (written) written = add_pieces(writer, value);
    if (written)
        written = at_ms == kNoExpiry ? writer.finish({"PERSIST"})
                                     : writer.finish({"PEXPIREAT", std::to_string(at_ms)});
    if (written && is_marked) written = link.run_once(db, {"DEL", mark});
    if (!written) {
        if (written.error().kind != ErrorKind::refused) return fail(written.error());
        writer.abandon();
        if (!written.error().message.starts_with("BUSYKEY")) return false;
    }
    if (!written && is_marked)
        report.refused.add(db, key.name, kLeftUnfinished);  // clients may have written it since
    else
        (written ? report.written : report.kept).add(db, key.name);
    return true;
}

/// Runs the commands of send_collection() so that they only add to a key, which clients may be writing too.
class AddingWriter {
  public:
    /// `resumes`: the key has pieces from an interrupted restore of the same value.
    AddingWriter(ClusterConnection& link, unsigned db, bool resumes)
        : link_(link), db_(db), resumes_(resumes) {}

    Result<void> operator()(TargetWords words) {
        const std::string_view command = words[0];
        if (command == "DEL" || (command == "RESTORE" && resumes_)) return {};
        if (command == "HSET") return add_fields(words);
        if (command == "HPEXPIREAT" && fields_of_clients_.contains(words.back())) return {};
        if (command == "ZADD") words.insert(words.begin() + 2, "NX");
        if (command == "PEXPIREAT") words.emplace_back("NX");
        if (resumes_ && (command == "RPUSH" || command == "XADD")) return append_if_missing(words);
        return link_.run_once(db_, words);
    }

  private:
    Result<void> add_fields(const TargetWords& hset) {
        const std::string count = std::to_string(hset.size() / 2 - 1);
        TargetWords all_or_none = {"HSETEX", hset[1], "FNX", "FIELDS", count}, read = {"HMGET", hset[1]};
        all_or_none.insert(all_or_none.end(), hset.begin() + 2, hset.end());
        const auto added = link_.ask(db_, all_or_none);
        if (!added) return fail(added.error());
        if (added->starts_with(":1")) return {};
        std::vector<TargetWords> commands;
        for (size_t i = 2; i < hset.size(); i += 2) {
            commands.push_back({"HSETNX", hset[1], hset[i], hset[i + 1]});
            read.push_back(hset[i]);
        }
        const auto replies = link_.ask_all(db_, commands);
        if (!replies) return fail(replies.error());
        for (const std::string& reply : *replies)
            if (reply.starts_with('-')) return fail(ErrorKind::refused, std::string(error_text_of(reply)));
        const auto values = link_.call(db_, read);
        if (!values) return fail(values.error());
        for (size_t i = 0; i < std::min(commands.size(), values->items.size()); ++i)
            if (values->items[i].text != commands[i][3]) fields_of_clients_.insert(commands[i][2]);
        return {};
    }

    Result<void> append_if_missing(const TargetWords& words) {
        const bool is_list = words[0] == "RPUSH";
        const auto elements = std::span(words).subspan(2);
        const size_t first = std::exchange(list_length_, list_length_ + elements.size());
        const auto found = is_list ? link_.call(db_, {"LRANGE", words[1], std::to_string(first),
                                                      std::to_string(list_length_ - 1)})
                                   : link_.call(db_, {"XRANGE", words[1], words[2], words[2]});
        if (!found) return fail(found.error());
        resumes_ = !found->items.empty();
        if (!resumes_) return link_.run_once(db_, words);
        if (is_list && !std::ranges::equal(found->items, elements, {}, &ReplyTree::text))
            return fail(ErrorKind::refused, "a client has changed the list");
        return {};
    }

    ClusterConnection& link_;
    const unsigned db_;
    bool resumes_;
    size_t list_length_ = 0;                        // of the pieces that have been compared
    std::set<std::string_view> fields_of_clients_;  // views of the restored value
};

/// For a cluster. Returns true unless it fails.
Result<bool> write_in_place(ClusterConnection& link, unsigned db, const KeyBatch::Key& key,
                            const LargeCollection& value, bool replaces, RestoreReport& report) {
    const std::string mark = std::string(key.name).append(kUnfinishedSuffix);
    const std::string digest = std::to_string(hash64(key.value.bytes, 0));
    const auto exists = link.call(db, {"EXISTS", key.name});
    if (!exists) return fail(exists.error());
    const auto is_unfinished = link.call(db, {"EXISTS", mark});
    if (!is_unfinished) return fail(is_unfinished.error());
    const bool resumes = exists->number() != 0 && !replaces;
    if (resumes && is_unfinished->number() == 0) {
        report.kept.add(db, key.name);
        return true;
    }
    const auto marked = link.call(db, resumes ? TargetWords{"GET", mark} : TargetWords{"SET", mark, digest});
    if (!marked) return fail(marked.error());
    const auto run = [&](const TargetWords& words) { return link.run_once(db, words); };
    const CommandSink sink = replaces ? CommandSink(run) : CommandSink(AddingWriter(link, db, resumes));
    const Result<void> sent = resumes && marked->text != digest
                                  ? fail(ErrorKind::refused, "that restore had another value")
                                  : send_collection(sink, key.name, value, key.value.expire_at_ms);
    const bool is_replaced = !sent && !replaces && sent.error().message.contains("WRONGTYPE");
    if (!sent && !is_replaced) {
        if (!resumes || sent.error().kind != ErrorKind::refused) return fail(sent.error());
        report.refused.add(db, key.name, std::string(kLeftUnfinished) + ": " + sent.error().message);
        return true;
    }
    if (const auto unmarked = link.call(db, {"DEL", mark}); !unmarked) return fail(unmarked.error());
    (sent ? report.written : report.kept).add(db, key.name);
    return true;
}

/// `times` keeps the digits that the result views.
TargetWords command_for(const KeyBatch::Key& key, bool replaces, std::deque<std::string>& times) {
    constexpr size_t kMaxWords = 6;
    const bool expires = key.value.expire_at_ms != kNoExpiry;
    std::string_view at_ms = "0";
    if (expires) at_ms = times.emplace_back(std::to_string(key.value.expire_at_ms));
    TargetWords words;
    words.reserve(kMaxWords);
    if (key.value.is_string) {
        words.insert(words.end(), {"SET", key.name, key.value.bytes});
        if (expires) words.insert(words.end(), {"PXAT", at_ms});
        if (!replaces) words.emplace_back("NX");
    } else {
        words.insert(words.end(), {"RESTORE", key.name, at_ms, key.value.bytes, "ABSTTL"});
        if (replaces) words.emplace_back("REPLACE");
    }
    return words;
}

/// The elements of a hash, set or sorted set in an order that doesn't depend on the server.
auto sorted_elements(const RestoredValue& value) {
    const size_t words = value.type == ValueType::hash ? 2 : 1;
    std::vector<std::tuple<std::string_view, std::string_view, double, int64_t>> elements;
    elements.reserve(value.elements.size() / words);
    for (size_t i = 0; i < value.elements.size() / words; ++i)
        elements.emplace_back(value.elements[i * words], value.elements[i * words + words - 1],
                              value.scores.empty() ? 0 : value.scores[i],
                              value.fields_expire_at.empty() ? kNoExpiry : value.fields_expire_at[i]);
    if (value.type != ValueType::list) std::ranges::sort(elements);
    return elements;
}

bool is_same_value(const KeyBatch::Value& past, std::string_view payload) {
    if (!past.is_string && past.bytes == payload) return true;
    if (!payload_is_intact(payload)) return false;
    const auto theirs = read_payload(payload);
    if (!theirs) return false;
    if (past.is_string) return theirs->type == ValueType::string && theirs->bytes == past.bytes;
    const auto ours = read_payload(past.bytes);
    return ours && ours->type == theirs->type && ours->bytes == theirs->bytes &&
           sorted_elements(*ours) == sorted_elements(*theirs);
}

}  // namespace

Result<RestoreReport> write_batch(ClusterConnection& link, const KeyBatch& batch, const WriteRules& rules,
                                  bool is_cluster) {
    RestoreReport report;
    std::deque<std::string> times;
    std::vector<TargetWords> commands;
    commands.reserve(batch.keys.size());
    for (const KeyBatch::Key& key : batch.keys) {
        const auto large = piecewise_value(link, batch.db, key, is_cluster);
        Result<bool> is_done = false;
        if (large)
            is_done = (is_cluster ? write_in_place : write_under_draft_name)(link, batch.db, key, *large,
                                                                             rules.replaces, report);
        if (!is_done) return fail(is_done.error());
        if (!*is_done) commands.push_back(command_for(key, rules.replaces, times));
    }
    const auto replies = link.ask_all(batch.db, commands);
    if (!replies) return fail(replies.error());
    for (size_t i = 0; i < commands.size(); ++i) {
        const std::string& reply = (*replies)[i];
        const std::string_view name = commands[i][1];
        if (reply.starts_with('+'))
            report.written.add(batch.db, name);
        else if (!reply.starts_with('-') || reply.starts_with("-BUSYKEY"))
            report.kept.add(batch.db, name);
        else
            report.refused.add(batch.db, name, error_text_of(reply));
    }
    return report;
}

Result<RestoreReport> compare_batch(ClusterConnection& link, const KeyBatch& batch, const WriteRules& rules) {
    constexpr size_t kDumpedAtOnce = 128;  // the target's values may be much larger than ours
    RestoreReport report;
    for (size_t first = 0; first < batch.keys.size(); first += kDumpedAtOnce) {
        const size_t count = std::min(kDumpedAtOnce, batch.keys.size() - first);
        std::vector<TargetWords> commands;
        commands.reserve(2 * count);
        for (size_t i = 0; i < count; ++i) {
            commands.push_back({"DUMP", batch.keys[first + i].name});
            commands.push_back({"PEXPIRETIME", batch.keys[first + i].name});
        }
        const auto replies = link.ask_all(batch.db, commands);
        if (!replies) return fail(replies.error());
        for (size_t i = 0; i < count; ++i) {
            const KeyBatch::Key& key = batch.keys[first + i];
            const ReplyTree dumped = reply_tree((*replies)[2 * i]),
                            expiry = reply_tree((*replies)[2 * i + 1]);
            if (dumped.kind == '-' || expiry.kind == '-')
                report.refused.add(batch.db, key.name, dumped.kind == '-' ? dumped.text : expiry.text);
            else if (dumped.is_null)
                report.written.add(batch.db, key.name);
            else if (expiry.number() == key.value.expire_at_ms && is_same_value(key.value, dumped.text))
                report.unchanged.add(batch.db, key.name);
            else
                (rules.replaces ? report.replaced : report.kept).add(batch.db, key.name);
        }
    }
    return report;
}

}  // namespace torc
