// Turns the changes of one command into keyspace events, with the names and in the order of redis-server.
// The EventRule in the command's row drives it. Used by the thread that ran the command; nothing here fails.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string_view>
#include <vector>

#include "commands/args.h"
#include "commands/command.h"
#include "commands/effects/key_change.h"

namespace torc {

/// The argument of a row's EventFn. Event names must be literals, since events keep views of them.
class KeyEvents {
  public:
    struct KeyAndName {
        std::string_view key, name;
    };

    /// `changes` must not be empty. Events are appended to `out`.
    KeyEvents(const EventRule& rule, Args args, int64_t now_ms, std::span<const KeyChange> changes,
              std::vector<KeyEvent>& out)
        : rule_(rule), args_(args), now_ms_(now_ms), changes_(changes), out_(out) {}

    Args args() const { return args_; }
    int64_t now_ms() const { return now_ms_; }
    std::span<const KeyChange> changes() const { return changes_; }

    /// Emits `name` for each changed key, with "new" before it and "del" after it where they apply.
    void emit_each(std::string_view name) const;
    /// Emits a name of its own for each of these keys, in this order rather than that of the changes.
    void emit_in_order(std::initializer_list<KeyAndName> keys) const;
    /// Emits the events of a value that comes from another key, database or server.
    void emit_move(std::string_view from_name, std::string_view to_name) const;
    /// Emits one more event for the key that changed last, unless that key was removed.
    void emit_for_last(char kind, std::string_view name) const;
    /// Emits the event of a change that is named alike for all commands, such as a miss or an expiry.
    /// Returns false, having emitted nothing, if the command has added, changed or removed the key.
    bool emit_common(const KeyChange& change) const;
    /// Emits "overwritten" if the key had a value, and "type_changed" if that had another type.
    void emit_overwrite(const KeyChange& change) const;
    /// Emits exactly one event. An event of the hash class names the fields of the change.
    void add(char kind, const KeyChange& change, std::string_view name) const;

  private:
    void emit_expired_fields(const KeyChange& change) const;
    void emit_one(const KeyChange& change, std::string_view name) const;

    const EventRule& rule_;
    Args args_;
    int64_t now_ms_;
    std::span<const KeyChange> changes_;
    std::vector<KeyEvent>& out_;
};

/// True for EX, PX, EXAT and PXAT.
bool is_expiry_option(std::string_view word);

/// Emits "set", and "expire" after it if one of `options` sets an expiry.
void emit_set(const KeyEvents& events, Args options);

/// True if the word behind `numkeys key [key ...]`, which begins at args[numkeys_at], is `word`.
bool word_after_keys_is(Args args, size_t numkeys_at, std::string_view word);

}  // namespace torc
