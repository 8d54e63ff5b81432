#include "node/peers/bus_executor.h"

#include <utility>

#include "base/mutant.h"
#include "commands/command_table.h"
#include "keyspace/cells/internal_commands.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/dispatch.h"

namespace torc {
namespace {

std::unique_ptr<ClientState> internal_state() {
    auto state = std::make_unique<ClientState>();
    state->address = "bus:0";
    state->user = kPeerUser;
    return state;
}

/// A script, transaction or PUBLISH sees what its client's port shows. TORC.ON shows the node as it is.
PortView view_of_forwarded(const CommandSpec* spec, uint8_t trace_flags) {
    if (spec == nullptr || (spec->flags & (kRunsCommands | kPublishes)) == 0) return PortView::mixed;
    if ((trace_flags & kTraceOfStandalone) != 0) return PortView::standalone;
    return (trace_flags & kTraceOfClusterNode) != 0 ? PortView::cluster_node : PortView::mixed;
}

}  // namespace

BusExecutor::BusExecutor(WorkerCore& worker)
    : worker_(worker),
      alive_(std::make_shared<BusExecutor*>(this)),
      client_(std::make_unique<ClientCore>(worker, *this, internal_state(), this)) {
    client_->boundaries = &boundaries_;
}

BusExecutor::~BusExecutor() {
    *alive_ = nullptr;
}

void BusExecutor::run(const CommandSpec* spec, const std::vector<std::string_view>& words,
                      const Settings& settings, Sink sink) {
    if (__builtin_expect(words[0] == kRunAs, 0) && words.size() > 2) {
        Settings of_user = settings;
        of_user.origin_user = of_user.user = words[1];
        return run(spec, {words.begin() + 2, words.end()}, of_user, std::move(sink));
    }
    if (__builtin_expect(words[0] == kForShards, 0) && words.size() > 2) {
        Settings for_shards = settings;
        for_shards.walked_shards = std::make_shared<ShardSet>(shard_set_of(words[1]));
        return run(spec, {words.begin() + 2, words.end()}, for_shards, std::move(sink));
    }
    if (!has_work()) {
        sinks_.push_back({std::move(sink)});
        start(spec, words, settings);
        return;
    }
    Request request;
    request.spec = spec;
    request.words.assign(words.begin(), words.end());
    request.settings = settings;
    request.settings.has_neighbour = false;
    request.sink = std::move(sink);
    enqueue(std::move(request));
}

void BusExecutor::run_prepared(Preparation prepare, const CommandSpec* spec,
                               const std::vector<std::string_view>& words, Sink sink) {
    Request request;
    request.spec = spec;
    request.words.assign(words.begin(), words.end());
    request.sink = std::move(sink);
    request.prepare = std::move(prepare);
    enqueue(std::move(request));
    feed_unless_paused();
}

void BusExecutor::run_transaction(const std::vector<std::vector<std::string_view>>& commands,
                                  const Settings& settings, Sink sink) {
    Request request;
    request.words.emplace_back("exec");
    request.transaction = true;
    request.settings = settings;
    for (const auto& words : commands) {
        if (words[0] == kRunAs && words.size() == 2)
            request.settings.origin_user = request.settings.user = words[1];
        else
            request.queue.emplace_back(words.begin(), words.end());
    }
    request.sink = std::move(sink);
    enqueue(std::move(request));
    feed_unless_paused();
}

void BusExecutor::enqueue(Request request) {
    waiting_bytes_ += bytes_of(request);
    queue_.push_back(std::move(request));
}

void BusExecutor::feed_unless_paused() {
    if (client_->pause == Pause::none && client_->retry.empty())
        while (feed()) {
        }
}

/// Returns false if the first request runs without one.
bool BusExecutor::begin_preparation() {
    if (queue_.front().prepare == nullptr) return false;
    const size_t bytes = bytes_of(queue_.front());
    if (waiting_bytes_ - bytes > kMaxWaitingBytes / 4) return false;
    prepared_bytes_ = bytes;
    std::exchange(queue_.front().prepare, nullptr)([alive = alive_] {
        if (*alive == nullptr) return;
        (*alive)->prepared_bytes_ = 0;
        (*alive)->feed_unless_paused();
    });
    return true;
}

bool BusExecutor::has_work() const {
    return !queue_.empty() || client_->pause != Pause::none || !client_->retry.empty();
}

bool BusExecutor::has_moving_fetch() {
    constexpr size_t kMinRecords = 64;  // fewer take long only on a faulty disk, which mustn't be waited for
    constexpr unsigned kMinTicks = 3;
    const size_t fetched = client_->fetch.pins().size();
    fetching_ticks_ = fetched < kMinRecords ? 0 : fetching_ticks_ + 1;
    return std::exchange(fetched_at_tick_, fetched) < fetched && fetching_ticks_ >= kMinTicks;
}

void BusExecutor::keep_until_answered(const std::shared_ptr<void>& mark) {
    marked_ = queue_.size() + sinks_.size();
    mark_ = marked_ == 0 ? nullptr : mark;
}

size_t BusExecutor::bytes_of(const Request& request) {
    size_t bytes = sizeof request;
    for (const std::string& word : request.words) bytes += word.size() + sizeof word;
    for (const auto& words : request.queue)
        for (const std::string& word : words) bytes += word.size() + sizeof word;
    return bytes;
}

bool BusExecutor::start(const CommandSpec* spec, const std::vector<std::string_view>& words,
                        const Settings& settings) {
    fetching_ticks_ = 0;
    ClientState& state = *client_->state;
    state.protocol.store(settings.resp3 ? 3 : 2, std::memory_order_relaxed);
    client_->reply.set_protocol(settings.resp3 ? 3 : 2);
    state.db.store(mutant("database-forgotten") ? 0 : settings.db, std::memory_order_relaxed);
    state.readonly.store(settings.readonly, std::memory_order_relaxed);
    if (__builtin_expect(state.user != settings.user || state.origin_user != settings.origin_user, 0)) {
        const std::lock_guard guard(state.names_mutex);
        state.user = settings.user;
        state.origin_user = settings.origin_user;
        state.access_generation = 0;
    }
    state.local = settings.local;
    client_->cluster.request = static_cast<const RequestOptions&>(settings);
    if (settings.writes != nullptr) client_->cluster.writes = settings.writes;
    RoutedTrace& trace = sinks_.back().trace;
    trace.route = settings.trace;
    client_->trace = trace.route.flags == 0 ? nullptr : &trace;
    client_->set_dirty();
    worker_.words.assign(words.begin(), words.end());
    Prepared command;
    command.word_count = static_cast<uint32_t>(words.size());
    if (spec != nullptr)
        prepare_as(worker_, command, *spec);
    else
        prepare(worker_, state, command);
    state.port_view = view_of_forwarded(command.spec, settings.trace.flags);
    command.has_neighbour = settings.has_neighbour && command.one_key;
    const size_t mark = client_->output.size();
    const bool go_on = client_->run_one(command);
    const bool shares_frame = command.has_neighbour && worker_.frame.is_open();
    if (!shares_frame || !go_on || client_->called_wait != nullptr) release_batch(worker_);
    client_->end_call(mark);
    if (client_->retry.empty()) client_->waits_until.reset();
    return go_on;
}

void BusExecutor::fill_queue(std::vector<std::vector<std::string>>& commands) {
    ClientState& state = *client_->state;
    state.in_multi = true;
    state.multi_failed = false;
    state.queue.clear();
    for (auto& words : commands) {
        QueuedCommand queued;
        queued.spec = CommandTable::instance().find(words[0]);
        if (queued.spec != nullptr && !queued.spec->subcommands.empty() && words.size() > 1)
            queued.spec = CommandTable::find_subcommand(*queued.spec, words[1]);
        // The peer's dispatcher let only these into the queue; ours doesn't take its word for it.
        if (queued.spec == nullptr || !arity_fits(*queued.spec, words.size()) ||
            (queued.spec->flags & (kControl | kNoMulti)) != 0) {
            state.multi_failed = true;
            continue;
        }
        queued.words = std::move(words);
        state.queue.push_back(std::move(queued));
    }
}

bool BusExecutor::feed() {
    if (queue_.empty() || client_->pause != Pause::none || prepared_bytes_ != 0 || begin_preparation())
        return false;
    Request request = std::move(queue_.front());
    queue_.pop_front();
    waiting_bytes_ -= bytes_of(request);
    sinks_.push_back({std::move(request.sink)});
    if (request.transaction) {
        fill_queue(request.queue);
        client_->state->multi_failed |= request.settings.aborts;
    }
    const std::vector<std::string_view> words(request.words.begin(), request.words.end());
    return start(request.spec, words, request.settings);
}

void BusExecutor::wake() {
    worker_.host.post([alive = alive_] {
        if (*alive != nullptr) (*alive)->client_->resume();
    });
}

/// A trace waits for its reply, so that both travel in one frame.
void BusExecutor::send_trace(const RoutedTrace& trace) {
    trace_.clear();
    if (trace_.capacity() > ClientCore::kSmallRead) trace_.shrink_to_fit();
    if (trace.route.flags == 0) return;
    trace.contents.encode(trace_);
    worker_.coordinator->send_trace(trace.route, trace_);
}

void BusExecutor::send() {
    constexpr size_t kUnpacedBytes = size_t{4} << 10;  // thousands of sessions may share a link
    while (!boundaries_.empty() && boundaries_.front() <= client_->output_begin + client_->sendable()) {
        const auto size = static_cast<size_t>(boundaries_.front() - client_->output_begin);
        const bool is_paced = client_->output.size() > kUnpacedBytes && client_->cluster.request.source.link != 0;
        if (__builtin_expect(is_paced, 0) && has_room_ && !has_room_(*client_, size)) return;
        boundaries_.pop_front();
        send_trace(sinks_.front().trace);
        const Sink sink = std::move(sinks_.front().sink);
        sinks_.pop_front();
        if (sinks_.empty()) client_->trace = nullptr;
        if (marked_ != 0 && --marked_ == 0) mark_ = nullptr;
        sink(client_->output.view().substr(0, size - ClientCore::kReplyEnd));
        client_->consume_output(size);
    }
}

void BusExecutor::close(bool) {}

}  // namespace torc
