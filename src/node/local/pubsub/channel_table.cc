#include "node/local/pubsub/channel_table.h"

#include <algorithm>
#include <mutex>
#include <optional>

#include "base/buffer.h"
#include "base/text/glob.h"
#include "commands/client_state.h"
#include "node/local/clients/client_registry.h"
#include "node/local/clients/inbox.h"
#include "resp/reply.h"

namespace torc {

/// Encodes a message for RESP2 or RESP3 when the first subscriber needs that form.
class ChannelTable::Message {
  public:
    Message(std::string_view what, std::string_view pattern, std::string_view channel, std::string_view text)
        : what_(what), pattern_(pattern), channel_(channel), text_(text) {}

    std::string_view encoded(int protocol) const {
        std::optional<Buffer>& bytes = protocol == 3 ? resp3_ : resp2_;
        if (!bytes) {
            bytes.emplace();
            ReplyWriter writer(*bytes, protocol);
            writer.push(pattern_.empty() ? 3 : 4);
            writer.bulk(what_);
            if (!pattern_.empty()) writer.bulk(pattern_);
            writer.bulk(channel_);
            writer.bulk(text_);
        }
        return bytes->view();
    }

  private:
    std::string_view what_, pattern_, channel_, text_;
    mutable std::optional<Buffer> resp2_, resp3_;
};

size_t ChannelTable::send(const std::vector<Listener>& to, const Message& message) {
    for (const Listener& listener : to)
        listener.inbox->post(message.encoded(listener.client->protocol.load(std::memory_order_relaxed)));
    return to.size();
}

void ChannelTable::listen(ClientState& client, ChannelKind kind, std::string_view name) {
    auto inbox = clients_.inbox_of(client.id);
    if (inbox == nullptr) return;
    std::unique_lock guard(mutex_);
    Table& channels = table(kind);
    auto found = channels.find(name);
    if (found == channels.end()) found = channels.emplace(std::string(name), std::vector<Listener>{}).first;
    found->second.push_back({&client, std::move(inbox)});
    listeners_.fetch_add(1, std::memory_order_relaxed);
}

void ChannelTable::leave(ClientState& client, ChannelKind kind, std::string_view name) {
    std::unique_lock guard(mutex_);
    Table& channels = table(kind);
    const auto found = channels.find(name);
    if (found == channels.end()) return;
    std::vector<Listener>& all = found->second;
    const auto listener = std::ranges::find(all, &client, &Listener::client);
    if (listener == all.end()) return;
    all.erase(listener);
    listeners_.fetch_sub(1, std::memory_order_relaxed);
    if (all.empty()) channels.erase(found);
}

void ChannelTable::forget(ClientState& client) {
    for (size_t kind = 0; kind < kChannelKinds; ++kind)
        for (const std::string& name : client.listens_to[kind])
            leave(client, static_cast<ChannelKind>(kind), name);
}

size_t ChannelTable::publish(ChannelKind kind, std::string_view channel, std::string_view message) {
    if (listeners_.load(std::memory_order_relaxed) == 0) return 0;
    std::shared_lock guard(mutex_);
    size_t receivers = 0;
    const Table& channels = table(kind);
    if (const auto found = channels.find(channel); found != channels.end())
        receivers +=
            send(found->second, {kind == ChannelKind::shard ? "smessage" : "message", {}, channel, message});
    if (kind != ChannelKind::channel) return receivers;
    for (const auto& [pattern, all] : table(ChannelKind::pattern))
        if (glob_matches(pattern, channel)) receivers += send(all, {"pmessage", pattern, channel, message});
    return receivers;
}

size_t ChannelTable::receivers(ChannelKind kind, std::string_view channel) const {
    if (listeners_.load(std::memory_order_relaxed) == 0) return 0;
    size_t count = listeners(kind, channel);
    if (kind != ChannelKind::channel) return count;
    const std::shared_lock guard(mutex_);
    for (const auto& [pattern, all] : table(ChannelKind::pattern))
        if (glob_matches(pattern, channel)) count += all.size();
    return count;
}

std::string ChannelTable::take_own(ClientState& client) {
    const auto inbox = clients_.inbox_of(client.id);
    return inbox == nullptr ? std::string() : inbox->take();
}

std::vector<std::string> ChannelTable::names(ChannelKind kind, std::string_view matching) const {
    std::shared_lock guard(mutex_);
    std::vector<std::string> found;
    for (const auto& [name, all] : table(kind))
        if (matching.empty() || glob_matches(matching, name)) found.push_back(name);
    return found;
}

size_t ChannelTable::size(ChannelKind kind) const {
    std::shared_lock guard(mutex_);
    return table(kind).size();
}

size_t ChannelTable::listeners(ChannelKind kind, std::string_view name) const {
    std::shared_lock guard(mutex_);
    const Table& channels = table(kind);
    const auto found = channels.find(name);
    return found == channels.end() ? 0 : found->second.size();
}

}  // namespace torc
