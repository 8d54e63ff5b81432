// The part of ClientCore that parses a connection's input and runs its commands.
#include <algorithm>
#include <string>
#include <vector>

#include "base/check.h"
#include "commands/call.h"
#include "commands/node_view.h"
#include "node/local/clients/client_core.h"
#include "node/local/clients/cross_shard_command.h"
#include "node/local/clients/key_waits.h"
#include "node/local/core/command_databases.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/accounting.h"
#include "node/local/dispatch/dispatch.h"
#include "node/local/dispatch/fetched_keys.h"
#include "node/local/dispatch/serve_waits.h"

namespace torc {
namespace {

/// Of a command that was counted when it began to wait.
void count_late_error(const ClientCore& client, const CommandSpec& spec, std::string_view error) {
    if (client.trace != nullptr) return;  // the client's node counts it
    client.worker.stats.failed(spec);
    client.worker.node.error_stats.count(error);
}

/// Counts the command's key lookups in its trace. An attempt that has to be repeated leaves nothing there.
Outcome dispatch_traced(ClientCore& client, const Prepared& command) {
    KeyspaceCounters lookups;
    KeyspaceCounters* const own = std::exchange(client.worker.run.lookups, &lookups);
    const Outcome outcome = dispatch(client.worker, client, command);
    client.worker.run.lookups = own;
    CommandTrace& trace = client.trace->contents;
    trace.totals.hits += lookups.hits.load(std::memory_order_relaxed);
    trace.totals.misses += lookups.misses.load(std::memory_order_relaxed);
    if (outcome == Outcome::again) trace = {};
    return outcome;
}

}  // namespace

ClientCore::ClientCore(WorkerCore& worker_core, ClientPort& client_port,
                       std::unique_ptr<ClientState> client_state, CommandFeeder* command_feeder)
    : worker(worker_core),
      thread(worker_core),
      port(client_port),
      state(std::move(client_state)),
      handle(std::make_shared<WakeHandle>(client_port)),
      inbox(std::make_shared<Inbox>(handle)),
      reply(output),
      feeder(command_feeder),
      replies(std::make_shared<ReplyQueue>(*this)) {
    state->created_ms = worker.now_ms;
    state->last_used_ms = worker.now_ms;
    state->id = worker.node.clients.next_id();
    worker.clients.push_back(this);
    worker.node.users.greet(*state);
    state->authenticated |= feeder != nullptr;
    worker.node.clients.add(*this);
}

ClientCore::~ClientCore() {
    if (pause == Pause::lock) handle->unpark(worker.node.store->shard_lock(parked_at));
    if (key_wait != nullptr && key_wait->take(KeyWait::State::ended)) worker.node.key_waits.remove(*key_wait);
    if (key_wait != nullptr && key_wait->state.load() == KeyWait::State::called) pass_call_on(worker, key_wait);
    if (called_wait != nullptr) pass_call_on(worker, called_wait);
    handle->detach();
    replies->detach();
    if (worker.coordinator != nullptr) worker.coordinator->forget(*this);
    std::ranges::move(fetch.pins(), std::back_inserter(worker.pins_left));
    if (state->watch != nullptr) state->watch->dead = true;
    worker.node.monitors.remove(inbox.get());
    worker.node.channels.forget(*state);
    worker.node.tracking.end(*state);
    worker.node.followers.remove(*this);
    worker.node.clients.remove(*this);
    worker.node.client_memory.remove(*this);
    worker.forget(*this);
}

void ClientCore::on_input() {
    state->last_used_ms.store(worker.now_ms, std::memory_order_relaxed);
    set_dirty();
    if (__builtin_expect(pause != Pause::none, 0)) {
        if (pause != Pause::reader) return;
        if (!state->authenticated && input.size() > bounds.held_input_bytes) return close_for(Excess::unauthenticated);
        if (must_wait_for_reader()) return;
        pause = Pause::none;
    }
    while (run_batch()) {
    }
}

void ClientCore::consume_input(size_t bytes) {
    input.consume(bytes);
    input_left -= std::min(input_left, bytes);
}

bool ClientCore::parse_batch() {
    worker.words.clear();
    worker.prepared.clear();
    const ParseLimits limits{worker.node.config.live.proto_max_bulk_bytes.load(std::memory_order_relaxed),
                             state->authenticated};
    size_t at = 0;
    bool more = true;
    while (more && worker.prepared.size() < ahead) {
        const size_t first = worker.words.size();
        const ParseResult result = parser.parse({input.data() + at, input.size() - at}, limits, worker.words);
        at += result.consumed;
        if (result.status == ParseStatus::command) {
            Prepared& command = worker.prepared.emplace_back();
            command.first_word = static_cast<uint32_t>(first);
            command.word_count = static_cast<uint32_t>(worker.words.size() - first);
            command.end = at;
            // An inline command has been unquoted in place: if it or one before it has to wait, what was
            // parsed after it would be parsed a second time. Before AUTH has run, its limits hold for one
            // command only.
            more = !result.was_inline && state->authenticated;
        } else {
            parse_failed = result.status == ParseStatus::error;
            more = false;
        }
    }
    unparsed_from = at;
    return !worker.prepared.empty();
}

bool ClientCore::run_batch() {
    refresh_bounds();
    if (!retry.empty() && !run_retry()) return false;
    if (feeder != nullptr) return feeder->feed();
    if (input.empty()) return false;
    if (!parse_batch()) {
        consume_input(unparsed_from);
        if (parse_failed) protocol_error(parser.error());
        return false;
    }
    prepare_batch(worker, *state, worker.prepared);
    const std::span<const Prepared> batch = worker.prepared;
    for (const Prepared& command : batch) {
        const auto index = static_cast<size_t>(&command - batch.data());
        if (index + kRecordsAhead < batch.size()) prefetch_record(worker, *state, batch[index + kRecordsAhead]);
        if (__builtin_expect(run_one(command), 1)) continue;
        release_batch(worker);
        // The keys of the batch's other commands are being fetched too, so those commands won't stop again.
        if (pause != Pause::fetch) ahead = index + 1;
        consume_input(command.end);
        if (unparsed_from != command.end) parser = RequestParser();
        return false;
    }
    release_batch(worker);
    ahead = std::min(2 * ahead, kBatch);
    consume_input(unparsed_from);
    if (parse_failed) {
        protocol_error(parser.error());
        return false;
    }
    // More may be there: the batch was full, or it ended at an inline command.
    return !input.empty() && !parser.pending();
}

bool ClientCore::run_retry() {
    const std::vector<std::string> words = std::exchange(retry, {});  // the views point here
    worker.words.assign(words.begin(), words.end());
    Prepared command;
    command.word_count = static_cast<uint32_t>(words.size());
    if (retry_spec != nullptr)
        prepare_as(worker, command, *std::exchange(retry_spec, nullptr));
    else
        prepare(worker, *state, command);
    // What it would take would be lost with it.
    if (__builtin_expect(command.spec != nullptr && may_wait_for_elements(*command.spec), 0) &&
        (cluster.command.transaction == nullptr || cluster.command.transaction->has_blocked()) && port.peer_left()) {
        start_closing(true);
        return false;
    }
    const size_t mark = output.size();
    const bool go_on = run_one(command);
    release_batch(worker);
    if (retry.empty()) {
        if (waits_until && pause != Pause::block && !cluster.waits_elsewhere) state->block_status.end();
        waits_until.reset();
        if (!fetch.idle()) abandon_fetch(worker, *this);
    }
    end_call(mark);
    return go_on;
}

bool ClientCore::run_one(const Prepared& command) {
    if (__builtin_expect(worker.coordinator == nullptr && feeder == nullptr, 1))
        return after(dispatch(worker, *this, command), command);
    if (feeder != nullptr) refresh_bounds();  // each of its commands may come from elsewhere
    const size_t mark = output.size();
    const bool behind = !replies->empty();
    const uint32_t unmarked_before = unmarked_replies;
    const Outcome outcome = trace == nullptr ? dispatch(worker, *this, command) : dispatch_traced(*this, command);
    if (reply_is_pending && command.spec != nullptr && runs_queue(*command.spec) && feeder == nullptr)
        exec_reply = replies->next_number() - 1;
    if (outcome == Outcome::done) settle_reply(mark, behind, unmarked_before);
    if (outcome != Outcome::again) cluster.end_command();
    return after(outcome, command);
}

void ClientCore::settle_reply(size_t mark, bool behind, uint32_t unmarked_before) {
    if (std::exchange(reply_is_pending, false)) return;
    if (behind && !replies->empty()) {
        replies->push_ready(std::string(output.view().substr(mark)), seen_lsn, own_lsn,
                            unmarked_replies - unmarked_before);
        output.truncate(mark);
        unmarked_replies = unmarked_before;
    } else {
        end_reply();
    }
}

bool ClientCore::after(Outcome outcome, const Prepared& command) {
    if (__builtin_expect(outcome == Outcome::done, 1)) {
        if (__builtin_expect(!state->close_after_reply && !state->close_asap.load(std::memory_order_relaxed),
                             1))
            return __builtin_expect(output.size() < bounds.hold_bytes, 1) || pace_by_reader();
        if (state->close_after_reply && !replies->empty() && !state->close_asap) {
            pause = Pause::replies;  // resume() closes
            return false;
        }
        start_closing(state->closed_for != Excess::none);
        return false;
    }
    if (outcome == Outcome::again) {
        const auto first = worker.words.begin() + command.first_word;
        retry.assign(first, first + command.word_count);
        if (feeder != nullptr) retry_spec = command.spec;
        if (pause == Pause::room) worker.wait_for_log(*this);
        state->paused = pause == Pause::client_pause;
    } else {
        state->block_status.block();
        worker.begin_block(*this);
    }
    const bool has_no_end = key_wait != nullptr && state->block.deadline_ms == 0 && key_wait->again_ms == 0;
    if ((pause == Pause::block && !has_no_end) || pause == Pause::client_pause) worker.wait_for_time(*this);
    return false;
}

/// An invalidation must follow the replies that are still to come, since they may have the old value. As in
/// Redis, a message follows the reply of the script or transaction that has published it.
static bool wants_replies_before_pushes(const ClientState& state) {
    return state.tracking.on.load(std::memory_order_relaxed) || is_listening(state);
}

bool ClientCore::queues_pushes() const {
    return wants_replies_before_pushes(*state) && !replies->empty() && !cluster.waits_elsewhere;
}

/// Pushes also wait for a forwarded command that may block. But its reply may never come, so they can't
/// be queued behind it. They stay in the inbox until the command has replied or blocked.
bool ClientCore::defers_pushes() const {
    return wants_replies_before_pushes(*state) &&
           (cluster.waits_elsewhere || cluster.command.transaction != nullptr) &&
           (!state->block_status.is_blocked() || state->block_status.is_retrying());
}

bool ClientCore::listens_without_leave() {
    if (!is_listening(*state)) return false;
    const uint64_t generation = worker.node.users.generation();
    return std::exchange(channels_generation, generation) != generation && !worker.node.users.may_listen(*state);
}

void ClientCore::resume() {
    if (pause == Pause::closing && state->closed_for != Excess::none) return port.close(true);
    if (pause == Pause::closing || pause == Pause::script) return;
    set_dirty();
    if (cluster.held != nullptr) worker.coordinator->release_held(*this);
    has_deferred_pushes = defers_pushes();
    std::string pushed = has_deferred_pushes ? std::string() : inbox->take();
    if (listens_without_leave()) return start_closing(true);
    // The command's reply comes before the invalidations that the command has caused.
    const bool is_replied = key_wait != nullptr && key_wait->state.load() == KeyWait::State::replied;
    if (is_replied) finish_key_wait();
    if (!pushed.empty()) {
        // Who published it may have told of a change that isn't in the log yet.
        const Lsn last = worker.node.store->log().last_lsn();
        if (queues_pushes() || pushes_follow + replies->size() >= replies->next_number()) {
            pushes_follow = replies->next_number();
            replies->push_ready(std::move(pushed), last, 0, 0);
        } else {
            output.append(pushed);
            seen_lsn = std::max(seen_lsn, last);
        }
        check_unsent();
    }
    const bool is_fed = follower == nullptr || worker.node.followers.feed(*this);
    if (!is_fed || inbox->overflowed() || state->close_asap) {
        start_closing(true);
        return;
    }
    if (is_replied) {
        while (run_batch()) {
        }
        return;
    }
    if (key_wait != nullptr && key_wait->state.load() == KeyWait::State::called) {
        if (state->block_status.begin_retry()) return retry_key_wait();
        pass_call_on(worker, std::exchange(key_wait, nullptr));
    }
    // A command that is blocked on another node is ended by its ForwardOp or CommandStream.
    if (pause == Pause::block && state->block_status.requested() != Unblock::none) return finish_block(true);
    switch (pause) {
        case Pause::none:
            return;  // a read may be under way into `input`: it isn't ours to touch
        case Pause::lock:
            handle->unpark(worker.node.store->shard_lock(parked_at));
            break;
        case Pause::fetch:
            if (fetch.running()) return;
            break;
        case Pause::room:
            if (!worker.node.store->log().has_room() && !worker.node.log_is_failing()) return;
            break;
        case Pause::replies:
            if (!replies->empty()) return;
            if (state->close_after_reply) {
                pause = Pause::none;
                start_closing(false);
                return;
            }
            break;
        case Pause::reader:
            if (must_wait_for_reader()) return;
            state->last_used_ms.store(worker.now_ms, std::memory_order_relaxed);
            break;
        case Pause::retry:
        case Pause::client_pause:  // perhaps not for this command: the dispatcher looks again
            break;
        case Pause::routing:
        case Pause::block:
        case Pause::script:
        case Pause::closing:
            return;
    }
    pause = Pause::none;
    state->paused = false;
    while (run_batch()) {
    }
}

void ClientCore::finish_key_wait() {
    const std::shared_ptr<KeyWait> wait = std::exchange(key_wait, nullptr);
    state->block = Block{};
    state->block_status.end();
    pause = Pause::none;
    ++unmarked_replies;
    output.append(wait->reply);
    if (wait->reply.size() >= worker.node.usage->min_bytes()) {
        const std::vector<std::string_view> args(wait->words.begin(), wait->words.end());
        note_usage(worker, *this, {*wait->spec, args, 0, 0, wait->reply.size()}, false);
    }
    if (wait->reply.starts_with('-')) count_late_error(*this, *wait->spec, std::string_view(wait->reply).substr(1));
    seen_lsn = std::max(seen_lsn, wait->lsn);
    own_lsn = std::max(own_lsn, wait->lsn);
    if (wait->lsn != 0) state->last_write_lsn = wait->lsn;
}

void ClientCore::retry_key_wait() {
    const std::shared_ptr<KeyWait> wait = std::exchange(key_wait, nullptr);
    waits_until = std::exchange(state->block, Block{}).deadline_ms;
    pause = Pause::none;
    called_wait = wait;
    if (feeder != nullptr && (wait->spec->flags & kWrite) != 0) {
        state->block_status.end();
        begin_remote_call(worker, *this);
        ++unmarked_replies;
        output.append(kCalledReply);
        end_reply();
        while (run_batch()) {
        }
        return;
    }
    retry = wait->words;
    if (feeder != nullptr) retry_spec = wait->spec;
    while (run_batch()) {
    }
}

void ClientCore::end_call(size_t mark) {
    if (__builtin_expect(called_wait == nullptr, 1) || !retry.empty()) return;
    const std::shared_ptr<KeyWait> wait = std::exchange(called_wait, nullptr);
    // A pop with several keys may take from another one than it was called for.
    const bool had_choice = wait->keys.size() > 1 && (wait->spec->flags & kWrite) != 0;
    if (had_choice || (output.size() > mark && output.data()[mark] == '-'))
        pass_call_on(worker, wait);
    else
        worker.node.key_waits.release(*wait);
}

bool ClientCore::awaits_elements() const {
    const bool is_paused_before = !retry.empty() && retry_spec != nullptr && may_wait_for_elements(*retry_spec);
    return key_wait != nullptr || called_wait != nullptr || cluster.waits_elsewhere || is_paused_before;
}

std::string_view ClientCore::end_remote_wait(std::string_view remote_reply, bool is_write) {
    const Unblock how = state->block_status.end();
    // A node that relays a pop may have sent it again by itself. What that has taken must not be dropped.
    const bool may_have_taken = is_write && remote_reply != unblocked_reply(Unblock::timeout);
    return how == Unblock::none || may_have_taken ? remote_reply : unblocked_reply(how);
}

std::string_view ClientCore::unblocked_reply(Unblock how) const {
    static const std::string kError = "-" + std::string(kUnblocked) + "\r\n";
    if (how == Unblock::error) return kError;
    return reply.protocol() == 3 ? "_\r\n" : "*-1\r\n";
}

void ClientCore::finish_block(bool timed_out, bool with_error) {
    if (key_wait != nullptr && key_wait->state.load() == KeyWait::State::ended)
        key_wait = nullptr;  // CLIENT UNBLOCK has removed it from the queues
    if (key_wait != nullptr) {
        if (!key_wait->take(KeyWait::State::ended)) {
            // Just being served by another thread, or called: resume() goes on with it, or this is tried again.
            state->block.deadline_ms = worker.now_ms;
            worker.wait_for_time(*this);
            return;
        }
        worker.node.key_waits.remove(*std::exchange(key_wait, nullptr));
    }
    const Block block = std::exchange(state->block, Block{});
    waits_for_sync = false;
    with_error |= state->block_status.end() == Unblock::error;
    pause = Pause::none;
    set_dirty();
    const size_t reply_mark = output.size();
    const uint32_t unmarked_before = unmarked_replies++;
    if (with_error) {
        reply.error(kUnblocked);
        count_late_error(*this, *state->last_command.load(), kUnblocked);
    } else if (block.finish != nullptr) {
        const CommandSpec* spec = state->last_command.load();
        Keyspace& keys = selected_keyspace(worker, *state);
        // A finisher sees no data: it has no locks.
        state->block.arguments[0] = block.arguments[0];
        state->block.arguments[1] = block.arguments[1];
        state->block.lsn = block.lsn;
        Call call{*spec, {}, keys, *state, *worker.node.view, reply, worker.now_ms};
        const size_t mark = reply.position();
        block.finish(call, timed_out);
        if (const std::string_view text = output.view().substr(mark); text.starts_with('-'))
            count_late_error(*this, *spec, text.substr(1));
        state->block = Block{};
    }
    settle_reply(reply_mark, block.kind == Block::Kind::elements, unmarked_before);
    while (run_batch()) {
    }
}

void ClientCore::protocol_error(std::string_view text) {
    const size_t mark = reply.position();
    const uint32_t unmarked_before = unmarked_replies;
    reply.error(text);
    ++unmarked_replies;
    worker.node.error_stats.count(text);
    if (replies->empty()) return start_closing(false);
    settle_reply(mark, true, unmarked_before);  // behind those that other nodes are asked for
    state->close_after_reply = true;
    pause = Pause::replies;  // resume() closes
}

// ---- holding replies back until the log has the changes that they depend on

void ClientCore::mark_replies() {
    const uint64_t end = output_begin + output.size();
    state->input_bytes.store(input.size(), std::memory_order_relaxed);
    state->input_free.store(input.capacity() - input.size(), std::memory_order_relaxed);
    state->output_bytes.store(output.size(), std::memory_order_relaxed);
    worker.node.client_memory.update(*this);
    if (hold != nullptr) {
        if (hold->load(std::memory_order_acquire) != 0) return;  // the last worker wakes us
        hold = nullptr;
    }
    // While the log fails, reads go on: they may show what a crash would lose, and only their own writes hold
    // replies.
    const Lsn needed = seen_lsn == 0 ? 0 : worker.node.log_is_failing() ? own_lsn : seen_lsn;
    if (needed != 0 && worker.node.store->log_enabled() && needed > worker.node.durable_lsn()) {
        if (!marks.empty() && marks.back().lsn >= needed) {
            marks.back().end = end;
            marks.back().replies += unmarked_replies;
        } else {
            marks.push_back({needed, end, unmarked_replies});
        }
    } else if (marks.empty()) {
        releasable = end;
    } else {
        marks.back().end = end;
        marks.back().replies += unmarked_replies;
    }
    seen_lsn = own_lsn = 0;
    unmarked_replies = 0;
}

bool ClientCore::release(Lsn durable) {
    while (!marks.empty() && marks.front().lsn <= durable) {
        releasable = marks.front().end;
        marks.pop_front();
    }
    return marks.empty();
}

void ClientCore::answer_in_doubt() {
    if (marks.empty()) return;
    if (state->follows) return start_closing(true);
    TORC_CHECK(feeder != nullptr || output_begin <= releasable);  // Invariant 13
    // The output behind the last mark isn't held yet, and stays behind the errors.
    const uint64_t held_end = marks.back().end;
    const std::string later(output.view().substr(held_end - output_begin));
    std::vector<uint64_t> later_ends;
    uint32_t held = 0;
    for (const Mark& mark : marks) held += mark.replies;
    marks.clear();
    if (boundaries != nullptr) {
        for (held = 0; !boundaries->empty() && boundaries->back() > releasable; boundaries->pop_back()) {
            if (boundaries->back() <= held_end)
                ++held;
            else
                later_ends.push_back(boundaries->back() - held_end);
        }
    }
    output.truncate(releasable - output_begin);
    for (uint32_t i = 0; i < held; ++i) {
        reply.error("INDOUBT the change was applied but the log can't be written: a crash now would lose it");
        end_reply();
    }
    releasable = output_begin + output.size();
    output.append(later);
    for (size_t i = later_ends.size(); i-- > 0;) boundaries->push_back(releasable + later_ends[i]);
}

}  // namespace torc
