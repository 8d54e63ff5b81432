#include "import/deferred_expiry.h"

#include <vector>

#include "base/ascii.h"
#include "resp/number.h"

namespace torc {
namespace {

constexpr int64_t kShiftMs = int64_t{1} << 52;
constexpr int64_t kLatestShiftedMs = int64_t{1} << 43;  // the year 2248

/// Of the word that is a time since 1970; 0: there's none.
size_t place_of_time(std::span<const std::string_view> words) {
    const auto option = [&](std::string_view name) {
        size_t at = 3;
        while (at < words.size() && !word_is(words[at], name)) ++at;
        return at;
    };
    if (word_is(words[0], "pexpireat")) return 2;
    if (word_is(words[0], "restore")) return option("absttl") < words.size() ? 2 : 0;
    return word_is(words[0], "set") && option("pxat") + 1 < words.size() ? option("pxat") + 1 : 0;
}

}  // namespace

int64_t DeferredExpiry::defer(std::string_view key, int64_t at_ms) {
    if (at_ms <= 0 || at_ms > kLatestShiftedMs) return at_ms;
    keys_.emplace(key);
    return at_ms + kShiftMs;
}

void DeferredExpiry::defer(std::span<std::string_view> words) {
    if (words.size() < 3) return;
    if (word_is(words[0], "rename") || word_is(words[0], "renamenx") || word_is(words[0], "copy"))
        keys_.emplace(words[2]);
    const size_t place = place_of_time(words);
    if (const auto at_ms = place != 0 ? parse_integer(words[place]) : std::nullopt)
        words[place] = word_ = std::to_string(defer(words[1], *at_ms));
}

Result<void> DeferredExpiry::restore(CommandPipe& server) const {
    if (keys_.empty()) return {};
    const auto info = server.ask({"INFO", "keyspace"});
    if (!info) return fail(info.error());
    // A node of a cluster may have no key itself.
    Result<void> done = restore_in(server, "0");
    constexpr std::string_view kLine = "\ndb";
    for (size_t at = info->find(kLine); done && at != std::string::npos; at = info->find(kLine, at)) {
        at += kLine.size();
        const std::string db = info->substr(at, info->find(':', at) - at);
        if (db != "0") done = restore_in(server, db);
    }
    return done;
}

Result<void> DeferredExpiry::restore_in(CommandPipe& server, std::string_view db) const {
    if (const auto chosen = server.ask({"SELECT", db}); !chosen) return fail(chosen.error());
    std::vector<int64_t> times;
    server.on_reply([&times](std::string_view reply) {
        times.push_back(parse_integer(reply.substr(1, reply.size() - 3)).value_or(0));
    });
    Result<void> done;
    for (auto key = keys_.begin(); done && key != keys_.end(); ++key)
        done = server.send({"PEXPIRETIME", *key});
    if (done) done = server.flush();
    server.on_reply({});
    auto time = times.begin();
    for (auto key = keys_.begin(); done && key != keys_.end(); ++key, ++time)
        if (*time > kShiftMs && *time <= kShiftMs + kLatestShiftedMs)
            done = server.send({"PEXPIREAT", *key, std::to_string(*time - kShiftMs)});
    return done ? server.flush() : done;
}

}  // namespace torc
