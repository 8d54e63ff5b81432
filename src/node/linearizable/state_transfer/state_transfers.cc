#include "node/linearizable/state_transfer/state_transfers.h"

#include <algorithm>
#include <utility>

#include "base/io/log.h"
#include "node/linearizable/groups/group_members.h"
#include "node/linearizable/state_transfer/incoming_transfer.h"

namespace torc {
namespace {

/// Each holds up to a few megabytes.
constexpr size_t kMaxIncomingTransfers = 32;
constexpr int64_t kFailedTransferPauseMs = 500;
/// A disk stays full for a while, and each attempt fetches as much as fits.
constexpr int64_t kFullDiskTransferPauseMs = 5000;

}  // namespace

StateTransfers::StateTransfers(WorkerCore& worker, PeerLayer& peers, GroupDriver& driver)
    : context_(worker, peers, driver),
      client_(context_),
      server_(context_),
      former_copies_(context_, [this](GroupId group) { return running_.contains(group); }),
      trouble_(worker.node.environment.clock) {}

void StateTransfers::start() {
    NodeCore& node = context_.worker.node;
    auto sealed = RedoFile::find_sealed(node.environment.disk, node.config.text("dir"));
    if (!sealed) sealed = RedoFile::find_sealed(node.environment.disk, node.config.text("dir"));
    if (sealed) {
        if (!sealed->empty())
            log_notice("State transfer: redo files found from the last run: {}", sealed->size());
        for (const GroupId group : *sealed) add(group).resume();
        return;
    }
    log_warning(
        "{}. A state transfer may be unfinished, so this node's linearizable keys will be compared with "
        "the leaders' and repaired",
        sealed.error().message);
    for (GroupId group = 0; group < kGroups; ++group)
        if (is_in_use(context_.ring().state(), group)) context_.groups[group].lock()->give_up_copy();
}

IncomingTransfer& StateTransfers::add(GroupId group) {
    const GroupCounters& counters = context_.groups.counters;
    if (!report_)
        report_ = {context_.now_ms(), counters.transferred_keys.load(), counters.transferred_bytes.load()};
    return *(running_[group] = std::make_shared<IncomingTransfer>(
                 context_, client_, group,
                 [this, group](const std::optional<Error>& error) { on_end(group, error); }));
}

void StateTransfers::on_wanted(GroupId group, const Term& term) {
    if (const auto found = running_.find(group); found != running_.end())
        return found->second->on_wanted(term);
    const auto waiting = waiting_.try_emplace(group, 0).first;
    if (waiting->second <= context_.now_ms() && try_begin(group)) waiting_.erase(waiting);
}

void StateTransfers::begin_waiting() {
    std::erase_if(waiting_, [this](const auto& each) {
        return each.second <= context_.now_ms() && try_begin(each.first);
    });
}

bool StateTransfers::try_begin(GroupId id) {
    // A group that may have stopped doesn't wait for transfers that `transfer-rate` holds back.
    if (running_.size() >= 2 * kMaxIncomingTransfers || former_copies_.is_deleting(id) ||
        (running_.size() >= kMaxIncomingTransfers && !misses_an_owner(id)))
        return false;
    std::optional<Term> term;
    {
        const SharedGroup::Locked group = context_.groups[id].lock();
        term = group->wanted_transfer();
        if (!term) return true;
        // Until then a restart would take the changed copy for the one at an older generation's position.
        if (!context_.is_stored(id, group->generation())) return false;
    }
    // Both nodes must agree on which keys are linearizable.
    if (term->epoch != context_.ring().epoch()) return false;
    add(id).begin(*term);
    return true;
}

bool StateTransfers::misses_an_owner(GroupId group) const {
    const Topology& topology = context_.peers.plans.topology();
    return std::ranges::any_of(topology.ring->owners(first_shard_of(group)), [&](NodeId owner) {
        const Peer* const peer = topology.peer(owner);
        return peer != nullptr && peer->liveness != Liveness::alive;
    });
}

void StateTransfers::on_end(GroupId group, const std::optional<Error>& error) {
    running_.erase(group);
    waiting_[group] = 0;
    if (error) {
        trouble_.say("A state transfer has failed and will begin again: " + error->message);
        waiting_[group] = context_.now_ms() + (error->kind == ErrorKind::no_space ? kFullDiskTransferPauseMs
                                                                                  : kFailedTransferPauseMs);
    }
    begin_waiting();
    report();
}

bool StateTransfers::on_message(PeerLink& link, std::string_view body) {
    const auto message = decode_transfer_body(body);
    if (!message) return false;
    if (const auto* const request = std::get_if<TransferRequest>(&*message))
        server_.on_request(link, *request);
    else
        client_.on_reply(link.peer, std::get<TransferReply>(*message));
    return true;
}

void StateTransfers::on_timer() {
    // A transfer leaves `running_` only in a task of its own.
    for (const auto& [group, transfer] : running_) transfer->on_timer();
    begin_waiting();
    client_.on_timer();
    server_.on_timer();
    former_copies_.on_timer();
    report();
}

void StateTransfers::report() {
    if (!report_) return;
    const GroupCounters& counters = context_.groups.counters;
    const uint64_t keys = counters.transferred_keys.load() - report_->keys_before;
    const uint64_t bytes = counters.transferred_bytes.load() - report_->bytes_before;
    if (bytes != 0 && !std::exchange(report_->is_announced, true))
        log_notice(
            "State transfer: this node is fetching the linearizable keys in which it differs from the "
            "leader");
    if (!running_.empty() || !waiting_.empty()) return;
    if (report_->is_announced)
        log_notice("State transfer: ended after {} ms, with {} keys and {} bytes fetched",
                   context_.now_ms() - report_->began_ms, keys, bytes);
    trouble_.over("State transfers work again");
    report_.reset();
}

}  // namespace torc
