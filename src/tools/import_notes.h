// Records the progress of a stopped file import in the working directory, so that the same command resumes
// it.
//
//   "1 STEPS BYTES NEWEST TO PATH"   NEWEST: when the last of its files was changed
//
// A second file holds commands that recreate the keys that may expire meanwhile (import/deferred_expiry.h).
//
// One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/io/disk.h"
#include "base/result.h"
#include "client/command_pipe.h"

namespace torc {

class ImportNotes {
  public:
    /// `path` is the imported file or directory, and `to` the target's address.
    ImportNotes(const std::string& path, const std::string& to);

    /// Returns 0 if there is no record of this import, or if its files have changed since.
    uint64_t steps_done() const;
    /// Sends the kept commands and removes the record, which the resumed import outdates.
    Result<void> take_up(CommandPipe& server) const;

    /// Keeps a command for the next run to send first. Call this before write().
    Result<void> keep(std::initializer_list<std::string_view> words);
    Result<void> write(uint64_t steps);

  private:
    std::string what_;  // the rest of the line after STEPS
    std::unique_ptr<File> kept_;
    uint64_t kept_bytes_ = 0;
};

}  // namespace torc
