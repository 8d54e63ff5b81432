// The consensus groups of one node, shared by its threads. Commands run on any I/O thread, and the first one
// drives the protocol (node/linearizable/groups/group_driver.h).
//
// Thread rule: any thread. A group's mutex is taken after shard locks, never before. It is held while an
// entry is copied, which takes long for a large one, so the control thread only tries it.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "consensus/group.h"

namespace torc {

class SharedGroup {
  public:
    SharedGroup(GroupId id, NodeId self, const Promise& promise, const Position& last, uint64_t random_seed)
        : group_(id, self, promise, last, random_seed) {}

    /// Access to the group while this lives. Its end publishes the group's progress.
    class Locked {
      public:
        explicit Locked(SharedGroup& shared) : shared_(shared) { shared_.mutex_.lock(); }
        Locked(SharedGroup& shared, std::adopt_lock_t) : shared_(shared) {}
        Locked(const Locked&) = delete;
        Locked& operator=(const Locked&) = delete;
        ~Locked() {
            shared_.publish();
            shared_.mutex_.unlock();
        }
        Group* operator->() const { return &shared_.group_; }
        Group& operator*() const { return shared_.group_; }

      private:
        SharedGroup& shared_;
    };
    Locked lock() { return Locked(*this); }
    std::optional<Locked> try_lock() {
        if (!mutex_.try_lock()) return std::nullopt;
        return std::optional<Locked>(std::in_place, *this, std::adopt_lock);
    }

    // ---- without the lock
    /// Rises whenever Group::leadership() changes, before any message that depends on the change is sent.
    uint64_t leadership_version() const { return leadership_version_.load(std::memory_order_acquire); }
    /// These two repeat fields of Group::leadership().
    NodeId leader() const { return leader_.load(std::memory_order_acquire); }
    bool is_serving() const { return is_serving_.load(std::memory_order_acquire); }
    /// These two belong to a term only if leadership_version(), read after them, is still that term's.
    uint64_t committed() const { return committed_.load(std::memory_order_acquire); }
    uint64_t confirmed() const { return confirmed_.load(std::memory_order_acquire); }

    /// The latest cluster time, in ms, that any entry here has carried. Keys that had expired by then stay
    /// so.
    std::atomic<int64_t> time_ms{0};
    /// The last term in which this node has put `time_ms` into an entry. Under the lock.
    Term timed_term;

  private:
    friend class GroupTable;

    void publish() {
        if (const Leadership now = group_.leadership(); now != leadership_) {
            leadership_ = now;
            leader_.store(now.term.node, std::memory_order_release);
            is_serving_.store(now.is_serving, std::memory_order_release);
            leadership_version_.fetch_add(1, std::memory_order_release);
        }
        committed_.store(group_.committed(), std::memory_order_release);
        confirmed_.store(group_.confirmed(), std::memory_order_release);
    }

    std::mutex mutex_;
    Group group_;
    Leadership leadership_;
    std::atomic<uint64_t> leadership_version_{1}, committed_{0}, confirmed_{0};
    std::atomic<NodeId> leader_{0};
    std::atomic<bool> is_serving_{false}, is_dirty_{false};
};

/// Sums over the node's life, for INFO; relaxed.
struct GroupCounters {
    std::atomic<uint64_t> entries_made{0}, entries_applied{0};
    std::atomic<uint64_t> transfers{0}, transferred_keys{0}, transferred_bytes{0};
    std::atomic<uint64_t> commands_resent{0}, receipts_used{0};
};

class GroupTable {
  public:
    /// A group's state as it was found at the start.
    struct Stored {
        Promise promise;
        Position last;
        int64_t time_ms = 0;
    };
    static constexpr unsigned kDriverThread = 0;
    static constexpr unsigned kMaxThreads = 64;

    GroupTable(NodeId self, uint64_t random_seed) : self_(self), random_seed_(random_seed) {}
    /// At the start, before any group is used. `stored` has kGroups elements.
    void load(std::vector<Stored> stored);
    /// For the driver: the group restarts at the zero position, because the node is in another cluster.
    void restart(GroupId id, const Promise& promise);

    /// Creates the group at its first use, so that a ring without linearizable keys has none.
    SharedGroup& operator[](GroupId id) {
        SharedGroup* const group = groups_[id].load(std::memory_order_acquire);
        return group != nullptr ? *group : create(id);
    }
    /// Null if the group has never been used.
    SharedGroup* find(GroupId id) const { return groups_[id].load(std::memory_order_acquire); }

    /// Has the driver look at the group soon: something was appended, or is otherwise due.
    void mark_dirty(GroupId id);
    /// For the driver: moves the marked groups into `ids`.
    void take_dirty(std::vector<GroupId>& ids);

    /// Each I/O thread registers a function that makes its loop run an iteration; null removes it.
    void set_waker(unsigned thread, std::function<void()> wake);
    /// While a thread waits, wake_waiting() wakes it. It must look at its groups once more after setting
    /// this.
    void set_waiting(unsigned thread, bool is_waiting);
    /// For the driver, after commits, confirmations or changes of leadership.
    void wake_waiting(bool driver_too);
    /// The next on_log_progress() wakes the driver, which must look at the log once more after this call.
    void await_log();
    void on_log_progress();

    /// The number of the shard's last entry that this node made as leader. Under the shard's lock.
    std::array<uint64_t, kShards> last_numbers{};
    /// For each I/O thread, the monotonic time before which all commands of its clients were answered.
    std::array<std::atomic<int64_t>, kMaxThreads> answered_until_ms{};
    /// The stamps of cells that this node has put into entries lately, by shard and by the key's hash. The
    /// followers have exactly the bytes of those. Under the shard's lock.
    std::array<std::array<uint64_t, 8>, kShards> sent_stamps{};
    GroupCounters counters;
    /// True if reads may call Group::use_lease(). The driver sets it.
    std::atomic<bool> uses_leases{false};
    /// The ring epoch of the last level switch for which this process has become ready. Any thread.
    std::atomic<uint64_t> prepared_epoch{0};

  private:
    SharedGroup& create(GroupId id);

    const NodeId self_;
    const uint64_t random_seed_;
    std::array<std::atomic<SharedGroup*>, kGroups> groups_{};
    std::atomic<uint64_t> waiting_{0};  // a bit for each thread
    std::atomic<bool> has_dirty_{false}, awaits_log_{false};
    std::mutex mutex_;  // of all below
    std::vector<Stored> stored_;
    std::vector<std::unique_ptr<SharedGroup>> owned_;
    std::vector<GroupId> dirty_;
    std::array<std::function<void()>, kMaxThreads> wakers_;
};

}  // namespace torc
