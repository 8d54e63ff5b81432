// The bytes that are appended to the log and not yet written: a queue of pieces, each for a known place in a
// known segment. Small frames are copied into chunks of 1 MB, which are used again; large ones are moved in
// whole. While the disk keeps up, one chunk that stays in the cache does all the work.
//
// Not thread-safe: the log's lock is held for every call. But what peek() returned may be read without it
// until the matching consume(), since append() only writes behind it.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/types.h"
#include "engine/log/segment_table.h"

namespace torc {

/// A segment of the log that isn't sealed, as the log keeps it.
struct LogSegment {
    SegmentTicket ticket;
    Lsn base_lsn = 0;
    uint64_t previous_id = 0;
    uint64_t max_bytes = 0;
    uint64_t flawed_bytes = 0;  // of an earlier run's segment, as the start found it

    // Behind the log's lock.
    std::shared_ptr<File> file;  // null until the first flush makes it
    uint64_t appended = 0;       // bytes, buffered ones included
    uint64_t records = 0;        // appended in this run
    uint64_t written = 0;
    uint64_t synced = 0;
    Lsn lowest_lsn = 0;
    Lsn highest_lsn = 0;   // appended
    Lsn written_lsn = 0;   // of the last frame that is wholly written
    bool suspect = false;  // a write or sync of the file failed: it's to be replaced
    bool closed = false;   // nothing is appended any more

    bool has_unwritten_bytes() const { return written < appended; }
};

class LogBuffer {
  public:
    static constexpr size_t kChunkBytes = 1 << 20;

    LogBuffer() = default;
    LogBuffer(const LogBuffer&) = delete;
    LogBuffer& operator=(const LogBuffer&) = delete;
    ~LogBuffer();

    /// Copies bytes that belong at `offset` of the segment.
    void append(const std::shared_ptr<LogSegment>& segment, uint64_t offset, std::string_view bytes);
    /// Takes them over instead.
    void append_moved(const std::shared_ptr<LogSegment>& segment, uint64_t offset, std::string&& bytes);
    /// A frame is complete: once all so far is written, the log is written up to this LSN.
    void end_frame(Lsn lsn);

    struct Peeked {
        std::shared_ptr<LogSegment> segment;
        uint64_t offset = 0;
        uint64_t bytes = 0;
        Lsn lsn = 0;  // of the last frame that ends in it; 0: none does
    };
    /// The oldest pieces, adjacent and of one segment. False when there's nothing.
    bool peek(std::vector<std::string_view>& pieces, Peeked& peeked) const;
    /// Those were written.
    void consume(const Peeked& peeked);
    bool empty() const {
        return chunks_.empty() || (chunks_.size() == 1 && chunks_.front().unwritten() == 0);
    }

    // ---- The caller maps and unmaps chunks without the lock. append() maps one only if it has no spare.
    struct Unmap {
        void operator()(char* data) const;
    };
    using Memory = std::unique_ptr<char, Unmap>;
    static Memory map_chunk();
    /// True once when the last chunk is filling up, and there is no spare. The caller then adds one.
    bool asks_for_spare() {
        return spare_.empty() && chunks_.back().end > kChunkBytes / 2 && !std::exchange(has_asked_, true);
    }
    void add_spare(Memory chunk);
    /// Returns the spares that a burst has left.
    std::vector<Memory> take_surplus();

  private:
    struct Chunk {
        std::shared_ptr<LogSegment> segment;
        uint64_t offset = 0;  // in the file, of the byte at `begin`
        char* data = nullptr;
        size_t begin = 0;  // what lies before is written
        size_t end = 0;
        Lsn lsn = 0;        // of the last frame that ends in it
        std::string moved;  // owns `data`, if not empty
        size_t unwritten() const { return end - begin; }
    };

    Chunk& open_chunk(const std::shared_ptr<LogSegment>& segment, uint64_t offset);
    char* take_memory();

    std::deque<Chunk> chunks_;
    std::vector<Memory> spare_;
    bool has_asked_ = false;
};

}  // namespace torc
