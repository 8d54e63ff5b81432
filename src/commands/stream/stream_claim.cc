// XPENDING, XCLAIM and XAUTOCLAIM, which list and reassign pending entries.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "commands/effects/replica_feed.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/stream/group_access.h"
#include "commands/stream/group_replication.h"
#include "commands/stream/released_entries.h"
#include "resp/number.h"
#include "types/common/page_stream.h"

namespace torc {
namespace {
namespace stream_claim_cc {

// ---- XPENDING

void reply_summary(Call& call, const StreamGroup& group) {
    call.reply.array(4);
    call.reply.integer(static_cast<int64_t>(group.pending().size()));
    const auto last = group.pending().last();
    if (!last) {
        call.reply.null();
        call.reply.null();
        return call.reply.null_array();
    }
    group.pending().walk({}, [&](const PendingEntry& first) {
        call.reply.bulk(first.id.text());
        return false;
    });
    call.reply.bulk(last->id.text());
    const size_t mark = call.reply.begin_deferred();
    size_t count = 0;
    group.walk_consumers([&](const StreamConsumer& consumer) {
        if (consumer.pending == 0 || is_hidden_consumer(consumer)) return;
        ++count;
        call.reply.array(2);
        call.reply.bulk(consumer.name);
        call.reply.bulk_integer(consumer.pending);
    });
    call.reply.end_deferred_array(mark, count);
}

/// XPENDING key group [[IDLE min-idle] start end count [consumer]]
void xpending(Call& call) {
    size_t at = 3;
    int64_t idle_ms = 0;
    std::optional<StreamRange> range;
    std::optional<int64_t> max_count;
    if (call.args.size() > 3) {
        if (word_is(call.args[3], "idle") && call.args.size() >= 5) {
            const auto idle = parse_integer(call.args[4]);
            if (!idle) return call.reply.error(errors::kNotInteger);
            idle_ms = *idle;
            at = 5;
        }
        if (call.args.size() < at + 3 || call.args.size() > at + 4) return call.reply.error(errors::kSyntax);
        max_count = parse_integer(call.args[at + 2]);
        if (!max_count) return call.reply.error(errors::kNotInteger);
        range = stream_range_argument(call, call.args[at], call.args[at + 1]);
        if (!range) return;
    }
    const auto found = find_group(call, call.args[1], call.args[2]);
    if (!found) return;
    const StreamGroup& group = found->group;
    if (!range) return reply_summary(call, group);
    const size_t mark = call.reply.begin_deferred();
    int64_t count = 0;
    const auto look = [&](const PendingEntry& entry) {
        if (entry.id > range->last || count >= *max_count) return false;
        const int64_t idle = std::max<int64_t>(0, call.now_ms - entry.delivered_ms);
        const bool has_no_owner = is_released(group, entry);
        if (idle < idle_ms && !has_no_owner) return true;
        ++count;
        call.reply.array(4);
        call.reply.bulk(entry.id.text());
        call.reply.bulk(group.consumer_name(entry.consumer));
        call.reply.integer(has_no_owner ? -1 : idle);
        call.reply.integer(static_cast<int64_t>(entry.deliveries));
        return true;
    };
    if (call.args.size() != at + 4) {
        const PageStream stream(idle_ms > 0 ? found->found.stream.pages() : nullptr);
        group.pending().walk(range->first, look, stream.is_on());
    } else if (const auto consumer = group.find_consumer(call.args[at + 3]);
               consumer && !is_hidden_consumer(*consumer)) {
        group.walk_pending(*consumer, range->first, look);
    }
    call.reply.end_deferred_array(mark, static_cast<size_t>(count));
}

// ---- XCLAIM

struct ClaimOptions {
    std::optional<int64_t> delivered_ms;
    std::optional<int64_t> deliveries;
    bool force = false;
    /// A second FORCE, with JUSTID, also makes a deleted entry pending, as replaying a log needs. It is no
    /// new word, so that a server which lacks this still runs the command.
    bool forces_deleted = false;
    bool only_ids = false;
    std::optional<StreamId> last_id;
};

/// Parses the options from args[i] on. Returns nothing after replying with an error.
std::optional<ClaimOptions> claim_options(Call& call, size_t i) {
    ClaimOptions options;
    for (; i < call.args.size(); ++i) {
        const std::string_view word = call.args[i];
        const bool has_value = i + 1 < call.args.size();
        if (word_is(word, "force")) {
            options.forces_deleted = std::exchange(options.force, true);
        } else if (word_is(word, "justid")) {
            options.only_ids = true;
        } else if (word_is(word, "idle") && has_value) {
            const auto idle = parse_integer(call.args[++i]);
            if (!idle) return call.refuse("ERR Invalid IDLE option argument for XCLAIM");
            options.delivered_ms = call.now_ms - std::max<int64_t>(*idle, 0);
        } else if (word_is(word, "time") && has_value) {
            options.delivered_ms = parse_integer(call.args[++i]);
            if (!options.delivered_ms) return call.refuse("ERR Invalid TIME option argument for XCLAIM");
        } else if (word_is(word, "retrycount") && has_value) {
            options.deliveries = parse_integer(call.args[++i]);
            if (!options.deliveries || *options.deliveries < 0)
                return call.refuse("ERR Invalid RETRYCOUNT option argument for XCLAIM");
        } else if (word_is(word, "lastid") && has_value) {
            options.last_id = stream_id_argument(call, call.args[++i]);
            if (!options.last_id) return std::nullopt;
        } else {
            return call.refuse(fmt::format("ERR Unrecognized XCLAIM option '{}'", word));
        }
    }
    // An entry with a future time would not become idle.
    if (options.delivered_ms && (*options.delivered_ms < 0 || *options.delivered_ms > call.now_ms))
        options.delivered_ms = call.now_ms;
    return options;
}

/// XCLAIM key group consumer min-idle-time id [id ...] [options]
void xclaim(Call& call) {
    auto found = find_group(call, call.args[1], call.args[2]);
    if (!found) return;
    const auto min_idle = parse_integer(call.args[4]);
    if (!min_idle) return call.reply.error("ERR Invalid min-idle-time argument for XCLAIM");
    std::vector<StreamId> ids;
    size_t at = 5;
    for (; at < call.args.size(); ++at) {
        const auto id = parse_stream_id(call.args[at]);
        if (!id) break;
        ids.push_back(*id);
    }
    const auto options = claim_options(call, at);
    if (!options) return;

    StreamGroup& group = found->group;
    if (options->last_id && *options->last_id > group.last_id) group.last_id = *options->last_id;
    ActingConsumer consumer(call, call.args[1], group, call.args[3]);
    const size_t mark = call.reply.begin_deferred();
    size_t claimed = 0;
    for (const StreamId id : ids) {
        auto entry = group.pending().find(id);
        const StreamCursor cursor = found->found.stream.from(id);
        const bool exists = !cursor.at_end() && cursor.id() == id;
        // A log records the dropping of a deleted entry with the same command.
        if (!exists && (entry || !options->forces_deleted || !options->only_ids)) {
            consumer.drop(id);
            continue;
        }
        if (!entry) {
            if (!options->force) continue;
            entry = PendingEntry{.id = id, .deliveries = 1};
        } else if (*min_idle > 0 && !is_idle_for(group, *entry, *min_idle, call.now_ms)) {
            continue;
        }
        if (options->deliveries)
            entry->deliveries = static_cast<uint64_t>(*options->deliveries);
        else if (!options->only_ids)
            ++entry->deliveries;
        consumer.take(id, options->delivered_ms.value_or(call.now_ms), entry->deliveries);
        options->only_ids ? call.reply.bulk(id.text()) : reply_entry(call, cursor);
        ++claimed;
    }
    call.reply.end_deferred_array(mark, claimed);
    // In this form a replica is told of XNACK, whose consumer has to stay hidden.
    if (!call.args[3].empty() || options->delivered_ms.value_or(kReleasedEndMs) >= kReleasedEndMs)
        consumer.finish(claimed != 0);
    // An entry that is dated back, or made pending, may be due for a reader that waits with CLAIM.
    const bool may_be_due = options->delivered_ms || options->force;
    found->store(call, call.args[1],
                 may_be_due ? BlockedReaders::may_be_served : BlockedReaders::keep_waiting);
}

// ---- XAUTOCLAIM

/// XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID]
void xautoclaim(Call& call) {
    constexpr int64_t kLooksPerClaim = 10;
    (void)call.keys.ask(call.args[1]);  // Redis counts the hit or miss before it checks the arguments
    const auto min_idle = parse_integer(call.args[4]);
    if (!min_idle) return call.reply.error("ERR Invalid min-idle-time argument for XAUTOCLAIM");
    const auto range = stream_range_argument(call, call.args[5], "+");
    if (!range) return;
    int64_t max_count = 100;
    bool only_ids = false;
    for (size_t i = 6; i < call.args.size(); ++i) {
        if (word_is(call.args[i], "justid")) {
            only_ids = true;
        } else if (word_is(call.args[i], "count") && i + 1 < call.args.size()) {
            const auto count = parse_integer(call.args[++i]);
            if (!count) return call.reply.error(errors::kNotInteger);
            if (*count <= 0) return call.reply.error("ERR COUNT must be > 0");
            max_count = *count;
        } else {
            return call.reply.error(errors::kSyntax);
        }
    }
    auto found = find_group(call, call.args[1], call.args[2], Keyspace::kUsed);
    if (!found) return;
    StreamGroup& group = found->group;
    ActingConsumer consumer(call, call.args[1], group, call.args[3]);

    std::vector<std::pair<PendingEntry, StreamCursor>> claimed;
    std::vector<StreamId> deleted;
    StreamId next;
    int64_t looks = max_count > std::numeric_limits<int64_t>::max() / kLooksPerClaim
                        ? max_count
                        : max_count * kLooksPerClaim;
    group.pending().walk(range->first, [&](const PendingEntry& entry) {
        if (static_cast<int64_t>(claimed.size() + deleted.size()) >= max_count || looks-- <= 0) {
            next = entry.id;
            return false;
        }
        const StreamCursor cursor = found->found.stream.from(entry.id);
        if (cursor.at_end() || cursor.id() != entry.id)
            deleted.push_back(entry.id);
        else if (*min_idle <= 0 || is_idle_for(group, entry, *min_idle, call.now_ms))
            claimed.emplace_back(entry, cursor);
        return true;
    });
    for (const StreamId id : deleted) consumer.drop(id);
    for (const auto& [entry, cursor] : claimed)
        consumer.take(entry.id, call.now_ms, entry.deliveries + (only_ids ? 0 : 1));
    consumer.finish(!claimed.empty());
    call.reply.array(3);
    call.reply.bulk(next.text());
    call.reply.array(claimed.size());
    for (const auto& [entry, cursor] : claimed)
        only_ids ? call.reply.bulk(entry.id.text()) : reply_entry(call, cursor);
    call.reply.array(deleted.size());
    for (const StreamId id : deleted) call.reply.bulk(id.text());
    found->store(call, call.args[1], BlockedReaders::keep_waiting);
}

constexpr uint64_t kWriteFast = kCatWrite | kCatStream | kCatFast;

constexpr CommandSpec kCommands[] = {
    on_write({"xautoclaim", -6, kWrite | kFast, kWriteFast, kDeletes, xautoclaim}, {'t', kNoEvent},
             replicate_notes),
    on_write({"xclaim", -6, kWrite | kFast, kWriteFast, kUpdates, xclaim}, {'t', kNoEvent}, replicate_notes),
    {"xpending", -3, kReadonly, kCatRead | kCatStream | kCatSlow, kReads, xpending},
};

}  // namespace stream_claim_cc
}  // namespace

std::span<const CommandSpec> stream_claim_commands() {
    return stream_claim_cc::kCommands;
}

}  // namespace torc
