// Copies a running server's data into another server or a cluster, and then its changes, until it is stopped.
// The source sees it as a replica.
//
// A progress file lets another run resume, even after a crash:
//
//   "1 loading FROM TO"
//       The next run starts over.
//   "1 following FROM TO HISTORY OFFSET DB UNSURE [UNSUPPORTED REFUSED]"
//       The target has the stream before OFFSET, and perhaps parts of it up to UNSURE. The last two numbers
//       are the Losses so far.
//
// One thread.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/io/disk.h"
#include "client/cluster_connection.h"
#include "import/flush.h"
#include "import/left_out.h"
#include "import/replica_protocol.h"
#include "import/stream_import.h"

namespace torc {

class LiveImport {
  public:
    struct Options {
        ServerAccess from, to;
        std::string notes, snapshot;  // the paths of the progress file and of a temporary file
        /// These are FROM and TO in the progress file. A file with other values is refused.
        std::string noted_from, noted_to;
        /// The source lists its replica under this address.
        int own_port = 0;
        std::string own_host = {};
        const Clock* clock = &system_clock();  // the target expires keys by its time
        bool is_target_empty = false;          // it lacks whatever the progress file says that it has
    };
    enum class Stage : uint8_t { disconnected, receives, loads, follows };
    /// Counts the keys, commands and other items that the target lacks.
    struct Losses {
        uint64_t unsupported = 0;  // no Torc server could hold them
        uint64_t refused = 0;
        uint64_t all() const { return unsupported + refused; }
    };
    struct Report {
        Stage stage = Stage::disconnected;
        StreamImport::Report stream;
        Losses losses;            // since the last snapshot began, also in earlier runs
        uint64_t new_losses = 0;  // in this run
        SourcePosition position;  // the target has the stream up to here
        uint64_t snapshot_bytes = 0, received_bytes = 0;  // 0: the source doesn't say
        double loaded = 0;                                // the fraction of the snapshot
        int64_t silent_ms = 0;                            // since the source was last heard
    };
    /// The caller implements this interface.
    class Owner {
      public:
        virtual ~Owner() = default;
        /// A complete snapshot with this replication id has arrived. Returns true if the target must be
        /// flushed, and false if it is empty. An error ends the run and leaves the target unchanged.
        virtual Result<bool> drops_data_for(const std::string& history) = 0;
        /// The source has flushed, and the target has all earlier commands. Returns true if it must flush
        /// too. An error ends the run before that command.
        virtual Result<bool> applies_flush(const Flush& flush) = 0;
        /// Receives the items that the target doesn't get. Of the stream's, it receives only the first
        /// LeftOut::kMaxNamed.
        virtual void leave_out(const LeftOut& items) = 0;
        virtual void show(const Report& report) = 0;
        /// Reports that a stage has begun or ended.
        virtual void say(const std::string& message) = 0;
        virtual void warn(const std::string& trouble) = 0;
    };

    /// Adds the policy of an import's connections: they retry and reconnect until `stop` is set.
    static ServerAccess with_retries(ServerAccess access, Owner& owner, const std::atomic<bool>& stop);

    /// Any thread may set `stop`.
    LiveImport(Options options, Owner& owner, const std::atomic<bool>& stop);
    ~LiveImport();

    /// Runs until it is stopped. After an error, another run may resume.
    Result<Report> run();

  private:
    Result<void> read_notes();
    Result<void> write_notes(const std::string& stage);
    Result<void> note_ahead_of(int64_t offset);
    Result<void> follow_until_stopped();
    Result<void> follow();
    Result<void> receive();
    Result<void> send_output();
    Result<void> take_step(ReplicaProtocol::Step step);
    Result<void> begin_snapshot();
    Result<void> take_snapshot();
    Result<void> verify_snapshot();
    Result<void> make_room();
    Result<void> load_snapshot();
    void send_keepalive();
    Result<void> begin_stream();
    Result<void> take_command();
    Result<bool> judge_flush(StreamImport::Command& command, int64_t sent_until);
    void leave_out(const LeftOutItem& item);
    void count_losses(uint64_t count, bool are_unsupported);
    Result<void> flush();
    Report report() const;

    const Options options_;
    Owner& owner_;
    const std::atomic<bool>& stop_;
    ClusterConnection source_, target_;
    StreamImport import_;
    LeftOut named_;  // the owner has been told of these
    Losses losses_;
    uint64_t new_losses_ = 0;
    std::optional<ServerSocket> stream_;
    std::optional<ReplicaProtocol> protocol_;
    SourcePosition position_;  // the target has the stream up to here
    SourcePosition taken_;     // and the import has been given it up to here
    unsigned db_ = 0;          // the database that the stream has selected
    int64_t noted_until_ = 0;  // a later command is sent only after the progress file allows for it
    Stage stage_ = Stage::disconnected;
    int64_t acknowledged_ms_ = 0, heard_ms_ = 0;
    std::vector<StreamImport::Command> transaction_;
    bool in_transaction_ = false;
    std::vector<char> buffer_;
    std::unique_ptr<File> file_;
    uint64_t file_bytes_ = 0;
    double loaded_ = 0;
};

}  // namespace torc
