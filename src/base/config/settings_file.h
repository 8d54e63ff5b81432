// Replaces an operator's file. Its owner and permissions stay, unless they expose secrets.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace torc {

/// The replacement is atomic, and durable on return. An error leaves no temporary file.
/// `has_secrets`: others than its owner and group lose their access, and a new file is for its owner alone.
Result<void> replace_settings_file(const std::string& path, std::string_view bytes, bool has_secrets);

}  // namespace torc
