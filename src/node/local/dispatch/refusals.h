// Refuses a command before it has run, and words the errors for commands that no table has.
#pragma once

#include <string>

#include "commands/args.h"
#include "commands/command.h"
#include "node/local/dispatch/dispatch.h"
#include "resp/reply.h"

namespace torc {

std::string unknown_command(Args args);
/// Replies that there is no such command or subcommand, or closes a connection that has sent HTTP.
Outcome refuse_unknown(WorkerCore& worker, ClientCore& client, const Prepared& command);
/// The command as error texts call it: "config|get".
std::string full_name(const Prepared& command);

/// An error before the command ran; inside MULTI it spoils the transaction.
void refuse_command(WorkerCore& worker, ClientCore& client, const Prepared& command, std::string_view text);

/// The sibling policy `ask`: who reads a key that has several values is told so, in place of being shown one.
/// True when the -SIBLINGS error is replied and the command mustn't run. Reads that don't look at values
/// (EXISTS, TTL ...), writes, TORC.GET and TORC.SIBLINGS go on. The keys are locked and in RAM.
bool answers_with_siblings(WorkerCore& worker, Keyspace& keys, const CommandSpec& spec, Args args,
                           ReplyWriter& reply);

}  // namespace torc
