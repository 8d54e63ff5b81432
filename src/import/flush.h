// The commands in a log or replication stream that delete data without naming it. In a target that has data
// of its own, they would delete that too.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace torc {

struct Flush {
    enum class Of : uint8_t { all_databases, database, functions };
    Of of = Of::all_databases;
    unsigned db = 0;  // in which the command runs
};

/// Recognizes FLUSHALL, FLUSHDB, FUNCTION FLUSH, and FUNCTION RESTORE with FLUSH. `words` must not be empty.
std::optional<Flush> flush_in(std::span<const std::string_view> words, unsigned db);
/// Takes the flush out of such a command. Returns false if nothing is left to send.
bool remove_flush(std::vector<std::string_view>& words);
/// Lets FUNCTION LOAD and FUNCTION RESTORE replace the libraries that a removed flush has left.
void replace_libraries(std::vector<std::string_view>& words);

/// Finds what the flushes in append-only files delete, so that an import can leave that out and needn't
/// flush. A position is the number of a logged command, counted from 1 over all files. A snapshot's keys have
/// that of the command before them, or 0. One thread.
class LoggedFlushes {
  public:
    /// The first pass. Each pass takes all commands in order, with the database that each runs in.
    void find_flush(std::span<const std::string_view> words, unsigned db, uint64_t position);
    bool has_flushes() const { return last_of_all_ != 0 || last_of_functions_ != 0 || !last_of_db_.empty(); }
    /// The second pass. Returns true if the command may carry data between a database that FLUSHDB empties
    /// later and one that is kept. The flushed data can't be left out then.
    bool links_flushed_data(std::span<const std::string_view> words, unsigned db, uint64_t position) const;

    bool is_database_flushed_later(unsigned db, uint64_t position) const;
    bool are_functions_flushed_later(uint64_t position) const { return position < last_of_functions_; }
    /// Returns false if the command must not be sent, and otherwise makes sure that it flushes nothing.
    bool filter(std::vector<std::string_view>& words, unsigned db, uint64_t position) const;

  private:
    uint64_t last_of_all_ = 0, last_of_functions_ = 0;
    std::map<unsigned, uint64_t> last_of_db_;
};

}  // namespace torc
