#include "node/replica/read_server.h"

#include <string>

#include "base/bytes/coding.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cluster_state/reaping_rounds.h"
#include "node/leaderless/transfer/whole_cell_ops.h"

namespace torc {

void ReadServer::Answer::send(std::optional<std::string_view> bytes) const {
    PeerLink* const to = peers.links.find(link);
    if (to == nullptr) return;
    ReadReply reply;
    reply.op = op;
    if (!bytes || (!has_cells && bytes->size() != sizeof(uint64_t)))
        reply.status = BusStatus::refused;
    else if (has_cells)
        reply.changes = *bytes;
    else
        reply.digest = load_le<uint64_t>(bytes->data());
    if (!peers.repairs.answer(*to, reply)) peers.links.answer(link, ReadReply{op, BusStatus::refused, 0, {}});
}

void ReadServer::serve(const Sender& from, const ReadMessage& message, const KeyRef& hashed) {
    PeerLink& link = from.link;
    const Answer answer{peers_, link.number, message.op, message.cells};
    if (message.keys.empty()) return answer.send(std::nullopt);
    // The answer's frame would carry this node's old epoch, and hide the newer ring from the sender.
    if (peers_.plans.awaits_newer_ring() && from.epoch < peers_.plans.newest_epoch())
        return answer.send(std::nullopt);
    // A node that has left the ring begins each batch of its handoff with a read.
    ReapingRounds& rounds = *peers_.cluster.rounds;
    if (rounds.in_use() && !link.standing.is_below_gc_epoch && !peers_.plans.ring().is_member(link.peer))
        rounds.wait_for_leaver();
    if (!message.question.empty() || message.since) return serve_in_background(message, answer);
    const KeyRef first = hash_key(peers_.local.store(), message.keys.front(), hashed);
    if (!message.cells && serve_digest_directly(link, first, message)) return;
    BusExecutor& executor = peers_.executors.get(link, first.shard());
    if (executor.is_overloaded()) return answer.send(std::nullopt);
    std::vector<std::string_view> words = {message.cells ? "cells" : "digest"};
    words.insert(words.end(), message.keys.begin(), message.keys.end());
    executor.run(message.cells ? &kCellsCommand : &kDigestCommand, words, {},
                 [answer](std::string_view reply) { answer.send(raw_reply(reply)); });
}

/// A key that is only on disk is read into memory, since eviction would otherwise take it first.
void ReadServer::note_use(PeerLink& link, const UsedMessage& message, const KeyRef& hashed) {
    Store& store = peers_.local.store();
    const KeyRef key = hash_key(store, message.key, hashed);
    if (peers_.local.try_lock(key.shard(), false)) {
        const Lookup found = store.lookup(0, key);
        if (found.record != nullptr) store.touch(found.record, peers_.local.wall_ms());
        if (found.state != Lookup::State::cold) return;
    }
    BusExecutor& executor = peers_.executors.get(link, key.shard());
    if (!executor.is_overloaded())
        executor.run(&kUsedCommand, {"used", message.key}, {}, [](std::string_view) {});
}

void ReadServer::serve_in_background(const ReadMessage& message, const Answer& answer) {
    const std::string_view key = message.keys.front();
    if (!message.question.empty()) {
        return answer_fetch_in_background(peers_, key, message.question, [answer](const std::string* bytes) {
            answer.send(bytes == nullptr ? std::nullopt : std::optional<std::string_view>(*bytes));
        });
    }
    read_missing_aside(peers_, key, {message.since.value_or(0)}, [answer](std::string_view changes) {
        answer.send(changes.empty() ? std::nullopt : std::optional(changes));
    });
}

bool ReadServer::serve_digest_directly(PeerLink& link, const KeyRef& first, const ReadMessage& message) {
    const ShardId shard = first.shard();
    if (!peers_.local.try_lock(shard, false)) return false;
    Store& store = peers_.local.store();
    digests_.clear();
    for (const std::string_view name : message.keys) {
        const KeyRef key = hash_key(store, name, first);
        if (key.shard() != shard) return false;
        const Lookup found = store.lookup(0, key);
        if (found.state == Lookup::State::cold) return false;
        const bool is_absent = found.state == Lookup::State::absent;
        digests_.push_back(cell_digest(is_absent ? std::string_view() : found.record->value()));
    }
    const uint64_t digest = combined_digest(digests_);
    answers_.send_when_logged(link, {.lsn = store.shard_lsn(shard),
                                     .link = link.number,
                                     .op = message.op,
                                     .is_read = true,
                                     .as_expected = message.expected == digest,
                                     .digest = digest});
    return true;
}

}  // namespace torc
