#include "node/peers/metadata_sync.h"

#include <string>
#include <utility>

#include "engine/index/shard_lock.h"
#include "node/local/scripting/shared_functions.h"

namespace torc {
namespace {

constexpr int64_t kDigestIntervalMs = 2000;

bool keeps_up(const PeerLink& link) {
    return link.socket->backlog_bytes() < size_t{32} << 20;
}

void store_in_background(ReplicatedMap& map, WorkerHost& host) {
    if (map.begin_store()) host.run_blocking([&map] { map.store(); });
}

}  // namespace

template <class Message>
void MetadataSync::broadcast(const Message& message, uint16_t feature) {
    for (const auto& [peer, link] : links_.all_dialled())
        if (link->version() >= feature && keeps_up(*link)) append_message(links_.frame_of(*link), message);
}

template <class Message>
void MetadataSync::send_updates(ReplicatedMap& map, uint16_t feature, bool with_digest) {
    const std::string updates = map.take_updates(with_digest);
    if (with_digest || !updates.empty()) store_in_background(map, host_);
    if (!updates.empty()) broadcast(Message{updates}, feature);
}

void MetadataSync::send_changed_users() {
    const std::string all = tables_.users.all_if_changed(user_changes_sent_);
    if (!all.empty()) broadcast(UsersMessage{all}, bus_since::kUsers);
}

void MetadataSync::send_changed_functions() {
    // The counter saves comparing all libraries for each call.
    const uint64_t edits = tables_.functions.edits();
    if (std::exchange(function_edits_sent_, edits) == edits) return;
    const std::string all = tables_.functions.all_if_changed(function_changes_sent_);
    if (!all.empty()) broadcast(FunctionsMessage{all}, bus_since::kFunctions);
}

void MetadataSync::on_timer() {
    const bool with_digest = clock_.now_ms() - digests_sent_ms_ >= kDigestIntervalMs;
    if (with_digest) digests_sent_ms_ = clock_.now_ms();
    send_updates<UsersMessage>(tables_.users, bus_since::kUsers, with_digest);
    load_functions();
    send_updates<FunctionsMessage>(tables_.functions, bus_since::kFunctions, with_digest);
}

void MetadataSync::on_link_up(PeerLink& link) {
    uint64_t changes_sent = 0;
    const std::string all = tables_.users.all_if_changed(changes_sent);
    if (!all.empty() && link.version() >= bus_since::kUsers)
        append_message(links_.frame_of(link), UsersMessage{all});
}

/// Loads the libraries that came from peers. While a function runs, this waits for the next tick.
void MetadataSync::load_functions() {
    if (!tables_.functions.has_work() || !tables_.function_lock.try_lock()) return;
    tables_.functions.load();
    tables_.function_lock.unlock();
}

void MetadataSync::before_frames() {
    if (tables_.users.take_urgent()) send_updates<UsersMessage>(tables_.users, bus_since::kUsers, false);
    if (tables_.functions.take_urgent())
        send_updates<FunctionsMessage>(tables_.functions, bus_since::kFunctions, false);
}

bool MetadataSync::on_message(PeerLink& link, const BusFrameReader::Message& message) {
    if (message.kind == BusKind::users) {
        const std::string answer = tables_.users.merge(message.body);
        store_in_background(tables_.users, host_);
        if (!answer.empty()) append_message(links_.frame_of(link), UsersMessage{answer});
    } else {
        const std::string answer = tables_.functions.merge(message.body);
        load_functions();
        store_in_background(tables_.functions, host_);
        if (!answer.empty()) append_message(links_.frame_of(link), FunctionsMessage{answer});
    }
    return true;
}

}  // namespace torc
