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

#include "base/io/disk.h"
#include "client/cluster_connection.h"
#include "import/left_out_keys.h"
#include "import/replica_protocol.h"
#include "import/stream_import.h"

namespace torc {

class LiveImport {
  public:
    struct Wish {
        ServerAccess from, to;
        std::string notes, snapshot;  // files of its own
        /// FROM and TO of the notes. Those of another import are refused.
        std::string noted_from, noted_to;
        /// What the source is to show of its replica.
        int own_port = 0;
        std::string own_host = {};
        const Clock* clock = &system_clock();  // the target expires keys by its time
    };
    enum class Stage : uint8_t { apart, receives, loads, follows };
    struct Report {
        Stage stage = Stage::apart;
        StreamImport::Report stream;
        SourcePosition position;                          // all before it is in the target
        uint64_t snapshot_bytes = 0, received_bytes = 0;  // 0: the source doesn't say
        double loaded = 0;                                // of the snapshot, 0 to 1
        int64_t silent_ms = 0;                            // since the source was last heard
    };
    /// Who runs it.
    class Owner {
      public:
        virtual ~Owner() = default;
        /// A snapshot of this history is here, whole. True: the target is to be emptied for it. False: it's
        /// empty. An error ends the run, with the target as it is.
        virtual Result<bool> drops_data_for(const std::string& history) = 0;
        virtual void show(const Report& report) = 0;
        /// What the source has begun to send, or has sent.
        virtual void say(const std::string& news) = 0;
        virtual void warn(const std::string& trouble) = 0;
    };

    /// Adds the policy of an import's connections: they retry and reconnect until `stop` is set.
    static ServerAccess with_retries(ServerAccess access, Owner& owner, const std::atomic<bool>& stop);

    /// `stop`: may be set at any time.
    LiveImport(Wish wish, Owner& owner, const std::atomic<bool>& stop);
    ~LiveImport();

    /// Until it's told to stop. The error says why it can't go on; another run may.
    Result<Report> run();

  private:
    Result<void> read_notes();
    Result<void> write_notes(const std::string& stage);
    Result<void> note_ahead_of(int64_t place);
    Result<void> follow_until_stopped();
    Result<void> follow();
    Result<void> hear();
    Result<void> tell_source();
    Result<void> take_step(ReplicaProtocol::Step step);
    Result<void> begin_snapshot();
    Result<void> take_snapshot();
    Result<void> look_through_snapshot();
    Result<void> make_room();
    Result<void> load_snapshot();
    void keep_in_touch();
    Result<void> begin_stream();
    Result<void> take_command();
    void leave_out(std::string_view key, std::string_view what);
    Result<void> settle();
    Report report() const;

    const Wish wish_;
    Owner& owner_;
    const std::atomic<bool>& stop_;
    ClusterConnection source_, target_;
    StreamImport import_;
    LeftOutKeys named_;  // the owner has been told of these
    std::optional<ServerSocket> stream_;
    std::optional<ReplicaProtocol> protocol_;
    SourcePosition position_;  // all before it is in the target
    unsigned db_ = 0;          // of the stream
    int64_t noted_until_ = 0;  // no command behind it is sent before the notes say so
    Stage stage_ = Stage::apart;
    int64_t told_ms_ = 0, heard_ms_ = 0;
    std::vector<StreamImport::Command> transaction_;
    bool in_transaction_ = false;
    std::vector<char> buffer_;
    std::unique_ptr<File> file_;
    uint64_t file_bytes_ = 0;
    double loaded_ = 0;
};

}  // namespace torc
