// Adds commands on one key to a draft of the replication stream.
#pragma once

#include <initializer_list>
#include <span>
#include <string_view>
#include <vector>

#include "cluster/wire/cell_name.h"
#include "node/local/psync/change_draft.h"

namespace torc {

class KeyCommands {
  public:
    using Words = std::initializer_list<std::string_view>;

    /// `name` is a cell name, and outlives this.
    KeyCommands(ChangeDraft& draft, ReplicaDialect dialect, std::string_view name)
        : draft_(draft), dialect_(dialect), shown_(split_cell_name(name)) {}

    /// Adds `command`, the key, `words` and `more`, in this order.
    void add(Words command, Words words = {}, std::span<const std::string_view> more = {}) {
        begin(command, words);
        words_.insert(words_.end(), more.begin(), more.end());
        draft_.add(shown_.db, words_);
    }

    // These three work as those of ReplicaDialect.
    void add_for_torc(std::string_view command, std::span<const std::string> words) {
        begin({command}, {});
        words_.insert(words_.end(), words.begin(), words.end());
        dialect_.add_for_torc(draft_, shown_.db, words_);
    }
    void add_field_expiry(std::string_view command, Words words) {
        begin({command}, words);
        dialect_.add_field_expiry(draft_, shown_.db, words_);
    }
    void add_restore(int64_t expire_at_ms, std::string payload) {
        dialect_.add_restore(draft_, shown_.db, shown_.key, expire_at_ms, std::move(payload));
    }

  private:
    void begin(Words command, Words words) {
        words_ = command;
        words_.push_back(shown_.key);
        words_.insert(words_.end(), words);
    }

    ChangeDraft& draft_;
    ReplicaDialect dialect_;
    DatabaseKey shown_;
    std::vector<std::string_view> words_;
};

}  // namespace torc
