#include "node/linearizable/state_transfer/transfer_client.h"

#include <algorithm>
#include <utility>

#include "base/hashing/hash.h"
#include "keyspace/page_snapshots.h"
#include "node/linearizable/state_transfer/copy_reader.h"

namespace torc {
namespace {

/// A leader that is still starting or changing its ring drops a request without an answer.
constexpr int64_t kFirstTransferTimeoutMs = 1000;
constexpr int64_t kLastTransferTimeoutMs = 16'000;

}  // namespace

// Another run of this node begins with another number, so a leader never confuses their channels.
TransferClient::TransferClient(const TransferContext& context)
    : context_(context), next_number_(hash64("transfer", context.peers.cluster.actor)) {}

void TransferClient::ask(Question question, OnAnswer on_answer) {
    const uint64_t channel = question.channel;
    Pending& pending = pending_[channel] = {std::move(question), std::move(on_answer), next_number_++};
    pending.timeout_ms = kFirstTransferTimeoutMs;
    if (!pending.question.is_paced) return send(pending);
    // The leader closes a snapshot that nobody asks for, so a question for pages waits only so long.
    const bool has_snapshot = pending.question.bytes.front() == static_cast<char>(TransferQuestion::pages);
    pending.send_at_ms = has_snapshot ? context_.now_ms() + PageSnapshots::kIdleMs / 2 : INT64_MAX;
    paced_.push_back(channel);
    send_paced();
}

void TransferClient::send_paced() {
    rate_.refill(context_.peers.local.settings().transfer_bytes_per_second.load(), context_.now_ms());
    while (!paced_.empty() && rate_.has_room()) send(pending_.at(paced_.front()));
}

void TransferClient::send(Pending& pending) {
    const Question& question = pending.question;
    std::erase(paced_, question.channel);
    TransferRequest request{question.channel, pending.sequence, pending.answer.size(), question.group,
                            question.term};
    if (pending.answer.empty()) request.question = question.bytes;
    pending.send_at_ms = 0;
    PeerLinks& links = context_.peers.links;
    if (links.version_of(question.term.node) < bus_since::kLinearizable) return;
    if (!links.send(question.term.node, request)) return;
    pending.send_at_ms = context_.now_ms() + pending.timeout_ms;
    pending.timeout_ms = std::min(2 * pending.timeout_ms, kLastTransferTimeoutMs);
}

void TransferClient::cancel(GroupId group) {
    std::erase_if(pending_, [group](const auto& each) { return each.second.question.group == group; });
    std::erase_if(paced_, [this](uint64_t channel) { return !pending_.contains(channel); });
}

void TransferClient::on_reply(NodeId from, const TransferReply& reply) {
    const auto found = pending_.find(reply.channel);
    if (found == pending_.end()) return;
    Pending& pending = found->second;
    if (pending.sequence != reply.sequence || pending.question.term.node != from) return;
    if (!reply.is_refused && reply.offset != pending.answer.size()) return;  // a piece came twice
    pending.timeout_ms = kFirstTransferTimeoutMs;
    if (pending.question.is_paced) rate_.spend(reply.piece.size());
    pending.answer += reply.piece;
    if (!reply.is_refused && pending.answer.size() < reply.answer_bytes) return send(pending);
    // The checksum fails if the leader has read the answer again between two pieces.
    if (reply.is_refused || (reply.offset != 0 && checksum32(pending.answer) != reply.answer_checksum)) {
        pending.answer.clear();
        pending.sequence = next_number_++;
        pending.send_at_ms = 0;
        return;
    }
    Pending done = std::move(pending);
    pending_.erase(found);
    done.on_answer(reply.leader, std::move(done.answer));
}

void TransferClient::on_peer_lost(NodeId peer) {
    for (auto& [channel, pending] : pending_)
        if (pending.question.term.node == peer && std::ranges::find(paced_, channel) == paced_.end())
            pending.send_at_ms = 0;
}

void TransferClient::on_timer() {
    if (pending_.empty()) return;
    send_paced();
    for (auto& [channel, pending] : pending_)
        if (pending.send_at_ms <= context_.now_ms()) send(pending);
}

}  // namespace torc
