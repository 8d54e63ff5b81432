// Runs functions, which clients load in libraries. A library's local variables last as long as it's loaded.
//
// While a library loads it sees Lua and a `redis` table of its own, with register_function, log and
// constants. Its functions see what scripts see. One thread at a time.
#pragma once

#include <cstddef>
#include <map>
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

    // ---- taking runs back (saved_variables.h)
    /// A function that reaches more values than the first number is no longer saved once the second number of
    /// them has been saved in vain. It is saved again after its next restore.
    static constexpr size_t kCheapValues = 1000, kMaxValuesSavedInVain = 1'000'000;

    /// Adds the variables that the function can reach to the saved ones. `at_any_cost` overrides those
    /// limits.
    void save_variables_of(const RegisteredFunction& function, bool at_any_cost);
    void restore_saved_variables();
    void forget_saved_variables();

    size_t used_bytes() const { return machine_.used_bytes(); }

  private:
    LuaMachine machine_;
    std::vector<int> saved_callbacks_;
    std::map<int, size_t> saved_in_vain_;  // values, by callback
};

}  // namespace torc
