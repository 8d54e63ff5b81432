// The rows of COMMAND DOCS for commands on collections.
#pragma once

#include "commands/docs/command_docs.h"

namespace torc {

std::span<const CommandDoc> bloom_docs();
std::span<const CommandDoc> json_docs();
std::span<const CommandDoc> hash_docs();
std::span<const CommandDoc> set_docs();
std::span<const CommandDoc> zset_docs();
std::span<const CommandDoc> geo_docs();
std::span<const CommandDoc> hyperloglog_docs();

}  // namespace torc
