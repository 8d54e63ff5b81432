// BGSAVE, SAVE and SHUTDOWN: backups run one at a time, on the thread that does the log's housekeeping.
//
// A save point makes no backup: the log is synced, and that is the save. Nor does a shutdown, but it's called
// off where something would be lost that Redis would have saved: with `appendonly no` replies don't wait for
// the log, so a log that can't be written holds less than was answered.
//
// Wherever Redis would write its RDB file, that file is refreshed or retired too (rdb_file.h), and LASTSAVE
// moves only after that. A client's SAVE or BGSAVE takes over from a save point that is still writing.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "commands/persistence.h"
#include "node/local/saving/backup_folders.h"

namespace torc {

class BackupJob;
class RdbSave;
struct BackupReport;
struct NodeCore;

class BackupRunner final : public Persistence {
  public:
    explicit BackupRunner(NodeCore& node);
    ~BackupRunner() override;

    Result<bool> start_backup(bool schedule) override;
    bool backup_running() const override { return running_.load(); }
    uint64_t backups_ended() const override { return ended_.load(); }
    bool last_backup_ok() const override { return last_ok_.load(); }
    bool last_backup_lacks_keys() const override { return last_lacks_keys_.load(); }
    int64_t last_backup_seconds() const override { return last_end_s_.load(); }
    Lsn last_lsn() const override;
    Lsn synced_lsn() const override;
    Result<void> retire_append_only_files() override;
    Result<void> commit_users() override;
    Result<void> request_shutdown(const ShutdownWish& wish) override;
    bool abort_shutdown() override;
    bool shutdown_is_pending() const { return stop_after_.load(); }

    int64_t started_seconds() const { return started_s_.load(); }
    int64_t last_duration_seconds() const { return last_duration_s_.load(); }
    /// Changes counted at the last good save, for INFO.
    uint64_t changes_at_save() const { return changes_at_save_.load(); }
    bool last_save_ok() const { return last_save_ok_.load(); }
    uint64_t saves() const { return saves_.load(); }

    BackupFolders& folders() { return folders_; }

    /// From Node::sync_step(), which syncs the log when a save point is reached and says what came of it.
    bool save_is_due();
    void note_save(bool good);

    /// From Node::maintenance_step(). True: there's more to do at once.
    bool run_if_wanted();
    /// From Node::shutdown(), when no other thread runs. A failure is only logged: the log has the data.
    void save_rdb_at_exit();

  private:
    void begin_save(bool is_backup);
    Result<void> begin_backup();
    void continue_backup();
    void note_backup(const BackupReport& made);
    void begin_rdb();
    void end_save(const Result<void>& saved);
    void note_saved(uint64_t changes);
    void end_process();
    void hand_over_and_stop();

    NodeCore& node_;
    std::atomic<bool> wanted_{false}, running_{false}, again_{false}, last_ok_{true}, last_save_ok_{true};
    std::atomic<bool> last_lacks_keys_{false};
    std::atomic<bool> stop_after_{false}, stops_with_backup_{false}, stops_in_any_case_{false};
    std::atomic<uint64_t> ended_{0}, changes_at_save_{0}, saves_{0};
    uint64_t changes_when_due_ = 0;  // the syncing thread's, as the next
    int64_t looked_at_s_ = 0;
    std::atomic<int64_t> started_s_{0}, last_end_s_{0}, last_duration_s_{-1};
    std::atomic<bool> point_wanted_{false};  // a save point has synced the log; the RDB file is still to do
    std::atomic<bool> saves_at_exit_{true};
    std::atomic<bool> stops_at_once_{false};  // SHUTDOWN NOW
    std::mutex retire_mutex_;

    // ---- the save that is under way, or was the last one; the maintenance thread's
    BackupFolders folders_{node_};
    std::unique_ptr<BackupJob> backup_;  // comes before rdb_
    std::unique_ptr<RdbSave> rdb_;
    bool is_backup_ = false, lacks_keys_ = false;
    int64_t began_ms_ = 0, next_point_ms_ = 0;
    uint64_t changes_at_begin_ = 0;
    Lsn lsn_at_begin_ = 0;
};

}  // namespace torc
