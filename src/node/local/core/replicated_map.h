// A last-write-wins map from names to texts, replicated to every node. Changes are broadcast. Nodes also
// exchange digests, and a node with a different digest answers with its whole map. Removals are kept for 30
// days.
//
//   local users or functions --gather--> map --updates--> peers' maps --adopt--> their users or functions
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "base/io/disk.h"
#include "base/io/repeated_warning.h"
#include "base/result.h"
#include "base/time.h"

namespace torc {

class ReplicatedMap {
  public:
    struct Entry {
        uint64_t stamp = 0;               // of the change: microseconds since 1970, and more than any before
        std::optional<std::string> text;  // none: removed

        auto operator<=>(const Entry&) const = default;
    };
    using Entries = std::map<std::string, Entry, std::less<>>;

    virtual ~ReplicatedMap() = default;

    /// Applies the map on disk. Call it once, after the configuration is loaded.
    Result<void> open();

    /// Returns the digest and the local changes since the last call. The result is empty if there are none,
    /// unless `with_digest` is set.
    std::string take_updates(bool with_digest);
    /// Returns the whole map if it has changed since `changes_seen`, which is updated, and else nothing.
    std::string all_if_changed(uint64_t& changes_seen);
    /// Merges a peer's updates. Returns the answer, which is empty if both maps are now equal.
    std::string merge(std::string_view updates);

    /// Returns true if the map has unsaved changes. The caller must then call store(), which blocks.
    bool begin_store();
    void store();
    /// Makes a client's change durable before its reply, and so waits for the disk. After an error, whose
    /// message is a whole error reply, the change stays in force and is stored later.
    Result<void> commit();
    /// True once after commit(): peers are told at the end of that turn, not with the next tick.
    bool take_urgent() {
        return is_urgent_.load(std::memory_order_relaxed) &&
               is_urgent_.exchange(false, std::memory_order_relaxed);
    }
    /// Writes the unsaved changes at a shutdown, once no other thread uses the map.
    void store_last_changes();

  protected:
    /// `what` names the contents in messages, and `file` lies in `directory`. The references must outlive
    /// this.
    ReplicatedMap(std::string_view what, std::string_view file, Disk& disk, const Clock& clock,
                  std::string directory, Readers readers = Readers::all)
        : what_(what),
          file_(file),
          disk_(disk),
          clock_(clock),
          directory_(std::move(directory)),
          readers_(readers) {}

    // ---- with the mutex held
    /// Calls note() for each local change since the last call.
    virtual void gather() = 0;
    /// Applies a peer's change that has entered the map.
    virtual void adopt(const std::string& name, const Entry& entry) = 0;
    /// Runs at the end of each merge().
    virtual void merged() {}
    /// Runs at the end of open(), even if there was no file.
    virtual void read_from_disk() {}
    /// Returns false while the map must not be written.
    virtual bool may_store() const { return true; }

    void note(const std::string& name, std::optional<std::string> text);
    /// As note(), but the same text again counts as a change too.
    void note_anew(const std::string& name, std::optional<std::string> text);
    /// Notes a change whose time is unknown. Any newer change on a peer wins over it.
    void note_older(const std::string& name, std::string text);
    const Entries& entries() const { return entries_; }
    uint64_t now_us() const { return static_cast<uint64_t>(clock_.wall_us()); }

    // ---- without the mutex
    /// Runs after merged(), for work that may wait for other locks.
    virtual void after_merge() {}
    /// Writes the unsaved changes.
    Result<void> write_changes();

    mutable std::mutex mutex_;

  private:
    bool take(const std::string& name, Entry entry);
    std::string encode(const Entries& entries) const;
    uint64_t digest() const;
    bool is_forgotten(const Entry& entry) const;

    const std::string_view what_, file_;
    Disk& disk_;
    const Clock& clock_;
    const std::string directory_;
    const Readers readers_;  // of the file

    Entries entries_, unsent_;  // peers haven't been sent the latter
    uint64_t latest_ = 0;
    uint64_t changes_ = 0, stored_changes_ = 0;
    bool is_storing_ = false;
    std::atomic<bool> is_urgent_{false};
    std::mutex file_mutex_;  // for the file and trouble_; taken before mutex_
    RepeatedWarning trouble_{clock_};
};

}  // namespace torc
