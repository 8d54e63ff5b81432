// Runs functions, which clients load in libraries. A library's local variables last as long as it's loaded.
//
// While a library loads it sees Lua and a `redis` table of its own, with register_function, log and
// constants. Its functions see what scripts see. One thread at a time.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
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

    // ---- taking runs back (saved_variables.h)
    /// Each call of a function may have to save its variables, so only a few are worth it.
    static constexpr size_t kMaxCheaplySavedValues = 1000;

    /// Adds the variables that the function can reach to the saved ones. With `must_be_cheap`, nothing stays
    /// saved if they are more than that many, or have ever been.
    void save_variables_of(const RegisteredFunction& function, bool must_be_cheap);
    void restore_saved_variables();
    void forget_saved_variables();

    size_t used_bytes() const { return machine_.used_bytes(); }

  private:
    LuaMachine machine_;
    std::set<int> costly_to_save_;  // callbacks
};

}  // namespace torc
