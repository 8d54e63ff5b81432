#include "keyspace/workspace/shipped_commands.h"

#include "cluster/wire/slots.h"
#include "cluster/wire/wire.h"
#include "commands/reply_limit.h"

namespace torc {

bool may_be_shipped(const CommandSpec& spec) {
    // The commands of other types check the executor's limits on sizes.
    constexpr uint64_t kOnCollections =
        kCatKeyspace | kCatList | kCatHash | kCatSet | kCatSortedSet | kCatGeo | kCatStream;
    constexpr uint64_t kNeedsExecutor = kTakesPayload | kBlocking | kShowsUse | kMigrates | kPassesHolds;
    // Other rows are restated because they choose at random, or read the coordinator's state.
    const bool repeats = spec.restate == nullptr || (spec.categories & kCatKeyspace) != 0;
    return repeats && (spec.categories & kOnCollections) != 0 && (spec.flags & kNeedsExecutor) == 0 &&
           (spec.flags & (kWrite | kFast)) != 0;
}

void ShippedCommands::add(const CommandSpec& spec, std::string_view name, size_t begin, size_t end) {
    auto& of_shard = gaps_of_keys_[shard_of(key_slot(name))];
    auto key = of_shard.find(name);
    if (key == of_shard.end()) key = of_shard.try_emplace(std::string(name)).first;
    key->second.push_back(gaps_.size());
    gaps_.push_back({begin, end, &spec});
}

bool ShippedCommands::fill(std::string& reply, const std::map<ShardId, std::string>& replies,
                           size_t max_bytes) const {
    std::vector<std::string_view> fillings(gaps_.size());
    for (const auto& [shard, keys] : gaps_of_keys_) {
        const auto text = replies.find(shard);
        if (text == replies.end()) return false;
        WireReader in(text->second);
        for (const auto& [name, gaps] : keys)
            for (const size_t gap : gaps) fillings[gap] = in.string(in.left());
        if (!in.ok() || in.left() != 0) return false;
    }
    std::string whole;
    size_t copied = 0;
    for (size_t i = 0; i < gaps_.size(); copied = gaps_[i++].end) {
        whole.append(reply, copied, gaps_[i].begin - copied);
        if (fillings[i].size() <= room_behind(whole.size(), max_bytes))
            whole += fillings[i];
        else
            whole.append("-").append(large_reply_error(*gaps_[i].spec)).append("\r\n");
    }
    reply = whole.append(reply, copied);
    return true;
}

void ShippedCommands::append_reply(std::string& text, std::string_view reply) {
    WireWriter out;
    out.string(reply);
    text += out.bytes();
}

}  // namespace torc
