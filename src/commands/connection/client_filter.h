// The filters of CLIENT LIST and CLIENT KILL. A connection must pass all of them. A filter that is given
// twice counts with its last value.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "commands/call.h"

namespace torc {

class ClientFilter {
  public:
    /// KILL spares the calling connection unless told otherwise, and the two word their errors about ID
    /// differently.
    enum class Use : uint8_t { list, kill };
    using Test = std::function<bool(ClientState&)>;

    /// Reads the call's arguments from the third on. Returns nothing, and replies with the error, if they are
    /// malformed. The call must outlive the filter.
    static std::optional<ClientFilter> parse(Call& call, Use use);

    /// The connection may be one of another thread.
    bool admits(ClientState& client) const;
    /// The values of ID, in their order; empty without that filter.
    const std::vector<uint64_t>& ids() const { return ids_; }

  private:
    std::map<std::string, Test> tests_;  // by the filter's name
    std::vector<uint64_t> ids_;
};

}  // namespace torc
