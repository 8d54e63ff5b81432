// The part of a worker that a connection needs for its output. WorkerCore derives from it.
//
// Thread rule: `now_ms` and `dirty` belong to the worker's thread. The references may be used from any.
#pragma once

#include <cstdint>
#include <vector>

namespace torc {

class ClientMemory;
class Store;
class WorkerHost;
struct ClientCore;
struct LiveSettings;

struct ClientThread {
    WorkerHost& host;
    Store& store;
    const LiveSettings& live;
    ClientMemory& client_memory;

    int64_t now_ms = 0;                   // as of the start of this loop iteration
    std::vector<ClientCore*> dirty = {};  // have output, or changed what they wait for
};

}  // namespace torc
