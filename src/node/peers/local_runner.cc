#include "node/peers/local_runner.h"

#include <algorithm>

#include "base/config/consistency.h"
#include "cluster/ring/cell_levels.h"
#include "cluster/wire/cell_name.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/entries/damaged_copy.h"
#include "node/local/clients/key_waits.h"
#include "node/local/dispatch/forward_accounting.h"
#include "node/peers/local_replica.h"

namespace torc {
namespace {

/// More lanes are made when they are needed, and dropped when they are idle.
constexpr size_t kKeptLanes = 8;
constexpr size_t kMaxKeysInRepair = 16;

}  // namespace

LocalRunner::LocalRunner(MakeExecutor make_executor, const LocalReplica& local, ClusterCore& cluster,
                         PeerLinks& links)
    : make_executor_(std::move(make_executor)),
      local_(local),
      cluster_(cluster),
      host_(local.host()),
      links_(links),
      lanes_(kKeptLanes) {}

void LocalRunner::stop() {
    lives_ = nullptr;
    std::exchange(lanes_, {}).clear();  // an executor calls end_waits() while it is destroyed
}

void LocalRunner::defer(Task task) {
    deferred_.push_back(std::move(task));
    host_.post([] {});
}

void LocalRunner::run_deferred() {
    for (size_t left = deferred_.size(); left > 0 && !deferred_.empty(); --left) {
        Task task = std::move(deferred_.front());
        deferred_.pop_front();
        Lane& lane = lane_for(task.session);
        lane.origin = std::move(task.origin);
        lane.on_blocked = std::move(task.on_blocked);
        BusExecutor& executor = *lane.executor;
        // Otherwise WAIT would count the writes of the executor's earlier tasks too.
        if (task.settings.writes == nullptr) task.settings.writes = std::make_shared<WriteAcks>();
        // The writes that a WAITAOF is about may have run on another executor.
        if (!local_.is_loading())  // until then there is no log
            executor.client().state->last_write_lsn = local_.store().log().last_lsn();
        const std::vector<std::vector<std::string_view>> commands = task.commands.views();
        if (task.transaction)
            executor.run_transaction(commands, task.settings, std::move(task.sink));
        else
            executor.run(task.spec, commands.front(), task.settings, std::move(task.sink));
        if (task.mark != nullptr) executor.keep_until_answered(task.mark);
    }
    if (!deferred_.empty()) host_.post([] {});
}

/// Prefers the lane that is busy with this session or has called it, and then an idle one.
LocalRunner::Lane& LocalRunner::lane_for(uint64_t session) {
    auto lane = std::ranges::find_if(lanes_, [session](const Lane& each) {
        return session != 0 && each.session == session && each.executor != nullptr &&
               (!each.is_idle() || each.executor->client().called_wait != nullptr);
    });
    if (lane == lanes_.end()) lane = std::ranges::find_if(lanes_, &Lane::is_idle);
    if (lane == lanes_.end())
        lane = std::ranges::find_if(lanes_, [](const Lane& each) { return each.executor == nullptr; });
    if (lane == lanes_.end()) lane = lanes_.emplace(lane);
    if (lane->executor == nullptr) lane->executor = make_executor_();
    lane->session = session;
    return *lane;
}

void LocalRunner::on_timer() {
    check_waiting_clients();
    for (size_t i = lanes_.size(); i-- > 0 && lanes_.size() > kKeptLanes;)
        if (lanes_[i].executor == nullptr || lanes_[i].is_idle())
            lanes_.erase(lanes_.begin() + static_cast<long>(i));
}

void LocalRunner::send_trace(const TraceRoute& route, std::string_view bytes) {
    if (route.link != 0)
        return links_.answer(route.link, ForwardReply{route.number, BusStatus::trace, bytes});
    if (route.replies != nullptr && route.replies->client() != nullptr)
        account_trace(*route.replies->client(), route.number, bytes);
}

bool LocalRunner::begin_repair(std::string_view key) {
    const bool is_in_repair = std::ranges::find(keys_in_repair_, key) != keys_in_repair_.end();
    if (is_in_repair || keys_in_repair_.size() >= kMaxKeysInRepair) return false;
    keys_in_repair_.emplace_back(key);
    return true;
}

void LocalRunner::check_linearizable(ClientCore& client, std::span<const KeyRef> keys) {
    std::vector<std::string> names;
    for (const KeyRef& key : keys) names.emplace_back(key.bytes);
    pause_routing(client);
    check_in_background(std::move(names), [replies = client.replies] {
        ClientCore* const waiting = replies->client();
        if (waiting == nullptr) return;
        waiting->cluster.command.was_damaged = true;
        resume_routing(*waiting);
    });
}

void LocalRunner::check_in_background(std::vector<std::string> keys, std::function<void()> done) {
    auto resume = [lives = std::weak_ptr(lives_), done = std::move(done)] {
        if (!lives.expired()) done();
    };
    host_.run_blocking([cells = CellStore(local_.store(), cluster_), now_ms = local_.wall_ms(), &host = host_,
                        keys = std::move(keys), resume = std::move(resume)] {
        for (const std::string& key : keys) give_up_if_damaged(cells, key, now_ms);
        host.post(resume);
    });
}

/// Returns false, and does nothing, for a leaderless key.
bool LocalRunner::repairs_by_transfer(std::string_view key) {
    if (!is_linearizable_cell(*cluster_.topology()->ring, key)) return false;
    const std::string name(key);
    check_in_background({name}, [this, name] { std::erase(keys_in_repair_, name); });
    return true;
}

/// Any read of a corrupt key fetches it from the other replicas first.
void LocalRunner::restore(const std::string& key) {
    if (!begin_repair(key) || repairs_by_transfer(key)) return;
    BusExecutor::Settings settings;
    settings.trace.flags = kTraced;  // no client has sent it
    settings.read_level = static_cast<uint8_t>(Consistency::one);
    const DatabaseKey shown = local_.run().databases.key_of(key);
    settings.db = shown.db;
    run(nullptr, {"exists", shown.key}, settings,
        [this, name = key](std::string_view) { std::erase(keys_in_repair_, name); });
}

void LocalRunner::check_pages(std::string_view key) {
    if (!begin_repair(key) || repairs_by_transfer(key)) return;
    run(&kRelogCommand, {"relog", key}, {},
        [this, name = std::string(key)](std::string_view) { std::erase(keys_in_repair_, name); });
}

void LocalRunner::report_blocked(const ClientCore& client, std::string_view resolved_words) {
    client.state->block_status.block();
    if (client.has_deferred_pushes) client.handle->wake();
    if (client.feeder == nullptr) return;
    const ForwardSource& source = client.cluster.request.source;
    if (std::string* const frame = links_.frame_of(source.link))
        return append_message(*frame, ForwardReply{source.op, BusStatus::blocked, resolved_words});
    for (const Lane& lane : lanes_) {
        if (lane.executor.get() != client.feeder) continue;
        if (lane.on_blocked) lane.on_blocked(resolved_words);
        if (lane.origin != nullptr && lane.origin->client() != nullptr)
            report_blocked(*lane.origin->client(), resolved_words);
    }
}

void LocalRunner::report_blocked_here(const ClientCore& client) {
    PackedCommands resolved;
    if (client.feeder != nullptr && (client.key_wait->spec->flags & kWrite) == 0)
        resolved.add(client.key_wait->words);
    report_blocked(client, resolved.bytes());
}

void LocalRunner::end_waits(uint64_t session) {
    for (Lane& lane : lanes_)
        if (lane.executor != nullptr && lane.session == session && lane.executor->client().awaits_elements())
            lane.executor = nullptr;
}

void LocalRunner::end_waits_later(uint64_t session) {
    host_.post([this, session] { end_waits(session); });
}

void LocalRunner::pass_unblock(const ClientState& client, NodeId node) {
    const Unblock how = client.block_status.requested();
    if (how == Unblock::none) return;
    const UnblockMessage message{client.id, how == Unblock::error};
    if (node == cluster_.self)
        end_replica_wait(0, message);
    else if (links_.version_of(node) >= bus_since::kUnblock)
        (void)links_.send(node, message);
}

void LocalRunner::end_replica_wait(LinkNumber link, const UnblockMessage& message) {
    for (ClientCore* const executor : local_.clients()) {
        const CommandSender& sender = executor->cluster.request.sender;
        if (sender.link == link && sender.client == message.client && executor->pause == Pause::block &&
            executor->key_wait == nullptr)
            return executor->finish_block(true, message.with_error);
    }
}

/// The client of a waiting command may have left, or been unblocked by CLIENT UNBLOCK.
void LocalRunner::check_waiting_clients() {
    for (Lane& lane : lanes_) {
        if (lane.executor == nullptr || lane.origin == nullptr) continue;
        BlockStatus& status = lane.executor->client().state->block_status;
        if (!status.is_blocked()) continue;
        const ClientCore* const client = lane.origin->client();
        if (client == nullptr) {
            lane.executor = nullptr;
        } else if (const Unblock how = client->state->block_status.requested(); how != Unblock::none) {
            status.unblock(how);
            lane.executor->wake();
        }
    }
}

void LocalRunner::keep_until_done(const std::shared_ptr<void>& mark) {
    for (Task& task : deferred_)
        if (task.origin == nullptr) task.mark = mark;
    for (const Lane& lane : lanes_)
        if (lane.executor != nullptr && lane.origin == nullptr) lane.executor->keep_until_answered(mark);
}

}  // namespace torc
