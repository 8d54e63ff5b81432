#pragma once

#include <string_view>

namespace torc {

/// The client name of the `torc` tool's connections. A node shows them the whole cluster on any of its ports.
inline constexpr std::string_view kToolClientName = "torc-tool";

}  // namespace torc
