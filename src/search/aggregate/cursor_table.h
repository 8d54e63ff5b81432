// The aggregations with WITHCURSOR that clients have yet to read from this node. A cursor over groups keeps
// its rows. One over documents keeps only keys, and makes each page when it is read
// (search/replies/cursor_page.h).
//
// Thread rule: any thread. Times are monotonic. An error's message is a whole error reply.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random/rng.h"
#include "base/result.h"
#include "resp/reply.h"
#include "search/aggregate/key_window.h"

namespace torc {

namespace aggregate {
class ResultRows;
}

class CursorTable {
  public:
    /// Beyond either of these, open() fails.
    static constexpr uint64_t kMaxCursors = 1024;
    static constexpr uint64_t kMaxBytes = uint64_t{256} << 20;
    /// The default of MAXIDLE. As in Redis, a longer time is cut to it.
    static constexpr uint64_t kMaxIdleMs = 300'000;
    static constexpr uint64_t kDefaultCount = 1000;

    /// Ids are random, positive and below 2^53. Each holds `node_tag`, which is below 2^20.
    CursorTable(uint32_t node_tag, uint64_t random_seed);
    ~CursorTable();
    static uint32_t node_tag_of(uint64_t id);
    /// Lowers kMaxBytes for a node with this memory limit, of which 0 is none. Cursors don't count toward it.
    void fit_to_memory(uint64_t limit_bytes);

    struct Options {
        uint64_t count = 0;    // of rows in a reply; 0: the default
        uint64_t idle_ms = 0;  // 0: the default

        Options or_defaults() const;
    };
    struct Cursor {
        std::string index;
        std::shared_ptr<const aggregate::ResultRows> rows;  // shared with the replies being written
        Options options;
        size_t next_row = 0;
        /// The words of FT.AGGREGATE, if `rows` has only keys.
        std::shared_ptr<const std::vector<std::string>> words = nullptr;
        /// The result from `next_row` on, if `rows` doesn't reach its end.
        std::optional<aggregate::KeyWindow> unread = {};
        uint64_t reads = 0;
        int64_t used_at_ms = 0;

        bool is_idle(int64_t now_ms) const {
            return now_ms - used_at_ms > static_cast<int64_t>(options.idle_ms);
        }
        uint64_t bytes() const;
    };
    /// Writes the reply of FT.AGGREGATE WITHCURSOR, and keeps the rows if it doesn't hold them all.
    Result<void> open(std::string_view index, aggregate::ResultRows rows, Options options, int64_t now_ms,
                      ReplyWriter& reply);

    /// A cursor is found only with the index that it was made from.
    struct Handle {
        uint64_t id = 0;
        std::string_view index;
    };
    /// Writes the reply of FT.CURSOR READ. A count other than 0 also holds for later reads. If the
    /// cursor has only keys, it writes nothing and returns a copy, which goes to keep() with the page's
    /// reply.
    Result<std::optional<Cursor>> read(const Handle& cursor, std::optional<uint64_t> count, int64_t now_ms,
                                       ReplyWriter& reply);
    /// Stores a cursor that has moved on by a page, or a new one if `id` is 0. Returns its id, or 0 if it has
    /// ended. If another read was quicker, it returns nothing, and sets `cursor` to where that one has left
    /// it.
    Result<std::optional<uint64_t>> keep(uint64_t id, Cursor& cursor, int64_t now_ms);
    Result<void> erase(const Handle& cursor);
    void erase_all_of(std::string_view index);
    void erase_idle(int64_t now_ms);

    /// These take no lock.
    uint64_t size() const { return size_.load(std::memory_order_relaxed); }
    uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

  private:
    using Cursors = std::map<uint64_t, Cursor>;

    // These need the lock.
    Result<void> check_room(uint64_t more_bytes) const;
    Result<uint64_t> insert(Cursor cursor);
    Cursors::iterator find(const Handle& cursor);
    Cursors::iterator remove(Cursors::iterator place);

    const uint32_t node_tag_;
    std::mutex mutex_;
    Rng rng_;
    Cursors cursors_;
    std::atomic<uint64_t> size_ = 0, bytes_ = 0, max_bytes_ = kMaxBytes;
};

}  // namespace torc
