// Makes the events of notify-keyspace-events. A command's function knows nothing of them: the keyspace notes
// what became of each key (keyspace/key_news.h), and the command's row names the events.
#pragma once

#include <cstdint>

#include "commands/args.h"
#include "commands/command.h"

namespace torc {

struct KeyNews;

/// Adds to `news` the events for the changes since the last call, after the command has run.
void name_events(const CommandSpec& spec, Args args, int64_t now_ms, KeyNews& news);

}  // namespace torc
