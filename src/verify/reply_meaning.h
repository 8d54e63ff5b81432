// Decides what the replies to a request say about its effect (docs/cluster/clients.md, "Errors").
#pragma once

#include <span>
#include <string_view>

#include "resp/reply_tree.h"
#include "verify/key_history.h"

namespace torc::verify {

/// The error of a watched transaction that was aborted. It is a normal outcome rather than a failure.
inline constexpr std::string_view kAborted = "aborted";

/// `replies` has one RESP2 reply for each command of the request. An error that isn't known to promise "not
/// applied" leaves the effect unknown.
RequestResult interpret_replies(const RequestKind& kind, std::span<const ReplyTree> replies);

/// Returns the code of an error reply, such as "INDOUBT", or of the refusal that aborted an EXEC. Any other
/// text is returned whole.
std::string_view error_kind(std::string_view error);

}  // namespace torc::verify
