// Reading records that are only on disk, for one connection's next command. The dispatcher notes what the
// command lacks, drops its locks and starts the reads on threads that may block; when all are in, the
// connection is woken, and the command runs again from its beginning with the results at hand ("fetch first,
// then run to the end").
//
// A fetched record may have been changed, moved or deleted meanwhile: Store::install() finds out, and the
// command simply asks again. All calls on the connection's thread; the reads share a Job with it, which
// outlives the connection.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "bus/worker_host.h"
#include "engine/log/segment_set.h"
#include "engine/store.h"
#include "keyspace/keyspace.h"

namespace torc {

class ColdFetch {
  public:
    /// Keys of one command are bounded by its arguments; names for a walker by this many per round.
    static constexpr size_t kNamesPerRound = 1 << 14;

    struct Key {
        SpaceId db = 0;
        SlotId slot = 0;
        std::string name;
        LogAddress address;
        Result<StoredRecord> result = fail(ErrorKind::refused, "not read yet");
    };

    void want_key(SpaceId db, const KeyRef& key, LogAddress address);
    void want_name(LogAddress address);
    void want_listing(std::shared_ptr<KeyListing> listing) { wanted_listing_ = std::move(listing); }
    void want_task(DiskTask task) { wanted_task_ = std::move(task); }
    /// A key that a later command of the pipeline names. If it is cold, the same round brings it into RAM.
    void want_ahead(DbId db, const KeyRef& key) {
        wanted_ahead_.push_back({db, key.slot, std::string(key.bytes)});
    }
    bool wants() const { return !wanted_keys_.empty() || !wanted_names_.empty(); }

    /// Starts what was wanted. `done` is called once, on any thread.
    void start(Store& store, WorkerHost& host, std::function<void()> done);
    bool running() const { return job_ != nullptr && !job_->finished.load(std::memory_order_acquire); }

    /// The keys that the last round read. Taking them ends the round.
    std::vector<Key> take_keys();
    const ColdNames& names() const { return names_; }
    ColdNames take_names() { return std::exchange(names_, {}); }
    /// The listing that the last round read, once; null: none.
    std::shared_ptr<KeyListing> take_listing() { return std::exchange(listing_, nullptr); }

    /// The result of the command's last task, or the error of a failed read of names; else nothing.
    const std::optional<Result<void>>& task_result() const { return task_result_; }
    std::shared_ptr<StepsAhead> steps;  // of the command's SCAN
    std::shared_ptr<SearchRun> search;  // of the command's query; its task then runs on a search thread

    /// The table that `key.address` names doesn't hold the key, although its filter says that it may.
    void note_absent(const Key& key) { absent_[{key.db, key.name}] = key.address; }
    bool is_absent(SpaceId db, const KeyRef& key, LogAddress address) const;
    /// Addresses whose records proved to be other keys' during this command.
    std::vector<LogAddress>& not_these() { return not_these_; }
    /// Records put into RAM for this command, pinned: whoever ends it unpins them.
    struct Pin {
        SpaceId db = 0;
        SlotId slot = 0;
        std::string name;
    };
    std::vector<Pin>& pins() { return pins_; }
    void pin(SpaceId db, const KeyRef& key, size_t value_bytes);
    /// The shards of all pages that were wanted or pinned for this command.
    const std::vector<ShardId>& page_shards() const { return page_shards_; }
    /// The size of the pinned records that are pages.
    uint64_t page_bytes = 0;
    /// The command has missed a page after so many changes to others, and will run again.
    void count_miss(size_t splices);
    /// So many pages it may then read where it stands, before it leaves for another one.
    size_t reads_in_place = 0;
    uint64_t luck = 0;  // of the command, as PageOverlay has it
    /// The command is done: forget everything.
    void clear();
    bool idle() const { return !has_begun_; }

  private:
    void note_page(SpaceId db, const KeyRef& key);

    struct Job {
        std::vector<Key> keys;
        std::vector<LogAddress> names;
        ColdNames name_results;
        std::shared_ptr<KeyListing> listing;
        std::vector<Pin> ahead;
        DiskTask task;
        Result<void> task_result;
        std::atomic<bool> finished{false};
    };

    std::vector<Key> wanted_keys_;
    std::vector<LogAddress> wanted_names_;
    std::shared_ptr<KeyListing> wanted_listing_, listing_;
    std::vector<Pin> wanted_ahead_;
    DiskTask wanted_task_;
    std::optional<Result<void>> task_result_;
    std::map<std::pair<SpaceId, std::string>, LogAddress> absent_;
    std::shared_ptr<Job> job_;
    ColdNames names_;
    std::vector<LogAddress> not_these_;
    std::vector<Pin> pins_;
    std::vector<ShardId> page_shards_;
    unsigned misses_ = 0;
    bool has_begun_ = false;  // the command has had a round
};

}  // namespace torc
