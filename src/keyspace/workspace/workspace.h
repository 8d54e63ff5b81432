// Private copies of the keys on which a cross-shard transaction runs its commands, once
// (docs/internals/transactions.md). Commands reach it through workspace_database.h.
//
// A key that hasn't been fetched becomes a want, and the run goes on with a guess in its place, to find
// further keys. Such a run is *incomplete*: its results are dropped, and the next one gets a new workspace.
//
// Thread rule: the executor's thread.
#pragma once

#include <deque>
#include <memory>

#include "cluster/ring/ring.h"
#include "commands/command.h"
#include "commands/keyspace.h"
#include "keyspace/key_news.h"
#include "keyspace/workspace/private_pages.h"

namespace torc {

class WorkspaceDatabase;

class Workspace {
  public:
    /// A transaction fails if it fetches more, or if its changes are larger.
    static constexpr size_t kMaxBytes = size_t{1} << 30;

    struct Terms {
        const RingTable& ring;
        std::optional<bool> is_linearizable;  // nothing: the first key decides
        unsigned databases = 1;
        int64_t now_ms = 0;  // the same in all runs of an attempt, as is the seed
        uint64_t seed = 0;
        unsigned earlier_runs = 0;
        /// The cell names of the keys whose commands are shipped (shipped_commands.h). Null: none.
        const std::set<std::string, std::less<>>* shipped = nullptr;
        uint8_t protocol = 2;  // of their replies
    };

    struct Key {
        std::optional<Value> value;
        std::string own_bytes;  // of `value`, once it has changed
        const FetchedData::Key* base = nullptr;
        bool existed = false;
        bool is_changed = false;
        bool is_replaced = false;  // its final value stands for all changes
        std::string commands;      // otherwise these repeat them (key_changes.h)
        bool is_shipped = false;   // they haven't run here (shipped_commands.h)

        void replace(std::optional<Value> next) {
            value = next;
            is_changed = is_replaced = true;
        }
    };

    /// Changes to keys are noted in `news`, whether or not anybody listens.
    Workspace(FetchedData& fetched, const Terms& terms, KeyNews& news);
    ~Workspace();
    Workspace(const Workspace&) = delete;
    Workspace& operator=(const Workspace&) = delete;

    Keyspace& database(unsigned shown_db);
    const Terms& terms() const { return terms_; }
    FetchedData& fetched() { return fetched_; }
    KeyNews& news() { return news_; }

    /// Throws KeyRefused for a key of the other level.
    Key& key(std::string_view name);
    /// Takes the client's database number and key, and may throw KeyRefused too. A moving key has two
    /// cells, and the result is the one that holds the value.
    Key& key(DbId shown_db, std::string_view client_key);
    /// For a key that a listing has shown, which needn't be fetched to be deleted.
    void erase_listed(std::string_view name);
    /// The key will look absent if it has another type. The run must not have looked at it yet.
    void hide_unless(std::string_view name, ValueType type) { shown_types_.emplace(name, type); }
    /// All that the run has looked at, by shard and cell name.
    using Keys = std::map<ShardId, std::map<std::string, Key, std::less<>>>;
    Keys& keys() { return keys_; }
    const Keys& keys() const { return keys_; }
    std::vector<std::string> key_names() const;

    PrivatePages& pages(uint64_t collection);
    PrivatePages& new_pages(const PrivatePages* original = nullptr);
    /// Returns a view that lasts until the next command ends.
    std::string_view keep(std::string bytes) { return kept_.emplace_back(std::move(bytes)); }

    /// Around each command, but not around a script. It was interrupted if PageIsCold ended it.
    void begin_command(const CommandSpec& spec) { command_ = &spec; }
    void end_command(bool was_interrupted);

    bool is_complete() const { return fetched_.wanted() == 0; }
    /// True if a script should stop, because guessing finds too few or too many keys. Call it at each of its
    /// commands, and between its instructions.
    bool has_guessed_enough();
    /// Counts bytes towards kMaxBytes.
    void add_changed_bytes(size_t bytes) { changed_bytes_ += bytes; }
    bool is_too_large() const { return changed_bytes_ > kMaxBytes; }

    uint64_t hits = 0, misses = 0;
    std::set<DbId> flushed;    // by the clients' numbers
    std::string_view refusal;  // an error that fails the whole transaction

  private:
    void check_level(std::string_view name);
    void load(const std::string& name, Key& key);

    FetchedData& fetched_;
    Terms terms_;
    KeyNews& news_;
    std::map<unsigned, std::unique_ptr<WorkspaceDatabase>> databases_;
    Keys keys_;
    std::map<std::string, ValueType> shown_types_;
    std::map<uint64_t, PrivatePages> pages_;
    std::set<PrivatePages*> opened_;  // by the running command
    uint64_t last_collection_ = 0;
    std::deque<std::string> kept_;
    size_t changed_bytes_ = 0;

    const CommandSpec* command_ = nullptr;
    std::map<const CommandSpec*, const FetchedData::Key*> last_found_;  // the guess for a command's next key
    size_t wanted_before_ = 0;
    unsigned fruitless_checks_ = 0;
};

}  // namespace torc
