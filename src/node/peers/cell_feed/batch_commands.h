// The commands that bring a Redis replica from the previous batch of changes to this one.
//
// Thread rule: a thread that may block and holds no shard's lock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/time.h"
#include "cluster/wire/colocation_rules.h"
#include "cluster/wire/database_numbers.h"
#include "node/local/psync/change_draft.h"
#include "node/peers/cell_feed/change_journal.h"

namespace torc {

struct BatchTerms {
    ReplicaDialect dialect;
    bool uses_deltas = true;  // false: each value is sent whole, whatever version a replica has
    DatabaseNumbers databases = {}, next_databases = {};  // on the replicas, before and after the batch
    ColocationRules rules = {};
};

struct BatchCommands {
    ChangeDraft draft;
    int64_t large_values_ns = 0;             // spent on dumping values in pages
    std::optional<std::string> damaged_key;  // a cell with an unreadable page. The draft is then incomplete
};

BatchCommands commands_of_batch(const ChangeBatch& batch, const BatchTerms& terms, const Clock& clock);

}  // namespace torc
