// A command that node/transactions has taken over from the router. Its connection stays paused, and each time
// that it is woken, the dispatcher passes the command here without checking it again.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstddef>
#include <cstdint>

namespace torc {

struct Prepared;
enum class Outcome : uint8_t;

class CrossShardCommand {
  public:
    virtual ~CrossShardCommand() = default;
    /// The caller must keep the object alive during the call.
    virtual Outcome resume(const Prepared& command) = 0;
    /// True once it has waited for elements.
    virtual bool has_blocked() const = 0;
    /// The memory of its copies of keys, in bytes.
    virtual size_t footprint() const = 0;
};

}  // namespace torc
