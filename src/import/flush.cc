#include "import/flush.h"

#include <algorithm>

#include "base/text/ascii.h"

namespace torc {
namespace {

bool is_function_command(std::span<const std::string_view> words, std::string_view subcommand) {
    return words.size() > 1 && word_is(words[0], "function") && word_is(words[1], subcommand);
}

}  // namespace

std::optional<Flush> flush_in(std::span<const std::string_view> words, unsigned db) {
    if (word_is(words[0], "flushall")) return Flush{Flush::Of::all_databases, db};
    if (word_is(words[0], "flushdb")) return Flush{Flush::Of::database, db};
    if (is_function_command(words, "flush") ||
        (is_function_command(words, "restore") && words.size() == 4 && word_is(words[3], "flush")))
        return Flush{Flush::Of::functions, db};
    return std::nullopt;
}

bool remove_flush(std::vector<std::string_view>& words) {
    if (!is_function_command(words, "restore")) return false;
    words.back() = "REPLACE";
    return true;
}

void replace_libraries(std::vector<std::string_view>& words) {
    if (words.size() != 3) return;
    if (is_function_command(words, "load")) words.insert(words.begin() + 2, "REPLACE");
    if (is_function_command(words, "restore")) words.emplace_back("REPLACE");
}

void LoggedFlushes::find_flush(std::span<const std::string_view> words, unsigned db, uint64_t position) {
    const auto flush = flush_in(words, db);
    if (!flush) return;
    if (flush->of == Flush::Of::all_databases) last_of_all_ = position;
    if (flush->of == Flush::Of::database) last_of_db_[db] = position;
    if (flush->of == Flush::Of::functions) last_of_functions_ = position;
}

bool LoggedFlushes::is_database_flushed_later(unsigned db, uint64_t position) const {
    const auto last = last_of_db_.find(db);
    return position < last_of_all_ || (last != last_of_db_.end() && position < last->second);
}

bool LoggedFlushes::links_flushed_data(std::span<const std::string_view> words, unsigned db,
                                       uint64_t position) const {
    if (position < last_of_all_) return false;
    const auto is_flushed = [&](std::string_view number) {
        return is_database_flushed_later(parse_digits<unsigned>(number).value_or(db), position);
    };
    const bool is_own_flushed = is_database_flushed_later(db, position);
    if (word_is(words[0], "swapdb") && words.size() == 3) return is_flushed(words[1]) != is_flushed(words[2]);
    if (word_is(words[0], "move") && words.size() > 2) return is_flushed(words[2]) != is_own_flushed;
    if (word_is(words[0], "copy"))
        for (size_t at = 3; at + 1 < words.size(); ++at)
            if (word_is(words[at], "db")) return is_flushed(words[at + 1]) != is_own_flushed;
    // A script may select any database.
    return (word_is(words[0], "eval") || word_is(words[0], "evalsha")) &&
           std::ranges::any_of(last_of_db_, [position](const auto& last) { return position < last.second; });
}

bool LoggedFlushes::filter(std::vector<std::string_view>& words, unsigned db, uint64_t position) const {
    if (!has_flushes() || word_is(words[0], "script")) return true;
    if (flush_in(words, db) && !remove_flush(words)) return false;
    if (word_is(words[0], "function")) {
        replace_libraries(words);
        return !are_functions_flushed_later(position);
    }
    if (word_is(words[0], "swapdb") && words.size() == 3) db = parse_digits<unsigned>(words[1]).value_or(db);
    return !is_database_flushed_later(db, position);
}

}  // namespace torc
