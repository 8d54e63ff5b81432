// Collects the commands that repeat one commit on a Redis replica.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include "base/types.h"

namespace torc {

class ChangeDraft {
  public:
    /// `db` is the logical database in which the command has to run.
    void add(DbId db, std::span<const std::string_view> words);
    void add(DbId db, std::initializer_list<std::string_view> words) {
        add(db, std::span(words.begin(), words.size()));
    }
    /// Appends the commands of another draft.
    void add(const ChangeDraft& more);

    bool empty() const { return commands_ == 0; }
    size_t commands() const { return commands_; }  // SELECTs between them don't count
    const std::string& text() const { return text_; }
    DbId first_db() const { return first_db_; }
    DbId last_db() const { return last_db_; }
    void clear();

  private:
    void select(DbId db);

    std::string text_;
    size_t commands_ = 0;
    DbId first_db_ = 0, last_db_ = 0;
};

/// Adds to a draft the commands that Redis 7.0 can't run, in a form that all attached replicas accept.
struct ReplicaDialect {
    bool field_expiry = false;  // all replicas accept hash fields that expire (repl-field-expiry)
    bool has_torc = false;      // a Torc replica has attached to this stream

    /// Adds a command that only Torc replicas run (resp/wrapped_command.h).
    void add_for_torc(ChangeDraft& draft, DbId db, std::span<const std::string_view> words) const;
    /// Adds a command that only the replicas run that know the expiry of hash fields
    /// (resp/optional_command.h).
    void add_field_expiry(ChangeDraft& draft, DbId db, std::span<const std::string_view> words) const;
    /// Replaces the key by a whole DUMP payload, of which each replica gets as much as it can hold.
    void add_restore(ChangeDraft& draft, DbId db, std::string_view key, int64_t expire_at_ms,
                     std::string payload) const;
};

}  // namespace torc
