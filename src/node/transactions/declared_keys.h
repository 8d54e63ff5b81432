// The keys that a command, a script or the commands of a MULTI name, and what they are expected to do with
// them. The commands after a SELECT are left out; the first run finds their keys.
//
// Thread rule: the worker's thread. It is a view of its arguments, which must outlive it.
#pragma once

#include "keyspace/workspace/fetched_data.h"
#include "node/transactions/executor_parts.h"

namespace torc {

class DeclaredKeys {
  public:
    using Names = std::set<std::string, std::less<>>;

    DeclaredKeys(ExecutorParts& parts, const ClientCore& client, const CommandSpec& spec, Args args,
                 const RingState& ring)
        : parts_(parts), client_(client), spec_(spec), args_(args), ring_(ring) {}

    /// All of these take or return cell names.
    void for_each(const std::function<void(std::string_view)>& visit) const;
    /// Those that no command is expected to write.
    Names only_read() const;
    /// The large collections of a MULTI whose commands can all be shipped
    /// (keyspace/workspace/shipped_commands.h).
    Names shippable(const FetchedData& fetched) const;
    /// Tells the ScriptHabits about a complete run. Returns true if one of its scripts has ever used other
    /// keys.
    bool note_run(const FetchedData& fetched, const CommitRecord& record) const;

  private:
    struct Use {
        std::string_view name;
        size_t number = 0;   // among the command's keys
        uint32_t flags = 0;  // of its key specification
    };

    template <class Visit>
    void for_each_command(const Visit& visit) const;
    template <class Visit>
    void for_each_use(const CommandSpec& spec, Args words, const Visit& visit) const;
    template <class Visit>
    void for_each_access(const Visit& visit) const;

    ExecutorParts& parts_;
    const ClientCore& client_;
    const CommandSpec& spec_;
    const Args args_;
    const RingState& ring_;
};

}  // namespace torc
