// The names that `rename-command` gives to commands. They apply only to clients: peers and the server use the
// original names. Immutable after the start.
#pragma once

#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "base/result.h"
#include "commands/args.h"
#include "commands/command.h"

namespace torc {

class RenamedCommands {
  public:
    /// Each line has a command and its new name. A command without a new name is disabled.
    static Result<RenamedCommands> parse(std::string_view lines);

    bool any() const { return !hidden_.empty(); }
    /// Returns the command that a client means by `name`, or null. `usual` is the one that originally had it.
    const CommandSpec* meaning(std::string_view name, const CommandSpec* usual) const;
    /// Has it no name at all?
    bool is_removed(const CommandSpec& command) const;
    /// Restores the command's original name for other nodes. The result may point into `words`.
    Args usual_words(const CommandSpec& command, Args args, std::vector<std::string_view>& words) const;

  private:
    std::unordered_map<std::string, const CommandSpec*> by_name_;  // in lower case
    std::unordered_set<const CommandSpec*> hidden_;
};

}  // namespace torc
