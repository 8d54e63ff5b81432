// Encodes a client's command so that another node can run it. EVALSHA becomes EVAL, since the other node may
// not know the script, and a script of a restricted user is marked to run in that user's name.
//
// Thread rule: the worker's thread.
#pragma once

#include "bus/packed_commands.h"
#include "commands/args.h"
#include "commands/client_state.h"
#include "commands/command.h"

namespace torc {

class MetadataSync;
class ScriptRunner;

class CommandPacker {
  public:
    CommandPacker(ScriptRunner& scripts, MetadataSync& metadata, unsigned thread)
        : scripts_(scripts), metadata_(metadata), thread_(thread) {}

    void pack(PackedCommands& to, const ClientState& client, const CommandSpec& spec, Args args) const {
        if (__builtin_expect(!runs_script(spec), 1)) return to.add(args);
        pack_script(to, client, spec, args);
    }

  private:
    void pack_script(PackedCommands& to, const ClientState& client, const CommandSpec& spec, Args args) const;

    ScriptRunner& scripts_;
    MetadataSync& metadata_;
    const unsigned thread_;
};

}  // namespace torc
