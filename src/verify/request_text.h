// Turns requests into Redis commands. RequestKind::commands separates commands by "; " and has these
// placeholders:
//
//   $key, $other        the request's first and second key
//   $keys               all keys of the model
//   $field              the request's first field
//   $value, $expected   the value to write, and the first expected one
//   $values, $pairs     kFillCount values from $value on; $pairs puts a field before each
//   $script             the kind's script
#pragma once

#include <string>
#include <vector>

#include "verify/key_history.h"

namespace torc::verify {

using CommandWords = std::vector<std::string>;

std::vector<CommandWords> commands_of(const KeyHistory& keys, const ClientRequest& request);

/// Returns the commands as a short line for people. The keys are called k, or k0, k1 and so on.
std::string describe_request(const DataModel& model, const ClientRequest& request);

/// Returns a reply or a state for people. Runs of consecutive values are shortened, as in "1..150".
std::string describe_numbers(const Numbers& numbers);

}  // namespace torc::verify
