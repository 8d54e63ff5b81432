// Adds to a draft the commands that Redis 7.0 can't run, in a form that all attached replicas accept.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "node/local/psync/change_draft.h"

namespace torc {

struct ReplicaDialect {
    bool field_expiry = false;  // all replicas accept hash fields that expire (repl-field-expiry)
    bool has_torc = false;      // a Torc replica has attached to this stream

    /// Adds a command that only Torc replicas run (resp/wrapped_command.h).
    void add_for_torc(ChangeDraft& draft, DbId db, std::span<const std::string_view> words) const;
    /// Adds a command that only the replicas run that know the expiry of hash fields.
    void add_field_expiry(ChangeDraft& draft, DbId db, std::span<const std::string_view> words) const;
    /// Replaces the key by a whole DUMP payload, of which each replica gets as much as it can hold.
    void add_restore(ChangeDraft& draft, DbId db, std::string_view key, int64_t expire_at_ms,
                     std::string payload) const;
};

}  // namespace torc
