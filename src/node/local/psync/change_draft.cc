#include "node/local/psync/change_draft.h"

#include <fmt/format.h>

#include "resp/command_text.h"

namespace torc {

void ChangeDraft::select(DbId db) {
    if (empty())
        first_db_ = db;
    else if (db != last_db_)
        append_command(text_, {"SELECT", fmt::format("{}", db)});
    last_db_ = db;
}

void ChangeDraft::add(DbId db, std::span<const std::string_view> words) {
    select(db);
    ++commands_;
    append_command(text_, words);
}

void ChangeDraft::add(const ChangeDraft& more) {
    if (more.empty()) return;
    select(more.first_db_);
    last_db_ = more.last_db_;
    commands_ += more.commands_;
    text_ += more.text_;
}

void ChangeDraft::clear() {
    constexpr size_t kKeptBytes = 64 * 1024;
    if (text_.capacity() > kKeptBytes) std::string().swap(text_);
    text_.clear();
    commands_ = 0;
}

}  // namespace torc
