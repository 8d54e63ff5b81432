#include "node/search/search_router.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/cluster_errors.h"
#include "commands/script/script_words.h"
#include "commands/search/index_changes.h"
#include "node/local/core/command_databases.h"
#include "resp/number.h"

namespace torc {
namespace {

constexpr std::string_view kIndexesLackMajority =
    "the definitions of search indexes need a majority of the nodes";

}  // namespace

SearchRouter::SearchRouter(NodeCore& node, PeerLayer& peers, Forwarder& forwarder, KeyRouter& keys,
                           GroupLayer& groups)
    : service_(*node.search),
      users_(node.users),
      peers_(peers),
      forwarder_(forwarder),
      exchange_(peers, forwarder, service_.catalog()),
      admission_(peers, keys, groups, service_.indexer()),
      gatherer_(peers, forwarder, service_.query_memory()) {}

Routed SearchRouter::route(const RouteInput& in) {
    if (peers_.plans.ring().state().members.empty()) return in.refuse(kNotInACluster);
    if (!in.client.replies->empty()) return in.wait_for_replies();
    switch (in.spec().spread) {
        case Spread::to_nodes:
            return route_query(in);
        case Spread::index_change:
            return route_change(in);
        case Spread::index_cursor:
            return route_cursor(in);
        default:
            if (waits_for_exchange(in)) return Routed::wait;
            return lacks_majority(in) ? in.refuse(fmt::format("{} {}", kNoReplicas, kIndexesLackMajority))
                                      : Routed::here;
    }
}

/// Makes one exchange for the command. Returns true, with the client paused, until that has ended.
bool SearchRouter::waits_for_exchange(const RouteInput& in, Awaits awaits) {
    using Exchange = SearchProgress::Exchange;
    const bool has_older_member =
        peers_.cluster.common_bus_version.load() < bus_since::kSearch && !service_.catalog().has_entries();
    if (peers_.plans.is_alone() || has_older_member) return false;
    const std::shared_ptr<SearchProgress> search = search_progress_of(in.client);
    if (search->exchange == Exchange::none) {
        search->exchange = Exchange::running;
        exchange_.start(awaits, [search](bool has_majority) {
            search->exchange = has_majority ? Exchange::reached_majority : Exchange::failed;
        });
    }
    const auto has_ended = [search] { return search->exchange != Exchange::running; };
    return !has_ended() && peers_.paused.pause(in.client, PauseReason::search, has_ended);
}

bool SearchRouter::lacks_majority(const RouteInput& in) const {
    return search_progress_of(in.client)->exchange == SearchProgress::Exchange::failed;
}

// ---- queries

bool SearchRouter::accepts_stale_reads(const RouteInput& in) const {
    const Consistency level = peers_.levels.level(in.client, false);
    return level == Consistency::one ||
           (level == Consistency::local_quorum && peers_.plans.ring().state().has_several_datacenters());
}

Routed SearchRouter::route_query(const RouteInput& in) {
    if (in.is_from_client() && may_open_cursor(in.args.subspan(2)) && in.spec().name == "ft.aggregate")
        return gather_rounds(in, in.args[1]);
    if (!in.is_from_client() || peers_.plans.is_alone()) {
        const auto& shards = in.client.cluster.request.walked_shards;
        return route_part(in, in.args[1], shards != nullptr ? *shards : ~ShardSet());
    }
    return in.client.fetch.search != nullptr ? Routed::here : gather(in, in.args[1]);  // merged, or not yet
}

/// The command runs first, and again with the parts of each round that its job asks for.
Routed SearchRouter::gather_rounds(const RouteInput& in, std::string_view index_name) {
    const std::shared_ptr<SearchProgress> search = search_progress_of(in.client);
    std::shared_ptr<SearchRun>& run = in.client.fetch.search;
    if (run != nullptr && !run->job->wanted_round().empty()) {
        search->round = run->job->wanted_round();
        search->page = run->job->page();
        search->asked.clear();
        search->first_failure_ms = search->retry_at_ms = 0;
        run = nullptr;
    }
    search->gathers_rounds = !peers_.plans.is_alone();
    if (!search->gathers_rounds) return route_part(in, index_name, ~ShardSet());
    // Without a definition here, the first job would report the index as missing.
    const bool job_goes_first =
        search->round.empty() &&
        (in.spec().spread == Spread::index_cursor || service_.definitions()->find(index_name) != nullptr);
    return run != nullptr || job_goes_first ? Routed::here : gather(in, index_name);
}

Routed SearchRouter::gather(const RouteInput& in, std::string_view index_name) {
    const std::shared_ptr<SearchProgress> search = search_progress_of(in.client);
    if (std::exchange(search->needs_exchange, false)) {
        search->exchange = SearchProgress::Exchange::none;
        if (waits_for_exchange(in, Awaits::all_live)) return Routed::wait;
    }
    const auto index = request_of(in).readable_index(*service_.definitions(), index_name);
    const bool is_missing = !index && index.error().kind == ErrorKind::not_found;
    const bool is_unsure = is_missing || !exchange_.has_lease();
    if (is_unsure && waits_for_exchange(in)) return Routed::wait;
    if (is_unsure && lacks_majority(in) && (is_missing || !accepts_stale_reads(in)))
        return in.refuse(fmt::format("{} {}", kNoReplicas, kIndexesLackMajority));
    return index ? gatherer_.gather(in, **index) : in.refuse(index.error().message);
}

Routed SearchRouter::route_part(const RouteInput& in, std::string_view index_name, const ShardSet& shards) {
    const IndexDefinitions::Definition index = service_.definitions()->find(index_name);
    if (index != nullptr) return admission_.admit(in, *index, shards);
    return in.client.fetch.search == nullptr ? Routed::here : in.refuse(kIndexHasChanged);
}

/// A cursor's rows are read once, so the command counts as a write, which is never sent twice.
Routed SearchRouter::route_cursor(const RouteInput& in) {
    const uint32_t tag =
        CursorTable::node_tag_of(static_cast<uint64_t>(parse_integer(in.args[3]).value_or(0)));
    const auto& peers = peers_.plans.topology().peers;
    const auto owner =
        std::ranges::find_if(peers, [tag](const Peer& peer) { return cursor_tag_of(peer.id) == tag; });
    if (!in.is_from_client() || tag == cursor_tag_of(peers_.cluster.self) || owner == peers.end())
        return searches(in.spec()) ? gather_rounds(in, in.args[2]) : Routed::here;
    if (const auto index = request_of(in).readable_index(*service_.definitions(), in.args[2]); !index)
        return in.refuse(index.error().message);
    if (owner->liveness != Liveness::alive)
        return in.refuse("NOREPLICAS the node that has the cursor is down");
    ForwardedRequest request;
    request.commands.add(in.args);
    request.write = true;
    request.node = owner->id;
    request.deadline_ms = peers_.clock.now_ms() + peers_.clock.request_timeout_ms() +
                          QueryJob::kDefaultTimeoutMs + QueryJob::kMaxTimeoutMs;
    const auto whole = forwarder_.begin_gather(in.client, GatherKind::any);
    forwarder_.bind_part(in.client, whole, whole->expect(), request);
    forwarder_.send(std::move(request));
    return Routed::elsewhere;
}

// ---- changes

/// Some libraries create their indexes before each write, so that refusal needs no other node. A change
/// reaches a majority before it is forwarded, so that a node in a minority refuses it without doubt.
Routed SearchRouter::route_change(const RouteInput& in) {
    if (in.is_from_client()) {
        IndexDefinitions trial = *service_.definitions();
        const Result<void> tried = apply_index_change(request_of(in), trial);
        const bool is_settled = !tried && tried.error().kind != ErrorKind::not_found && exchange_.has_lease();
        if (!is_settled && waits_for_exchange(in)) return Routed::wait;
        if (!tried && !lacks_majority(in)) return in.refuse(tried.error().message);
    }
    if (in.is_from_client() && !lacks_majority(in) && remote_coordinator_of(peers_.plans.plan(0)) != 0 &&
        peers_.cluster.common_bus_version.load() >= bus_since::kSearch) {
        ForwardedRequest request;
        request.commands.add(in.args);
        request.write = true;
        request.deadline_ms =
            peers_.clock.now_ms() + 4 * peers_.clock.request_timeout_ms() + DefinitionExchange::kLeaseMs;
        return forwarder_.forward(in.client, std::move(request));
    }
    if (waits_for_exchange(in)) return Routed::wait;
    return lacks_majority(in) ? in.refuse(not_applied_error(kNoReplicas, kIndexesLackMajority))
                              : Routed::here;
}

void SearchRouter::ran(ClientCore& client, const CommandSpec& spec, size_t mark) {
    const std::string_view reply = client.output.view().substr(mark);
    if (spec.spread != Spread::index_change || !reply.starts_with('+') || peers_.plans.is_alone()) return;
    const ReplyTicket ticket(client.replies, hold_reply(client, mark));
    (void)service_.catalog().take_urgent();
    exchange_.start(Awaits::all_leases, [ticket](bool has_majority) {
        if (ticket.client() == nullptr) return;
        has_majority ? ticket.complete() : ticket.fail(in_doubt_error(kIndexesLackMajority));
    });
}

Routed SearchRouter::drop_before_flush(const RouteInput& in) {
    const Args args = in.args;
    const bool is_valid = args.size() == 1 || (args.size() == 2 && is_flush_mode(args[1]));
    const bool flushes_indexed = (in.spec().flags & kOtherDb) != 0 || selected_db(*in.client.state) == 0;
    if (!is_valid || !flushes_indexed || !service_.catalog().has_entries()) return Routed::here;
    const std::shared_ptr<SearchProgress> search = search_progress_of(in.client);
    if (search->has_dropped_indexes)
        return waits_for_exchange(in, Awaits::all_leases) ? Routed::wait : Routed::here;
    if (!in.client.replies->empty()) return in.wait_for_replies();
    if (waits_for_exchange(in)) return Routed::wait;
    if (service_.definitions()->indexes.empty()) return Routed::here;
    if (lacks_majority(in)) return in.refuse(not_applied_error(kNoReplicas, kIndexesLackMajority));
    service_.drop_all();
    search->has_dropped_indexes = true;
    search->exchange = SearchProgress::Exchange::none;
    return drop_before_flush(in);
}

}  // namespace torc
