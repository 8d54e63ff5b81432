// The first line of scripts and libraries, which Lua itself doesn't know:
//
//   #!lua flags=no-writes,allow-oom        a script's; it may do without
//   #!lua name=library                     a library's
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace torc {

struct ScriptHead {
    std::string_view code;  // from the end of the first line on, so that lines keep their numbers
    uint32_t flags = 0;     // base/script_flags.h
};
/// Errors' messages are whole replies.
Result<ScriptHead> read_script_head(std::string_view source);

struct LibraryHead {
    std::string name;
    std::string_view code;
};
Result<LibraryHead> read_library_head(std::string_view source);

}  // namespace torc
