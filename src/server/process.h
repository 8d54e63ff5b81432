// What a server does to its own process: into the background, its pid into a file, its limit on open files,
// and what the process list shows of it.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"

namespace torc {

/// Goes on in a child without a terminal; the parent exits with 0. Before any thread is started.
Result<void> daemonize();

/// Overwrites the values of secret directives, which the process list would show to every user. Of `argv`,
/// only the program's name is usable afterwards.
void hide_secret_arguments(int argc, char** argv);

/// The pid in a file, removed at the end. Nothing at all for an empty path.
class PidFile {
  public:
    explicit PidFile(std::string path);
    ~PidFile() { remove(); }
    PidFile(const PidFile&) = delete;
    PidFile& operator=(const PidFile&) = delete;
    void remove();

  private:
    std::string path_;
};

struct FileRoom {
    int64_t clients = 0;    // at most as many as were asked for
    size_t data_files = 0;  // segments, hint files and tables that may stay open
};
/// From now on, a failure to get memory or a thread that nobody handles ends the process with a message and exit
/// code 1 instead of an abort.
void exit_when_out_of_memory();

/// Raises RLIMIT_NOFILE to the hard limit, or beyond if `clients` connections need that, and divides it.
FileRoom make_room_for_files(int64_t clients);

}  // namespace torc
