// EXEC and WATCH over the running worker (commands/transactions.h). The dispatcher has planned and locked for
// the whole queue before exec() runs, so that the queue is one batch in the log: all or nothing, also after a
// crash.
#pragma once

#include "commands/args.h"
#include "commands/transactions.h"

namespace torc {

struct ClientCore;
struct NodeCore;
struct Prepared;
struct WorkerCore;

/// Adds a command to the client's open transaction. The queue counts against client-query-buffer-limit, and a
/// client that exceeds it is closed.
void queue_command(WorkerCore& worker, ClientCore& client, const Prepared& command, Args args);

class TransactionRunner final : public Transactions {
  public:
    explicit TransactionRunner(NodeCore& node) : node_(node) {}

    void exec(Call& call) override;
    void watch(Call& call, std::string_view key) override;
    void unwatch_all(ClientState& client) override;
    bool spoiled(const ClientState& client) const override;

  private:
    static bool expired_since(const ClientCore& client, int64_t now_ms);

    NodeCore& node_;
};

/// Returns false while EXEC must wait for CommandSpec::prepare_exec of a queued command.
bool prepare_queue(NodeView& node, ClientState& client);

}  // namespace torc
