// Commands that do to a copy what one frame of the log has done here, as a server that follows gets them.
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
    /// `db`: that it has to run in, as SELECT counts.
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

}  // namespace torc
