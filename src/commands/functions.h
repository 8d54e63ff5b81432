// Loads function libraries and calls their functions. Only libraries() is thread-safe. A command that uses
// another method must have kRunsCommands, so that those run one at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "commands/args.h"

namespace torc {

struct Call;

class Functions {
  public:
    virtual ~Functions() = default;

    struct Function {
        std::string name;
        std::optional<std::string> description;
        uint32_t flags = 0;  // base/script_flags.h
    };
    struct Library {
        std::string name, code;
        std::vector<Function> functions;
    };
    using Libraries = std::vector<std::shared_ptr<const Library>>;
    /// Returns the libraries, sorted by name.
    virtual Libraries libraries() const = 0;

    /// Loads the libraries that peers have sent while a script was running.
    virtual void load_pending() {}
    virtual bool knows(std::string_view function) const = 0;

    struct Request {
        std::string_view name;
        Args keys = {}, arguments = {};
        bool read_only = false;
    };
    /// Runs a function that is known and replies.
    virtual void call(Call& call, const Request& request) = 0;
    /// Takes back what the running command's calls have changed in their libraries' variables.
    virtual void restore_variables() {}

    // ---- changes: on disk when they return. An error's message is the whole reply, and nothing has changed.
    /// Returns the library's name.
    virtual Result<std::string> load(std::string_view code, bool replace) = 0;
    virtual Result<void> remove(std::string_view library) = 0;
    virtual Result<void> remove_all() = 0;
    enum class Restore : uint8_t { append, replace, flush };
    virtual Result<void> restore(const std::vector<std::string>& codes, Restore policy) = 0;
};

}  // namespace torc
