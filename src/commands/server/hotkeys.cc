// HOTKEYS: the keys that cost this node the most CPU time and network bytes.
#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <vector>

#include "commands/call.h"
#include "commands/cluster/cluster_map.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/node_view.h"
#include "commands/server/reply_field.h"
#include "commands/slot_argument.h"
#include "commands/usage_view.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace hotkeys_cc {

constexpr int64_t kMaxCount = 64, kMaxSeconds = 1'000'000;
constexpr std::string_view kAlreadyActive = "ERR hotkey tracking session already in progress";

/// The slots that this node has a copy of.
std::vector<SlotRange> held_slots(NodeView& node) {
    const ClusterView* const cluster = node.cluster();
    if (cluster == nullptr) return {{0, kSlots - 1}};
    const ClusterPicture picture = cluster->picture();
    std::vector<SlotRange> held;
    for (const ClusterRange& range : picture.ranges)
        if (std::ranges::count(range.owners, picture.self) != 0) append_slots(held, range.slots);
    return held;
}

/// Reads the arguments of START. A step that returns false has replied with the error.
class StartParser {
  public:
    explicit StartParser(Call& call) : call_(call), rest_(call.args.subspan(2)) {}

    std::optional<HotKeyOptions> parse() {
        if (!metrics()) return std::nullopt;
        while (!rest_.empty())
            if (!option()) return std::nullopt;
        return options_;
    }

  private:
    bool refuse(std::string_view error) { return refuse_with(call_, error); }
    std::string_view next() {
        const std::string_view word = rest_.front();
        rest_ = rest_.subspan(1);
        return word;
    }
    /// Returns 0 unless the next word is a number from 1 to `max`.
    int64_t number(int64_t max, std::string_view error) {
        const auto value = parse_integer(next());
        if (value && *value >= 1 && *value <= max) return *value;
        refuse(error);
        return 0;
    }

    bool metrics() {
        if (rest_.size() < 2 || !word_is(next(), "metrics"))
            return refuse("ERR METRICS parameter is required");
        const int64_t count = number(2, "ERR METRICS count must be > 0 and <= 2");
        if (count == 0) return false;
        if (std::ssize(rest_) < count)
            return refuse("ERR METRICS count does not match number of metric types provided");
        for (int64_t i = 0; i < count; ++i) {
            const std::string_view word = next();
            // Redis passes over an unknown metric beside a known one.
            if (!word_is(word, "cpu") && !word_is(word, "net")) continue;
            bool& is_chosen = word_is(word, "cpu") ? options_.by_cpu : options_.by_net;
            if (is_chosen)
                return refuse(fmt::format("ERR METRICS {} defined more than once!", upper_case(word)));
            is_chosen = true;
        }
        return options_.by_cpu || options_.by_net ||
               refuse("ERR METRICS no valid metrics passed. Supported: CPU|NET");
    }

    bool option() {
        if (rest_.size() < 2) return refuse(errors::kSyntax);
        const std::string_view word = next();
        if (word_is(word, "count")) {
            options_.count = static_cast<size_t>(number(kMaxCount, "ERR COUNT must be between 1 and 64"));
            return options_.count != 0;
        }
        if (word_is(word, "duration")) {
            options_.duration_ms = 1000 * number(kMaxSeconds, "ERR DURATION must be between 1 and 1000000");
            return options_.duration_ms != 0;
        }
        if (word_is(word, "sample")) {
            options_.sample_ratio = static_cast<uint64_t>(
                number(std::numeric_limits<int32_t>::max(), "ERR SAMPLE ratio must be positive"));
            return options_.sample_ratio != 0;
        }
        return word_is(word, "slots") ? slots() : refuse(errors::kSyntax);
    }

    bool slots() {
        if (call_.node.cluster() == nullptr)
            return refuse("ERR SLOTS parameter cannot be used in non-cluster mode");
        if (!options_.slots.empty()) return refuse("ERR SLOTS parameter already specified");
        const int64_t count = number(kSlots, "ERR SLOTS count must be between 1 and 16384");
        if (count == 0) return false;
        if (std::ssize(rest_) < count) return refuse("ERR not enough slot numbers provided");
        const std::vector<SlotRange> held = held_slots(call_.node);
        for (int64_t i = 0; i < count; ++i) {
            const auto slot = slot_argument(call_, next());
            if (!slot) return false;
            const auto range = std::ranges::lower_bound(held, *slot, {}, &SlotRange::last);
            if (range == held.end() || range->first > *slot)
                return refuse(fmt::format("ERR slot {} not handled by this node", *slot));
            options_.slots.push_back(*slot);
        }
        std::ranges::sort(options_.slots);
        return std::ranges::adjacent_find(options_.slots) == options_.slots.end() ||
               refuse("ERR duplicate slot number");
    }

    Call& call_;
    Args rest_;
    HotKeyOptions options_;
};

void start(Call& call, HotKeysView& hot_keys) {
    if (const auto last = hot_keys.summary(call.now_ms); last && last->is_active)
        return call.reply.error(kAlreadyActive);
    const auto options = StartParser(call).parse();
    if (!options) return;
    if (!hot_keys.start(*options, call.now_ms)) return call.reply.error(kAlreadyActive);
    call.reply.ok();
}

void stop(Call& call, HotKeysView& hot_keys) {
    if (!hot_keys.stop(call.now_ms)) return call.reply.null();
    call.reply.ok();
}

void reset(Call& call, HotKeysView& hot_keys) {
    if (!hot_keys.reset(call.now_ms))
        return call.reply.error("ERR hotkey tracking session in progress, stop tracking first");
    call.reply.ok();
}

/// Rounds up, because most commands take less than a microsecond.
uint64_t microseconds(uint64_t ns) {
    return (ns + 999) / 1000;
}

void reply_selected_slots(Call& call, const std::vector<SlotId>& slots) {
    std::vector<SlotRange> ranges = slots.empty() ? held_slots(call.node) : std::vector<SlotRange>();
    for (const SlotId slot : slots) append_slots(ranges, {slot, slot});
    call.reply.array(ranges.size());
    for (const SlotRange& range : ranges) {
        call.reply.array(range.first == range.last ? 1 : 2);
        call.reply.integer(range.first);
        if (range.first != range.last) call.reply.integer(range.last);
    }
}

void reply_keys(ReplyWriter& reply, const std::vector<HotKey>& keys, bool are_times) {
    reply.array(2 * keys.size());
    for (const HotKey& key : keys) {
        reply.bulk(key.name);
        reply.integer(static_cast<int64_t>(are_times ? microseconds(key.weight) : key.weight));
    }
}

void get(Call& call, HotKeysView& hot_keys) {
    const auto found = hot_keys.report(call.now_ms);
    if (!found) return call.reply.null();
    const HotKeyReport& report = *found;
    const HotKeyOptions& options = report.options;
    const HotKeyTotals& totals = report.totals;
    const bool has_slots = !options.slots.empty(), has_sample = has_slots && options.sample_ratio > 1;
    call.reply.array(1);  // one report for each node, so that a proxy can join several
    FieldMap out(call.reply);
    const auto number = [&](bool is_shown, std::string_view name, auto value) {
        if (is_shown) out.field(name).integer(static_cast<int64_t>(value));
    };
    number(true, "tracking-active", report.is_active);
    number(true, "sample-ratio", options.sample_ratio);
    out.field("selected-slots");
    reply_selected_slots(call, options.slots);
    number(has_sample, "sampled-commands-selected-slots-us", microseconds(totals.sampled.ns));
    number(has_slots, "all-commands-selected-slots-us", microseconds(totals.selected.ns));
    number(true, "all-commands-all-slots-us", microseconds(totals.all.ns));
    number(has_sample, "net-bytes-sampled-commands-selected-slots", totals.sampled.bytes);
    number(has_slots, "net-bytes-all-commands-selected-slots", totals.selected.bytes);
    number(true, "net-bytes-all-commands-all-slots", totals.all.bytes);
    number(true, "collection-start-time-unix-ms", report.started_ms);
    number(true, "collection-duration-ms", report.duration_ms);
    number(options.by_cpu, "total-cpu-time-user-ms", report.cpu_user_ms);
    number(options.by_cpu, "total-cpu-time-sys-ms", report.cpu_system_ms);
    number(options.by_net, "total-net-bytes", totals.sampled.bytes);
    if (options.by_cpu) reply_keys(out.field("by-cpu-time-us"), report.by_ns, true);
    if (options.by_net) reply_keys(out.field("by-net-bytes"), report.by_bytes, false);
    out.end();
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "START METRICS <n> [CPU] [NET] [COUNT <keys>] [DURATION <seconds>] [SAMPLE <ratio>]",
        "      [SLOTS <n> <slot> ...]",
        "    Begin to rank this node's keys by their commands' time (CPU), their bytes (NET), or both.",
        "    * COUNT: the length of each ranking, 10 when left out",
        "    * DURATION: end after this time without a STOP",
        "    * SAMPLE: look at only one in <ratio> commands",
        "    * SLOTS: on a cluster, look at only the keys of these slots",
        "GET",
        "    Show the rankings so far, and the totals.",
        "STOP",
        "    End the measurement and keep its rankings.",
        "RESET",
        "    Drop the rankings of a measurement that has ended.",
    };
    reply_help(call, "HOTKEYS", kLines);
}

template <void (*kRun)(Call&, HotKeysView&)>
void with_tracker(Call& call) {
    if (UsageView* const usage = call.node.usage()) return kRun(call, usage->hot_keys());
    call.reply.error(kUsageNotMeasured);
}

constexpr CommandSpec kSubcommands[] = {
    {"get", 2, kAdmin | kNoScript, kAdminSlow, {}, with_tracker<get>},
    {"help", 2, kLoading | kStale, kCatSlow, {}, help},
    {"reset", 2, kAdmin | kNoScript, kAdminSlow, {}, with_tracker<reset>},
    {"start", -2, kAdmin | kNoScript, kAdminSlow, {}, with_tracker<start>},
    {"stop", 2, kAdmin | kNoScript, kAdminSlow, {}, with_tracker<stop>},
};

constexpr CommandSpec kCommands[] = {
    {"hotkeys", -2, kRunsOnNamedNode, kCatSlow, {}, nullptr, kSubcommands},
};

}  // namespace hotkeys_cc
}  // namespace

std::span<const CommandSpec> hotkeys_commands() {
    return hotkeys_cc::kCommands;
}

}  // namespace torc
