// CLIENT TRACKING: connections that cache what they read are told when it changes. Implemented by node/.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

namespace torc {

struct ClientState;

/// The tracking options of one connection. Its own thread writes them, and others read only the atomic ones.
struct TrackingChoice {
    enum class Caching : uint8_t { unsaid, yes, no };  // CLIENT CACHING, for the next command

    std::atomic<bool> on{false};
    std::atomic<bool> broadcasts{false};  // BCAST: all keys with one of the prefixes, read or not
    std::atomic<bool> is_broken{false};   // the target of REDIRECT has disconnected
    std::atomic<uint64_t> redirect{0};    // another connection's id; 0: they come to this one
    std::atomic<uint64_t> period{0};      // rises when tracking ends: earlier reads are no longer reported
    std::atomic<bool> no_loop{false};
    bool opts_in = false, opts_out = false;
    Caching caching = Caching::unsaid;
    std::vector<std::string> prefixes;

    /// True if the client caches the keys that the running command reads.
    bool keeps_reads() const {
        if (!on.load(std::memory_order_relaxed) || broadcasts.load(std::memory_order_relaxed)) return false;
        return opts_in ? caching == Caching::yes : !opts_out || caching != Caching::no;
    }
};

class Tracking {
  public:
    virtual ~Tracking() = default;

    /// Starts tracking with the connection's options. This and the next function run on its own thread.
    virtual void begin(ClientState& client) = 0;
    virtual void end(ClientState& client) = 0;
};

}  // namespace torc
