#include "node/search/part_gatherer.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/bytes/coding.h"
#include "base/cluster_errors.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/search/query_job.h"
#include "node/routing/walk_admission.h"
#include "resp/reply_reader.h"

namespace torc {
namespace {
namespace part_gatherer_cc {

constexpr int64_t kRetryMs = 20;
constexpr std::string_view kDefinitionsDiffer = "TRYAGAIN another node has another definition of the index";

/// The digest and the part in a node's reply. Empty if the reply is anything else.
std::string_view contents_of(std::string_view reply) {
    const auto token = ReplyReader(reply).next();
    return token && token->kind == '$' && token->text.size() >= sizeof(uint64_t) ? token->text : "";
}

ShardSet asked_shards(const SearchProgress& search) {
    ShardSet shards;
    for (const auto& asked : search.asked) shards |= asked->shards;
    return shards;
}

int64_t bytes_of_replies(const SearchProgress& search) {
    int64_t bytes = 0;
    for (const auto& asked : search.asked) bytes += asked->reply ? std::ssize(*asked->reply) : 0;
    return bytes;
}

}  // namespace part_gatherer_cc
}  // namespace

Routed PartGatherer::gather(const RouteInput& in, const IndexDefinition& index) {
    using namespace part_gatherer_cc;
    const std::shared_ptr<SearchProgress> search = search_progress_of(in.client);
    const uint64_t digest = digest_of(index), moves = peers_.plans.ring().state().colocation.generation;
    const bool has_other_index = std::exchange(search->digest, digest) != digest;
    if (std::exchange(search->move_generation, moves) != moves || has_other_index) search->asked.clear();
    search->has_new_reply = false;
    if (const auto error = drop_failed(*search)) return in.refuse(*error);
    if (!asked_shards(*search).all() && peers_.clock.now_ms() >= search->retry_at_ms)
        if (const Routed routed = ask_for_missing(in, index.name, search); routed != Routed::here)
            return routed;
    if (!search->memory) search->memory.emplace(memory_);
    search->memory->set(bytes_of_replies(*search));
    const auto has_replied = [](const auto& asked) { return asked->reply.has_value(); };
    if (!asked_shards(*search).all() || !std::ranges::all_of(search->asked, has_replied))
        return pause(in, search);
    search->parts.clear();
    for (const auto& asked : search->asked)
        search->parts.emplace_back(contents_of(*asked->reply).substr(sizeof digest));
    return Routed::here;
}

/// Returns nothing if the node has made its part, or may still do so.
std::optional<std::string> PartGatherer::failure_of(const Asked& asked, uint64_t digest) const {
    using namespace part_gatherer_cc;
    if (!asked.reply) {
        const Peer* const peer = peers_.plans.topology().peer(asked.node);
        if (asked.node == peers_.cluster.self || (peer != nullptr && peer->liveness == Liveness::alive))
            return std::nullopt;
        return "NOREPLICAS a node that has a part of the index doesn't answer";
    }
    const std::string& reply = *asked.reply;
    if (reply.starts_with('-')) return reply.substr(1, reply.size() - 3);
    const std::string_view contents = contents_of(reply);
    if (contents.empty()) return "ERR a node sent a malformed reply";
    if (load_le<uint64_t>(contents.data()) != digest) return std::string(kDefinitionsDiffer);
    return std::nullopt;
}

/// Returns the query's error if it must not be tried again.
std::optional<std::string> PartGatherer::drop_failed(SearchProgress& search) const {
    std::optional<std::string> fatal;
    std::erase_if(search.asked, [&](const auto& asked) {
        std::optional<std::string> error = failure_of(*asked, search.digest);
        if (error && !fatal) fatal = note_failure(search, *error);
        return error.has_value();
    });
    return fatal;
}

std::optional<std::string> PartGatherer::note_failure(SearchProgress& search, std::string error) const {
    using namespace part_gatherer_cc;
    const int64_t now_ms = peers_.clock.now_ms();
    if (search.first_failure_ms == 0) search.first_failure_ms = now_ms;
    const bool may_pass = has_error_code(error, kNoReplicas) || has_error_code(error, kTryAgain);
    if (!may_pass || now_ms - search.first_failure_ms > 2 * peers_.clock.request_timeout_ms()) return error;
    search.retry_at_ms = now_ms + std::max(kRetryMs, (now_ms - search.first_failure_ms) / 8);
    if (error == kDefinitionsDiffer) search.needs_exchange = true;
    return std::nullopt;
}

Routed PartGatherer::ask_for_missing(const RouteInput& in, std::string_view index,
                                     const std::shared_ptr<SearchProgress>& search) {
    if (const Routed routed = admit_walks(peers_, in); routed != Routed::here) return routed;
    const ShardSet asked = part_gatherer_cc::asked_shards(*search);
    std::map<NodeId, ShardSet> shares;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        if (asked[shard]) continue;
        const NodeId owner = shown_owner(peers_.plans.topology(), peers_.cluster, shard);
        if (owner == 0) return refuse_without_replica(in, shard);
        shares[owner].set(shard);
    }
    for (const auto& [owner, shards] : shares) send(in, index, search, owner, shards);
    return Routed::here;
}

void PartGatherer::send(const RouteInput& in, std::string_view index,
                        const std::shared_ptr<SearchProgress>& search, NodeId node, const ShardSet& shards) {
    const auto asked = search->asked.emplace_back(std::make_shared<Asked>(node, shards));
    const std::string shard_bytes = shard_set_bytes(shards);
    std::vector<std::string_view> words{kForShards, shard_bytes};
    if (search->round.empty()) {
        words.append_range(in.args);
    } else {
        words.insert(words.end(), {"FT.AGGREGATE", index});
        words.append_range(search->round);
    }
    ForwardedRequest request;
    request.commands.add(words);
    request.resendable = true;
    request.node = node;
    request.session = in.client.state->id;
    request.origin = in.client.replies;
    request.resp3 = in.client.reply.resp3();
    request.readonly = in.client.state->readonly.load(std::memory_order_relaxed);
    request.read_level = in.client.cluster.request.read_level;
    request.deadline_ms = peers_.clock.now_ms() + peers_.clock.request_timeout_ms() +
                          QueryJob::kDefaultTimeoutMs + QueryJob::kMaxTimeoutMs;
    request.done = [search, asked](std::string_view reply) {
        asked->reply = reply;
        search->has_new_reply = true;
    };
    forwarder_.send(std::move(request));
}

Routed PartGatherer::pause(const RouteInput& in, const std::shared_ptr<SearchProgress>& search) {
    const bool retries = !part_gatherer_cc::asked_shards(*search).all();
    const auto has_news = [this, search, retries, version = peers_.plans.topology().version] {
        const int64_t left_ms = search->retry_at_ms - peers_.clock.now_ms();
        if (retries && left_ms > 0) peers_.local.host().wake_within(left_ms);
        return search->has_new_reply || (retries && left_ms <= 0) ||
               peers_.plans.topology().version != version;
    };
    (void)peers_.paused.pause(in.client, PauseReason::search, has_news);
    return Routed::wait;
}

}  // namespace torc
