// Adds commands on one key to a draft of the replication stream.
#pragma once

#include <initializer_list>
#include <span>
#include <string_view>
#include <vector>

#include "cluster/wire/cell_name.h"
#include "node/psync/change_draft.h"

namespace torc {

class KeyCommands {
  public:
    using Words = std::initializer_list<std::string_view>;

    /// `name` is a cell name, and outlives this.
    KeyCommands(ChangeDraft& draft, std::string_view name) : draft_(draft), shown_(split_cell_name(name)) {}

    /// Adds `command`, the key, `words` and `more`, in this order.
    void add(Words command, Words words = {}, std::span<const std::string_view> more = {}) {
        words_ = command;
        words_.push_back(shown_.key);
        words_.insert(words_.end(), words);
        words_.insert(words_.end(), more.begin(), more.end());
        draft_.add(shown_.db, words_);
    }

  private:
    ChangeDraft& draft_;
    DatabaseKey shown_;
    std::vector<std::string_view> words_;
};

}  // namespace torc
