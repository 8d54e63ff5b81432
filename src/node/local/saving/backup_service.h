// Serves TORC.BACKUP. Seals run on the maintenance thread, and other work with files on the disk pool. The
// client is blocked meanwhile, so each connection has at most one request and one answer here.
//
// Thread rule: any thread, except where a call says otherwise.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "commands/backup_access.h"
#include "commands/node_facts.h"
#include "node/local/saving/archive_keeper.h"
#include "node/local/saving/backup_leases.h"
#include "node/local/saving/last_backup.h"
#include "node/local/saving/restored_setup.h"

namespace torc {

class BackupService final : public BackupAccess {
  public:
    explicit BackupService(NodeCore& node);

    /// Once, after the store has loaded. `has_gaps`: recovery has missed records.
    void start(bool has_gaps);
    /// On the maintenance thread, after sealing and before compaction. Returns true while removing the
    /// archive may free disk space.
    bool step(bool is_disk_short);
    ArchiveKeeper& keeper() { return keeper_; }
    RestoredSetup& restored_setup() { return restored_setup_; }
    void add_facts(PersistenceFacts& facts) const;
    /// Does the work of begin_cluster_rdb(), which needs a thread. Set it before any client connects.
    using RdbSender = std::function<Result<void>(ClientState&)>;
    void set_rdb_sender(RdbSender sender) { rdb_sender_ = std::move(sender); }

    Terms terms() const override;
    Shortfalls shortfalls() const override;
    bool prepare_retention() override;
    Result<int64_t> open_lease(int64_t seconds) override;
    Result<void> renew_lease(int64_t lease) override;
    Result<void> close_lease(int64_t lease) override;
    Result<void> begin_seal(ClientState& client, int64_t lease, const SealRequest& request) override;
    Result<void> begin_read(ClientState& client, int64_t lease, RangeRequest request) override;
    Result<void> begin_done(ClientState& client, int64_t lease, std::optional<Gap> gap) override;
    Result<std::string> take_answer(ClientState& client) override;
    Result<void> begin_cluster_rdb(ClientState& client) override;
    void note_functions() override;
    void note_indexes(std::string encoded) override;

  private:
    /// Identifies a request. CLIENT UNBLOCK lets a client ask again before its last request is done.
    struct Ticket {
        uint64_t client = 0, number = 0;
    };
    struct Awaited {
        uint64_t number = 0;
        std::optional<Result<std::string>> answer;
    };
    struct WantedSeal {
        Ticket ticket;
        int64_t lease = 0;
        bool with_base = false;
    };

    Result<Ticket> expect_answer(const ClientState& client, int64_t lease, Lsn copied);
    Result<void> answer_from_disk_pool(ClientState& client, int64_t lease,
                                       std::function<Result<std::string>()> work);
    void deliver(const Ticket& ticket, Result<std::string> answer);
    /// The caller of these two holds mutex_.
    std::string dumped_definitions() const;
    void note_definitions();
    void note_setup();
    void archive_definitions();
    void serve_seals();
    bool serve_early_base();

    NodeCore& node_;
    ArchiveKeeper keeper_{node_};
    RdbSender rdb_sender_;
    LastBackup last_backup_;
    RestoredSetup restored_setup_{node_};
    NodeSetup setup_;  // as last noted; the maintenance thread's, as the next
    uint64_t users_generation_ = 0;

    mutable std::mutex mutex_;  // for all below; never held during I/O
    BackupLeases leases_;
    std::map<uint64_t, Awaited> awaited_;  // by client
    int64_t early_base_until_ns_ = 0;      // monotonic; see prepare_retention()
    bool has_tried_early_base_ = false;
    uint64_t tickets_ = 0;
    std::vector<WantedSeal> wanted_seals_;
    std::string encoded_setup_, encoded_indexes_;
    std::vector<ChainNote> definition_notes_;  // that the archive doesn't have yet
};

}  // namespace torc
