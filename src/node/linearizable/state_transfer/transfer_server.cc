#include "node/linearizable/state_transfer/transfer_server.h"

#include <algorithm>

#include "base/hashing/hash.h"
#include "keyspace/entries/entry_format.h"
#include "keyspace/keyspace.h"
#include "node/linearizable/groups/group_members.h"

namespace torc {
namespace {

/// An answer ends with the key that fills it, so it usually fits one piece.
constexpr size_t kTransferPieceBytes = CopyReader::kLargestAnswerBytes + (size_t{64} << 10);
constexpr int64_t kIdleTransferChannelMs = 30'000;
/// A join is tried again after this time, since a client may have replaced the damaged key.
constexpr int64_t kStrandedByKeyMs = 60'000;

}  // namespace

void TransferServer::on_request(const PeerLink& link, const TransferRequest& request) {
    const ChannelKey key{link.peer, request.channel};
    const auto found = channels_.find(key);
    std::shared_ptr<Channel> channel = found != channels_.end() ? found->second : nullptr;
    if (channel != nullptr &&
        (channel->request.group != request.group || channel->request.term != request.term))
        return refuse(link.number, request);
    if (channel != nullptr && channel->request.sequence == request.sequence) {
        channel->link = link.number;
        channel->used_ms = context_.now_ms();
        if (channel->is_reading) return;
        if (request.offset < channel->answer.size()) return send_piece(*channel, request.offset);
    }
    if (request.offset != 0 || (channel != nullptr && channel->is_reading) ||
        !leader_state(request, link.peer))
        return refuse(link.number, request);

    if (channel == nullptr) channel = channels_[key] = std::make_shared<Channel>();
    channel->key = key;
    channel->request = request;
    channel->request.question = {};
    channel->link = link.number;
    channel->answer.clear();
    switch (static_cast<TransferQuestion>(request.question.front())) {
        case TransferQuestion::position:
            return answer(*channel, std::string());
        case TransferQuestion::entries:
            return answer(*channel, read_entries(request.group, request.question.substr(1)));
        default:
            return read_in_background(channel, request.question);
    }
}

std::optional<LeaderState> TransferServer::leader_state(const TransferRequest& request,
                                                        NodeId follower) const {
    SharedGroup* const shared = context_.groups.find(request.group);
    if (shared == nullptr || request.term.node != context_.peers.cluster.self ||
        request.term.epoch != context_.ring().epoch())
        return std::nullopt;
    const SharedGroup::Locked group = shared->lock();
    // The term's first entry must be logged, so that the follower's new position is above any that it had.
    if (group->leadership().term != request.term || group->last().term != request.term) return std::nullopt;
    return LeaderState{group->last().number, shared->time_ms.load(),
                       lacks_majority(*group, request.group, follower)};
}

bool TransferServer::lacks_majority(const Group& group, GroupId id, NodeId follower) const {
    const GroupStatus status = group.status();
    const auto counts = [&](NodeId node) {
        if (node == context_.peers.cluster.self) return true;
        const Peer* const peer = context_.peers.plans.topology().peer(node);
        const auto found = std::ranges::find(status.followers, node, &GroupStatus::Follower::node);
        return node != follower && peer != nullptr && peer->liveness == Liveness::alive &&
               found != status.followers.end() && found->is_in_sync;
    };
    const auto needs_follower = [&](const std::vector<NodeId>& voters) {
        return std::ranges::find(voters, follower) != voters.end() &&
               2 * static_cast<size_t>(std::ranges::count_if(voters, counts)) <= voters.size();
    };
    const GroupMembers members = members_of(context_.ring(), id);
    return needs_follower(members.owners) || (members.is_joint && needs_follower(members.next_owners));
}

/// The answer is empty if the backlog doesn't reach back so far.
Result<std::string> TransferServer::read_entries(GroupId group, std::string_view question) const {
    ByteReader from(question);
    auto number = from.fixed<uint64_t>();
    const uint64_t max_bytes = std::min<uint64_t>(from.varint(), CopyReader::kLargestAnswerBytes);
    if (!from.ok() || !from.at_end()) return fail(ErrorKind::invalid, "a question for entries is malformed");
    std::string answer(sizeof number, '\0');
    const bool reaches = context_.groups[group].lock()->read_backlog(number, [&](const Group::Entry& entry) {
        answer += parse_entry(entry.payload).value_or(EntryPayload{}).changes;
        number = entry.position.number;
        return answer.size() < max_bytes;
    });
    store_le(answer.data(), number);
    if (!reaches) answer.clear();
    return answer;
}

void TransferServer::read_in_background(const std::shared_ptr<Channel>& channel, std::string_view question) {
    if (!channel->reader) channel->reader.emplace(context_.copy_of(channel->request.group));
    channel->is_reading = true;
    context_.run_in_background(
        channel,
        [&reader = *channel->reader, asked = std::string(question), now_ms = context_.worker.now_ms] {
            return reader.answer(asked, now_ms);
        },
        [this, &read = *channel](Result<std::string> outcome) {
            read.is_reading = false;
            if (!outcome && outcome.error().kind == ErrorKind::corrupt)
                on_damaged_key(read.reader->damaged_key());
            answer(read, std::move(outcome));
        });
}

void TransferServer::on_damaged_key(const std::string& name) const {
    const ShardId shard = make_key_ref(name, context_.worker.node.store->hash_seed()).shard();
    if (context_.ring().owners(shard).size() > 1) return context_.peers.runner.check_pages(name);
    context_.peers.cluster.stranded_until_ms[shard] = context_.now_ms() + kStrandedByKeyMs;
}

void TransferServer::answer(Channel& channel, Result<std::string> answer) {
    channel.used_ms = context_.now_ms();
    const std::optional<LeaderState> state = leader_state(channel.request, channel.key.first);
    if (!state || !answer) return refuse(channel.link, channel.request);
    channel.answer = std::move(*answer);
    const size_t size = channel.answer.size();
    channel.reply = {.channel = channel.request.channel,
                     .sequence = channel.request.sequence,
                     .leader = *state,
                     .answer_bytes = size,
                     .answer_checksum = size > kTransferPieceBytes ? checksum32(channel.answer) : 0};
    send_piece(channel, 0);
}

/// The caller keeps the channel alive.
void TransferServer::send_piece(Channel& channel, uint64_t offset) {
    TransferReply reply = channel.reply;
    reply.offset = offset;
    reply.piece = std::string_view(channel.answer).substr(offset, kTransferPieceBytes);
    context_.peers.links.answer(channel.link, reply);
    if (offset + reply.piece.size() < channel.answer.size()) return;
    std::string().swap(channel.answer);
    if (!channel.reader || !channel.reader->has_listing()) channels_.erase(channel.key);
}

void TransferServer::refuse(LinkNumber link, const TransferRequest& request) const {
    const TransferReply refusal{.channel = request.channel, .sequence = request.sequence, .is_refused = true};
    context_.peers.links.answer(link, refusal);
}

void TransferServer::on_timer() {
    std::erase_if(channels_, [now_ms = context_.now_ms()](const auto& each) {
        return !each.second->is_reading && now_ms - each.second->used_ms > kIdleTransferChannelMs;
    });
}

}  // namespace torc
