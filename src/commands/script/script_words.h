// Shared code of EVAL, FCALL, SCRIPT and FUNCTION.
#pragma once

#include "commands/args.h"
#include "commands/call.h"
#include "commands/command.h"
#include "commands/errors.h"
#include "commands/scripts.h"

namespace torc {

/// Splits `EVAL script numkeys [key ...] [argument ...]`. Returns false after replying with an error.
/// `no_number` is the error for a malformed numkeys.
bool split_words(Call& call, Args& keys, Args& arguments, std::string_view no_number = errors::kNotInteger);

bool is_flush_mode(std::string_view word);

/// SCRIPT KILL and FUNCTION KILL.
void kill_script(Call& call, Scripts::Kind kind);

constexpr std::string_view kWriteNotes = "A script may read and write any key that it declares";
constexpr std::string_view kReadNotes = "A read-only script may read any key that it declares";

constexpr KeySpec keys_of_script(uint32_t flags, std::string_view notes) {
    return {.flags = flags,
            .begin_index = 2,
            .find = KeySpec::Find::keynum,
            .keynum_index = 0,
            .keynum_first = 1,
            .notes = notes};
}

constexpr uint64_t kRunsScript =
    kNoScript | kStale | kSkipMonitor | kNoMandatoryKeys | kMovableKeys | kRunsCommands;
constexpr uint64_t kSlowScripting = kCatSlow | kCatScripting;

}  // namespace torc
