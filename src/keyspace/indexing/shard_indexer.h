// Keeps the indexes up to date with one shard. A change only *marks* its key's name. A search thread later
// copies the key's present value under the shard's lock, and indexes it outside. The work goes in *rounds*:
// each takes the names that were marked before it began, and all names of the shard if there is a new index.
//
// Thread rule: any thread. One at a time has the *turn*, and none waits for a shard while it has a turn. So a
// thread that holds all shards may wait for a turn.
#pragma once

#include <atomic>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "engine/key_cursor.h"
#include "keyspace/indexing/document_reader.h"
#include "keyspace/indexing/index_set.h"

namespace torc {

/// Holds the store, the clock and the counters that the indexers of all shards share.
struct IndexingContext {
    Store& store;
    const Clock& clock;
    /// Asks for the repair of a damaged key or a lost record. Returns false if none will come. May be empty.
    std::function<bool(const WalkedKey&)> repair;
    /// Retires an index that has refused a document, because that would add more than so many bytes.
    std::function<void(const KeptIndex&, uint64_t bytes)> give_up;
    std::atomic<uint64_t> max_document_bytes{UINT64_MAX};
    std::atomic<int64_t> backlog_keys{0};  // a key counts until the indexes have it
    std::atomic<int64_t> evicted_keys{0};  // about so many of those
    std::atomic<int64_t> unreadable_keys{0};
    std::atomic<int64_t> ns_per_key{0};  // a moving average of what indexing takes
};

class ShardIndexer {
  public:
    ShardIndexer(IndexingContext& context, ShardId shard) : context_(context), shard_(shard) {}

    /// Marks the key if it is covered. The shard is locked.
    void on_change(DbId db, std::string_view name) {
        if (set_ != nullptr && db == set_->place().physical_db() && set_->covered(name, shard_)) mark(name);
    }
    void mark(std::string_view name);

    bool has_work(const IndexSet& current) const {
        return has_marks() || built_generation_.load() < current.generation();
    }
    bool has_marks() const { return has_marks_.load(); }
    uint64_t rounds_ended() const { return rounds_ended_.load(); }
    uint64_t built_generation() const { return built_generation_.load(); }
    /// The number of rounds after which all present marks are indexed.
    uint64_t rounds_needed();
    bool has_reached(uint64_t rounds, const KeptIndex& index) const {
        return rounds_ended_.load() >= rounds && built_generation_.load() >= index.first_generation;
    }

    /// Indexes up to 32 keys. The last step of a round fails if the keys for a new index couldn't be listed.
    /// The marks are indexed all the same, and the next round lists the keys again.
    Result<void> step(const std::shared_ptr<const IndexSet>& current, HeldShards held);

    /// Marks the keys that couldn't be read.
    void retry_unreadable();
    /// Fails if the index covers one of them.
    Result<void> check_readable(const IndexDefinition& index);

  private:
    struct Name {
        std::string stored;
        uint64_t skips_generation = 0;  // indexes of this set and earlier ones have it already
        bool may_wait = false;          // for the disk, under the shard's lock
    };
    struct Copied {
        Name name;
        std::optional<Document> document;
    };
    struct Unreadable {
        std::string key;
        Error error;
    };

    void begin_round(const std::shared_ptr<const IndexSet>& current, std::unique_lock<ShardLock>& lock);
    Result<void> list_keys(std::unique_lock<ShardLock>& lock);
    void index_some(HeldShards held, std::unique_lock<ShardLock>& lock);
    std::vector<Copied> copy_some(DocumentReader& reader);
    const DocumentReader::Fields* fields_to_copy(const DocumentName& name,
                                                 DocumentReader::Fields& scratch) const;
    void note_readable(std::string_view stored_name);
    void note_unreadable(const DocumentName& name, const Error& error);
    void apply(const std::vector<Copied>& batch);
    void end_round();

    IndexingContext& context_;
    const ShardId shard_;
    std::shared_ptr<const IndexSet> set_;  // changes under both the shard's lock and turn_

    std::mutex marks_mutex_;  // for the next three
    boost::unordered_flat_set<std::string> marks_;
    uint64_t rounds_begun_ = 0;
    std::map<std::string, Unreadable, std::less<>> unreadable_;  // by stored name

    std::mutex turn_;
    std::vector<Name> round_;  // what is left of it
    Result<void> listing_;     // of its keys for a new index

    std::atomic<bool> has_marks_{false};  // also in round_
    std::atomic<uint64_t> rounds_ended_{0}, built_generation_{0};
};

}  // namespace torc
