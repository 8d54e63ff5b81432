// The errors that tell a client whether its command was applied. The texts lack the "-" and the line end.
#pragma once

#include <string>
#include <string_view>

namespace torc {

inline constexpr std::string_view kTryAgain = "TRYAGAIN", kNoReplicas = "NOREPLICAS", kInDoubt = "INDOUBT";

/// `code` is kTryAgain if the obstacle passes by itself, or kNoReplicas if nodes are missing.
inline std::string not_applied_error(std::string_view code, std::string_view why) {
    return std::string(code).append(" ").append(why).append("; the command was not applied");
}
/// The write may count twice if the client sends it again.
inline std::string in_doubt_error(std::string_view why) {
    return std::string(kInDoubt).append(" write may have been applied (").append(why).append(")");
}
/// Takes a RESP reply or the text of an error.
inline bool has_error_code(std::string_view reply, std::string_view code) {
    return reply.substr(reply.starts_with('-') ? 1 : 0).starts_with(code);
}

}  // namespace torc
