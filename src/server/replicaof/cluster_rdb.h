// Answers `redis-cli --rdb` and `--cluster backup` on a cluster. A thread reads the keys through a connection
// inside the process (import/cluster_export.h), writes them to a file without a name, and sends that.
// A failure before the file is complete reaches the client as an error reply.
//
// One file is made at a time. begin() is called on the client's thread; stop() once, while the loops still
// run.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>

#include "base/result.h"
#include "cluster/wire/shard_set.h"

namespace torc {

class EventLoop;
class Node;
class RdbDraft;
class WorkerHost;
struct ClientState;

class ClusterRdb {
  public:
    ClusterRdb(Node& node, EventLoop& loop) : node_(node), loop_(loop) {}
    ~ClusterRdb() { stop(); }
    ClusterRdb(const ClusterRdb&) = delete;
    ClusterRdb& operator=(const ClusterRdb&) = delete;

    /// The caller blocks the client, which is unblocked at the end. An error is a whole reply.
    Result<void> begin(ClientState& client);
    void stop();

  private:
    struct Receiver {
        uint64_t client = 0;
        WorkerHost* host = nullptr;
        ShardSet shards;  // whose keys it gets
    };

    void run(const Receiver& receiver);
    Result<void> write_file(const Receiver& receiver, RdbDraft& file);
    Result<void> send_file(const Receiver& receiver, const RdbDraft& file);
    /// Waits until the client has room. Fails if it is gone, or silent for repl-timeout.
    Result<void> send(const Receiver& receiver, const std::string& bytes);

    Node& node_;
    EventLoop& loop_;
    std::atomic<bool> is_running_{false}, is_stopping_{false};
    std::mutex mutex_;  // for thread_
    std::thread thread_;
};

}  // namespace torc
