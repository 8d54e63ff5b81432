// The part of CommandStream for commands that wait: for elements, or for a switch of the ring that takes
// their keys out of the stream's group.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/wire/slots.h"
#include "commands/command_table.h"
#include "node/linearizable/origin/command_stream.h"
#include "node/local/clients/key_waits.h"

namespace torc {
namespace {

CommandBody decoded_body(std::string_view bytes) {
    CommandBody body;
    (void)decode_body(bytes, body);  // this node has encoded it
    return body;
}

}  // namespace

/// The leader has replaced words such as XREAD's `$`, so that a later attempt misses nothing.
void CommandStream::on_blocked(std::string_view packed_words) {
    const std::vector<std::string_view> words = decode_words(packed_words);
    if (!blocking_ || words.empty()) return;
    Unanswered& command = unanswered_.front();
    const CommandOptions options = decoded_body(bodies_.view().substr(0, command.bytes)).options;
    bodies_.clear();
    append_body(bodies_, options, words);
    client_.cluster.forwarded_bytes += bodies_.size() - command.bytes;
    body_bytes_ = command.bytes = bodies_.size();
    // The leader has found no receipt, and has committed an entry of its term.
    command.may_have_written = false;
    blocking_->is_blocked = true;
    quiet_ms_ = 0;
    shared_.peers.runner.report_blocked(client_);
    (void)may_go_on_waiting();
}

void CommandStream::on_called() {
    if (!blocking_) return;
    blocking_->is_blocked = true;
    // The node that has relayed the command here knows whether its client still waits.
    if (client_.feeder != nullptr) return finish(kCalledReply);
    const bool is_leaving =
        client_.port.peer_left() || shared_.peers.plans.topology().handover == HandoverStage::closing;
    if (is_leaving) return end_attempt();
    if (may_go_on_waiting()) resend();
}

/// Returns false if the blocking command must not be sent now. It may then have been answered or set aside.
bool CommandStream::may_go_on_waiting() {
    if (!blocking_->is_blocked) return true;
    const CommandBody body = decoded_body(bodies_.view().substr(0, body_bytes_));
    std::string reply;
    if (const int unblock = client_.state->unblock.load(); unblock != 0) {
        const std::string_view null = body.options.is_resp3 ? "_\r\n" : "*-1\r\n";
        reply = unblock == 1 ? std::string(null) : fmt::format("-{}\r\n", kUnblocked);
    } else if (client_.feeder == nullptr) {
        const std::vector<std::string_view>& words = body.commands.front();
        const CommandSpec* const spec = CommandTable::instance().find(words.front());
        if (const auto error =
                spec == nullptr ? std::nullopt : shared_.rules.check_again(*client_.state, *spec, words))
            reply = fmt::format("-{}\r\n", *error);
    }
    if (!reply.empty()) {
        end_attempt();
        finish(reply);
        if (std::exchange(is_set_aside_, false)) client_.cluster.end_forward();
        return false;
    }
    if (!is_set_aside_ && keys_have_moved()) set_aside();
    if (is_set_aside_) return false;
    return attempt_ != 0 ||
           (!client_.port.peer_left() && shared_.peers.plans.topology().handover != HandoverStage::closing);
}

bool CommandStream::keys_have_moved() const {
    const RingTable& ring = shared_.peers.plans.ring();
    return ring.state().groups_since != groups_since_ ||
           std::ranges::any_of(blocking_->keys,
                               [&](const auto& key) { return ring.level_of(key) != KeyLevel::linearizable; });
}

/// None of the commands has taken effect: the first has no receipt, so no later one has.
void CommandStream::set_aside() {
    end_attempt();
    for (Unanswered& command : unanswered_) command.may_have_written = false;
    is_set_aside_ = true;
    quiet_ms_ = 0;
    client_.cluster.begin_forward(true, 0);  // no topology has this version, so later commands wait
}

ForwardedRequest CommandStream::first_as_request(const CommandBody& body) {
    ForwardedRequest request;
    for (const std::vector<std::string_view>& words : body.commands) request.commands.add(words);
    request.commands.db = body.options.db;
    request.transaction = body.options.is_transaction;
    request.local = body.options.is_local;
    request.resp3 = body.options.is_resp3;
    request.user = body.options.user;
    request.write = body.options.writes;
    request.resendable = !request.write;
    request.node = shared_.peers.cluster.self;
    request.session = client_.state->id;
    request.origin = client_.replies;
    request.order = client_.cluster.next_order++;
    if (blocking_) {
        const std::string& key = blocking_->keys.front();
        if (shared_.peers.plans.ring().level_of(key) == KeyLevel::leaderless) request.node = 0;
        request.shard = shard_of(key_slot(key));
        request.waits = true;
        request.deadline_ms = shared_.peers.clock.now_ms() + kForeverMs;
    }
    Unanswered& first = unanswered_.front();
    request.done = [origin = client_.replies, slot = first.slot, sink = std::move(first.sink),
                    waits = request.waits](std::string_view reply) {
        ClientCore* const client = origin->client();
        if (client == nullptr) return;
        if (waits) client->state->unblock = client->state->blocked = false;
        client->cluster.end_forward();
        if (sink != nullptr)
            (*sink)(reply);
        else
            origin->complete(slot, reply);
    };
    return request;
}

/// The Forwarder takes the commands to an executor, where they are routed like any others.
void CommandStream::reroute_if_settled() {
    const RingState& ring = shared_.peers.plans.ring().state();
    if (ring.level_switch || (!blocking_ && !ring.has_one_group)) return;
    while (!unanswered_.empty()) {
        const CommandBody body = decoded_body(bodies_.view().substr(0, unanswered_.front().bytes));
        if (unanswered_.front().kind == Kind::watch) {
            finish("+OK\r\n");
        } else if (body.options.must_watch) {
            finish(body.options.is_resp3 ? "_\r\n" : "*-1\r\n");
        } else {
            ForwardedRequest request = first_as_request(body);
            client_.cluster.begin_forward(true, 0);
            pop();
            blocking_.reset();
            shared_.forwarder.send(std::move(request));
        }
    }
    is_set_aside_ = false;
    client_.cluster.end_forward();
}

}  // namespace torc
