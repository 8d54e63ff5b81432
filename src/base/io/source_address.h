// The local address of this process's outgoing connections (bind-source-addr). Any thread.
#pragma once

#include <string>

#include "base/result.h"

namespace torc {

/// Takes an IP address of this machine, or "" to leave the choice to the kernel.
Result<void> set_source_address(const std::string& address);

/// Call it before connect(). Returns false, and sets errno, if the socket can't have that address.
bool bind_to_source_address(int fd);

}  // namespace torc
