#include "node/local/clients/client.h"

#include <algorithm>

#include "node/local/dispatch/dispatch.h"
#include "node/worker.h"

namespace torc {

Client::Client(Worker& worker, ClientPort& port, std::unique_ptr<ClientState> state)
    : core_(std::make_unique<ClientCore>(worker.core(), port, std::move(state))) {}

Client::~Client() = default;

Buffer& Client::input() {
    return core_->input;
}

void Client::preview(std::string_view bytes) {
    preview_key(core_->worker, *core_->state, probable_key_of(bytes));
}

void Client::on_input() {
    if (!core_->worker.previewed.empty()) prefetch_previewed(core_->worker);
    // A read that filled what was offered says that there's more: offer more.
    if (core_->input.size() >= core_->read_size && core_->read_size < ClientCore::kLargeRead)
        core_->read_size = std::min(core_->read_size * 4, ClientCore::kLargeRead);
    KeyspaceCounters::add(core_->worker.traffic.input_bytes, core_->input.size() - core_->input_left);
    KeyspaceCounters::add(core_->worker.traffic.reads);
    core_->state->input_bytes.store(core_->input.size(),
                                    std::memory_order_relaxed);  // for CLIENT LIST itself
    core_->state->input_free.store(core_->input.capacity() - core_->input.size(), std::memory_order_relaxed);
    core_->input_left = core_->input.size();
    core_->on_input();
}

void Client::resume() {
    core_->resume();
}
bool Client::paused() const {
    return core_->pause != Pause::none;
}
bool Client::waits_for_reader() const {
    return core_->pause == Pause::reader;
}
void Client::close_for(Excess excess) {
    core_->close_for(excess);
}

size_t Client::read_size() const {
    // A big argument on its way gets room for all of it once, though not before it has proved to be coming.
    if (core_->parser.pending() && core_->parser.needed() > core_->input.size() + core_->read_size) {
        const size_t missing = core_->parser.needed() - core_->input.size();
        return std::min(missing, std::max<size_t>(core_->input.size(), ClientCore::kLargeRead));
    }
    return core_->read_size;
}

const Buffer& Client::output() const {
    return core_->output;
}
size_t Client::sendable() const {
    return core_->sendable();
}

bool Client::owes_replies() const {
    return !core_->replies->empty() && !core_->cluster.waits_elsewhere;
}

bool Client::waits_elsewhere() const {
    return core_->cluster.waits_elsewhere;
}

void Client::sent(size_t bytes) {
    KeyspaceCounters::add(core_->worker.traffic.output_bytes, bytes);
    KeyspaceCounters::add(core_->worker.traffic.writes);
    core_->consume_output(bytes);
    core_->state->output_bytes.store(core_->output.size(), std::memory_order_relaxed);
    const bool follows = core_->state->follows.load(std::memory_order_relaxed);
    if (__builtin_expect(follows, 0) && bytes != 0 && core_->output.empty()) core_->handle->wake();
}

ClientState& Client::state() {
    return *core_->state;
}

}  // namespace torc
