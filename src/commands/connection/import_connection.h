// The connections inside the process that run the commands which another server has run before.
#pragma once

#include <string_view>

#include "commands/client_state.h"

namespace torc {

/// The address of the connection that loads the files of Redis at the first start.
inline constexpr std::string_view kImportAddress = "import:0";

inline bool repeats_another_server(const ClientState& client) {
    return client.source_epoch != 0 || client.address == kImportAddress;
}

}  // namespace torc
