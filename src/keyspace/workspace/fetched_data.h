// The cells, pages and key names that one attempt of a transaction has fetched from their coordinators, and
// those that it still wants. A lookup that misses adds to the wants.
//
// Thread rule: the executor's thread. Results stay valid for the object's life.
#pragma once

#include <map>
#include <set>
#include <unordered_map>

#include "transaction/step.h"

namespace torc {

class FetchedData {
  public:
    struct Key {
        KeyVersion version;
        std::string cell;
        std::unordered_map<uint32_t, std::optional<std::string>> pages = {};
        uint32_t rounds = 0;  // in which it or its pages were fetched
        uint64_t least_sequence = 0;
        std::string dot = {};  // as in FetchedCell
    };

    /// These two return null for what hasn't been fetched.
    const Key* find_or_want(std::string_view name);
    const ShardListing* find_or_want(ShardId shard, const ListingRequest& request);
    void want_page(std::string_view name, uint32_t page);
    /// Makes the key's fetch fail with `changed` unless it has this version.
    void want_unchanged(std::string_view name, const KeyVersion& version);
    /// Wants the version of each key in the database's listings, also in those that arrive later.
    void want_listed_versions(DbId db);

    /// These keys, which must be wanted, get no locks. They are fetched after all locks, and validated
    /// whenever they may not have had their values at one moment under those locks.
    void leave_unlocked(std::set<std::string, std::less<>> names) { unlocked_ = std::move(names); }
    bool is_unlocked(std::string_view name) const { return unlocked_.contains(name); }

    /// 0 if no further round is needed.
    size_t wanted() const { return wanted_count_ + (needs_validation_ ? 1 : 0); }
    size_t wanted_shards() const { return wants_.size(); }
    /// Some wanted key; nothing if only listings are wanted.
    std::optional<std::string_view> first_wanted_key() const;
    /// Returns the next round: a step for each shard with wants, in ascending order. Pages beyond a step's
    /// share stay wanted. The steps for unlocked keys are of other kinds, and come in rounds of their own.
    std::vector<ShardStep> take_steps(StepKind kind);
    /// Returns false if the reply is malformed, or a key isn't the one that was fetched before.
    [[nodiscard]] bool add(const ShardStep& step, StepReply reply);

    /// The steps that check that no fetched key has changed.
    std::vector<ShardStep> validation_steps() const;

    const std::map<std::string, Key, std::less<>>& keys() const { return keys_; }
    /// That of the key's version; 0 if the key has no value, or neither its cell nor its version was fetched.
    uint64_t digest_of(std::string_view name) const;
    /// Empty if no dot is reserved for the key.
    std::string_view dot_of(std::string_view name) const;
    size_t listings() const { return listings_.size(); }
    size_t bytes() const { return bytes_; }

  private:
    struct WantedKey {
        bool wants_cell = false;
        std::set<uint32_t> pages;
        std::optional<KeyVersion> expected;
    };
    struct Wants {
        std::map<std::string, WantedKey, std::less<>> keys;
        std::set<ListingRequest> listings;
    };

    WantedKey& want(std::string_view name);
    void want_versions(const ShardListing& listing);
    std::vector<ShardStep> take_steps(StepKind kind, bool of_unlocked_keys);
    std::vector<ShardStep> validation_of_unlocked_keys() const;
    bool add_cell(const std::string& name, FetchedCell fetched, uint64_t least_sequence);

    std::map<std::string, Key, std::less<>> keys_;
    std::map<std::string, KeyVersion, std::less<>> versions_;  // of keys whose cells weren't wanted
    std::set<DbId> dbs_with_versions_;
    std::map<std::pair<ShardId, ListingRequest>, ShardListing> listings_;
    std::map<ShardId, Wants> wants_;
    std::set<std::string, std::less<>> unlocked_;
    bool needs_validation_ = false;  // of those
    size_t wanted_count_ = 0, bytes_ = 0;
};

/// Returns one step for each shard of these keys, in ascending order.
std::vector<ShardStep> steps_by_shard(StepKind kind, std::vector<StepKey> keys);

}  // namespace torc
