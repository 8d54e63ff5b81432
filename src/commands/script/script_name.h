// The name of a script is the SHA-1 of its source, in hex. Clients resend the same few scripts, so each
// thread caches recent names. A lookup costs a tenth of the digest.
#pragma once

#include <string>
#include <string_view>

namespace torc {

/// Valid until this thread's next call.
const std::string& script_name(std::string_view source);

}  // namespace torc
