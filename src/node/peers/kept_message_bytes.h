// The memory of the messages that are kept for peers (message_relay.h). It doesn't count against maxmemory,
// or a node that is down would cost the others their keys. Like the allocator's count, from which it is
// taken, it is one for the process.
#pragma once

#include <atomic>
#include <cstdint>

namespace torc {

inline std::atomic<uint64_t> kept_message_bytes{0};

}  // namespace torc
