#include "node/linearizable/origin/linearizable_layer.h"

#include <algorithm>
#include <utility>

#include "base/scratch.h"
#include "bus/bus_op.h"
#include "node/linearizable/origin/stream_table.h"
#include "node/local/clients/key_waits.h"

namespace torc {
namespace {

/// Keeps the HandoverGate from reporting a topology as seen while commands on linearizable keys are
/// unanswered. After a switch of levels their receipts are out of reach, and after a planned stop their
/// clients are. One operation stands for all streams of the worker, and never ends.
class HandoverDelay final : public BusOp {
  public:
    HandoverDelay(const ShardPlans& plans, const StreamTable& streams) : plans_(plans), streams_(streams) {}

    bool on_deadline() override { return false; }
    bool may_hold_cells() const override { return false; }
    bool delays_handover(int64_t since_ns) const override {
        if (plans_.topology().handover == HandoverStage::closing)
            return streams_.has_work_from_before(INT64_MAX);
        return plans_.ring().state().is_switching() && streams_.has_work_from_before(since_ns);
    }

  private:
    const ShardPlans& plans_;
    const StreamTable& streams_;
};

}  // namespace

LinearizableLayer::LinearizableLayer(const Parts& parts)
    : worker_(parts.worker),
      peers_(parts.peers),
      groups_(parts.groups),
      links_(peers_.links),
      leaders_(peers_, groups_.views),
      server_(parts.worker, peers_, leaders_, links_, parts.make_executor),
      streams_({peers_, parts.rules, parts.forwarder, leaders_, links_}),
      router_({parts.worker, peers_, parts.rules, parts.packer, parts.leaderless, leaders_, streams_}) {
    groups_.writer.set_receipts(
        [this](ClientCore& client, std::string_view reply) { return receipts_of(client, reply); });
}

void LinearizableLayer::stop() {
    streams_.stop();
    server_.stop();
}

bool LinearizableLayer::has_paused_clients() const {
    return peers_.paused.count(PauseReason::leader) + peers_.paused.count(PauseReason::ring) != 0;
}

bool LinearizableLayer::has_work() const {
    return leaders_.watches_any() || server_.has_active_sessions() || has_paused_clients() ||
           links_.has_loopback_frame() || !large_entries_.empty();
}

void LinearizableLayer::end_turn() {
    if (__builtin_expect(has_work(), 0)) poll();
}

void LinearizableLayer::poll() {
    if (!std::exchange(is_awaiting_, true)) groups_.views.await(true);
    has_held_ = false;
    release_large_entries();
    streams_.release_held();
    if (leaders_.take_change()) streams_.check_attempts();
    if (has_paused_clients()) router_.to_leader().time_elections(0);
    server_.poll();
    // A frame's requests bring replies, and a few of those bring requests again.
    constexpr int kLoopbackRounds = 3;
    for (int round = 0; round < kLoopbackRounds && links_.has_loopback_frame(); ++round) {
        links_.take_loopback_frame(loopback_frame_);
        BusFrameReader reader(loopback_frame_);
        while (const auto message = reader.next()) (void)on_message(kLoopbackLink, *message);
        server_.poll();
    }
}

void LinearizableLayer::before_frames() {
    if (__builtin_expect(!has_work(), 1)) return;
    if (!std::exchange(delays_handovers_, true))
        peers_.ops.add(std::make_unique<HandoverDelay>(peers_.plans, streams_), kForeverMs);
    if (!is_awaiting_ || has_held_ || server_.needs_poll() || links_.has_loopback_frame())
        peers_.local.host().post([] {});
}

void LinearizableLayer::on_timer() {
    // Time in which this thread stood still doesn't count against the commands.
    constexpr int64_t kLongestTickMs = 1'000;
    const int64_t now_ms = peers_.clock.now_ms();
    const int64_t elapsed_ms = std::min(now_ms - std::exchange(last_tick_ms_, now_ms), kLongestTickMs);
    const RingTable& ring = peers_.plans.ring();
    if (std::exchange(epoch_at_tick_, ring.epoch()) != ring.epoch() && ring.has_levels())
        call_leaderless_waiters();
    streams_.on_timer(elapsed_ms);
    if (!streams_.has_work_from_before(answers_due_ns_))
        groups_.views.table().answered_until_ms[worker_.index] =
            std::exchange(answers_due_ns_, peers_.clock.now_ns()) / 1'000'000;
    router_.to_leader().time_elections(elapsed_ms);
    server_.on_timer();
    release_if_large(receipts_, loopback_frame_);
    if (!has_work() && std::exchange(is_awaiting_, false)) groups_.views.await(false);
}

/// A command that blocked here while its keys were leaderless is routed again, because only a leader is woken
/// by the writes to linearizable keys.
void LinearizableLayer::call_leaderless_waiters() {
    const auto has_switched = [this](const std::string& key) {
        return peers_.plans.ring().level_of(key) != KeyLevel::leaderless;
    };
    for (const ClientCore* const client : worker_.clients) {
        KeyWait* const wait = client->key_wait.get();
        if (wait != nullptr && !client->cluster.entry.is_set() &&
            std::ranges::any_of(wait->keys, has_switched))
            worker_.node.key_waits.call(*wait);
    }
}

std::string_view LinearizableLayer::receipts_of(ClientCore& client, std::string_view reply) {
    const LinearizableClient* const state = client.cluster.linearizable.get();
    // An empty reply doesn't tell, since the flush of a shard has one too.
    const bool is_unfinished =
        client.state->block.kind != Block::Kind::none || peers_.local.cells().unfinished();
    if (state == nullptr || is_unfinished || (state->session == nullptr && state->running == nullptr))
        return {};
    if (state->session != nullptr)
        state->session->write_receipts(reply, receipts_);
    else
        state->running->write_receipts(reply, receipts_);
    return receipts_;
}

void LinearizableLayer::ran(ClientCore& client, size_t mark) {
    LinearizableClient* const state = client.cluster.linearizable.get();
    if (state == nullptr) return;
    const Awaited& awaited = groups_.writer.awaited();
    // A session's executor serves other connections too.
    if (awaited.has_changes && state->session == nullptr)
        client.cluster.is_large_writer = awaited.bytes >= kLargeMessageBytes;
    if (__builtin_expect(awaited.bytes >= kLargeMessageBytes, 0)) count_large_entry(client, awaited);
    if (state->session != nullptr) return state->session->ran(client, awaited);
    if (CommandStream* const stream = std::exchange(state->running, nullptr)) {
        stream->ran(awaited, mark);
        has_held_ = true;
    }
}

/// Each group limits its own uncommitted entries, but hundreds of groups may share a link.
void LinearizableLayer::count_large_entry(ClientCore& client, const Awaited& awaited) {
    client.replies->raise_load(awaited.bytes);
    large_entries_.push_back({awaited, peers_.windows.reserve_for_entry(awaited.bytes)});
}

void LinearizableLayer::release_large_entries() {
    for (LargeEntry& entry : large_entries_) {
        const Progress progress = groups_.views.progress(entry.awaited);
        if (progress == Progress::committed) WriteWindows::note_answer(entry.share);
        if (progress == Progress::term_ended) entry.share = nullptr;
    }
    std::erase_if(large_entries_, [](const LargeEntry& entry) { return entry.share == nullptr; });
}

bool LinearizableLayer::on_message(LinkNumber link, const BusFrameReader::Message& message) {
    if (message.kind == BusKind::leader_reply) return streams_.on_reply(message.body);
    return server_.on_request(link, message.body);
}

void LinearizableLayer::on_link_down(LinkNumber link) {
    server_.on_link_down(link);
    leaders_.on_links_changed();
}

}  // namespace torc
