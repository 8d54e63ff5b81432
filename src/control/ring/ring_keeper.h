// This node's ring: its part in the agreement, the file `cluster-ring`, and the step that it is proposing.
//
// A new ring is used once it is synced. If the disk hangs or fails, the node uses it after a second all the
// same, because its clients can reach the other replicas only under their ring. A crash would bring the
// synced ring back, so no other node may rely on the new one meanwhile: this node gossips synced_epoch(),
// claims no shards, and fails a level switch.
//
// Thread rule: the control thread, except last_note().
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "base/time.h"
#include "cluster/paxos/cluster_file.h"
#include "control/peers/background_file.h"

namespace torc {

class RingKeeper {
  public:
    /// `on_adopted` is called after each change of ring().
    RingKeeper(Disk& disk, const std::string& directory, const Clock& clock, NodeId self, uint64_t seed,
               std::function<void()> on_adopted);

    Result<void> open();
    const RingState& ring() const { return ring_; }
    /// The numbers of this node's keys: those of its latest ring, or of the backup that it was started on.
    const DatabaseNumbers& numbering() const { return numbering_; }
    /// Changes of the agreement take effect at the next poll().
    RingAgreement& agreement() { return agreement_; }
    void poll();
    /// The caller polls it.
    BackgroundFile& file() { return storage_.file; }
    /// The epoch of the last ring that is known to survive a crash.
    uint64_t synced_epoch() const { return synced_epoch_; }
    bool uses_unsynced_ring() const { return synced_epoch_ != ring_.epoch; }

    void propose(const RingStep& step) { proposal_ = agreement_.propose(step, now_ms()); }
    /// True while a step of this node is under way, or a new ring waits for the disk.
    bool is_busy() const { return proposal_ != 0 || unsynced_since_ms_.has_value(); }
    /// Gives the ring up at once. A failure is noted, and returns false.
    bool dissolve();

    /// Logs the outcome of a change, and keeps it for last_note().
    void note(std::string text);
    /// Skips a text that equals the last one, as for a request that its sender keeps repeating.
    void note_once(std::string text) {
        if (last_note() != text) note(std::move(text));
    }
    std::string last_note() const;

  private:
    struct Storage final : RingFile {
        Storage(Disk& disk, const std::string& directory)
            : RingFile(disk, directory), file(disk, directory, kRingFileName) {}
        Result<void> save(std::string_view bytes) override {
            if (auto flushed = file.flush(); !flushed) return flushed;
            return RingFile::save(bytes);
        }
        Result<void> save_soon(std::string_view bytes) override {
            file.set(std::string(bytes));
            return {};
        }
        bool is_synced() const override { return file.is_synced(); }

        BackgroundFile file;
    };

    int64_t now_ms() const { return clock_.monotonic_ns() / 1'000'000; }

    Disk& disk_;
    const std::string directory_;
    const Clock& clock_;
    const std::function<void()> on_adopted_;
    Storage storage_;
    RingAgreement agreement_;
    DatabaseNumbers numbering_;
    RingState ring_;
    uint64_t synced_epoch_ = 0;
    std::optional<int64_t> unsynced_since_ms_;  // monotonic
    bool has_next_ring_ = false;                // the agreement is ahead of ring_
    uint64_t proposal_ = 0;                     // its number in the agreement
    mutable std::mutex mutex_;                  // guards last_note_
    std::string last_note_;
};

}  // namespace torc
