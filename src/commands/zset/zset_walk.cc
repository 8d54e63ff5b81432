// ZRANDMEMBER and ZSCAN.
#include <fmt/format.h>

#include "base/random/thread_rng.h"
#include "commands/families.h"
#include "commands/keys/collection_scan.h"
#include "commands/random_count.h"
#include "commands/zset/stored_zset.h"

namespace torc {
namespace {
namespace zset_walk_cc {

void reply_one_member(Call& call) {
    const auto found = find_zset(call, call.args[1]);
    if (!found) return;
    const size_t size = found->value.size();
    if (size == 0) return call.reply.null();
    const auto seed = found->value.random_seed();
    call.reply.bulk(found->value.member_at(seed ? Rng(*seed).below(size) : thread_rng().below(size)));
}

void zrandmember(Call& call) {
    if (call.args.size() == 2) return reply_one_member(call);
    const auto count = random_count_with_option(call, "withscores");
    if (!count) return;
    const bool with_scores = call.args.size() == 4;
    const auto found = find_zset(call, call.args[1]);
    if (!found) return;
    const ZsetValue& value = found->value;
    if (value.size() == 0 || *count == 0) return call.reply.array(0);
    const uint64_t chosen = *count < 0 ? static_cast<uint64_t>(-*count)
                                       : std::min<uint64_t>(static_cast<uint64_t>(*count), value.size());
    const bool pairs = with_scores && call.reply.resp3();
    call.reply.array(with_scores && !pairs ? chosen * 2 : chosen);
    const auto seed = value.random_seed();
    Rng same_again(seed.value_or(0));
    choose_places(call.reply, seed ? same_again : thread_rng(), value.size(), *count,
                  [&](const std::vector<uint64_t>& ranks) {
                      for (const uint64_t rank : ranks) {
                          if (pairs) call.reply.array(2);
                          const ZsetElement element = value.at(rank);
                          call.reply.bulk(element.member);
                          if (with_scores) call.reply.double_(element.score);
                      }
                  });
}

void zscan(Call& call) {
    const auto cursor = cursor_argument(call, 2);
    if (!cursor) return;
    const auto found = find_zset(call, call.args[1]);
    if (!found) return;
    const ZsetValue& value = found->value;
    const bool is_empty = value.size() == 0;
    scan_collection(
        call, ScanOf::scored_members, is_empty, [&](const ScanOptions& options, ScanBatch& batch) {
            const auto add = [&](std::string_view member, double score) {
                if (!options.matches(member)) return;
                batch.add(member);
                if (options.without_values) return;
                // Redis spells the scores of a large set differently here than anywhere else.
                value.outgrown() ? batch.add(fmt::format("{:.17g}", score)) : batch.add_score(score);
            };
            if (value.outgrown()) return value.scan(*cursor, static_cast<uint64_t>(options.count), add);
            value.walk(0, value.size(), false, add);  // Redis returns a small one whole
            return uint64_t{0};
        });
}

constexpr uint64_t kReadSlow = kCatRead | kCatSortedSet | kCatSlow;

constexpr CommandSpec kCommands[] = {
    {"zrandmember", -2, kReadonly, kReadSlow, kReads, zrandmember},
    {"zscan", -3, kReadonly, kReadSlow, kReads, zscan},
};

}  // namespace zset_walk_cc
}  // namespace

std::span<const CommandSpec> zset_walk_commands() {
    return zset_walk_cc::kCommands;
}

}  // namespace torc
