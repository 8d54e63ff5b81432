// Runs functions, which clients load in libraries. A library's local variables last as long as it's loaded.
//
// While a library loads it sees Lua and a `redis` table of its own, with register_function, log and
// constants. Its functions see what scripts see. One thread at a time.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "script/lua_machine.h"

namespace torc {

class FunctionEngine {
  public:
    explicit FunctionEngine(size_t max_bytes);

    /// The shebang line must have been blanked. An error's message is a whole reply. `host` is used only for
    /// the timeout and for logging.
    Result<std::vector<RegisteredFunction>> load(std::string_view code, ScriptHost& host);
    /// Releases the functions, which can't be called afterwards.
    void forget(const std::vector<RegisteredFunction>& functions);

    /// Writes exactly one reply.
    void run(const RegisteredFunction& function, std::span<const std::string_view> keys,
             std::span<const std::string_view> arguments, ScriptHost& host, ReplyWriter& reply);

    size_t used_bytes() const { return machine_.used_bytes(); }

  private:
    LuaMachine machine_;
};

}  // namespace torc
