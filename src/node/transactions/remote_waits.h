// Stands in a key's queue (node/local/clients/key_waits.h) for commands that block on several shards. When
// such a wait is called, its executor is pinged and runs the command again. The key stays reserved until the
// executor ends the wait or renews it, so clients are served in the order in which they blocked.
//
// Thread rule: the worker's thread.
#pragma once

#include <map>

#include "node/local/clients/key_waits.h"
#include "node/transactions/step_sender.h"

namespace torc {

class RemoteWaits {
  public:
    /// An executor renews its waits this often, since their keys may have another coordinator by then.
    static constexpr int64_t kRenewalMs = 2000;

    RemoteWaits(WorkerCore& worker, const LoopClock& clock, StepSender& sender);
    ~RemoteWaits();

    /// The payload of the `read` step that makes a command wait.
    static std::string describe(const CommandSpec& spec, const KeyWait::Queue& queue);

    /// The step's shard must be locked. A wait that is renewed keeps its place.
    void add(const ShardStep& step);
    void end(const ShardStep& step);
    void on_timer();
    void stop();

  private:
    class Proxy;
    using Name = std::pair<AttemptId, std::string>;

    void on_called(const Name& name);

    WorkerCore& worker_;
    const LoopClock& clock_;
    StepSender& sender_;
    std::map<Name, std::shared_ptr<Proxy>> proxies_;
};

}  // namespace torc
