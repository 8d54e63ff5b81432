// What clients call commands: `rename-command` gives one another name, or none. Peers and the server itself
// go by the usual names. Made at the start; then any thread reads.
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
    /// A line for each: the command and its new name; without one it's gone.
    static Result<RenamedCommands> parse(std::string_view lines);

    bool any() const { return !hidden_.empty(); }
    /// `usual`: what the name would mean else; null: nothing.
    const CommandSpec* meaning(std::string_view name, const CommandSpec* usual) const;
    /// Has it no name at all?
    bool is_removed(const CommandSpec& command) const;
    /// A command as other nodes of a cluster know it. `words` keeps what differs.
    Args usual_words(const CommandSpec& command, Args args, std::vector<std::string_view>& words) const;

  private:
    std::unordered_map<std::string, const CommandSpec*> by_name_;  // in lower case
    std::unordered_set<const CommandSpec*> hidden_;
};

}  // namespace torc
