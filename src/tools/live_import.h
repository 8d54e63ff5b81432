// A running redis-server's data, brought into a running server or a cluster, and then what changes there,
// until it's told to stop. To the source it's a replica.
//
// What it has done stands in a file, so that another run goes on from there, also after a crash:
//
//   "1 loading FROM TO"                              all begins anew
//   "1 following FROM TO HISTORY PLACE DB DOUBTED"   all before PLACE is there, and some up to DOUBTED may be
//
// One thread.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/disk.h"
#include "follow/source_talk.h"
#include "import/server_link.h"
#include "import/stream_import.h"

namespace torc {

class LiveImport {
  public:
    struct Wish {
        ServerAddress from, to;
        Login from_login, to_login;
        bool replaces = false;                                                     // what the target has
        std::string notes = "torc-import.position", snapshot = "torc-import.rdb";  // files of its own
    };
    struct Report {
        StreamImport::Report stream;
        int64_t place = 0;  // in the source's stream, as its master_repl_offset tells
    };

    /// `stop`: may be set at any time.
    LiveImport(Wish wish, const std::atomic<bool>& stop);
    ~LiveImport();

    /// Until it's told to stop. The error says why it can't go on; another run may.
    Result<Report> run();

  private:
    Result<void> read_notes();
    Result<void> write_notes(const std::string& stage);
    Result<void> note_place();
    Result<void> check_target();
    Result<void> empty_target();
    Result<void> follow();
    Result<void> hear();
    Result<size_t> read_some();
    Result<void> tell_source();
    Result<void> take_step(SourceTalk::Step step);
    Result<void> begin_snapshot();
    Result<void> load_snapshot();
    Result<void> take_command();
    Result<void> settle();

    const Wish wish_;
    const std::atomic<bool>& stop_;
    ServerLink source_, target_;
    StreamImport import_;
    std::optional<ServerConnection> stream_;
    std::optional<SourceTalk> talk_;
    SourcePosition position_;    // all before it is in the target
    SourcePosition reached_;     // all before it was taken
    unsigned db_ = 0;            // of the stream
    int64_t noted_until_ = 0;    // no command behind it is sent before the notes say so
    bool is_streaming_ = false;  // the source's commands come
    bool is_ours_ = false;       // what the target has
    int64_t told_ms_ = 0;
    std::vector<StreamImport::Command> transaction_;
    bool in_transaction_ = false;
    std::vector<char> buffer_;
    std::unique_ptr<File> file_;
    uint64_t file_bytes_ = 0;
};

}  // namespace torc
