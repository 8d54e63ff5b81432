#include "commands/cluster/slot_stats.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <vector>

#include "commands/call.h"
#include "commands/cluster/cluster_map.h"
#include "commands/errors.h"
#include "commands/help_reply.h"
#include "commands/node_view.h"
#include "commands/server/reply_field.h"
#include "commands/slot_argument.h"
#include "commands/usage_view.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace slot_stats_cc {

constexpr std::array<std::string_view, 4> kMetricNames = {"key-count", "cpu-usec", "network-bytes-in",
                                                          "network-bytes-out"};

struct Row {
    SlotId slot = 0;
    std::array<uint64_t, kMetricNames.size()> values{};
};

/// The indexes of the metrics that are switched on.
std::vector<size_t> shown_metrics(const UsageView* usage) {
    const SlotMetrics metrics = usage != nullptr ? usage->slot_metrics() : SlotMetrics();
    std::vector<size_t> shown{0};
    if (metrics.cpu) shown.push_back(1);
    if (metrics.net) shown.insert(shown.end(), {2, 3});
    return shown;
}

/// The slots within `wanted` that CLUSTER NODES shows for this node, in ascending order.
std::vector<Row> own_rows(Call& call, const ClusterView& view, SlotRange wanted) {
    const ClusterPicture picture = view.picture();
    const std::vector<uint64_t> keys = view.keys_by_slot();
    const UsageView* const usage = call.node.usage();
    std::vector<Row> rows;
    for (const SlotRange& range : ClusterMap(picture).slots_of(picture.self)) {
        const SlotId last = std::min(range.last, wanted.last);
        for (SlotId slot = std::max(range.first, wanted.first); slot <= last; ++slot) {
            const SlotUse use = usage != nullptr ? usage->slot_use(slot) : SlotUse();
            rows.push_back({slot, {keys[slot], use.ns / 1000, use.bytes_in, use.bytes_out}});
        }
    }
    return rows;
}

void reply_rows(ReplyWriter& reply, const std::vector<Row>& rows, const std::vector<size_t>& metrics) {
    reply.array(rows.size());
    for (const Row& row : rows) {
        reply.array(2);
        reply.integer(row.slot);
        reply.map(metrics.size());
        for (const size_t metric : metrics) reply_field(reply, kMetricNames[metric], row.values[metric]);
    }
}

void by_range(Call& call, const ClusterView& view) {
    const auto first = slot_argument(call, call.args[3]);
    if (!first) return;
    const auto last = slot_argument(call, call.args[4]);
    if (!last) return;
    if (*first > *last)
        return call.reply.error(
            fmt::format("ERR Start slot number {} is greater than end slot number {}", *first, *last));
    reply_rows(call.reply, own_rows(call, view, {*first, *last}), shown_metrics(call.node.usage()));
}

struct Order {
    size_t limit = kSlots;
    bool is_ascending = false;
};

/// Returns nothing, and replies with the error, if the options are malformed.
std::optional<Order> parse_order(Call& call) {
    Order order;
    int limits = 0, directions = 0;
    for (size_t i = 4; i < call.args.size(); ++i) {
        const std::string_view word = call.args[i];
        if (word_is(word, "limit") && i + 1 < call.args.size()) {
            const auto limit = parse_integer(call.args[++i]);
            if (!limit || *limit < 1 || *limit > static_cast<int64_t>(kSlots))
                return call.refuse("ERR Limit has to lie in between 1 and 16384 (maximum number of slots).");
            order.limit = static_cast<size_t>(*limit);
            ++limits;
        } else if (word_is(word, "asc") || word_is(word, "desc")) {
            order.is_ascending = word_is(word, "asc");
            ++directions;
        } else {
            return call.refuse(errors::kSyntax);
        }
        if (limits > 1 || directions > 1)
            return call.refuse("ERR Multiple filters of the same type are disallowed.");
    }
    return order;
}

void by_metric(Call& call, const ClusterView& view) {
    const std::vector<size_t> metrics = shown_metrics(call.node.usage());
    const auto found = std::ranges::find_if(
        metrics, [&call](size_t index) { return word_is(call.args[3], kMetricNames[index]); });
    if (found == metrics.end()) return call.reply.error("ERR Unrecognized sort metric for ORDERBY.");
    const auto order = parse_order(call);
    if (!order) return;
    std::vector<Row> rows = own_rows(call, view, {0, kSlots - 1});
    std::ranges::sort(rows,
                      [metric = *found, is_ascending = order->is_ascending](const Row& a, const Row& b) {
                          if (a.values[metric] == b.values[metric]) return a.slot < b.slot;
                          return (a.values[metric] < b.values[metric]) == is_ascending;
                      });
    rows.resize(std::min(rows.size(), order->limit));
    reply_rows(call.reply, rows, metrics);
}

}  // namespace slot_stats_cc
}  // namespace

void cluster_slot_stats(Call& call, ClusterView& view) {
    if (call.args.size() == 5 && word_is(call.args[2], "slotsrange"))
        return slot_stats_cc::by_range(call, view);
    if (word_is(call.args[2], "orderby")) return slot_stats_cc::by_metric(call, view);
    reply_too_many_words(call, "CLUSTER");
}

}  // namespace torc
