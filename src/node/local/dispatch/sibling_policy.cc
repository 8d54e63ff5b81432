#include "node/local/dispatch/sibling_policy.h"

#include <fmt/format.h>

#include "commands/command_table.h"
#include "node/local/core/worker_core.h"

namespace torc {

bool answers_with_siblings(WorkerCore& worker, Keyspace& keys, const CommandSpec& spec, Args args,
                           ReplyWriter& reply) {
    if ((spec.flags & (kReadonly | kShowsSiblings)) != kReadonly) return false;
    worker.key_positions.clear();
    if (!find_keys(spec, args, worker.key_positions)) return false;
    for (const KeyPosition& position : worker.key_positions) {
        if ((position.flags & kKeyAccess) == 0) continue;
        const std::string_view key = args[static_cast<size_t>(position.index)];
        if (worker.run.siblings.policy(CellName(static_cast<DbId>(keys.db()), key).view()) !=
            SiblingPolicy::ask)
            continue;
        const size_t values = keys.siblings(key).values.size();
        if (values < 2) continue;
        reply.error(fmt::format("SIBLINGS this key has {} values; use TORC.GET", values));
        return true;
    }
    return false;
}

}  // namespace torc
