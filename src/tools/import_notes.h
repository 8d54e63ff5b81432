// How far the import of a file had come when it was stopped: in a file of its own in the working directory,
// so that the same command goes on from there.
//
//   "1 STEPS BYTES NEWEST TO PATH"   NEWEST: when the last of its files was changed
//
// Beside it stand the keys that may expire until then, as commands (import/deferred_expiry.h).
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
    /// `path`: a file, or a directory of some. `to`: the server.
    ImportNotes(const std::string& path, const std::string& to);

    /// 0 when there are none, or those of another import, or its files have changed since.
    uint64_t steps_done() const;
    /// Sends what was kept, and drops the notes: they hold only until the import goes on.
    Result<void> take_up(CommandPipe& server) const;

    /// A command to be sent before it goes on. Before write().
    Result<void> keep(std::initializer_list<std::string_view> words);
    Result<void> write(uint64_t steps);

  private:
    std::string what_;  // the line behind STEPS
    std::unique_ptr<File> kept_;
    uint64_t kept_bytes_ = 0;
};

}  // namespace torc
