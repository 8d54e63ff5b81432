// CLIENT TRACKING: which connections have read which keys, and which want to hear of all keys with a prefix.
// They are told once when a key changes, expires or is evicted. At most tracking-table-max-keys keys are
// remembered: to make room, some key's readers are told that it has changed.
//
// Thread-safe. A key is recorded and invalidated under its shard's lock, so no change can come between a read
// and its record.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "commands/args.h"
#include "commands/command.h"
#include "commands/tracking.h"
#include "keyspace/key_news.h"
#include "node/local/pubsub/merge_filter.h"

namespace torc {

class ClientRegistry;
class TrackingPeers;
class UserTable;

class TrackingTable final : public Tracking {
  public:
    /// The table sets a flag in `interests` while the keyspace has to note changes.
    TrackingTable(ClientRegistry& clients, UserTable& users, std::atomic<unsigned>& interests)
        : clients_(clients), users_(users), interests_(interests) {}

    void begin(ClientState& client) override;
    void end(ClientState& client) override;

    /// Records the keys that a command has read, if its client caches them.
    void ran(ClientState& client, const CommandSpec& spec, Args args, bool inside_another);
    /// Records the keys of a command that may run on another node. `is_alone` means that all earlier commands
    /// of the client have their replies.
    void routes(ClientState& client, const CommandSpec& spec, Args args, bool is_alone);
    /// Uses up CLIENT CACHING, which applies to one command or transaction. ran() does that too.
    static void end_command(ClientState& client, const CommandSpec& spec);
    /// Sends invalidations. `by` is the id of the connection that made the changes, or 0.
    void tell(std::span<const KeyChange> changes, uint64_t by);
    /// Sends invalidations for changes that a cluster's nodes report
    /// (keyspace/cluster_state/tracking_peers.h).
    void tell_changed(std::span<const std::string_view> keys, uint64_t by);
    MergeFilter& merge_filter() { return merge_filter_; }
    /// Sends invalidations for the merges that merge_filter() has ready.
    void tell_merges(int64_t now_ns);
    void invalidate_all();
    /// Sends one connection an invalidation of the keys, or of all keys if `keys` is null.
    void invalidate_for(uint64_t client, const std::vector<std::string_view>* keys) {
        send({client, kAnyPeriod}, keys, 0);
    }
    /// Call it before any client connects.
    void is_on_cluster(TrackingPeers& peers) { peers_ = &peers; }

    bool any() const;
    bool has_no_loop(uint64_t client);

    /// Invalidates the keys beyond the bound. 0 means no bound.
    void set_most_keys(uint64_t max_keys);
    size_t keys() const { return keys_.load(std::memory_order_relaxed); }
    size_t items() const { return items_.load(std::memory_order_relaxed); }
    size_t prefixes() const;

  private:
    struct Hash : std::hash<std::string_view> {
        using is_transparent = void;
    };
    struct Reader {
        uint64_t client = 0;
        uint64_t period = 0;  // TrackingChoice::period at the time of the read
        /// Under NOLOOP: no write of the client follows its read. The report of an earlier write may still
        /// come, and must not end the tracking of a value that the client keeps.
        bool outlasts_own_change = false;
    };
    static constexpr uint64_t kAnyPeriod = UINT64_MAX;
    struct Part {
        std::mutex mutex;
        std::unordered_map<std::string, std::vector<Reader>, Hash, std::equal_to<>> readers;
    };
    static constexpr size_t kParts = 64;

    Part& part_of(std::string_view key) { return parts_[std::hash<std::string_view>{}(key) % kParts]; }
    /// Returns true if the client is a new reader of the key.
    bool remember(const ClientState& client, std::string_view key);
    void note_own_write(const ClientState& client, const CommandSpec& spec, Args args);
    void expect_own_writes(const ClientState& client, const CommandSpec& spec, Args args);
    void update_interest();  // mutex_ is held
    void make_room();
    void forget_all();
    /// After a merge, `by` always stays a reader.
    void invalidate_for_readers(std::string_view key, uint64_t by, bool is_merge = false);
    void invalidate_by_prefix(std::span<const KeyChange> changes, uint64_t by);
    /// Removes the keys that the connection's user may not read at this moment.
    void keep_readable(uint64_t client, std::vector<std::string_view>& keys);
    /// A null `keys` invalidates all keys.
    void send(Reader reader, const std::vector<std::string_view>* keys, uint64_t by);

    ClientRegistry& clients_;
    UserTable& users_;
    TrackingPeers* peers_ = nullptr;  // null without a cluster
    std::atomic<unsigned>& interests_;
    std::atomic<uint64_t> max_keys_{0};
    std::atomic<size_t> keys_{0}, items_{0};
    std::atomic<size_t> next_part_{0};  // the next to evict from
    std::array<Part, kParts> parts_;
    MergeFilter merge_filter_;

    mutable std::mutex mutex_;
    std::map<uint64_t, bool> tracking_;                            // by client id; true for BCAST
    std::multimap<std::string, uint64_t, std::less<>> listeners_;  // by prefix
};

}  // namespace torc
