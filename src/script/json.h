// The `cjson` library. Its output, options and error texts are those of Lua CJSON 2.1.0, which Redis' scripts
// rely on. All memory counts against the script's limit. Errors are raised as Lua errors.
#pragma once

#include <string_view>

#include "script/lua.h"

namespace torc {

/// The options of one cjson table, which scripts set through the functions of the same names.
struct JsonOptions {
    enum Switch : int { kOff, kOn, kAsNull };

    // An array is too sparse if its highest index exceeds both `sparse_safe` and `sparse_ratio` times its
    // number of elements. A ratio of 0 allows any array.
    int sparse_as_object = kOff;  // off: such an array is an error
    int sparse_ratio = 2, sparse_safe = 10;
    int encode_max_depth = 1000, decode_max_depth = 1000;
    int encode_number_precision = 14;   // significant digits
    int encode_invalid_numbers = kOff;  // NaN and infinity
    int decode_invalid_numbers = kOn;   // those two, hexadecimal numbers, a leading plus or zero
    int encode_keep_buffer = kOn;       // no effect
};

/// Pushes the JSON text of the value on top of the stack.
void push_json_text(lua_State* lua, const JsonOptions& options);
/// Pushes the value that `text` describes. A zero byte must follow the text, as it follows Lua's strings.
void push_json_value(lua_State* lua, std::string_view text, const JsonOptions& options);
/// Pushes a new cjson table with default options. Returns 1.
int push_json_library(lua_State* lua);

}  // namespace torc
