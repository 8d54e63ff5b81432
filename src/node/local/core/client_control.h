// Implements commands/clients.h: CLIENT LIST, KILL and UNBLOCK through the registry, CLIENT PAUSE across all
// workers, and the counts that WAIT and WAITAOF wait for. That header states the thread rules.
#pragma once

#include "commands/clients.h"
#include "node/local/core/node_core.h"

namespace torc {

class ClientControl final : public Clients {
  public:
    explicit ClientControl(NodeCore& node) : node_(node) {}

    void for_each(const std::function<void(ClientState&)>& visit) override { node_.clients.for_each(visit); }
    bool kill(uint64_t id) override { return node_.clients.kill(id); }
    UnblockResult unblock(uint64_t id, Unblock how) override;
    void pause(ClientState& asker, Clients::Pause what, int64_t until_ms) override;
    void unpause() override;
    MigratingKeys* migrating_keys() override { return &node_.migrating; }
    bool run_on_peers(const ClientState& state, Args words, std::string_view reply) override;
    std::optional<size_t> publish_after_commit(const ClientState& client, ChannelKind kind,
                                               std::string_view channel, std::string_view text) override;
    bool writes_synced(const ClientState& client) const override;
    int64_t writes_replicated(const ClientState& client) const override;
    int64_t replicas_synced(const ClientState& client) const override;

  private:
    /// Counts the other live replicas of a key: WAIT's answer for a connection that has written nothing.
    int64_t live_replicas() const;

    NodeCore& node_;
};

}  // namespace torc
