#include "node/local/search/search_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/io/log.h"
#include "cluster/wire/bus_features.h"
#include "commands/backup_access.h"
#include "commands/call.h"
#include "commands/node_view.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/local/clients/client_core.h"
#include "node/local/clients/routed_search.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {
namespace search_service_cc {

IndexSet::Place place_of_keys(const NodeCore& node) {
    if (node.cluster == nullptr) return {node.store->physical_db(0), false};
    return {node.cluster->topology()->ring->state().databases.stored(0), true};
}

/// Lost keys make queries fail until other replicas have sent them, or until `torc check --repair` has given
/// up those of an only copy.
bool ask_for_repair(NodeCore& node, const WalkedKey& key) {
    if (node.cluster == nullptr || node.cluster->topology()->ring->owners(0).size() < 2) return true;
    if (key.state == WalkedKey::State::lost_record)
        return node.cluster->lost_records.report(key.address.units);
    if (key.has_name())
        node.post_to_first_worker(
            [name = std::string(key.key)](WorkerCore& worker) { worker.coordinator->check_pages(name); });
    return true;
}

/// A node that follows a primary leaves evictions to that.
MemoryLimit memory_limit_of(const NodeCore& node) {
    return {node.config.live.maxmemory_bytes.load(), node.evicts() && node.follow.epoch() == 0};
}

uint64_t count_live_keys(const NodeCore& node, DbId db) {
    if (node.cluster == nullptr) return node.store->db_size(db);
    int64_t keys = 0;
    for (ShardId shard = 0; shard < kShards; ++shard) keys += node.cluster->cells[shard].by_db.keys(db);
    return static_cast<uint64_t>(std::max<int64_t>(keys, 0));
}

/// A quarter above the automatic limit the machine's memory ends. Under maxmemory, `max-reply-size` is the
/// bound.
int64_t room_for_queries(const NodeCore& node) {
    if (!node.config.live.has_automatic_limit()) return INT64_MAX;
    const int64_t limit = node.config.live.maxmemory_bytes.load();
    return std::max<int64_t>(limit - static_cast<int64_t>(node.store->used_bytes()), 0) + limit / 4;
}

}  // namespace search_service_cc
}  // namespace

SearchService::SearchService(NodeCore& node)
    : node_(node),
      indexer_(*node.store, node.environment.clock, node_of_indexer()),
      cursors_(node.cluster == nullptr ? 0 : cursor_tag_of(node.cluster->self), node.environment.random_seed),
      catalog_(node.environment.disk, node.environment.clock, node.config.text("dir"),
               [this](const IndexDefinitions& definitions) { adopt(definitions); }),
      graphs_(node.environment.disk, node.environment.clock, node.config.text("dir")),
      trouble_(node.environment.clock) {}

Indexer::Node SearchService::node_of_indexer() {
    using namespace search_service_cc;
    return {.find_place = [this] { return place_of_keys(node_); },
            .repair = [this](const WalkedKey& key) { return ask_for_repair(node_, key); },
            .memory_limit = [this] { return memory_limit_of(node_); },
            .make_room = [this] { ask_for_room(); },
            .count_keys = [this](DbId db) { return count_live_keys(node_, db); }};
}

/// A single server has no other nodes to get the definitions from.
Result<void> SearchService::open() {
    const Result<void> opened = catalog_.open();
    if (opened || opened.error().kind != ErrorKind::corrupt || node_.cluster != nullptr) return opened;
    return fail(ErrorKind::corrupt,
                fmt::format("{}/{}: damaged. Restore it from a backup, or move it away and create the search "
                            "indexes again",
                            node_.config.text("dir"), kIndexCatalogFileName));
}

void SearchService::load() {
    if (!indexer_.has_indexes()) return;
    indexer_.follow_database();
    const std::shared_ptr<const IndexSet> set = indexer_.current();
    log_notice("Building {} search indexes", set->indexes().size());
    const auto limit = static_cast<uint64_t>(node_.config.live.maxmemory_bytes.load());
    graphs_.load(*set, limit == 0 ? UINT64_MAX : limit - std::min(limit, node_.store->used_bytes()));
    indexer_.build();
}

void SearchService::shut_down() {
    catalog_.store_last_changes();
    if (node_.store->log_enabled() && !node_.loading.load()) graphs_.save_all(*indexer_.current());
}

// ---- definitions

void SearchService::adopt(const IndexDefinitions& definitions) {
    for (const auto set = indexer_.current(); const auto& kept : set->indexes())
        if (!definitions.indexes.contains(kept->definition().name))
            cursors_.erase_all_of(kept->definition().name);
    indexer_.set_definitions(definitions.indexes | std::views::values |
                             std::ranges::to<Indexer::Definitions>());
    node_.view->backup_access()->note_indexes(encode_saved_indexes(definitions.saved()));
}

Result<void> SearchService::change(const Edit& edit) {
    const bool has_older_member =
        node_.cluster != nullptr && node_.cluster->common_bus_version.load() < bus_since::kSearch;
    return catalog_.change([&](IndexDefinitions& all) -> Result<void> {
        const size_t before = all.indexes.size();
        if (auto edited = edit(all); !edited) return edited;
        if (!has_older_member || before != 0 || all.indexes.empty()) return {};
        return fail(ErrorKind::refused,
                    "ERR Search needs a release that has it on every node of the cluster");
    });
}

/// A part of a cluster's flush leaves this to the client's node, and so does a run that may not be committed.
void SearchService::drop_for_flush(const ClientState& client) {
    if (!indexer_.has_indexes()) return;
    const ClientCore& connection = node_.clients.core_of(client);
    if (connection.cluster.request.walked_shards == nullptr && connection.worker.workspace_run == nullptr)
        drop_all();
}

/// After an error the catalog has warned, and stores the change later.
void SearchService::drop_all() {
    (void)catalog_.change([](IndexDefinitions& all) -> Result<void> {
        all = {};
        return {};
    });
}

// ---- queries

Result<QueryJob::Request> SearchService::request_of(const Call& call, ClientCore& client, QueryKind kind,
                                                    size_t index_at) const {
    const IndexRequest asked{node_.users, call.client, call.spec, call.args};
    auto index = asked.readable_index(*definitions(), call.args[index_at]);
    if (!index) return fail(index.error());
    if (client.worker.workspace_run != nullptr)
        return fail(ErrorKind::refused, std::string(kQueryAcrossShards));
    QueryJob::Request request{
        .kind = kind,
        .definition = std::move(*index),
        .words = {call.args.begin() + index_at + 1, call.args.end()},
        .protocol = call.reply.protocol(),
        .max_bytes = call.reply.room(),
        .max_bytes_of_all = search_service_cc::room_for_queries(node_),
        .may_take_rounds =
            node_.cluster == nullptr || node_.cluster->common_bus_version.load() >= bus_since::kCursorRounds};
    if (const auto& shards = client.cluster.request.walked_shards) request.part_of = *shards;
    RoutedSearch* const routed = client.cluster.command.search.get();
    if (routed == nullptr) return request;
    if (!routed->parts.empty() && routed->digest != digest_of(*request.definition))
        return fail(ErrorKind::busy, std::string(kIndexHasChanged));
    request.parts = std::exchange(routed->parts, {});
    request.asks_for_parts = routed->gathers_rounds;
    request.page = routed->page;
    return request;
}

void SearchService::run_query(Call& call, QueryKind kind) {
    ClientCore& client = node_.clients.core_of(call.client);
    WorkerCore& worker = client.worker;
    if (worker.run.walk.search != nullptr) return worker.run.walk.search->job->write_reply(call.reply);
    auto request = request_of(call, client, kind, 1);
    if (!request) {
        const bool lacks_index = request.error().kind == ErrorKind::not_found;
        if (lacks_index && client.cluster.request.walked_shards != nullptr)
            return call.reply.bulk(std::string(sizeof(uint64_t), '\0'));
        return call.reply.error(request.error().message);
    }
    start_job(call, worker, std::move(*request));
}

void SearchService::read_cursor(Call& call, uint64_t id, std::optional<uint64_t> count) {
    ClientCore& client = node_.clients.core_of(call.client);
    WorkerCore& worker = client.worker;
    if (worker.run.walk.search != nullptr) return worker.run.walk.search->job->write_reply(call.reply);
    auto request = request_of(call, client, {parse_aggregate_query}, 2);
    if (!request) return call.reply.error(request.error().message);
    if (request->page == nullptr) {
        const int64_t now_ms = node_.environment.clock.monotonic_ns() / 1'000'000;
        auto of_keys = cursors_.read({id, request->definition->name}, count, now_ms, call.reply);
        if (!of_keys) return call.reply.error(of_keys.error().message);
        if (!*of_keys) return;
        request->page = std::make_shared<CursorPage>(id, std::move(**of_keys));
    }
    start_job(call, worker, std::move(*request));
}

void SearchService::start_job(Call& call, WorkerCore& worker, QueryJob::Request request) {
    RunningCommand::Walk& walk = worker.run.walk;
    indexer_.follow_database();
    cursors_.fit_to_memory(static_cast<uint64_t>(node_.config.live.maxmemory_bytes.load()));
    const QueryJob::Node node{*node_.store, indexer_, cursors_, query_memory_, node_.environment.clock,
                              has_stopped_};
    const auto job = std::make_shared<QueryJob>(node, std::move(request));
    if (worker.locks.holds_all()) {
        worker.keyspaces[0]->finish();  // the earlier commands of the transaction or script
        job->run(HeldShards::all);
        return job->write_reply(call.reply);
    }
    walk.search = std::make_shared<SearchRun>(job);
    walk.task = [job] {
        job->run(HeldShards::none);
        return Result<void>();
    };
}

// ---- background work

/// A build allocates without a command, so nothing else would evict before the next tick.
void SearchService::ask_for_room() {
    if (node_.loading.load() || wants_room_.exchange(true)) return;
    const std::lock_guard guard(node_.workers_mutex);
    if (!node_.workers.empty()) node_.workers.front()->host.post([] {});
}

void SearchService::make_room(WorkerCore& worker) {
    if (worker.scripting != nullptr || !wants_room_.exchange(false) || !worker.is_above_maxmemory()) return;
    const uint64_t bytes_before = node_.store->used_bytes();
    const bool has_helped = worker.make_room();
    if (!has_helped) indexer_.note_failed_eviction();
    if (!has_helped || node_.store->used_bytes() < bytes_before) start_indexing(worker);
}

void SearchService::on_timer(WorkerCore& worker) {
    if (worker.index != 0) return;
    if (catalog_.begin_store()) worker.host.run_blocking([this] { catalog_.store(); });
    if (!indexer_.may_have_work() || node_.loading.load()) return;
    if (cursors_.size() != 0) cursors_.erase_idle(node_.environment.clock.monotonic_ns() / 1'000'000);
    indexer_.follow_database();
    start_indexing(worker);
}

void SearchService::start_indexing(WorkerCore& worker) {
    constexpr unsigned kMaxThreads = 4;
    unsigned running = indexing_threads_.load();
    if (running >= std::min(worker.count, kMaxThreads) || node_.loading.load() ||
        node_.environment.clock.monotonic_ns() < rests_until_ns_.load() ||
        !indexing_threads_.compare_exchange_strong(running, running + 1))
        return;
    worker.host.run_search([this, &host = worker.host] { index_for_a_while(host); });
}

/// It goes to the end of the queue after each step, so that queries get their turn.
void SearchService::index_for_a_while(WorkerHost& host) {
    constexpr int64_t kRestNs = 100'000'000;
    const Result<bool> has_more = has_stopped_.load() ? false : indexer_.step();
    if (has_more.value_or(false)) return host.run_search([this, &host] { index_for_a_while(host); });
    if (!has_more) {
        rests_until_ns_.store(node_.environment.clock.monotonic_ns() + kRestNs);
        const std::lock_guard guard(trouble_mutex_);
        trouble_.say("A search index can't be built yet: " + has_more.error().message);
    }
    --indexing_threads_;
    if (!has_stopped_.load() && node_.store->log_enabled()) graphs_.save_if_due(*indexer_.current());
}

SearchFacts SearchService::facts() const {
    SearchFacts facts{.indexes = {},
                      .backlog_keys = indexer_.backlog_keys(),
                      .unreadable_keys = indexer_.unreadable_keys(),
                      .cursors = cursors_.size(),
                      .cursor_bytes = cursors_.bytes(),
                      .query_bytes = query_memory_.bytes(),
                      .is_full = indexer_.is_full()};
    for (const auto set = indexer_.current(); const auto& kept : set->indexes()) {
        const SearchIndex::Figures figures = kept->figures();
        if (set->is_successor(*kept))
            facts.indexes.back().bytes += figures.bytes;
        else
            facts.indexes.push_back({kept->definition().name, figures.documents, figures.bytes,
                                     figures.unlinked_vectors, kept->indexed_share(),
                                     kept->stop.has_value()});
        facts.stopped_indexes += kept->stop ? 1 : 0;
    }
    return facts;
}

}  // namespace torc
