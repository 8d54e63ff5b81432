// The commands on all keys that a cluster with one coordinator runs inside transactions and scripts.
#pragma once

#include "commands/command.h"

namespace torc {

/// True for KEYS, SCAN, DBSIZE, RANDOMKEY and the flushes.
constexpr bool walks_keys(const CommandSpec& spec) {
    return spec.spread == Spread::to_nodes || spec.spread == Spread::by_cursor ||
           spec.spread == Spread::flush;
}

}  // namespace torc
