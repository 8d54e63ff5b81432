// The sources of the scripts that a node knows, by their names (SHA-1 in lower case). Any thread.
//
// A script from SCRIPT LOAD stays until SCRIPT FLUSH. Those from EVAL are evicted, least recently used first,
// because some programs put their values into the text and so never send the same script twice.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace torc {

class ScriptCache {
  public:
    /// Redis 8 keeps as many.
    static constexpr size_t kMaxEvalScripts = 500;
    /// The bytes of source that scripts from EVAL may take together, by `maxmemory` (0: no limit) and
    /// `script-memory-limit`.
    static size_t eval_byte_limit(size_t maxmemory_bytes, size_t script_memory_bytes);

    struct Script {
        std::string source;
        uint32_t flags = 0;  // base/script_flags.h
    };

    /// Adds a script from EVAL unless it is known, and evicts others to stay within the limits. The new one
    /// stays even if it alone exceeds `byte_limit`.
    void add_evictable(const std::string& name, std::shared_ptr<const Script> script, size_t byte_limit);
    /// Adds a script from SCRIPT LOAD. One that came from EVAL is not evicted any more.
    void add_permanent(const std::string& name, std::shared_ptr<const Script> script);
    /// Null if the script is unknown. Counts as a use.
    std::shared_ptr<const Script> use(const std::string& name);
    bool contains(const std::string& name) const;
    void clear();

    /// Evictions so far. It never decreases, so that an interpreter can use it to catch up.
    uint64_t evictions() const { return evictions_.load(std::memory_order_relaxed); }
    /// The names that were evicted since evictions() was `seen`, which is brought up to date. Returns nothing
    /// if there were more than kMaxEvalScripts.
    std::optional<std::vector<std::string>> evicted_since(uint64_t& seen) const;

    struct Stats {
        size_t scripts = 0, bytes = 0;  // names and sources
        uint64_t evicted = 0;           // since reset_stats()
    };
    Stats stats() const;
    void reset_stats();

  private:
    struct Entry {
        std::shared_ptr<const Script> script;
        std::optional<std::list<std::string>::iterator> in_eval_order;  // nothing: permanent
    };
    /// The entry, and whether it is new.
    std::pair<Entry&, bool> insert(const std::string& name, std::shared_ptr<const Script> script);
    void evict_oldest();

    mutable std::mutex mutex_;
    std::unordered_map<std::string, Entry> entries_;
    std::list<std::string> eval_order_;  // least recently used first
    std::deque<std::string> last_evicted_;
    size_t bytes_ = 0, eval_bytes_ = 0;
    std::atomic<uint64_t> evictions_{0};
    uint64_t evictions_at_reset_ = 0;
};

}  // namespace torc
