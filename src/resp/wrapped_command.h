// A command in a replication stream that only Torc replicas run. All replicas share one stream and its
// offsets, so the command travels as the message of a PING, which Redis and older releases ignore.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "resp/command_text.h"

namespace torc {

/// The command follows this prefix, in RESP.
inline constexpr std::string_view kWrappedCommandPrefix = "torc:";
/// A replica that runs such commands announces this with REPLCONF capa.
inline constexpr std::string_view kWrappedCommandsCapability = "torc-commands";

/// Returns the message for the PING.
inline std::string wrap_command(std::span<const std::string_view> words) {
    std::string message(kWrappedCommandPrefix);
    append_command(message, words);
    return message;
}

}  // namespace torc
