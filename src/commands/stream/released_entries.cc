// XNACK, of Redis 8.8.
#include "commands/stream/released_entries.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <vector>

#include "commands/errors.h"
#include "commands/families.h"
#include "commands/stream/group_access.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace released_entries_cc {

struct Release {
    enum class Mode : uint8_t { silent, fail, fatal } mode = Mode::fail;
    Args ids;
    std::optional<int64_t> deliveries;
    bool force = false;

    uint64_t deliveries_after(uint64_t before) const {
        if (deliveries) return static_cast<uint64_t>(*deliveries);
        if (mode == Mode::fatal) return INT64_MAX;
        return mode == Mode::silent && before != 0 ? before - 1 : before;
    }
};

/// Returns the error, or an empty string.
std::string parse_release(Args args, Release& release) {
    if (word_is(args[3], "silent"))
        release.mode = Release::Mode::silent;
    else if (word_is(args[3], "fatal"))
        release.mode = Release::Mode::fatal;
    else if (!word_is(args[3], "fail"))
        return "ERR mode must be SILENT, FAIL, or FATAL";
    for (size_t at = 4; at < args.size(); ++at) {
        const bool has_value = at + 1 < args.size();
        if (word_is(args[at], "force")) {
            release.force = true;
        } else if (word_is(args[at], "retrycount") && has_value) {
            release.deliveries = parse_integer(args[++at]);
            if (!release.deliveries) return std::string(errors::kNotInteger);
            if (*release.deliveries < 0) return "ERR Invalid RETRYCOUNT value, must be >= 0";
        } else if (word_is(args[at], "ids") && has_value) {
            const int64_t count = parse_integer(args[++at]).value_or(0);
            if (count < 1) return "ERR numids must be a positive integer";
            if (static_cast<uint64_t>(count) >= args.size() - at)
                return "ERR number of IDs doesn't match numids";
            release.ids = args.subspan(at + 1, static_cast<size_t>(count));
            at += release.ids.size();
        } else {
            return fmt::format("ERR Unrecognized XNACK option '{}'", args[at]);
        }
    }
    return release.ids.empty() ? "ERR syntax error, expected IDS keyword" : "";
}

/// Returns a delivery time that puts an entry behind all released ones.
int64_t next_release_ms(StreamGroup& group) {
    // Building the index reads all pending entries, which a few released ones don't justify.
    constexpr uint32_t kMaxWalked = 100;
    if (const auto nameless = group.find_consumer("").value_or(StreamConsumer{});
        nameless.pending <= kMaxWalked) {
        int64_t next_ms = 0;
        group.walk_pending(nameless, {}, [&](const PendingEntry& entry) {
            if (entry.delivered_ms < kReleasedEndMs) next_ms = std::max(next_ms, entry.delivered_ms + 1);
            return true;
        });
        return next_ms;
    }
    group.index_by_time();
    const auto last = group.last_delivered_before(kReleasedEndMs);
    return last ? std::max<int64_t>(last->delivered_ms + 1, 0) : 0;
}

// XNACK key group SILENT | FAIL | FATAL IDS count id... [RETRYCOUNT count] [FORCE]
void xnack(Call& call) {
    auto found = find_group(call, call.args[1], call.args[2], Keyspace::kUsed);
    if (!found) return;
    Release release;
    if (const std::string error = parse_release(call.args, release); !error.empty())
        return call.reply.error(error);
    const auto ids = stream_id_arguments(call, release.ids);
    if (!ids) return;
    StreamGroup& group = found->group;
    const StreamNotes notes(call, call.args[1]);
    int64_t released = 0, first_ms = 0;
    for (const StreamId id : *ids) {
        const auto before = group.pending().find(id);
        const bool exists = found->found.stream.contains(id);
        if (!before && !(release.force && exists)) continue;
        if (released == 0) first_ms = next_release_ms(group);
        const PendingEntry entry{id, std::min(first_ms + released, kReleasedEndMs - 1),
                                 release.deliveries_after(before ? before->deliveries : 0),
                                 group.consumer("").consumer.number};
        group.give(entry);
        exists ? notes.given(group.name(), "", entry) : notes.state(pending_state(group.name(), "", entry));
        ++released;
    }
    if (released != 0) found->store(call, call.args[1], BlockedReaders::may_be_served);
    call.reply.integer(released);
}

constexpr CommandSpec kCommands[] = {
    on_write({"xnack", -7, kWrite | kFast, kCatWrite | kCatStream | kCatFast, kUpdates, xnack},
             {'t', kNoEvent}, replicate_notes),
};

}  // namespace released_entries_cc
}  // namespace

std::span<const CommandSpec> stream_release_commands() {
    return released_entries_cc::kCommands;
}

}  // namespace torc
